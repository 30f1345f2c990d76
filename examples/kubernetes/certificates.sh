#!/bin/bash
# Creates or renews the files of the secret tenure-tls, for trials. All pods share one certificate, which has the names
# of up to seven members. In production your own authority should issue it; docs/kubernetes.md says what it needs.
#
#   examples/kubernetes/certificates.sh DIR NAME NAMESPACE
#     DIR    gets the authority, which is reused, and DIR/secret with tls.crt, tls.key and ca.crt
#     NAME   the name of the StatefulSet: tenure or replica
set -euo pipefail
[ $# = 3 ] || { sed -n '2,7s/^# \{0,1\}//p' "$0" >&2; exit 64; }
directory=$1 name=$2 suffix=$3.svc.cluster.local
domain=$name.$suffix

"$(dirname "$0")/../certificates.sh" "$directory" --domain="$domain" "$name-0" \
  --host="$name-"{1..6}".$domain" --host="$name-client.$suffix" >/dev/null
install -D -m 644 "$directory/$name-0.pem" "$directory/secret/tls.crt"
install -m 600 "$directory/$name-0.key" "$directory/secret/tls.key"
install -m 644 "$directory/ca.pem" "$directory/secret/ca.crt"
