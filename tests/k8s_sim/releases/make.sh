#!/bin/bash
# Made the files in this folder, each with the program of its release on a real API server. Never replace one.
# tests/k8s_sim/released_data_test.cc reads all of them.
#
#   tests/k8s_sim/releases/make.sh COMMIT SETTINGS
#
# kubectl must reach a server of your own. SETTINGS lead to that server too: "server=...&tls_ca=...&token_file=...".
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
tenure=$("$here/../../process/releases/build.sh" "$1")
namespace=release-$1
kubectl create namespace "$namespace"
export TENURE_CLUSTER="k8s://$namespace/?$2"

# The file has a released lock, a held lock and a leader, with the token that each holder was given.
released=$("$tenure" lock released -- printenv TENURE_FENCING_TOKEN)
"$tenure" lock printer/3 --ttl=20s --value=holder -- sh -c 'HELD=$TENURE_FENCING_TOKEN exec "$@"' - \
  "$tenure" elect Report/1 --ttl=20s --value=leader -- sh -c '
    kubectl get -n "$1" leases -o json |
      jq "{released: $2, held: $HELD, term: $TENURE_FENCING_TOKEN, leases: .items}"' - "$namespace" "$released" >"$here/$1.json"
