#!/bin/bash
# Tests how tests/run.sh and tests/cases.sh choose tests and count them, in a project whose tests only note their names.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cd "$scratch"
mkdir -p tests/repository build/trial build/release/bin
cp "$root"/tests/{run,cases}.sh tests
cp "$root/tests/repository/report.awk" tests/repository
for script in setup build; do install /dev/stdin tests/$script.sh <<<'#!/bin/sh'; done
for label in {main,further,slow}-{clock,cpu}; do
  name=${label#main-}
  echo "add_test($name sh -c \"cd $scratch; echo $name >>ran; test ! -e fails_$name\")"
  echo "set_tests_properties($name PROPERTIES LABELS $label)"
done >build/trial/CTestTestfile.cmake

expect() {  # STATUS TESTS COMMAND...
  local status=0
  : >ran
  "${@:3}" >output 2>&1 || status=$?
  [ "$status $(paste -sd ' ' ran)" = "$1 $2" ] || { cat output; echo "FAILED: ${*:3} gave $status, and ran: $(cat ran)"; exit 1; }
}

echo "The tests that compute run first"
expect 0 "cpu clock" tests/run.sh
expect 0 "further-cpu further-clock" tests/run.sh --further
expect 0 "slow-cpu slow-clock" tests/run.sh --slow
expect 0 "cpu slow-clock" tests/run.sh --all -- -E '^(clock|further-.*|slow-cpu)$'
expect 0 cpu tests/run.sh -- -LE clock
expect 1 "" tests/run.sh -- -R none

echo "The failures of both kinds are repeated"
expect 1 "" tests/run.sh -- --rerun-failed
touch fails_cpu fails_clock
expect 1 "cpu clock" tests/run.sh
rm fails_clock
expect 1 "clock cpu" tests/run.sh -- --rerun-failed
rm fails_cpu
expect 0 cpu tests/run.sh -- --rerun-failed

echo "No other test is repeated in the place of a failed one"
touch fails_cpu
expect 1 cpu tests/run.sh -- -E "^clock"
expect 1 "" tests/run.sh -- --rerun-failed
expect 1 cpu tests/run.sh -- -E "^clock" --rerun-failed
expect 1 "cpu clock" tests/run.sh
sed -i "1i add_test(new true)" build/trial/CTestTestfile.cmake
expect 1 "" tests/run.sh -- --rerun-failed

echo "Cases pass only if some have run, and none is skipped"
printf '#!/bin/sh\ncat summary\n' | install /dev/stdin build/release/bin/program
expect_summary() { printf '%s\n' "${@:2}" >summary; expect "$1" "" tests/cases.sh program '*'; }
expect_summary 0 '[  PASSED  ] 2 tests.'
expect_summary 1 '[  PASSED  ] 0 tests.'
expect_summary 1 '[ RUN      ] Suite.ExitsEarly'
expect_summary 1 '[  PASSED  ] 1 test.' '[  SKIPPED ] 1 test, listed below:'
