#!/bin/bash
# Builds Tenure and runs its tests. On a bare Debian 12 it first installs what is missing.
#
#   tests/run.sh [--preset NAME] [--all | --unit | --area NAME...] [-- ctest arguments...]
#     --preset NAME   release (default), quick, debug, asan or tsan
#     --all           also those that take long, to run (labelled `..slow`) or to build (`..apart`)
#     --unit          only build and run those labelled `unit`
#     --area NAME     only build and run those of tests/NAME, without the slow ones (may be repeated)
#
# Its last line is "N passed, N failed, N skipped". The exit status is 0 if some passed and none failed.
set -uo pipefail
# ctest would take these for its own.
unset CTEST_PARALLEL_LEVEL CTEST_OUTPUT_ON_FAILURE

cd "$(dirname "$0")/.." || exit 1
root=$PWD

preset=release
targets=(all) areas=()
chosen=(-LE '(slow|apart)$' -E '_NOT_BUILT$')
# At once, on two cores: most tests wait. Those that are left to --all compute, and all do with a sanitizer.
jobs=12
while [ $# -gt 0 ]; do
  case $1 in
    --preset) preset=${2:?--preset needs a name}; shift ;;
    --all) targets=(all apart); chosen=(); jobs=8 ;;
    --unit) targets=(unit_tests); chosen=(-L '^unit' -LE 'slow$') ;;
    --area)
      [ -e "tests/${2:?--area needs a name}/CMakeLists.txt" ] || { echo "tests/run.sh: tests/$2 has no tests" >&2; exit 64; }
      areas+=("$2")
      targets=("${areas[@]/#/area_}")
      chosen=(-L "^area:($(IFS='|'; echo "${areas[*]}")):" -LE 'slow$')
      shift ;;
    --help|-h) sed -n '2,10s/^# \{0,1\}//p' "$0"; exit 0 ;;
    --) shift; break ;;
    *) echo "tests/run.sh: what is '$1'? What is meant for ctest comes after --; see --help" >&2; exit 64 ;;
  esac
  shift
done

junit=$(mktemp)
# Every process that the tests start carries this mark in its environment, so that none outlives them.
mark="TENURE_TEST_RUN=$$-$RANDOM$RANDOM"
leftovers() {
  local file pid
  for file in /proc/[0-9]*/environ; do
    if grep -qzxF "$mark" "$file" 2>/dev/null; then
      pid=${file#/proc/}
      echo "${pid%/environ}"
    fi
  done
}
build_pid= ctest_pid=
clean_up() {
  local pids
  [ -z "$build_pid" ] || kill -- "-$build_pid" 2>/dev/null
  [ -z "$ctest_pid" ] || kill "$ctest_pid" 2>/dev/null
  pids=$(leftovers)
  [ -z "$pids" ] || kill -KILL $pids 2>/dev/null
  rm -f "$junit"
}
trap clean_up EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

fail() {  # before any test ran
  echo "tests/run.sh: $1"
  echo "0 passed, 1 failed, 0 skipped"
  exit 1
}

groups=()
case $preset in asan|tsan) groups=(ci) ;; esac
tests/setup.sh ${groups[@]+"${groups[@]}"} || fail "set-up failed"

# In the background, here and below, so that a signal to this script is acted on at once. In a process group,
# which ends as one.
set -m
tests/build.sh "$preset" "${targets[@]}" </dev/null &
build_pid=$!
set +m
wait "$build_pid" || { build_pid=; fail "there is nothing to test"; }
build_pid=

# Clang 14's sanitizers cannot place their shadow memory where a recent kernel randomises much.
launcher=()
if [[ $preset = [at]san ]] && setarch "$(uname -m)" -R true 2>/dev/null; then
  launcher=(setarch "$(uname -m)" -R)
fi

: >"$junit"
[[ $preset = [at]san ]] && jobs=4
env "$mark" ${launcher[@]+"${launcher[@]}"} ctest --test-dir "$root/build/$preset" \
  --parallel "${TENURE_TEST_JOBS:-$jobs}" --timeout 120 --output-on-failure --progress \
  --no-tests=error --output-junit "$junit" --test-output-size-passed 1000000 ${chosen[@]+"${chosen[@]}"} "$@" </dev/null &
ctest_pid=$!
wait "$ctest_pid"
status=$?
ctest_pid=

# What ends with the last test may need a moment for it.
for _ in {1..100}; do
  left=$(leftovers)
  [ -n "$left" ] || break
  sleep 0.1  # sleep: they are not children of this shell, so nobody tells of their end
done

# Again at the end, where one looks first; ctest's own list drowns in that of the skipped ones.
report=$(awk -f tests/repository/report.awk "$junit")
sed '$d' <<<"$report"
read -r passed failed skipped < <(tail -n 1 <<<"$report")
if [ -n "$left" ]; then
  echo "The tests left these processes behind:"
  ps -o pid,ppid,stat,args -p "$(echo "$left" | paste -sd,)"
  failed=$((failed + 1))
fi
if [ $((passed + failed + skipped)) = 0 ] || { [ "$status" != 0 ] && [ "$failed" = 0 ]; }; then
  echo "tests/run.sh: ctest ended with status $status and reported no failing test"
  failed=$((failed + 1))
fi
echo "$passed passed, $failed failed, $skipped skipped"
[ "$failed" = 0 ] && [ "$passed" -gt 0 ]
