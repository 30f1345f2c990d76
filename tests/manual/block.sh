#!/bin/sh
# Prints blocks of the manual, in the order of the arguments. All tests get their blocks here, so none knows a page or a
# heading. A block's name stands in its fence, after the language: name=readme_try
#
#   tests/manual/block.sh NAME...
#   tests/manual/block.sh --pages     lists the files that it reads
#
# It needs only a POSIX shell, find and awk, because it also runs on a bare Debian.
set -eu
[ $# -gt 0 ] || { echo "block.sh: give the name of a block, such as readme_try" >&2; exit 64; }
CDPATH= cd "$(dirname "$0")/../.."

pages() {
  for place in README.md bench docs examples src tests; do
    [ ! -e $place ] || find $place -name '*.md' -type f
  done
}
if [ "$1" = --pages ]; then
  pages
  exit
fi

pages | awk -v names="$*" '
  function read_page(page,    line, number, inside, indentation, name) {
    while ((getline line <page) > 0) {
      number++
      if (inside && line ~ /^ *``` *$/) {
        inside = 0
      } else if (inside) {
        sub("^" indentation, "", line)
        if (name != "") text[name] = text[name] line "\n"
      } else if (line ~ /^ *```/) {
        inside = 1
        indentation = substr(line, 1, index(line, "`") - 1)
        name = match(line, / name=[^ ]+/) ? substr(line, RSTART + 6, RLENGTH - 6) : ""
        count[name]++
        places[name] = places[name] " " page ":" number
      }
    }
    close(page)
  }
  function fail(message) {
    print "block.sh: " message | "cat >&2"
    exit 1
  }
  { read_page($0) }
  END {
    total = split(names, wanted, " ")
    if (total == 0) fail("the name is empty")
    for (i = 1; i <= total; i++) {
      name = wanted[i]
      if (count[name] == 0) fail("no block of the manual has name=" name " in its fence")
      if (count[name] > 1) fail("several blocks have name=" name "; rename all but one of" places[name])
    }
    for (i = 1; i <= total; i++) printf "%s", text[wanted[i]]
  }'
