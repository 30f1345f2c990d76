#!/bin/bash
# Checks that the files which examples/kubernetes/Containerfile copies suffice for its CMake commands. The build itself is a
# dry run. tests/package/bare_image.sh runs the image's programs.
#
#   tests/platform/containerfile_test.sh ROOT
set -euo pipefail
root=$1
fail() { echo "containerfile_test.sh: $1"; exit 1; }

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# One instruction a line.
instructions=$(sed -e :a -e '/\\$/{N;s/\\\n//;ba}' "$root/examples/kubernetes/Containerfile")

cd "$work"
programs=0
while read -r instruction arguments; do
  read -ra words <<<"$arguments"
  case "$instruction $arguments" in
    "COPY --from=build "*)
      for path in "${words[@]:1:${#words[@]}-2}"; do
        grep -qF "executable ${path#/source/build/package/}" <<<"$plan" || fail "the build does not link $path"
        programs=$((programs + 1))
      done ;;
    "COPY --from="*) ;;
    "COPY "*)
      target=${words[-1]}
      [[ $target != */ ]] || mkdir -p "$target"
      for path in "${words[@]:0:${#words[@]}-1}"; do cp -R "$root/$path" "$target"; done ;;
    # Without this setting, Ninja's dry run ends after its check of CMake's own inputs.
    "RUN cmake --preset "*) "${words[@]}" -DCMAKE_SUPPRESS_REGENERATION=ON >/dev/null ;;
    "RUN cmake --build "*) plan=$("${words[@]}" -- -n) ;;
    "RUN tests/"*) for word in "${words[@]}"; do [[ $word != tests/* || -x $word ]] || fail "$word is not copied"; done ;;
  esac
done <<<"$instructions"
[ $programs = 2 ] || fail "the image should have two programs"
