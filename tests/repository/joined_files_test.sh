#!/bin/bash
# Checks how many files each kind of build compiles as one translation unit.
set -euo pipefail
cd "$(dirname "$0")/../.."
build=$(mktemp -d)
trap 'rm -rf "$build"' EXIT

units_of() { grep -cE "\"command\".* -o [^ ]*/$1[.]dir/" "$build/tree/compile_commands.json"; }
# Sets `layer` and `tests` to the numbers of units of the layer `member` and of its tests.
configure() {  # CMAKE_ARGUMENT...
  rm -rf "$build/tree"
  cmake -S . "$@" -B "$build/tree" -DCMAKE_EXPORT_COMPILE_COMMANDS=ON >/dev/null
  layer=$(units_of tenure_member)
  tests=$(units_of member_test)
}
fail() { echo "$1: $layer units of the layer, $tests of its tests"; exit 1; }
files=$(grep -c '^#include' src/member/member_sources.inc)

configure
((layer == 1 && tests == 1)) || fail "a plain build does not join all files"
configure --preset release -DCMAKE_UNITY_BUILD_BATCH_SIZE=2
((layer >= files / 2)) || fail "the user's size of a batch is ignored"
configure --preset quick
((layer >= files / 8 && layer < files && tests > 10)) || fail "the preset quick does not join a few files"
batches=$tests
configure --preset debug
((layer == files && tests > 2 * batches)) || fail "the preset debug joins files"
