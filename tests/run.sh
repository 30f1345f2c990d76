#!/bin/bash
# Builds Tenure and runs its tests. On Debian it first installs what is missing.
#
#   tests/run.sh [--preset NAME] [--further | --slow | --all] [-DNAME=VALUE...] [TARGET...] [-- ctest arguments...]
#     without options the main tests, in the build of examples/local_cluster.sh
#     --further       the tests that are neither main nor slow. It adds the parts that this build lacks, such as etcd
#     --slow, --all   only the slow tests, or all tests
#     --preset NAME   release: the optimised library and the program as they are installed, with all tests but the slow
#                     ones. The other presets are quick, debug, asan and tsan
#     -DNAME=VALUE    a setting for CMake
#     TARGET          only the tests whose names begin with it, such as member_test
#
# First the tests that compute run, one for each core. Then those that need the real clock run, which mostly wait.
# A test that lacks a program or a privilege is skipped. If the variable CI is set, each skip is a failure.
# The last line is "N passed, N failed, N skipped". The exit status is 0 if some tests passed and none failed.
set -uo pipefail
# These variables would affect ctest and GoogleTest.
unset CTEST_PARALLEL_LEVEL CTEST_OUTPUT_ON_FAILURE "${!GTEST_@}"

cd "$(dirname "$0")/.." || exit 1

preset=trial tiers=() chosen=() named=() settings=(-DTENURE_BUILD_TESTS=ON) group=
hint=
[ $# -gt 0 ] || hint='These were the main tests. `tests/run.sh --further` runs more.'
while [ $# -gt 0 ]; do
  case $1 in
    --preset) preset=${2:?--preset needs a name}; shift ;;
    --further) tiers=(further) settings+=(-DTENURE_BUILD_{C,ETCD,K8S}"=ON") group=ci ;;
    --slow) tiers=(slow) ;;
    --all) tiers=(main further slow) ;;
    -D*|-W*) settings+=("$1") ;;
    --help|-h) sed -n '2,15s/^# \{0,1\}//p' tests/run.sh; exit 0 ;;
    --) shift; break ;;
    -*) echo "tests/run.sh: unknown option '$1'; put arguments for ctest after --, or see --help" >&2; exit 64 ;;
    *) named+=("$1") ;;
  esac
  shift
done
[ "$preset" = trial ] || group=ci
if [ ${#tiers[@]} = 0 ]; then
  if [[ ${#named[@]} = 0 && $preset =~ ^(trial|coverage)$ ]]; then tiers=(main); else tiers=(main further); fi
fi
any_of() { (IFS='|'; echo "($*)"); }
targets=("${tiers[@]/%/_tests}")
if [ ${#named[@]} -gt 0 ]; then
  targets=("${named[@]}") chosen=(-R "^$(any_of "${named[@]}")[.]")
elif [[ $preset =~ ^(trial|release)$ && ${tiers[*]} = *further* ]]; then
  targets+=(all)  # also the examples that no test runs
fi

reports=$(mktemp -d)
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
  [ -z "$build_pid" ] || kill -- "-$build_pid" 2>/dev/null
  [ -z "$ctest_pid" ] || kill "$ctest_pid" 2>/dev/null
  leftovers | xargs -r kill -KILL 2>/dev/null
  rm -rf "$reports"
}
trap clean_up EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

fail() {  # for failures before any test ran
  echo "tests/run.sh: $1"
  echo "0 passed, 1 failed, 0 skipped"
  exit 1
}

tests/setup.sh $group || fail "set-up failed"

# The build and ctest run in the background, so that this script handles signals at once. The build gets its own process
# group, so that all its processes can be killed together.
set -m
tests/build.sh "$preset" "${settings[@]}" "${targets[@]}" </dev/null &
build_pid=$!
set +m
wait "$build_pid" || { build_pid=; fail "the build failed, so no test ran"; }
build_pid=

status=0
last_failed=build/$preset/Testing/Temporary/LastTestsFailed.log
run_tests() {  # LABEL JOBS CTEST_ARGUMENT...
  env "$mark" ctest --test-dir "build/$preset" -L "^$(any_of "${tiers[@]}")-$1\$" \
    --parallel "${TENURE_TEST_JOBS:-$2}" --output-on-failure --progress --no-tests=ignore \
    --output-junit "$reports/$1" --test-output-size-passed 1000000 "${chosen[@]}" "${@:3}" </dev/null &
  ctest_pid=$!
  wait "$ctest_pid" || status=$?
  ctest_pid=
  [ ! -e "$last_failed" ] || mv "$last_failed" "$reports/.failed_$1"
}
# These numbers leave the cores some idle time.
if [[ $preset = [at]san ]]; then per_core=2; else per_core=3; fi
if [[ " $* " = *" --rerun-failed "* ]]; then
  [ -s "$last_failed" ] || fail "no test failed in the last run, so there is none to repeat"  # ctest would run all
  # ctest repeats tests by their numbers, which change with a new test or with -E.
  repeated=$(ctest --test-dir "build/$preset" -N "${chosen[@]}" "$@" | sed -n 's/^ *Test *#\([0-9]*\): /\1:/p' | sort)
  [ "$repeated" = "$(sort "$last_failed")" ] || fail "the list of tests has changed since the last run; run them without --rerun-failed"
  run_tests all 1 "$@"  # that option ignores labels
else
  rm -f "$last_failed"
  run_tests cpu "$(nproc)" "$@"
  run_tests clock $((per_core * $(nproc))) "$@"
fi
# Each call of ctest writes only its own failures.
cat "$reports"/.failed_* >"$last_failed" 2>/dev/null || rm -f "$last_failed"

# The last test's processes may need a moment to exit.
for _ in {1..100}; do
  left=$(leftovers)
  [ -n "$left" ] || break
  sleep 0.1  # sleep: they are not children of this shell, so `wait` does not work
done

# Repeats the failures at the end, because ctest's own list is hard to find among the skipped tests.
report=$(cat "$reports"/* | awk -f tests/repository/report.awk)
sed '$d' <<<"$report"
read -r passed failed skipped < <(tail -n 1 <<<"$report")
if [ -n "$left" ]; then
  echo "The tests left these processes behind:"
  ps -o pid,ppid,stat,args -p "$(echo "$left" | paste -sd,)"
  failed=$((failed + 1))
fi
if [ "$status" != 0 ] && [ "$failed" = 0 ]; then
  echo "tests/run.sh: ctest ended with status $status and reported no failing test"
  failed=1
elif [ $((passed + failed + skipped)) = 0 ]; then
  echo "tests/run.sh: no test matches these arguments"
  failed=1
fi
[ -z "$hint" ] || echo "$hint"
echo "$passed passed, $failed failed, $skipped skipped"
[ "$failed" = 0 ] && [ "$passed" -gt 0 ]
