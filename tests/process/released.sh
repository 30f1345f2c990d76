#!/bin/bash
# Checks this tree against the released commits (docs/reference/compatibility.md). For each commit, it builds that commit's
# example programs with the current library, and runs some of them. Then it tests that commit's members, clients and
# data together with the current ones, on each transport, and raises a limit of a cluster that the commit began.
#
#   tests/process/released.sh [COMMIT...]     those of releases/commits.txt, unless others are named
set -euo pipefail
cd "$(dirname "$0")/../.."
case ${1:-} in --help|-h) sed -n '2,6s/^# \{0,1\}//p' tests/process/released.sh; exit 0 ;; esac
commits=("$@")
[ $# -gt 0 ] || mapfile -t commits <tests/process/releases/commits.txt

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
trap 'exit 130' INT
trap 'exit 143' TERM
quietly() { "$@" >"$scratch/log" 2>&1 || { tail -n 40 "$scratch/log"; echo "FAILED: $*"; exit 1; }; }
with_release() { TENURE_RELEASED=$released tests/cases.sh "$@"; }

tests/setup.sh
tests/build.sh release installed_targets replica_program process_test etcd_process_test
quietly cmake --install build/release --prefix "$scratch/today"
PKG_CONFIG_PATH=$(dirname "$(find "$scratch/today" -name tenure-all.pc)")
export PKG_CONFIG_PATH
# These settings let ccache reuse objects that an earlier run compiled in another directory.
export CCACHE_BASEDIR=$scratch CCACHE_NOHASHDIR=1
# Clang takes half as long.
compiler=$(command -v clang++ || echo g++)

for commit in "${commits[@]}"; do
  echo "== $commit"
  tree=$scratch/$commit
  mkdir "$tree"
  released=$(tests/process/releases/build.sh "$commit")
  git archive "$commit" examples tests/package | tar -x -C "$tree"

  for source in "$tree"/examples/{consumer,replica,scheduler,shard_worker,twenty_lines}.cc \
      "$tree"/tests/package/consumer/{core,disk,all}.cc; do
    [ -e "$source" ] || continue  # not every release has each
    program=$tree/$(basename "$source" .cc)
    # shellcheck disable=SC2046
    (cd "$tree" && ccache "$compiler" -std=c++20 -I. -c "$source" -o "$program.o" $(pkg-config --cflags tenure-all))
    # shellcheck disable=SC2046
    g++ -fuse-ld=mold "$program.o" -o "$program" $(pkg-config --libs tenure-all)
    echo "${source#"$tree"/} compiles and links"
  done
  "$tree/core"
  "$tree/disk" "$tree/data"
  "$tree/all"
  TENURE_CLUSTER=memory: "$tree/twenty_lines"
  inapplicable='*.ReleaseWithTodaysFormats*'
  if git merge-base --is-ancestor e452658c "$commit"; then inapplicable='*.OldReleaseAsksForANewerOne*'; fi
  git cat-file -e "$commit:include/tenure/work_group.h" 2>/dev/null || inapplicable+=':*.AGroupOf*'
  for transport in grpc http2; do
    echo "== $commit, with current members on $transport"
    TENURE_TEST_TRANSPORT=$transport with_release process_test "ReleasedTest.*-$inapplicable"
  done
  if git merge-base --is-ancestor 0df26f51 "$commit"; then
    echo "== $commit, as the target of a rollback"
    TENURE_RELEASED=$released python3 -B tests/manual/procedures/rollback_test.py build/release/bin || [ $? = 77 ]
  fi
  if git cat-file -e "$commit:include/tenure/etcd" 2>/dev/null; then
    echo "== $commit, with current clients on one etcd"
    with_release etcd_process_test 'EtcdReleasedTest.*'
  fi
done
