#!/bin/bash
# Creates or renews the files of the secret tenure-tls, for trials. All pods share one certificate, which has the names
# of up to seven members. In production your own authority should issue it; examples/kubernetes/README.md says what it needs.
#
#   examples/kubernetes/certificates.sh DIR NAME NAMESPACE [CLIENT]...
#     DIR     gets the authority, which is reused, and DIR/secret with tls.crt, tls.key and ca.crt.
#             It also gets the file `rules`, unless that exists
#     NAME    the name of the StatefulSet: tenure or replica
#     CLIENT  gets the same three files in DIR/CLIENT. The client `monitor` always gets them
set -euo pipefail
[ $# -ge 3 ] || { sed -n '2,9s/^# \{0,1\}//p' "$0" >&2; exit 64; }
directory=$1 name=$2 suffix=$3.svc.cluster.local
domain=$name.$suffix
clients=(monitor "${@:4}")

"$(dirname "$0")/../certificates.sh" "$directory" --domain="$domain" "$name-0" "${clients[@]/#/--client=}" \
  --host="$name-"{1..6}".$domain" --host="$name-client.$suffix" >/dev/null
make_secret() {  # a certificate's name, and the folder
  install -D -m 644 "$directory/$1.pem" "$directory/$2/tls.crt"
  install -m 600 "$directory/$1.key" "$directory/$2/tls.key"
  install -m 644 "$directory/ca.pem" "$directory/$2/ca.crt"
}
make_secret "$name-0" secret
for client in "${clients[@]}"; do make_secret "$client" "$client"; done

[ -e "$directory/rules" ] || cat >"$directory/rules" <<END
certificate $name-0.$domain use,break,operate *  # the pods and their Jobs
certificate monitor.$domain observe __tenure/metrics
END
