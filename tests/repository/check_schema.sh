#!/bin/bash
# Checks that data and messages of 0.8.0 stay readable: each field must keep its number, type and name.
# release_schema.txt has one line for each message of that release, with its fields.
#
#   tests/repository/check_schema.sh [TREE]
set -uo pipefail
here=$(cd "$(dirname "$0")" && pwd)
tree=$(cd "${1:-$here/../..}" && pwd) || exit 1

messages() {  # SCHEMA...: each message as "Name: type name = number; ..."
  sed 's|//.*||' "$@" | tr -s '\n ' ' ' | sed 's/[{;}] */&\n/g' | awk '
    /^message / { name = $2; fields = ""; next }
    /^oneof / { inside = 1; next }
    /^}/ && inside { inside = 0; next }
    /^}/ { print name ":" fields; next }
    / = [0-9]+;/ { fields = fields " " $1 " " $2 (NF > 4 ? " " $3 : "") " = " $NF }'
}
each_field() { awk -F': |; *' '{ for (i = 2; i < NF; ++i) print $1 ": " $i }' | sort; }

changed=$(comm -23 <(each_field <"$here/release_schema.txt") \
  <(messages "$tree"/src/proto/tenure/v1/*.proto | each_field))
[ -z "$changed" ] || { printf 'These fields of 0.8.0 were changed or removed:\n%s\n' "$changed"; exit 1; }
