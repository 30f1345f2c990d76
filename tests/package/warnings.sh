#!/bin/bash
# Checks that the public headers, and calls in the style of the documentation, compile under strict warning flags. Uses
# GCC and Clang, each with C++20 and C++23.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
{
  find include -name '*.h' ! -path '*/impl/*' | sort | sed 's|include/\(.*\)|#include "\1"|'
  cat tests/package/consumer/options.cc
} >"$scratch/all.cc"
failed=0
for compiler in g++ clang++; do
  for standard in c++20 c++2b; do
    # -Wno-cpp is for Debian 12's Abseil: see src/cmake/tenure.cmake.
    "$compiler" -std=$standard -fsyntax-only -Wall -Wextra -Wpedantic -Wconversion -Wshadow -Wno-cpp -Werror -Iinclude \
      -isystem "$(pkg-config --variable=includedir libpq)" "$scratch/all.cc" || failed=1
  done
done
exit $failed
