#!/bin/bash
# Public headers, and calls as the documentation writes them, compile without a warning for those who turn on many:
# with both compilers and both standards.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
{
  find include -name '*.h' | sort | sed 's|include/\(.*\)|#include "\1"|'
  cat tests/package/consumer/options.cc
} >"$scratch/all.cc"
failed=0
for compiler in g++ clang++; do
  command -v "$compiler" >/dev/null || { echo "no $compiler"; continue; }
  for standard in c++20 c++2b; do
    "$compiler" -std=$standard -fsyntax-only -Wall -Wextra -Wpedantic -Wconversion -Wshadow -Werror -Iinclude \
      "$scratch/all.cc" || failed=1
  done
done
exit $failed
