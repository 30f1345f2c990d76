#!/bin/bash
# Checks what a project gets that fetches Tenure's sources with FetchContent. Builds the library there, and runs programs.
#
# By Clang where it is installed: that takes half as long, and GCC has compiled all this before.
#
#   tests/package/embedding.sh [BUILD_DIR]        default: build/release, for its parts
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
build=${1:-$here/../../build/release}
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
. "$here/common.sh"
compiler=$(command -v clang++ || echo "$compiler")

# What the two builds below have in common is compiled once: ccache sees the same commands in both.
export CCACHE_BASEDIR=$scratch CCACHE_NOHASHDIR=1
configure() {  # directory, its own settings...
  quietly cmake -S "$here/embedding" -B "$scratch/$1" -G Ninja "-DTENURE_SOURCE=$here/../.." \
    -DCMAKE_BUILD_TYPE=Debug -DCMAKE_CXX_FLAGS_DEBUG=-g0 -DCMAKE_CXX_FLAGS=-Wconversion \
    "-DCMAKE_CXX_COMPILER=$compiler" "-DCMAKE_CXX_COMPILER_LAUNCHER=$launcher" \
    "-DCMAKE_EXE_LINKER_FLAGS=$fast_link" \
    "-DEMBEDDING_MAKES_GRPC=$grpc" -DCMAKE_DISABLE_FIND_PACKAGE_gRPC=ON "${@:2}"
}

# Tests, benchmarks, examples and the program are for whoever builds Tenure itself, and so are warnings as
# errors: the embedding project may warn of more than we do.
configure build -DCMAKE_CXX_VISIBILITY_PRESET=default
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
echo "Only what is linked is built, and each layer as one file"
quietly ninja -C "$scratch/build"
"$scratch/build/core"
no_grpc "$scratch/build/core"
if find "$scratch/build/_deps" -name '*.o' | grep -E 'testing|grpc|sqlite|\.cc\.o$'; then
  fail "a project that links tenure::tenure alone compiles these"
fi
echo "Only what was built is installed"
quietly cmake --install "$scratch/build" --prefix "$scratch/installed"
installed=$(cd "$scratch/installed" && find . -name '*.a' -o -name '*.pc' -o -name '*-targets.cmake' | sed 's|.*/||' | sort | xargs)
[ "$installed" = "libtenure.a tenure-tenure-targets.cmake tenure.pc" ] || fail "it installs: $installed"
if [ "$grpc" = ON ]; then
  quietly ninja -C "$scratch/build" everything
  "$scratch/build/everything"
fi
echo "Two shared objects with Tenure in one process"
"$scratch/build/loader" "$scratch/build/libone.so" _Z3onev "$scratch/build/libtwo.so" _Z3twov
if nm -DC --defined-only "$scratch/build/libone.so" | grep ' tenure::client_internal::'; then
  fail "a shared object that contains Tenure exports its insides"
fi

echo "Nothing to install"
quietly cmake -DTENURE_INSTALL=OFF "$scratch/build"
quietly cmake --install "$scratch/build" --prefix "$scratch/prefix"
if find "$scratch/prefix" -type f 2>/dev/null | grep .; then fail "TENURE_INSTALL=OFF installs this"; fi

echo "Shared libraries, in a project that hides its symbols"
configure shared -DBUILD_SHARED_LIBS=ON -DCMAKE_CXX_VISIBILITY_PRESET=hidden -DCMAKE_VISIBILITY_INLINES_HIDDEN=ON
quietly ninja -C "$scratch/shared" core
"$scratch/shared/core"
library=$(find "$scratch/shared" -name libtenure.so)
[ -n "$library" ] || fail "BUILD_SHARED_LIBS=ON makes no libtenure.so"
if nm -DC --defined-only "$library" | grep -v 'tenure::'; then
  fail "libtenure.so exports what is not Tenure's"
fi
echo "Another project may embed the sources, and its programs work"
