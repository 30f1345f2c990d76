#!/bin/bash
# Installs a build into an empty directory. Then builds and runs programs that use only the installed files, through
# find_package and through pkg-config. A program that links only tenure::tenure or tenure::http2 must not need gRPC.
#
#   tests/package/run.sh [BUILD_DIR]        default: build/release
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
build=${1:-$here/../../build/release}
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

. "$here/common.sh"
block() { "$here/../manual/block.sh" "$@"; }

# The installed tree is moved, to check that it depends on neither the build directory nor the install prefix.
quietly cmake --install "$build" --prefix "$scratch/first"
if grep -v "^$scratch/first/" "$build/install_manifest.txt"; then fail "these files were installed outside the prefix"; fi
mkdir "$scratch/else where"
mv "$scratch/first" "$scratch/else where/tenure"
prefix="$scratch/else where/tenure"
config=$(find "$prefix" -name tenureConfig.cmake)
[ -n "$config" ] || fail "no tenureConfig.cmake was installed"
libdir=$(cd "$(dirname "$config")/../.." && pwd)
if grep -rnE "$(cd "$build" && pwd)|$(cd "$here/../.." && pwd)|$scratch/first" "$libdir/cmake" "$libdir/pkgconfig"; then
  fail "the installed package names directories of its build"
fi
if find "$prefix/include" -name '*.pb.h' | grep .; then
  fail "generated headers were installed: the schema is internal"
fi

strict='-Wall -Wextra -Werror'
consume() {  # name, extra cmake arguments...
  local name=$1
  shift
  quietly cmake -S "$here/consumer" -B "$scratch/$name" -G Ninja -Werror=dev -Werror=deprecated "-DCMAKE_PREFIX_PATH=$prefix" \
    "-DCMAKE_CXX_COMPILER=$compiler" "-DCMAKE_CXX_COMPILER_LAUNCHER=$launcher" \
    "-DCMAKE_CXX_FLAGS=$strict" "-DCMAKE_EXE_LINKER_FLAGS=$fast_link" "$@"
  quietly cmake --build "$scratch/$name"
}

echo "find_package, tenure::tenure alone"
# Imitates a machine without gRPC, protobuf and SQLite.
consume core -DCONSUMER_PART=tenure -DCMAKE_DISABLE_FIND_PACKAGE_gRPC=ON \
  -DCMAKE_DISABLE_FIND_PACKAGE_Protobuf=ON -DCMAKE_DISABLE_FIND_PACKAGE_SQLite3=ON
"$scratch/core/core"
core_only "$scratch/core/core"
"$scratch/core/local"
member_code() { nm -C "$1" | grep -E ' tenure::(member|raft)::[A-Za-z]+::[A-Z][A-Za-z]*\(' | grep -E ' [Tt] '; }
member_code "$scratch/core/core" >/dev/null || fail "a program with members seems to have none of their code"
if member_code "$scratch/core/local" >/dev/null; then fail "a program that only calls OpenLocal carries a member's code"; fi

echo "find_package, twice, and beside a project's own gRPC"
configure() {  # name, the lines after project()
  mkdir "$scratch/$1"
  printf 'cmake_minimum_required(VERSION 4.4)\nproject(app CXX)\n%s\n' "$2" >"$scratch/$1/CMakeLists.txt"
  quietly cmake -S "$scratch/$1" -B "$scratch/$1/build" "-DCMAKE_PREFIX_PATH=$prefix" "-DCMAKE_CXX_COMPILER=$compiler"
}
configure twice 'function(add_service)
  find_package(tenure CONFIG REQUIRED)
endfunction()
add_service()
add_service()'
configure old_policies 'cmake_policy(VERSION 3.5)  # the oldest that CMake 4 has
find_package(tenure CONFIG REQUIRED COMPONENTS testing)'
if [ "$grpc" = ON ] && [ "$etcd" = ON ]; then
  configure more_later 'function(add_service)
  find_package(tenure CONFIG REQUIRED COMPONENTS grpc)
endfunction()
add_service()
find_package(tenure CONFIG REQUIRED COMPONENTS etcd)'
fi
# shellcheck disable=SC2016
configure own 'add_library(own INTERFACE)
foreach(name c-ares::cares gRPC::grpc++ protobuf::libprotobuf prometheus-cpp::core)
  add_library(${name} ALIAS own)
endforeach()
find_package(tenure CONFIG REQUIRED COMPONENTS testing)'

echo "find_package, with Debian's own compiler and CMake"
refused() {  # MESSAGE CMAKE COMPILER
  rm -rf "$scratch/old"
  mkdir "$scratch/old"
  printf 'cmake_minimum_required(VERSION 3.22)\nproject(app CXX)\nfind_package(tenure CONFIG REQUIRED)\n' >"$scratch/old/CMakeLists.txt"
  ! "$2" -S "$scratch/old" -B "$scratch/old/build" "-DCMAKE_PREFIX_PATH=$prefix" "-DCMAKE_CXX_COMPILER=$3" >"$scratch/log" 2>&1 &&
    grep -q "$1" "$scratch/log" || { cat "$scratch/log"; fail "no error '$1'"; }
}
refused 'Tenure needs GCC 16' cmake /usr/bin/g++
refused 'Tenure needs CMake 4.4' /usr/bin/cmake "$compiler"

