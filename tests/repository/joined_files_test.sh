#!/bin/bash
# Checks how many files each kind of build compiles as one translation unit.
set -euo pipefail
cd "$(dirname "$0")/../.."
build=$(mktemp -d)
trap 'rm -rf "$build"' EXIT

# Prints the numbers of units of the layer `member` and of its tests.
units() {  # CMAKE_ARGUMENT...
  cmake "$@" -B "$build/tree" -DCMAKE_EXPORT_COMPILE_COMMANDS=ON >/dev/null
  for target in tenure_member member_test; do
    grep -cE "\"command\".* -o [^ ]*/${target}[.]dir/" "$build/tree/compile_commands.json"
  done | paste -s
  rm -r "$build/tree"
}
fail() { echo "$1: $layer units of the layer, $tests of its tests"; exit 1; }
files=$(grep -c '^#include' src/member/member_sources.inc)

read -r layer tests < <(units)
((layer == 1 && tests == 1)) || fail "a plain build does not join all files"
read -r layer tests < <(units --preset quick)
((layer >= files / 8 && layer < files && tests > 10)) || fail "the preset quick does not join a few files"
read -r layer all_tests < <(units --preset debug)
((layer == files && all_tests > 2 * tests)) || fail "the preset debug joins files"
