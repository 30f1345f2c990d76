#!/bin/bash
# Tests a project that embeds Tenure's sources with FetchContent. Builds the library there, and runs programs.
#
#   tests/package/embedding.sh [BUILD_DIR]        default: build/release; decides whether gRPC is tested
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
build=${1:-$here/../../build/release}
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
. "$here/common.sh"

# ccache sees the same commands in all builds below, so their common files are compiled once.
export CCACHE_BASEDIR=$scratch CCACHE_NOHASHDIR=1
mkdir "$scratch/app"
ln -s "$here/../.." "$scratch/app/tenure"
like_others=(-G Ninja -DCMAKE_BUILD_TYPE=Debug -DCMAKE_CXX_FLAGS_DEBUG=-g0 -DCMAKE_CXX_FLAGS=-Wconversion
  -DCMAKE_CXX_VISIBILITY_PRESET=default "-DCMAKE_CXX_COMPILER=$compiler" "-DCMAKE_CXX_COMPILER_LAUNCHER=$launcher"
  "-DCMAKE_EXE_LINKER_FLAGS=$fast_link")
configure() {  # directory, extra CMake arguments...
  quietly cmake -S "$here/embedding" -B "$scratch/$1" "${like_others[@]}" "-DTENURE_SOURCE=$scratch/app/tenure" \
    "-DEMBEDDING_MAKES_GRPC=$grpc" -DCMAKE_DISABLE_FIND_PACKAGE_gRPC=ON "${@:2}"
}

# An embedding project must not get the tests, benchmarks, examples or the program. It must not get -Werror either,
# because it may enable more warnings than Tenure does.
configure build
targets=$(ninja -C "$scratch/build" -t targets all)
grep -q '^core:' <<<"$targets" || fail "an embedding project has no tenure::tenure"
if [ "$grpc" = ON ]; then
  grep -q '^everything:' <<<"$targets" || fail "an embedding project has no tenure::all"
fi
if grep -E '^[^:]*(_test|unit_tests|_program|bench[^:/]*|/bin/[^:]*):' <<<"$targets"; then
  fail "a project that embeds Tenure gets these targets"
fi
if ninja -C "$scratch/build" -t commands core | grep -e -Werror; then
  fail "a project that embeds Tenure gets warnings as errors"
fi
echo "Only linked libraries are built, each layer as one translation unit"
quietly ninja -C "$scratch/build"
"$scratch/build/core"
core_only "$scratch/build/core"
if find "$scratch/build/_deps" -name '*.o' | grep -E 'testing|grpc|http2|streams|sqlite|\.cc\.o$'; then
  fail "a project that links tenure::tenure alone compiles these"
fi
if find "$scratch/build/CMakeFiles" -name Unity | grep .; then fail "the project's own targets get a unity build"; fi
if [ "$grpc" = ON ]; then
  quietly ninja -C "$scratch/build" everything
  "$scratch/build/everything"
fi
echo "Two shared objects with Tenure in one process"
"$scratch/build/loader" "$scratch/build/libone.so" _Z3onev "$scratch/build/libtwo.so" _Z3twov
if nm -DC --defined-only "$scratch/build/libone.so" | grep ' tenure::client_internal::'; then
  fail "a shared object that contains Tenure exports Tenure's internal symbols"
fi

echo "Only built libraries are installed, also with a generator for several configurations"
quietly cmake -S "$here/embedding" -B "$scratch/multi" -G "Ninja Multi-Config" "-DTENURE_SOURCE=$here/../.."
# The library from above stands in for a second build.
mkdir -p "$scratch/multi/_deps/tenure-build/Release"
cp "$scratch/build/_deps/tenure-build/libtenure.a" "$scratch/multi/_deps/tenure-build/Release"
quietly cmake --install "$scratch/multi" --config Release --prefix "$scratch/installed"
installed=$(find "$scratch/installed" -name '*.a' -printf '%f\n')
[ "$installed" = libtenure.a ] || fail "these libraries were installed: $installed"
quietly cmake -S "$here/consumer" -B "$scratch/consumer" -G Ninja "-DCMAKE_PREFIX_PATH=$scratch/installed"

echo "pkg-config gets absolute directories as they are"
configure absolute -DEMBEDDING_MAKES_GRPC=OFF -DCMAKE_INSTALL_{LIB,INCLUDE}DIR=/opt/elsewhere
[ "$(grep -cxE '(lib|include)dir=/opt/elsewhere' "$scratch/absolute/_deps/tenure-build/package/tenure.pc")" = 2 ] ||
  fail "tenure.pc has other directories"

echo "TENURE_INSTALL=OFF installs nothing"
quietly cmake -DTENURE_INSTALL=OFF "$scratch/build"
quietly cmake --install "$scratch/build" --prefix "$scratch/prefix"
if find "$scratch/prefix" -type f 2>/dev/null | grep .; then fail "TENURE_INSTALL=OFF installs the files above"; fi

echo "The manual's example of FetchContent"
cp "$here/../../examples/first_lock.cc" "$scratch/app/main.cc"
"$here/../manual/block.sh" embed_with_fetch_content >"$scratch/app/CMakeLists.txt"
quietly cmake -S "$scratch/app" -B "$scratch/example" "${like_others[@]}"
quietly ninja -C "$scratch/example"
TENURE_CLUSTER=memory: "$scratch/example/app"

echo "Shared libraries, in a project that hides its symbols"
configure shared -DBUILD_SHARED_LIBS=ON -DCMAKE_CXX_VISIBILITY_PRESET=hidden -DCMAKE_VISIBILITY_INLINES_HIDDEN=ON
quietly ninja -C "$scratch/shared" core
"$scratch/shared/core"
library=$(find "$scratch/shared" -name libtenure.so)
[ -n "$library" ] || fail "BUILD_SHARED_LIBS=ON makes no libtenure.so"
# The names stay mangled, because Debian 12's nm cannot demangle a requires clause.
if nm -D --defined-only "$library" | grep -v 6tenure; then
  fail "libtenure.so exports the symbols above, which are not Tenure's"
fi
echo "Embedding the sources works"
