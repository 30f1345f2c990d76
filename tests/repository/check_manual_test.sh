#!/bin/bash
# Tests check_manual.py. It must accept a sound tree, and report each fault below. Then tests tests/manual/block.sh.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
check=$here/check_manual.py
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cd "$scratch"
git init -q
mkdir -p docs/use tests/manual
echo '[a](docs/use/a.md#two-words "Title") `f[i](x)`' >README.md
printf '%s\n' '[a]: docs/use/a.md#two-words' '[site]: https://example.org/a#b' '[^1]: Footnote' >>README.md
echo 'bool try_lock();' >tests/a_test.cc
echo '- [A](use/a.md)' >docs/README.md
printf '## Two words\n```sh name=first_block\n# No heading\n```\n' >docs/use/a.md
cp "$here/../manual/block.sh" tests/manual
echo 'tests/manual/block.sh first_block  # but not second_block' >tests/a_test.sh
echo 'tenure_manual_blocks(a_test second_block)' >tests/CMakeLists.txt
printf '// (docs/use/a.md, Two\n// words)\n' >a.h
git add .
"$check" .

reports() {  # file, what is appended, part of the report
  printf '%b\n' "$2" >>"$1"
  grep -qF "$3" <("$check" . 2>&1) || { echo "not reported: $2 in $1"; exit 1; }
  git checkout -q . && git clean -qf
}
reports README.md '[b](docs/use/b.md)' 'there is no docs/use/b.md'
reports README.md '[b](b.md "Title")' 'there is no b.md'
reports README.md '[b][c]\n\n[c]: b.md' 'there is no b.md'
reports README.md '[c]: docs/use/a.md#three "Title"' 'has no #three'
reports a.h '{ConditionKind::kA, "a", "Heading"},' 'there is no docs/operate/runbook.md'
reports docs/use/a.md '[b](#no-heading)' 'has no #no-heading'
reports a.h '"see docs/a.md"' 'there is no docs/a.md'
reports a.h '// (docs/use/a.md, Three\n// words)' 'has no #three-words'
reports alerts.yml 'url: docs/use/a.md#three' 'has no #three'
reports docs/use/a.md "$(seq -s ' ' 50)" 'wrap this line'
reports docs/use/b.md '# B' 'does not list docs/use/b.md'
reports docs/use/a.md '```\nls\n```' 'has no language'
reports docs/use/a.md '```sh\nls\n```' 'a block of sh has no name'
reports docs/use/a.md '- a\n  ```cpp\n  f();\n  ```' 'a block of cpp has no name'
reports docs/use/a.md '```shell\nls\n```' 'for the language shell'
reports docs/use/a.md '~~~sh\nls\n~~~' 'must begin and end with'
reports docs/use/a.md '```sh\nls' 'must begin and end with'
reports docs/use/a.md '```cpp name=try_lock\nf();\n```' 'no test names the block try_lock'
reports docs/use/a.md '```sh name=Odd-Name\nls\n```' 'write the fence'
reports README.md '```sh name=first_block\nls\n```' 'several blocks have the name first_block'
reports docs/use/a.md '```sh name=second_block\nls\n```' 'no test names the block second_block'
reports tests/README.md '```text name=first_block_output\nok\n```' 'no test names the block first_block_output'

prints() {  # expected text, names
  diff <(printf '%b' "$1") <(tests/manual/block.sh "${@:2}")
}
refuses() {  # part of the message, names
  if tests/manual/block.sh "${@:2}" >out 2>err || [ -s out ] || ! grep -qF "$1" err; then
    echo "not refused with '$1': ${*:2}"
    exit 1
  fi
}
printf '1. A step:\n\n    ```sh name=in_list\n    a \\\n      b\n\n    c\n    ```\n' >tests/README.md
prints 'a \\\n  b\n\nc\n# No heading\n' in_list first_block
mv docs/use/a.md docs/moved.md
prints '# No heading\n' first_block
refuses 'give the name'
refuses 'no block of the manual has name=first ' first_block first
cp docs/moved.md docs/copy.md
refuses 'docs/copy.md:2' first_block
