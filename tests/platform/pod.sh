#!/bin/bash
# Does what a container runtime does for a pod, and then becomes the pod's process. Pod (pod.h) starts this script in
# new network, UTS and mount namespaces. The parent's network namespace has the bridge `pods`.
#
#   pod.sh ROOT HOST ADDRESS LINK [SOURCE:TARGET:ro|rw]... -- COMMAND...
#
# ROOT is the pod's root directory. The mounts are bound into it in their order. COMMAND runs within ROOT.
set -euo pipefail
PATH=$PATH:/usr/sbin:/sbin
root=$1 host=$2 address=$3 link=$4
shift 4
for kind in net uts mnt; do
  [ ! /proc/self/ns/$kind -ef /proc/$PPID/ns/$kind ] || { echo "pod.sh: needs a new $kind namespace" >&2; exit 64; }
done

echo "$host" >/proc/sys/kernel/hostname
ip -batch - <<END
link set lo up
link add name eth0 type veth peer name $link netns $PPID
address add $address/16 dev eth0
link set eth0 up
END
nsenter --target $PPID --net ip link set "$link" master pods up

while [ "$1" != -- ]; do
  IFS=: read -r source target mode <<<"$1"
  mount --no-mtab --bind -o "$mode" "$source" "$root$target"
  shift
done
shift
echo "The container starts." >&2
exec chroot "$root" "$@"
