#!/bin/bash
# Feeds random input to every parser, under the address sanitizer. One fuzzer runs on each core.
#
#   tests/fuzz/run.sh                  uses a fixed seed
#   tests/fuzz/run.sh --minutes=60     tries new input for this long, starting from the corpus of earlier runs
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
minutes=
case ${1:-} in
  "") ;;
  --minutes=[1-9]*) minutes=${1#*=} ;;
  *) sed -n '2,5s/^# \{0,1\}//p' tests/fuzz/run.sh >&2; exit 64 ;;
esac

tests/build.sh asan tenure_fuzz || exit 1
fuzz=build/asan/bin/tenure_fuzz
mapfile -t targets < <(env -u TENURE_FUZZ $fuzz)
[ ${#targets[@]} -gt 0 ] || exit 1

scratch=$(mktemp -d)
clean_up() {
  for job in $(jobs -rp); do pkill -P "$job"; done  # in the background, they may ignore Ctrl-C
  wait
  rm -rf "$scratch"
}
trap clean_up EXIT
jobs=$(nproc)
((jobs <= ${#targets[@]})) || jobs=${#targets[@]}

run_fuzzer() {
  local target=$1
  if [ -n "$minutes" ]; then
    corpus=build/fuzz/$target
    budget=(-max_total_time=$((minutes * 60 * jobs / ${#targets[@]})))
  else
    corpus=$scratch/$target
    # With these counts, each target takes a few seconds.
    case $target in
      command_lines|etcd_rules) runs=100 ;;
      snapshots|calls) runs=400 ;;
      entries|config_files|group_changes|etcd_keys|etcd_messages|leases) runs=1000 ;;
      *_sessions) runs=3000 ;;
      *) runs=10000 ;;
    esac
    budget=(-seed=1 "-runs=$runs")
  fi
  mkdir -p "$corpus" build/fuzz
  if TENURE_FUZZ=$target $fuzz "${budget[@]}" -max_len=4096 -timeout=20 -rss_limit_mb=2048 -verbosity=0 \
      "-artifact_prefix=build/fuzz/$target-" "$corpus" >"$scratch/$target.log" 2>&1; then
    touch "$scratch/$target.passed"
    echo "ok      $target"
  else
    cat "$scratch/$target.log"
    echo "FAILED: $target; to repeat: TENURE_FUZZ=$target $fuzz FILE, with the FILE named above"
  fi
}
for target in "${targets[@]}"; do
  while [ "$(jobs -rp | wc -l)" -ge "$jobs" ]; do wait -n; done
  run_fuzzer "$target" &
done
wait
for target in "${targets[@]}"; do
  [ -e "$scratch/$target.passed" ] || { echo "The fuzzer $target has not passed"; exit 1; }
done
