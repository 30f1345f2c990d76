#!/bin/bash
# Tests check_manual.py. It must accept a sound tree, and report each fault below.
set -euo pipefail
check=$(cd "$(dirname "$0")" && pwd)/check_manual.py
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cd "$scratch"
git init -q
mkdir -p docs/use tests/manual
echo '[a](docs/use/a.md#two-words)' >README.md
echo '- [A](use/a.md)' >docs/README.md
printf '## Two words\n```sh\n# No heading\n```\n' >docs/use/a.md
echo 'docs/use/a.md sh 1 README.md' >tests/manual/blocks.txt
printf '// (docs/use/a.md, Two\n// words)\n' >a.h
git add .
"$check" .

reports() {  # file, what is appended, part of the report
  printf '%b\n' "$2" >>"$1"
  grep -qF "$3" <("$check" . 2>&1) || { echo "not reported: $2 in $1"; exit 1; }
  git checkout -q . && git clean -qf
}
reports README.md '[b](docs/use/b.md)' 'there is no docs/use/b.md'
reports docs/use/a.md '[b](#no-heading)' 'has no #no-heading'
reports a.h '"see docs/a.md"' 'there is no docs/a.md'
reports a.h '// (docs/use/a.md, Three\n// words)' 'has no #three-words'
reports alerts.yml 'url: docs/use/a.md#three' 'has no #three'
reports docs/use/b.md '# B' 'does not list docs/use/b.md'
reports docs/use/a.md '```\nls\n```' 'has no language'
reports docs/use/a.md '```sh\nls\n```' 'has 2 blocks of sh'
reports tests/manual/blocks.txt 'README.md sh 0 gone.cc' 'there is no gone.cc'
reports tests/manual/blocks.txt 'docs/use/a.md sh 0 a.h' 'a.h does not read docs/use/a.md'
