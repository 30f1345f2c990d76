#!/bin/bash
# Runs `conan create` on the recipe, with Debian's libraries and without a remote. It compiles with the options of a
# finished build, so that ccache has the objects.
#
#   tests/package/conan.sh [BUILD_DIR [ARGUMENT...]]     default: build/package. The arguments go to `conan create`.
set -euo pipefail
cd "$(dirname "$0")/../.."
PATH=$PWD/build/tools/bin:$PATH
build=${1:-build/package}
[ -f "$build/CMakeCache.txt" ] || { echo "conan.sh: $build is no build; build the preset \`package\`" >&2; exit 64; }
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
. tests/package/common.sh

export CONAN_HOME=$scratch/home
# Conan adds options that only repeat the compiler's defaults.
export CCACHE_BASEDIR=$scratch CCACHE_NOHASHDIR=1 CCACHE_IGNOREOPTIONS="-Werror -m64 -stdlib=libstdc++"
CXX=$compiler quietly conan profile detect
# Conan 2.26 does not list GCC 16 (https://docs.conan.io/2/reference/config_files/settings.html#settings-user-yml).
echo 'compiler: {gcc: {version: ["16"]}}' >"$CONAN_HOME/settings_user.yml"
cat >"$scratch/like_build" <<EOF
[settings]
build_type=RelWithDebInfo
[options]
tenure/*:with_program=True
[conf]
tools.build:compiler_executables={"cpp": "$compiler"}
tools.cmake.cmaketoolchain:generator=Ninja
tools.cmake.cmake_layout:test_folder=$scratch/test
tools.cmake.cmaketoolchain:extra_variables={"CMAKE_CXX_FLAGS_RELWITHDEBINFO": "$(setting CMAKE_CXX_FLAGS_RELWITHDEBINFO)", "TENURE_TEST_OPTIONS": {"value": "$(setting TENURE_TEST_OPTIONS)", "cache": True, "type": "STRING"}}
EOF

command=$(tests/manual/block.sh create_conan_package)
echo "$command"
# shellcheck disable=SC2086
quietly $command --profile="$scratch/like_build" "${@:2}"
grep -qx 'printer/3 is locked' "$scratch/log" || { cat "$scratch/log"; fail "the test package did not run"; }
echo "The Conan package works ($SECONDS s)"
