#!/bin/bash
# Builds programs from a copy of the sources, with the compiler lines of docs/start/without_cmake.md.
# No line may give a warning with -Wall -Wextra, and no part may need more than 3 GiB. It needs root, for a network of its own.
# shellcheck disable=SC2046,SC2086,SC2154
set -euo pipefail
[ "${1:-}" = --isolated ] || exec unshare --net "$0" --isolated
ip link set lo up
root=$(cd "$(dirname "$0")/../.." && pwd)
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cd "$scratch"
mkdir tenure bin
git -C "$root" ls-files -z include src examples tests/setup.sh | tar -C "$root" --null -T - -c | tar -C tenure -x

fail() { echo "FAILED: $*"; exit 1; }
block() { "$root/tests/manual/block.sh" "$@"; }
run_block() {
  local commands
  commands=$(block "$@")
  eval "$commands"
}
expect_tokens() { [ "$(grep -c 'prints with token' output)" = "$1" ] || fail "$1 locks were expected: $(cat output)"; }
expect_error() {  # TEXT COMMAND...
  if "${@:2}" >output 2>&1 || ! grep -qF -- "$1" output; then fail "no error with '$1' from ${*:2}: $(cat output)"; fi
}
run_three_with_disks() {
  rm -rf data-?
  timeout 60 bash -c "$(block parts_run_three); wait" >output
  expect_tokens 3
  [ -s data-a/tenure.db ] || fail "the service has stored nothing"
}

# The pages' lines run as they are, but through this script.
printf '#!/bin/sh\nexec /usr/bin/time -a -o %s -f "%%M KiB, %%e s: %%C" %s -Wall -Wextra -Werror "$@"\n' \
  "$scratch/costs" "$(command -v c++)" >bin/c++
chmod +x bin/*
PATH=$scratch/bin:$PATH

echo "--- the first lock"
cd tenure
run_block readme_build_core >output
expect_tokens 1
expect_error tenure/impl/http2.h env TENURE_CLUSTER=a=127.0.0.1:7401 TENURE_ID=a build/first_lock
run_block readme_build_cluster >output
expect_tokens 3
expect_error -DTENURE_WITH_SQLITE env TENURE_CLUSTER=$three TENURE_ID=a TENURE_DATA="$PWD/data" build/first_lock
expect_error -DTENURE_WITH_GRPC c++ -std=c++23 -Iinclude -Isrc -M -x c++ include/tenure/impl/grpc.h
expect_error '-iquote tenure/src' c++ -std=c++23 -Iinclude -M -x c++ include/tenure/impl/core.h
expect_error -std=c++23 c++ -std=gnu++20 -Iinclude -Isrc -M -x c++ include/tenure/impl/core.h
expect_error -fexceptions c++ -std=c++23 -Iinclude -Isrc -fno-exceptions -M -x c++ include/tenure/impl/core.h
expect_error -fno-fast-math c++ -std=c++23 -Iinclude -Isrc -ffast-math -M -x c++ include/tenure/impl/core.h
cd ..

echo "--- The manual's steps"
cp tenure/examples/first_lock.cc main.cc
run_block parts_write_files parts_compile parts_link_service
run_three_with_disks

echo "--- All parts in an archive"
all_parts=(-std=c++23 -Itenure/include -iquote tenure/src -DTENURE_WITH_{GRPC,HTTP2,SQLITE,ETCD,K8S})
for header in tenure/include/tenure/impl/*.h; do
  echo "#include \"${header#tenure/include/}\"" >"tenure_$(basename "$header" .h).cc"
done
rm tenure_core.cc  # it repeats two parts
# No macro changes those three.
printf '%s\n' tenure_*.cc | grep -vE 'base|cluster|sqlite' | xargs -n 1 -P 2 c++ "${all_parts[@]}" -c
libraries=$(pkg-config --libs $libraries libnghttp2 prometheus-cpp-core)
c++ $flags -c main.cc
c++ main.o tenure_*.o $libraries -o whole  # no part lacks a definition, or repeats one
ar rc parts.a tenure_*.o
c++ main.o parts.a $libraries -o service
TENURE_TRANSPORT=http2 run_three_with_disks

grep KiB costs | sed -E 's/ -[^ ]+//g'
awk '$2 == "KiB," && $1 > 3 * 1024 * 1024 { exit 1 }' costs || fail "a part needs more than 3 GiB"

echo "--- All parts in one file"
cat tenure_*.cc main.cc >one_file.cc
c++ "${all_parts[@]}" -fsyntax-only one_file.cc
