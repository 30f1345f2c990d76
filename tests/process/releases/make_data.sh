#!/bin/bash
# Made the data directories in this folder, each with the program of its release. Never replace one: it shows that later
# releases open it. tests/process/released_data_test.cc opens all of them.
#
#   tests/process/releases/make_data.sh COMMIT FREE_PORT [restarted]
#
# With `restarted`, the member restarts twice on the way. The terms and tokens of 0.4.0 then leap to the wall clock.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
tenure=$("$here/build.sh" "$1")
export TENURE_ENDPOINTS=127.0.0.1:$2
scratch=$(mktemp -d)
cd "$scratch"
# The program of 0.1.0 lacks this flag, so its directories have no snapshot.
snapshots=()
[[ $("$tenure" serve --help) != *--snapshot-log-bytes* ]] || snapshots=(--snapshot-log-bytes=4096)
variant=${3:-}
serve() {
  "$tenure" serve --id=n1 --cluster="n1=$TENURE_ENDPOINTS" --new --data=data "${snapshots[@]}" &
  member=$!
}
restart_if_asked() {
  [ "$variant" = restarted ] || return 0
  kill $member
  wait $member
  serve
}
serve
trap 'kill -KILL $member 2>/dev/null || true; rm -rf "$scratch"' EXIT

# With snapshots, the first outcome ends up in one, and the last one only in the log.
"$tenure" once paid -- echo "paid 42"
restart_if_asked
for i in {1..20}; do "$tenure" once "filler-$i" -- printf '%0300d' 0 >/dev/null; done
restart_if_asked
"$tenure" once declined -- sh -c 'echo declined; exit 3' || true
# The member dies while the lock is held, and leaves SQLite's write-ahead log behind.
"$tenure" lock held --ttl=3s -- sh -c "echo \$TENURE_FENCING_TOKEN >token; kill -KILL $member" || true
wait $member || true
tar --owner=0 --group=0 -czf "$here/$1${variant:+_$variant}.tar.gz" data token
