#!/bin/bash
# A new attribute of a lock is named in three places, and a new command in four: adds one in a copy of the
# sources, and sees that it works.
#
#   tests/machine/growth/run.sh attribute|command [COMPILER]
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../../.." && pwd)
what=${1:?attribute or command}
declare -A most=([attribute]=3 [command]=4)
copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT
mkdir "$copy/src"
cp -r "$root/include" "$copy"
cp -r "$root/src/machine" "$root/src/base" "$root/src/codec" "$root/src/proto" "$copy/src"
patch -d "$copy" -p1 --fuzz=3 --force --quiet <"$here/$what.patch"

# A class and its functions are one place, and so are all published messages.
places=$(sed -n 's|^+++ b/\([^.]*\).*|\1|p' "$here/$what.patch" | sed 's|^src/proto/.*|src/proto|' | sort -u)
echo "$places"
[ "$(wc -l <<<"$places")" -le "${most[$what]}" ] || { echo "these are too many places"; exit 1; }

# An attribute only has to come through the codec.
declare -A files=([attribute]=codec [command]='*')
# shellcheck disable=SC2086  # a pattern
printf '#include "%s"\n' "$copy"/src/machine/${files[$what]}.cc "$copy"/src/base/*.cc "$here/${what}_check.cc" \
  >"$copy/all.cc"
"$(command -v clang++ || echo "${2:-c++}")" -std=c++20 -O0 -w -I"$copy/src" -I"$copy/include" "$copy/all.cc" -o "$copy/check" \
  $(pkg-config --libs absl_btree absl_flat_hash_map absl_status absl_statusor absl_strings)
"$copy/check"