if [ "$http2" = ON ]; then
  echo "find_package, a member and a client on tenure::http2"
  consume http2 -DCONSUMER_PART=http2 -DCMAKE_DISABLE_FIND_PACKAGE_gRPC=ON -DCMAKE_DISABLE_FIND_PACKAGE_Protobuf=ON
  "$scratch/http2/http2"
  no_grpc "$scratch/http2/http2"
fi

if [ "$http2" = ON ] && [ "$sqlite" = ON ]; then
  echo "find_package, tenure::replica"
  consume replica -DCONSUMER_PART=replica -DCMAKE_DISABLE_FIND_PACKAGE_gRPC=ON -DCMAKE_DISABLE_FIND_PACKAGE_Protobuf=ON
  replica=$scratch/replica/replica
  if ldd "$replica" | grep -iE 'libgrpc|libgpr|protobuf'; then fail "tenure::replica links the libraries above"; fi
  quietly env TENURE_CLUSTER=memory: "$replica"
  for try in 1 2 3 4 5; do
    env TENURE_ID=a TENURE_CLUSTER=a=127.0.0.1:$((10000 + RANDOM % 20000)) TENURE_NEW=true \
      TENURE_DATA="$scratch/replica/data$try" "$replica" >"$scratch/log" 2>&1 && break
    grep -q 'port is taken' "$scratch/log" && [ $try != 5 ] || { cat "$scratch/log"; fail "no member runs on tenure::replica"; }
  done
  for cluster in etcd://127.0.0.1:1 'tenure://127.0.0.1:1?transport=grpc'; do
    grep -q 'UNIMPLEMENTED.*link tenure::all' <(TENURE_CLUSTER=$cluster "$replica") || fail "$cluster gives no advice"
  done
fi

if [ "$sqlite" = ON ]; then
  echo "find_package, the storage on disk"
  consume disk -DCONSUMER_PART=sqlite -DCMAKE_DISABLE_FIND_PACKAGE_gRPC=ON
  "$scratch/disk/disk" "$scratch/data"
  if ldd "$scratch/disk/disk" | grep -iE 'libgrpc|libgpr'; then
    fail "tenure::sqlite alone links gRPC"
  fi
fi

if [ "$prometheus" = ON ]; then
  echo "find_package, the metrics"
  consume metrics -DCONSUMER_PART=prometheus -DCMAKE_DISABLE_FIND_PACKAGE_gRPC=ON
  "$scratch/metrics/metrics"
fi

echo "find_package, the test kit: the program in docs/use/testing.md finds its bug, and passes with the fix shown there"
mkdir "$scratch/page"
block test_kit_billing_with_bug test_kit_search_for_bug >"$scratch/page/page.cc"
consume testing -DCONSUMER_PART=testing "-DCONSUMER_PAGE=$scratch/page/page.cc"
if "$scratch/testing/page" >"$scratch/log"; then fail "the bug in docs/use/testing.md is not found"; fi
grep -q 'was charged 2 times' "$scratch/log" ||
  { cat "$scratch/log"; fail "the program in docs/use/testing.md fails for another reason"; }
{ printf -- '--- a\n+++ b\n@@ -1,3 +1,4 @@\n'; block test_kit_fix_of_bug; } >"$scratch/page/mend"
quietly patch "$scratch/page/page.cc" "$scratch/page/mend"
quietly cmake --build "$scratch/testing"
quietly "$scratch/testing/page"

mkdir -p "$scratch/clone/build"
ln -s "$here/../../examples" "$scratch/clone"
run_block() (
  cd "$scratch/clone"
  commands=$(block "$1")
  quietly env TMPDIR="$scratch" CMAKE_PREFIX_PATH="$prefix" CMAKE_GENERATOR=Ninja CXX="$compiler" CXXFLAGS="$strict" \
    CMAKE_CXX_COMPILER_LAUNCHER="$launcher" LDFLAGS="$fast_link" sh -ec "$commands"
)

echo "find_package, the transport of examples/own_transport/README.md"
example=$here/../../examples/own_transport
run_block own_transport_build_and_check
excerpts=$(block own_transport_send_frame own_transport_receive_frame own_transport_check_contract \
  own_transport_start_member own_transport_open_client)
