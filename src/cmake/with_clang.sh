#!/bin/sh
# A compiler launcher that runs Clang in place of the build's compiler, for TENURE_TEST_COMPILER.
#
#   with_clang.sh CLANG GCC_DIRECTORY LAUNCHER COMPILER ARGUMENT...     LAUNCHER is ccache, or `env` for none
clang=$1 gcc_directory=$2 launcher=$3
shift 4
exec "$launcher" "$clang" "--gcc-install-dir=$gcc_directory" -Wno-unknown-warning-option "$@"
