#!/bin/bash
# Tests that check_schema.sh reports a changed or removed field, and accepts a new field.
set -uo pipefail
here=$(cd "$(dirname "$0")" && pwd)
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
failures=0
want() {  # breach|ok, sed script that edits the schema
  rm -rf "$scratch/src"
  mkdir -p "$scratch/src/proto"
  cp -r "$here/../../src/proto/tenure" "$scratch/src/proto"
  sed -i "$2" "$scratch"/src/proto/tenure/v1/*.proto
  if "$here/check_schema.sh" "$scratch" >/dev/null; then verdict=ok; else verdict=breach; fi
  [ "$verdict" = "$1" ] || { echo "want $1, got $verdict: $2"; failures=$((failures + 1)); }
}
want ok ''
want ok 's/^message ClientHello {/& bool more = 99;/'
want breach 's/bytes label = 2;/bytes label = 3;/'
want breach 's/bytes label = 2;/uint64 label = 2;/'
want breach 's/bytes label = 2;//'
want breach 's/uint64 acquire = 1;//'
want breach 's/^message ClientHello /message Greeting /'
[ "$failures" = 0 ] || { echo "$failures failed"; exit 1; }
