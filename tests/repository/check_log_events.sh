#!/bin/bash
# Checks that docs/reference/logs.md lists exactly the events that the code logs.
#
#   tests/repository/check_log_events.sh [ROOT]
set -euo pipefail
cd "${1:-$(dirname "$0")/../..}"

# The names in {"event", ...} in the library, and the second argument of WriteLogLine in the program.
logged() {
  grep -rhoPz '\{"event",\K[^}]*' src/{backends,base,client,member,monitoring,open,transport} | tr '\0' '\n'
  grep -rhoPz '(WriteLogLine|OwnRecord)\(\s*LogLevel::k\w+,\s*\K"\w+"' src/cli | tr '\0' '\n'
  echo '"stalled"'  # the only event of the history that has a row
}
listed() {
  grep -oP '^\| `\K\w+(?=` \| (debug|info|warning|error)\b)' docs/reference/logs.md
  sed -n '/^### Normal events/,$p' docs/reference/logs.md | tr '\n' ' ' | sed 's/([^)]*)//g' | grep -oP '`\K\w+(?=`)'
}

if ! diff <(logged | grep -oP '"\w+"' | tr -d '"' | sort -u) <(listed | sort); then
  echo "docs/reference/logs.md lacks the events with '<', and has too many with '>'"
  exit 1
fi
