#!/bin/bash
# grow_volumes.sh SIZE CLAIM... requests the size for the claims. It then deletes the StatefulSet without
# its pods, because a claim template cannot be changed. Helm creates it again, and it adopts the pods.
set -euo pipefail
ACCOUNT=/var/run/secrets/kubernetes.io/serviceaccount
NAMESPACE=namespaces/$(<$ACCOUNT/namespace)
SET=/apis/apps/v1/$NAMESPACE/statefulsets/$STATEFUL_SET
SIZE=$1
shift

# request METHOD PATH [OPTION...] sets `answer` and `code`, and succeeds if the API did.
request() {
    local host=$KUBERNETES_SERVICE_HOST
    [[ $host != *:* ]] || host=[$host]
    answer=$(echo "Authorization: Bearer $(<$ACCOUNT/token)" |
        curl -sSg --noproxy '*' --max-time 10 --retry 5 --retry-connrefused --cacert $ACCOUNT/ca.crt -H @- \
            -w '%{http_code}' -X "$1" "${@:3}" "https://$host:$KUBERNETES_SERVICE_PORT$2")
    code=${answer: -3} answer=${answer%???}
    [[ $code == 2?? ]]
}
fail() { printf '%s\n%s\n' "$answer" "$1" >&2 && exit 1; }

# The dry run keeps the claims equal if Kubernetes refuses one of them.
for query in '?dryRun=All' ''; do
    for claim; do
        request PATCH "/api/v1/$NAMESPACE/persistentvolumeclaims/$claim$query" \
            -H 'Content-Type: application/merge-patch+json' \
            -d "{\"spec\": {\"resources\": {\"requests\": {\"storage\": \"$SIZE\"}}}}" ||
            fail "Could not enlarge $claim. It must be bound, and its storage class needs allowVolumeExpansion."
    done
done
request DELETE "$SET?propagationPolicy=Orphan" || fail 'Could not replace the StatefulSet. Repeat the upgrade.'
while request GET "$SET" || [ "$code" != 404 ]; do sleep 1; done
echo "The claims request $SIZE."
