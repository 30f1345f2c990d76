#!/bin/bash
# Tests .ci/release and .ci/run, with parts that only note their names.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cd "$scratch"
mkdir .ci tests build
cp "$root"/.ci/{run,release} .ci
install /dev/stdin tests/setup.sh <<<'#!/bin/sh'
echo build >.gitignore
cat >.ci/checks.sh <<'END'
release_checks=(first second)
declare -A parts_of=([first]="a b" [second]="c" [weekly]="d")
step() { "$@"; }
part() {
  echo "$1" >>build/ran
  [ ! -e "build/before_$1" ] || . "build/before_$1"
  echo "2 passed, 0 failed, 0 skipped"
}
for letter in a b c d; do eval "part_$letter() { part $letter; }"; done
END
commit() { git add . && git -c user.name=test -c user.email=test@example.org commit -q --allow-empty -m change; }
git init -q .
commit

fail() { cat build/output; echo "FAILED: $1"; exit 1; }
expect() {  # STATUS PARTS COMMAND...
  local status=0
  : >build/ran
  setsid --wait "${@:3}" >build/output 2>&1 || status=$?
  [ "$status $(paste -sd ' ' build/ran)" = "$1 $2" ] || fail "${*:3} gave $status, and ran: $(cat build/ran)"
  rm -f build/before_*
}
expect_last_line() { [ "$(tail -n 1 build/output)" = "$1" ] || fail "the last line is not '$1'"; }
expect_results() {
  results=$(cut -d ' ' -f 2,3 "build/logs/$(git rev-parse HEAD)/results" | paste -sd ,)
  [ "$results" = "$1" ] || fail "the results are: $results"
}

echo "A part ends at its first failure, and the next one runs"
echo false >build/before_a
expect 1 "a b" .ci/run first
expect_last_line "3 passed, 1 failed, 0 skipped"
echo 'rm build/logs/a.log; false' >build/before_a
expect 1 "a b" .ci/run first
expect 64 "" .ci/run third

echo "One check runs at a time"
expect 75 "" flock build/logs/lock .ci/release
expect_results ""

echo "A release continues after an interruption"
echo 'kill -TERM 0' >build/before_b
expect 143 "a b" .ci/release
expect_results "a passed"
echo false >build/before_b
expect 1 "b c" .ci/release
expect 0 b .ci/release
expect_results "a passed,b FAILED,c passed,b passed"
expect 0 "" .ci/release

echo ".ci/run ignores the results"
expect 0 "a b" .ci/run first
expect_last_line "6 passed, 0 failed, 0 skipped"

echo "A result counts only for the files of its commit"
touch changed
expect 65 "" .ci/release
commit
echo 'touch changed_meanwhile' >build/before_b
expect 65 "a b" .ci/release
expect_results "a passed"
commit
echo 'touch -d "1 minute" changed' >build/before_a
expect 65 a .ci/release
