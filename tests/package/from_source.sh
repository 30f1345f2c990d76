#!/bin/bash
# Follows the manual's installation from source, with another destination. It leaves the build in build/package.
set -euo pipefail
cd "$(dirname "$0")/../.."
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
commands=$(tests/manual/block.sh install_from_source)
DESTDIR=$scratch bash -ec "sudo() { \"\$@\"; }; $commands"
"$scratch/usr/local/bin/tenure" --version
