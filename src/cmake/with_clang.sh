#!/bin/sh
# A compiler launcher that runs Clang in place of the build's compiler, for TENURE_TEST_COMPILER.
#
#   with_clang.sh CLANG LAUNCHER COMPILER ARGUMENT...     LAUNCHER is ccache, or `env` for none
clang=$1 launcher=$2
shift 3
exec "$launcher" "$clang" -Wno-unknown-warning-option "$@"
