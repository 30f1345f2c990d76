#!/bin/bash
# Adds a lock attribute or a command to a copy of the sources, in the places that docs/internals/architecture.md names. Then
# checks that it works.
#
#   tests/machine/growth/run.sh attribute|command [COMPILER]
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../../.." && pwd)
what=${1:?attribute or command}
copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT
mkdir "$copy/src"
cp -r "$root/include" "$copy"
cp -r "$root/src/machine" "$root/src/base" "$root/src/codec" "$root/src/proto" "$copy/src"
patch -d "$copy" -p1 --fuzz=3 --force --quiet <"$here/$what.patch"

# For an attribute, only the codec is compiled and checked.
declare -A names=([attribute]=codec.cc [command]='*.cc')
mapfile -t files < <(find "$copy/src/machine" -name "${names[$what]}" | sort)
printf '#include "%s"\n' "${files[@]}" "$copy"/src/base/{.,conditions}/*.cc "$here/${what}_check.cc" \
  >"$copy/all.cc"
# shellcheck disable=SC2046  # a list
"$(command -v clang++ || echo "${2:-c++}")" -std=c++20 -O0 -w -I"$copy/src" -I"$copy/include" "$copy/all.cc" -o "$copy/check" \
  $(pkg-config --libs absl_btree absl_flat_hash_map absl_status absl_statusor absl_strings)
"$copy/check"
