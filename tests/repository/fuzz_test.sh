#!/bin/bash
# Tests that tests/fuzz/run.sh passes only if each fuzzer has run to its end. The fuzzers are fakes.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cd "$scratch"
mkdir -p tests/fuzz build/asan/bin
cp "$root/tests/fuzz/run.sh" tests/fuzz
install /dev/stdin tests/build.sh <<<'#!/bin/sh'
install /dev/stdin build/asan/bin/tenure_fuzz <<'END'
#!/bin/sh
case $TENURE_FUZZ in
  "") printf '%s\n' first second third ;;
  "$FUZZER") eval "$ACTION" ;;
esac
END

expect() {  # STATUS FUZZER ACTION
  local status=0
  FUZZER=$2 ACTION=$3 tests/fuzz/run.sh >output 2>&1 || status=$?
  [ $status = "$1" ] || { cat output; echo "FAILED: '$3' in the $2 fuzzer gave $status"; exit 1; }
}

expect 0 first true
for fuzzer in first third; do
  expect 1 $fuzzer 'exit 1'
  expect 1 $fuzzer 'kill -KILL $$'
  expect 1 $fuzzer 'kill -KILL $PPID $$'  # also the shell that would report the failure
done
