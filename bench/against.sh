#!/bin/bash
# Prepares another build of Tenure for `bench/run.sh --against`, and prints the directory of its programs. That directory
# has the other build's `tenure`, and today's load programs linked with the other build's library. It must be 0.8.0 or later.
#
#   bench/against.sh COMMIT      builds and installs that commit with the preset `package`, unless it has done so before
#   bench/against.sh DIRECTORY   uses the package that is installed with this prefix
set -euo pipefail
other=${1:?a commit or a directory is missing}
root=$(cd "$(dirname "$0")/.." && pwd)

if [ -d "$other" ]; then
  prefix=$(realpath "$other")
  out=$root/build/against/installed
else
  commit=$(git -C "$root" rev-parse --quiet --verify "$other^{commit}") ||
    { echo "bench/against.sh: '$other' is neither a directory nor a commit of this clone" >&2; exit 64; }
  out=$root/build/against/$commit
  prefix=$out/prefix
  if [ ! -d "$prefix" ]; then
    echo "Building $other in $out" >&2
    mkdir -p "$out/source"
    git -C "$root" archive "$commit" | tar -x -C "$out/source"
    { cmake -S "$out/source" --preset package && cmake --build "$out/source/build/package" &&
        cmake --install "$out/source/build/package" --prefix "$prefix.new"; } >"$out/log" 2>&1 ||
      { tail -n 30 "$out/log"; echo "bench/against.sh: $other does not build"; exit 1; } >&2
    mv "$prefix.new" "$prefix"
  fi
fi

package=$(find "$prefix" -path '*/pkgconfig/tenure-all.pc' -print -quit)
[ -n "$package" ] && [ -x "$prefix/bin/tenure" ] ||
  { echo "bench/against.sh: $prefix lacks bin/tenure or tenure-all.pc; give the prefix of cmake --install" >&2; exit 64; }
export PKG_CONFIG_PATH=${package%/*}${PKG_CONFIG_PATH:+:$PKG_CONFIG_PATH}
pkg-config --atleast-version=0.8.0 tenure-all ||
  { echo "bench/against.sh: $other is older than 0.8.0; give that release or a later commit" >&2; exit 64; }
libraries=(tenure-all absl_flags absl_flags_parse absl_synchronization)
read -ra compile_flags < <(pkg-config --cflags "${libraries[@]}")
read -ra link_flags < <(pkg-config --libs "${libraries[@]}")

mkdir -p "$out"
cd "$root"
for file in load_main tenure_client; do
  $(command -v ccache) "${CXX:-c++}" -std=c++23 -O3 -DNDEBUG -I. "${compile_flags[@]}" -c "bench/load/$file.cc" -o "$out/$file.o"
done
"${CXX:-c++}" "$out/load_main.o" "$out/tenure_client.o" -o "$out/tenure_load" "${link_flags[@]}"
"${CXX:-c++}" -std=c++23 -O3 -DNDEBUG "${compile_flags[@]}" bench/load/replica_main.cc -o "$out/tenure_driven_replica" "${link_flags[@]}"
"${CXX:-c++}" -std=c++23 -O3 -DNDEBUG -Isrc "${compile_flags[@]}" bench/overload/offer_main.cc src/cli/bench/load.cc \
  -o "$out/tenure_offer" "${link_flags[@]}"
ln -sf "$prefix/bin/tenure" "$out/tenure"
echo "$out"