if awk '{ $1 = $1; print }' <<<"$excerpts" | grep -vxFf <(awk '{ $1 = $1; print }' "$example"/*.cc); then
  fail "examples/own_transport/README.md has the lines above, which its example lacks"
fi

echo "find_package, the storage of examples/own_storage/README.md"
run_block own_storage_build_and_check

if [ "$grpc" = ON ]; then
  echo "find_package, all parts"
  consume all -DCONSUMER_PART=all
  "$scratch/all/everything"
  if (no_grpc "$scratch/all/everything") >/dev/null; then
    fail "no_grpc accepts a program that links gRPC"
  fi
  if [ "$etcd" = ON ]; then
    consume etcd -DCONSUMER_PART=etcd
    "$scratch/etcd/on_etcd"
  fi
  # Requesting a part whose dependency is missing must fail with a message that names the dependency.
  if cmake -S "$here/consumer" -B "$scratch/refused" -G Ninja "-DCMAKE_PREFIX_PATH=$prefix" \
      "-DCMAKE_CXX_COMPILER=$compiler" -DCONSUMER_PART=all -DCMAKE_DISABLE_FIND_PACKAGE_gRPC=ON \
      >"$scratch/log" 2>&1; then
    fail "component all was found without gRPC"
  fi
  grep -q "gRPC, not found" <(tr -s ' \n' '  ' <"$scratch/log") ||
    { cat "$scratch/log"; fail "the error does not name gRPC"; }
fi

echo "Meson, by its CMake method"
# Meson splits a library's path at a space.
ln -s "$prefix" "$scratch/plain"
quietly env CXX="$launcher $compiler" meson setup "$scratch/meson" "$here/consumer" "-Dcmake_prefix_path=$scratch/plain"
quietly ninja -C "$scratch/meson"
for program in local on_replica on_all; do quietly env TENURE_CLUSTER=memory: "$scratch/meson/$program"; done

echo "pkg-config"
! grep -r --include='*.pc' '^Requires:.* tenure-' "$prefix" || fail "a package requires another part, which makes pkgconf 1.8 slow"
export PKG_CONFIG_PATH=$libdir/pkgconfig
compile() {  # package, source, program
  local flags
  # pkg-config escapes the space in the path for a shell.
  flags=$(pkg-config --cflags "$1")
  quietly sh -c "$launcher '$compiler' -std=c++20 $strict -c '$here/consumer/$2' $flags -o '$scratch/$3.o'"
  quietly sh -c "'$compiler' $fast_link '$scratch/$3.o' $(pkg-config --libs "$1") -o '$scratch/$3'"
}
compile tenure core.cc pkg_core
"$scratch/pkg_core"
core_only "$scratch/pkg_core"
if [ "$http2" = ON ]; then
  # Only the libraries can differ from find_package's, so this reuses that build's object.
  quietly sh -c "'$compiler' $fast_link -Wl,--no-as-needed '$scratch/http2/CMakeFiles/http2.dir/http2.cc.o' \
    $(pkg-config --libs tenure-http2) -o '$scratch/pkg_http2'"
  "$scratch/pkg_http2"
  no_grpc "$scratch/pkg_http2"
fi
if [ "$http2" = ON ] && [ "$sqlite" = ON ]; then
  quietly sh -c "'$compiler' -Wl,--no-as-needed '$scratch/replica/CMakeFiles/replica.dir/replica.cc.o' \
    $(pkg-config --libs tenure-replica) -o '$scratch/pkg_replica'"
  quietly env TENURE_CLUSTER=memory: "$scratch/pkg_replica"
  if ldd "$scratch/pkg_replica" | grep -iE 'libgrpc|libgpr|protobuf'; then fail "tenure-replica links these"; fi
fi
if [ "$http2" = ON ] && [ "$sqlite" = ON ]; then
  # The manual's line. It has no quotes for the space in the prefix.
  ln -s "$prefix" "$scratch/clone"
  line=$(block compile_with_pkg_config)
  (cd "$scratch/clone" && export PKG_CONFIG_PATH=$PWD/tenure${PKG_CONFIG_PATH#"$prefix"} &&
    quietly sh -c "$line" && TENURE_CLUSTER=memory: build/first_lock)
fi
if [ "$grpc" = ON ] && [ "$etcd" = ON ]; then
  compile tenure-etcd on_etcd.cc pkg_etcd
  "$scratch/pkg_etcd"
fi
if [ "$sqlite" = ON ]; then
  compile tenure-sqlite disk.cc pkg_disk
  "$scratch/pkg_disk" "$scratch/pkg_data"
fi
if [ "$prometheus" = ON ]; then
  quietly sh -c "'$compiler' $fast_link '$scratch/metrics/CMakeFiles/metrics.dir/metrics.cc.o' \
    $(pkg-config --libs tenure-prometheus) -o '$scratch/pkg_metrics'"
  "$scratch/pkg_metrics"
fi
if [ "$grpc" = ON ]; then
  compile tenure-all all.cc pkg_all
  "$scratch/pkg_all"
  quietly sh -c "'$compiler' '$scratch/pkg_all.o' $(pkg-config --libs tenure-replica) $(pkg-config --libs tenure-all) -o '$scratch/pkg_both'"
  "$scratch/pkg_both"
fi
echo "The installed package works"
