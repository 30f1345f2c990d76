#!/bin/bash
# Builds Tenure and runs its tests. On a bare Debian 12 it first installs what is missing.
#
#   tests/run.sh [--preset NAME] [--area NAME...] [--all | --unit] [-- ctest arguments...]
#     without options the main tests, in the unoptimised build of examples/local_cluster.sh
#     --all           also the tests that are slow to run (label `*slow`) or to build (label `*apart`)
#     --unit          only the tests labelled `unit`
#     --area NAME     only the tests in tests/NAME (may be repeated)
#     --preset NAME   test, release, quick, debug, asan or tsan. With one of the options above, the default is release
#
# The last line is "N passed, N failed, N skipped". The exit status is 0 if some tests passed and none failed.
set -uo pipefail
# These variables would affect ctest.
unset CTEST_PARALLEL_LEVEL CTEST_OUTPUT_ON_FAILURE

cd "$(dirname "$0")/.." || exit 1
root=$PWD

preset= kind=main areas=()
while [ $# -gt 0 ]; do
  case $1 in
    --preset) preset=${2:?--preset needs a name}; shift ;;
    --all) kind=all ;;
    --unit) kind=unit ;;
    --area)
      [ -e "tests/${2:?--area needs a name}/CMakeLists.txt" ] || { echo "tests/run.sh: tests/$2 has no tests" >&2; exit 64; }
      areas+=("$2")
      shift ;;
    --help|-h) sed -n '2,11s/^# \{0,1\}//p' "$0"; exit 0 ;;
    --) shift; break ;;
    *) echo "tests/run.sh: unknown argument '$1'; put arguments for ctest after --, or see --help" >&2; exit 64 ;;
  esac
  shift
done

[ "$kind" != main ] || [ ${#areas[@]} = 0 ] || kind=area
# The number of parallel tests, chosen for two cores. Most tests mainly wait. Slow tests and sanitizer builds need more
# processor time, so they get fewer jobs.
jobs=12
case $kind in
  main) targets=(main_tests) chosen=(-LE '(slow|apart)$' -E '_NOT_BUILT$') preset=${preset:-test} jobs=8 ;;
  area) chosen=(-LE 'slow$') ;;
  all) targets=(all apart) chosen=() jobs=8 ;;
  unit) targets=(unit_tests) chosen=(-L '^unit' -LE 'slow$') ;;
esac
preset=${preset:-release}
if [ ${#areas[@]} -gt 0 ]; then
  if [ "$kind" = unit ]; then targets=("${areas[@]/#/unit_}"); else targets=("${areas[@]/#/area_}"); fi
fi
build=$root/build/${preset/#test/trial}

junit=$(mktemp)
# Every process that the tests start inherits this variable, so that leftover processes can be found and killed.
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

fail() {  # for failures before any test ran
  echo "tests/run.sh: $1"
  echo "0 passed, 1 failed, 0 skipped"
  exit 1
}

groups=()
case $preset in quick|asan|tsan) groups=(ci) ;; esac
tests/setup.sh ${groups[@]+"${groups[@]}"} || fail "set-up failed"

# The build and ctest run in the background, so that this script handles signals at once. The build gets its own process
# group, so that all its processes can be killed together.
set -m
tests/build.sh "$preset" "${targets[@]}" </dev/null &
build_pid=$!
set +m
wait "$build_pid" || { build_pid=; fail "the build failed, so no test ran"; }
build_pid=

# Turns address randomisation off. On recent kernels, it keeps Clang 14's sanitizers from mapping their shadow memory.
launcher=()
if [[ $preset = [at]san ]] && setarch "$(uname -m)" -R true 2>/dev/null; then
  launcher=(setarch "$(uname -m)" -R)
fi

tests=$build
if [ ${#areas[@]} -gt 0 ]; then
  mkdir -p "$tests/chosen"
  printf 'subdirs("../tests/%s")\n' "${areas[@]}" >"$tests/chosen/CTestTestfile.cmake"
  tests=$tests/chosen
fi

: >"$junit"
[[ $preset = [at]san ]] && jobs=4
env "$mark" ${launcher[@]+"${launcher[@]}"} ctest --test-dir "$tests" \
  --parallel "${TENURE_TEST_JOBS:-$jobs}" --timeout 120 --output-on-failure --progress \
  --no-tests=error --output-junit "$junit" --test-output-size-passed 1000000 ${chosen[@]+"${chosen[@]}"} "$@" </dev/null &
ctest_pid=$!
wait "$ctest_pid"
status=$?
ctest_pid=

# The last test's processes may need a moment to exit.
for _ in {1..100}; do
  left=$(leftovers)
  [ -n "$left" ] || break
  sleep 0.1  # sleep: they are not children of this shell, so `wait` does not work
done

# Repeats the failures at the end, because ctest's own list is hard to find among the skipped tests.
report=$(awk -f tests/repository/report.awk "$junit")
sed '$d' <<<"$report"
read -r passed failed skipped < <(tail -n 1 <<<"$report")
if [ -n "$left" ]; then
  echo "The tests left these processes behind:"
  ps -o pid,ppid,stat,args -p "$(echo "$left" | paste -sd,)"
  failed=$((failed + 1))
fi
# Some areas have no unit tests, or none with threads.
if [ "$kind" = unit ] && [ ${#areas[@]} -gt 0 ] &&
    ctest --test-dir "$tests" -N "${chosen[@]}" 2>&1 | grep -x 'Total Tests: 0' >/dev/null; then
  echo "These areas have no such tests: ${areas[*]}"
  exit 0
fi
if [ $((passed + failed + skipped)) = 0 ] || { [ "$status" != 0 ] && [ "$failed" = 0 ]; }; then
  echo "tests/run.sh: ctest ended with status $status and reported no failing test"
  failed=$((failed + 1))
fi
if [ "$kind" = main ]; then
  [ "$preset" != test ] || also=" all tests of etcd, the optimised library,"
  echo "Left out: the slow cases,${also:-} and these test programs: $(cat "$build/tests/apart.txt")." \
    "\`tests/run.sh --all\` runs them." | fold -s -w 120
fi
echo "$passed passed, $failed failed, $skipped skipped"
[ "$failed" = 0 ] && [ "$passed" -gt 0 ]
