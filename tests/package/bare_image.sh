#!/bin/bash
# For .ci/debian: runs the commands of the last stage of examples/kubernetes/Containerfile, and then its two programs, as the
# image's user. The programs `tenure` and `replica` are in /root/files.
set -euo pipefail
stage=$(sed -e :a -e '/\\$/{N;s/\\\n//;ba}' examples/kubernetes/Containerfile | sed -n '/^FROM debian:12-slim/,$p')
DEBIAN_FRONTEND=noninteractive bash -ec "$(sed -n 's/^RUN //p' <<<"$stage")" >/dev/null
install /root/files/{tenure,replica} /usr/local/bin
IFS=: read -r user group < <(sed -n 's/^USER //p' <<<"$stage")
as_user=(setpriv "--reuid=$user" "--regid=$group" --clear-groups)

cd /
port=$((10000 + RANDOM % 20000))
export TENURE_CLUSTER=a=127.0.0.1:$port,b=127.0.0.1:$((port + 1))
# .ci/debian ends all processes. A quorum of two needs both programs.
TENURE_ID=a TENURE_DATA=/var/lib/tenure/a TENURE_NEW=true "${as_user[@]}" tenure serve &
TENURE_ID=b TENURE_DATA=/var/lib/tenure/b TENURE_NEW=true "${as_user[@]}" replica &
"${as_user[@]}" tenure lock printer --wait=60s -- printenv TENURE_FENCING_TOKEN
echo "The image's programs work"
