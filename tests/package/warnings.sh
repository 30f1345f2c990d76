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
for compiler in g++ "clang++-22 --gcc-install-dir=$(dirname "$(g++ -print-libgcc-file-name)")"; do
  for standard in c++20 c++23; do
    $compiler -std=$standard -fsyntax-only -Wall -Wextra -Wpedantic -Wconversion -Wshadow -Werror -Iinclude \
      -isystem "$(pkg-config --variable=includedir libpq)" "$scratch/all.cc" || failed=1
  done
done
exit $failed
