#!/bin/bash
# Runs some cases of a GoogleTest program that the preset `release` has built, in one process. That is for cases that
# ctest does not have, or has only within shards. It fails if no case runs, or if one is skipped.
#
#   tests/cases.sh PROGRAM FILTER
set -euo pipefail
cd "$(dirname "$0")/.."
[ $# = 2 ] || { sed -n '2,5s/^# \{0,1\}//p' tests/cases.sh >&2; exit 64; }
unset "${!GTEST_@}"
log=$(mktemp)
trap 'rm -f "$log"' EXIT

timeout --foreground 30m "build/release/bin/$1" --gtest_filter="$2" | tee "$log"
passed=$(sed -n 's/^\[  PASSED  \] \([1-9][0-9]*\) .*/\1/p' "$log")
[ -n "$passed" ] || { echo "FAILED: no case of $1 has run to its end with '$2'"; exit 1; }
if grep '^\[  SKIPPED \]' "$log"; then exit 1; fi
echo "$passed passed, 0 failed, 0 skipped"
