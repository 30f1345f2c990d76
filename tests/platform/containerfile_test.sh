#!/bin/bash
# Checks examples/kubernetes/Containerfile without a container runtime:
# - The files that it copies suffice for its CMake commands. The build itself is a dry run.
# - The packages of its last stage have all shared libraries that the programs load.
#
#   tests/platform/containerfile_test.sh ROOT BIN      BIN has the built programs
set -euo pipefail
root=$1 bin=$2
fail() { echo "containerfile_test.sh: $1"; exit 1; }
skip() { echo "Skipped: $1"; exit 77; }
grep -qsx 'VERSION_CODENAME=bookworm' /etc/os-release || skip "the image is Debian 12, and this machine is not"
[ -x "$bin/replica" ] || skip "the program replica is not built"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# One instruction a line.
instructions=$(sed -e :a -e '/\\$/{N;s/\\\n//;ba}' "$root/examples/kubernetes/Containerfile")

cd "$work"
programs=()
while read -r instruction arguments; do
  read -ra words <<<"$arguments"
  case "$instruction $arguments" in
    "COPY --from=build "*)
      for path in "${words[@]:1:${#words[@]}-2}"; do
        grep -qF "executable ${path#/source/build/package/}" <<<"$plan" || fail "the build does not link $path"
        programs+=("$bin/${path##*/}")
      done ;;
    "COPY "*)
      target=${words[-1]}
      [[ $target != */ ]] || mkdir -p "$target"
      for path in "${words[@]:0:${#words[@]}-1}"; do cp -R "$root/$path" "$target"; done ;;
    # Without this setting, Ninja's dry run ends after its check of CMake's own inputs.
    "RUN cmake --preset "*) "${words[@]}" -DCMAKE_SUPPRESS_REGENERATION=ON >/dev/null ;;
    "RUN cmake --build "*) plan=$("${words[@]}" -- -n) ;;
    "RUN apt-get "*) packages=$(sed 's/.*--no-install-recommends//; s/&&.*//' <<<"$arguments") ;;
  esac
done <<<"$instructions"
[ ${#programs[@]} = 2 ] || fail "the image should have two programs"

# Prints the packages, and all that they depend on. Of alternatives, APT installs the first.
with_dependencies() {
  local -A seen
  local next=("$@") package
  while [ ${#next[@]} -gt 0 ]; do
    for package in "${next[@]}"; do seen[$package]=1; done
    mapfile -t next < <(dpkg-query -W -f '${Depends},${Pre-Depends},' "${next[@]}" 2>/dev/null | tr , '\n' |
      sed 's/^ *//; s/[ :].*//' | grep . | sort -u | grep -vxFf <(printf '%s\n' "${!seen[@]}"))
  done
  printf '%s\n' "${!seen[@]}"
}

# Prints the libraries of the programs that none of these packages brings along. /lib is a link to /usr/lib.
missing_libraries() {
  grep -vxFf <(with_dependencies "$@" | xargs dpkg-query -L 2>/dev/null | sed 's|^/usr||') <<<"$libraries" || true
}

libraries=$(ldd "${programs[@]}" | awk '$2 == "=>" { print $3 }' | sed 's|^/usr||' | sort -u)
! grep -qv '^/lib/' <<<"$libraries" || skip "the programs use libraries that are not Debian's"
# shellcheck disable=SC2086  # a list
{
  dpkg-query -W $packages >/dev/null || fail "this machine lacks a package of the image"
  missing=$(missing_libraries $packages)
  [ -z "$missing" ] || fail "the image lacks $missing"
  [[ $(missing_libraries ${packages/libsqlite3-0/}) = *libsqlite3* ]] || fail "the check misses a missing package"
}
echo "The image has all $(wc -l <<<"$libraries") libraries."
