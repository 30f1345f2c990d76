#!/bin/bash
# Checks that Debian 12's own compilers and CMake get an error that says what is needed, and that each public header is quiet.
set -euo pipefail
cd "$(dirname "$0")/../.."
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
for tool in /usr/bin/{gcc-12,g++-12,clang++-14,clang++-22,cmake}; do
  [ -x "$tool" ] || { echo "skipped: there is no $tool"; exit 77; }
done

refused() {  # MESSAGE COMMAND...
  if "${@:2}" >"$scratch/log" 2>&1 || ! grep -qF -- "$1" "$scratch/log"; then
    cat "$scratch/log"
    echo "FAILED: no error '$1' from ${*:2}"
    exit 1
  fi
}

echo "README's commands end before they install or build"
mkdir "$scratch"/{old_cmake,copy}
ln -s /usr/bin/cmake "$scratch/old_cmake"
cp --parents examples/local_cluster.sh tests/{run,setup}.sh "$scratch/copy"
for command in $(tests/manual/block.sh readme_try); do
  for old in CXX=g++-12 CXX=clang++-14 CXX=missing "PATH=$scratch/old_cmake:$PATH"; do
    refused 'Tenure needs GCC 16 and CMake 4.4' env "$old" "$scratch/copy/$command"
    if grep -E 'Installing|build' "$scratch/log"; then exit 1; fi
  done
done

echo "CMake"
refused 'CMake 4.4 or higher is required' /usr/bin/cmake -S . -B "$scratch/cmake"
for compiler in g++-12 clang++-14 'clang++-22 --gcc-install-dir=/usr/lib/gcc/x86_64-linux-gnu/12'; do
  rm -rf "$scratch/cmake"
  refused 'Tenure needs GCC 16' env "CXX=$compiler" cmake -S . -B "$scratch/cmake"
  # shellcheck disable=SC2086
  refused 'Tenure needs GCC 16' $compiler -std=c++20 -Iinclude -M examples/first_lock.cc
done

echo "The C++ headers"
refused -std=c++20 c++ -std=c++17 -Iinclude -M examples/first_lock.cc
postgres=$(pkg-config --variable=includedir libpq)
for header in $(git ls-files 'include/*.h' ':!*/impl/*' ':!*/c.h' ':!*/cxx17.h'); do
  refused 'Tenure needs GCC 16' g++-12 -std=c++20 -Wfatal-errors -Iinclude -M -x c++ "$header"
  c++ -std=c++20 -Werror -Iinclude -isystem "$postgres" -E -x c++ "$header" >/dev/null
done

echo "The headers for any compiler"
strict=(-Wall -Wextra -Wpedantic -Werror -Iinclude -fsyntax-only)
gcc-12 -std=c99 "${strict[@]}" -x c - <<<'#include "tenure/c.h"'
g++-12 -std=c++17 "${strict[@]}" -x c++ - <<<'#include "tenure/cxx17.h"'

echo "A temporary guard gets an error that says what to write"
habit='void F(const tenure::Mutex& m) { if (m.TryLock().ok()) {} }'
refused KeepTheGuardInAVariableOrCallWithLock c++ -std=c++20 -Iinclude -fsyntax-only -include tenure/mutex.h -x c++ - <<<"$habit"
habit='void F(const tenure::cxx17::Coordinator& c) { if (c.Lock("a").ok()) {} }'
for compiler in g++-12 clang++-14; do
  refused KeepTheGuardInAVariable $compiler -std=c++17 -Iinclude -fsyntax-only -include tenure/cxx17.h -x c++ - <<<"$habit"
done
