#!/bin/bash
# Follows the manual's command that builds the Python package from Git, on HEAD and Debian's libraries. It needs micromamba.
set -euo pipefail
cd "$(dirname "$0")/../.."
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
unset LD_LIBRARY_PATH
micromamba create -y -q -c conda-forge -p "$scratch/python" python pip scikit-build-core

export PIP_NO_INDEX=1 PIP_QUIET=1 PIP_ROOT_USER_ACTION=ignore PIP_NO_BUILD_ISOLATION=0 PIP_NO_CACHE_DIR=1
command=$(tests/manual/block.sh pip_install_from_git)
# Without optimisation, it compiles fastest.
SKBUILD_CMAKE_BUILD_TYPE=None bash -c "$scratch/python/bin/${command/URL/file://$PWD}"
PYTHONPATH=tests/support "$scratch/python/bin/python" -B tests/python/memory_test.py
"$scratch/python/bin/tenure" --version
echo "pip builds the package from Git"
