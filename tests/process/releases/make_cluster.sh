#!/bin/bash
# Made the archives COMMIT_cluster.tar.xz in this folder, one for each machine version. Never replace one.
# tests/process/released_cluster_test.cc opens all of them.
#
#   tests/process/releases/make_cluster.sh COMMIT FREE_PORT     uses that port and the next two
#
# Three members are killed under load, one after another, so that their logs end at different entries. n1 dies first, and
# lacks acknowledged entries. n3 leads and dies last, and has entries that were never committed.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
tenure=$("$here/build.sh" "$1")
. "$here/store.sh"
cluster=n1=127.0.0.1:$2,n2=127.0.0.1:$(($2 + 1)),n3=127.0.0.1:$(($2 + 2))
export TENURE_ENDPOINTS=127.0.0.1:$(($2 + 2))
scratch=$(mktemp -d)
cd "$scratch"
set -m  # each job gets a process group, so that its children can be killed with it
clean_up() {
  for job in $(jobs -p); do kill -KILL -- "-$job" || true; done
  rm -rf "$scratch"
}
trap clean_up EXIT

declare -A members
for id in n1 n2 n3; do
  "$tenure" serve --id=$id --cluster="$cluster" --new --data=$id --snapshot-log-bytes=4096 &
  members[$id]=$!
done
until "$tenure" member transfer n3; do :; done

"$tenure" quota names orders/ --locks=12
"$tenure" limit sessions=4321
store_outcome paid "paid 42" 0
store_outcome declined declined 3
store_values
store_reservations

# The files `keys` and `tokens` have what the cluster has acknowledged.
touch keys tokens
for ((i = 1; ; ++i)); do
  store_outcome "key-$i" "outcome of key-$i" 0 >/dev/null && echo "key-$i" >>keys
done 2>/dev/null &
while :; do "$tenure" lock busy --ttl=2s -- sh -c 'echo $TENURE_FENCING_TOKEN >>tokens' || true; done 2>/dev/null &
"$tenure" lock held --ttl=2s -- sh -c 'echo $TENURE_FENCING_TOKEN >>tokens; exec tail -f /dev/null' &
await_keys() { until [ "$(wc -l <keys)" -ge "$1" ]; do :; done; }

await_keys 12
kill -KILL "${members[n1]}"
await_keys $(($(wc -l <keys) + 8))
kill -KILL "${members[n2]}"
timeout 0.2 "$tenure" once never -- true || true
kill -KILL "${members[n3]}"
wait "${members[@]}" || true
tar --owner=0 --group=0 -cJf "$here/$1_cluster.tar.xz" n1 n2 n3 keys tokens
