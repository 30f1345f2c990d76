#!/bin/bash
# Checks this tree against the last release (docs/reference/compatibility.md). It builds that release's example programs
# with the current library, and runs some of them. Then it tests that release's members, clients and data together with
# the current ones, on each transport.
#
#   tests/process/released.sh [COMMIT]     by default the one in releases/commits.txt
set -euo pipefail
cd "$(dirname "$0")/../.."
case ${1:-} in --help|-h) sed -n '2,6s/^# \{0,1\}//p' tests/process/released.sh; exit 0 ;; esac
commit=${1:-$(tail -n 1 tests/process/releases/commits.txt)}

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

released=$(tests/process/releases/build.sh "$commit")
tree=$scratch/$commit
mkdir "$tree"
git archive "$commit" examples include/tenure/c.h tests/languages tests/package | tar -x -C "$tree"

build_program() {  # SOURCE...: the program gets the name of the first
  local source
  for source in "$@"; do
    # shellcheck disable=SC2046
    ccache g++ -std=c++20 -I. -c "$source" -o "$source.o" $(pkg-config --cflags tenure-all tenure-testing)
  done
  # shellcheck disable=SC2046
  g++ -fuse-ld=mold "${@/%/.o}" -o "$(basename "$1" .cc)" $(pkg-config --libs tenure-all tenure-testing)
  echo "$1 compiles and links"
}
(
  cd "$tree"
  for source in examples/{consumer,first_lock,replica,routed_accounts,scheduler,twenty_lines}.cc \
      examples/own_storage/check_file_storage.cc tests/package/consumer/{core,disk,all}.cc; do
    build_program "$source"
  done
  build_program examples/own_transport/{three_members,frame_socket,socket_loop,tcp_link,tcp_transport}.cc
  ./core
  ./disk data
  ./all
  TENURE_CLUSTER=memory: ./twenty_lines

  # A C program keeps the structs and constants of the header that it was compiled with.
  # shellcheck disable=SC2046
  cc -Iinclude tests/languages/counters/count.c -o count $(pkg-config --libs tenure-c)
  counted=$(echo 41 | LD_LIBRARY_PATH=$(pkg-config --variable=libdir tenure-c) ./count memory:)
  [[ $counted = *$'write 42\nvalid 1' ]] || { echo "FAILED: the C program printed $counted"; exit 1; }
)

for transport in grpc http2; do
  echo "== $commit, with current members on $transport"
  TENURE_TEST_TRANSPORT=$transport with_release process_test 'ReleasedTest.*'
done
echo "== $commit, as the target of a rollback"
TENURE_RELEASED=$released python3 -B tests/manual/procedures/rollback_test.py build/release/bin || [ $? = 77 ]
echo "== $commit, as an outside client of replicas under dns://"
TENURE_RELEASED=$released python3 -B tests/network/volunteers/released_test.py build/release/bin || [ $? = 77 ]
echo "== $commit, with current clients on one etcd"
with_release etcd_process_test 'EtcdReleasedTest.*'
