#!/bin/bash
# The steps that the Helm chart runs in its pods. The chart sets the variables that they read.
#
#   cairn-kubernetes start       starts the node in the zone and region of its Kubernetes node
#   cairn-kubernetes pre-stop    decommissions a node that is scaled away, or delays an unsafe upgrade
#   cairn-kubernetes shrink N    decommissions the nodes of all pods with an ordinal of N or more
#   cairn-kubernetes backup ...  waits for the cluster, and runs `cairnctl backup ...`
#   cairn-kubernetes standby ... does the same for `cairnctl standby ...`
set -euo pipefail
ACCOUNT=/var/run/secrets/kubernetes.io/serviceaccount
NODES_MIN=3
PROBE_SECONDS=20 # The chart's readiness probe needs three failures, each of which may take 5 seconds.
USELESS_SECONDS=60 # A node that has not been ready for this long is of no use to its cluster.
DRAIN_SECONDS=1800 # This is half of the default grace period.

note() { echo "cairn-kubernetes: $*" >&2; }

# Prints an object of the Kubernetes API as YAML. Temporary failures are retried for half a minute.
get_object() {
    local host=$KUBERNETES_SERVICE_HOST
    [[ $host != *:* ]] || host=[$host]
    echo "Authorization: Bearer $(<$ACCOUNT/token)" |
        curl -fsSg --noproxy '*' --max-time 10 --retry 5 --retry-connrefused --retry-max-time 30 \
            --cacert $ACCOUNT/ca.crt -H @- -H 'Accept: application/yaml' "https://$host:$KUBERNETES_SERVICE_PORT$1"
}

# Prints the value of a label of the object on standard input.
find_label() {
    awk -v key="$1:" '
        /^ ? ?[^ ]/ { in_labels = $0 == "  labels:" }
        in_labels && $1 == key { gsub(/"/, "", $2); print $2 }'
}

start() {
    local object
    if [ -z "${ZONE_LABEL:-}" ]; then
        :
    elif object=$(get_object "/api/v1/nodes/$NODE_NAME"); then
        CAIRN_ZONE=$(find_label "$ZONE_LABEL" <<<"$object")
        export CAIRN_ZONE
        [ -n "$CAIRN_ZONE" ] || note "the Kubernetes node $NODE_NAME has no label $ZONE_LABEL"
        if [ -n "${REGION_LABEL:-}" ]; then
            CAIRN_REGION=$(find_label "$REGION_LABEL" <<<"$object")
            export CAIRN_REGION
        fi
    else
        note "could not read the zone of the Kubernetes node $NODE_NAME"
        [ -e "$CAIRN_STORE/IDENTITY" ] || exit 1
        note "the node keeps the zone and the region that it had"
    fi
    exec cairn-entrypoint
}

# A StatefulSet with fewer than three replicas is paused or being deleted, and keeps its members.
is_scaled_away() {
    local replicas
    replicas=$(get_object "/apis/apps/v1/namespaces/$POD_NAMESPACE/statefulsets/${POD_NAME%-*}/scale" |
        awk '/^[^ ]/ { in_spec = $1 == "spec:" } in_spec && $1 == "replicas:" { print $2 }') ||
        { note "could not read the number of replicas, so the node remains a member" && return 1; }
    [ "${replicas:-0}" -ge $NODES_MIN ] && [ "${POD_NAME##*-}" -ge "$replicas" ]
}

has_left() { [ -e "$CAIRN_STORE/REMOVED" ] || [ ! -e "$CAIRN_STORE/IDENTITY" ]; }

decommission_self() {
    note "decommissioning this node, because its pod has been scaled away"
    sleep "$CAIRN_SHUTDOWN_DELAY" # The Service stops sending clients meanwhile.
    # While the cluster refuses, the node keeps its replicas available.
    until has_left || cairnctl node decommission self --url 127.0.0.1:7480; do
        sleep 5
        is_scaled_away || return 0
    done
    until has_left; do sleep 1; done
}

# Prints the number of replicas if the StatefulSet is replacing this pod with another revision, and else 0.
# The controller deletes the first pod before it records the new revision. Fails if the API does not answer.
count_upgrading_pods() {
    local set
    if ! set=$(get_object "/apis/apps/v1/namespaces/$POD_NAMESPACE/statefulsets/${POD_NAME%-*}" 2>&1); then
        [[ $set == *'error: 40'[134]* ]] && echo 0 # The release is being uninstalled.
        return
    fi
    awk -v revision="$POD_REVISION" '
        /^[^ ]/ { part = $1 }
        /^  [^ ]/ { field[part $1] = $2 }
        END {
            is_outdated = field["status:updateRevision:"] != revision ||
                field["status:observedGeneration:"] != field["metadata:generation:"]
            print (is_outdated && field["metadata:deletionTimestamp:"] == "" ? field["spec:replicas:"] + 0 : 0)
        }' <<<"$set"
}

get_readiness() { curl -fs --noproxy '*' --max-time 5 "http://$1:7480/ready"; }

# try_to_drain PODS. The cluster grants a drain only if the nodes that are up and not drained keep every
# quorum. A replica that is far behind would stall its group, so it must catch up first.
try_to_drain() {
    local ordinal pod
    for ((ordinal = 0; ordinal < $1; ordinal++)); do
        pod=${POD_NAME%-*}-$ordinal
        if [ "$pod" != "$POD_NAME" ] && [[ $(get_readiness "$pod.${CAIRN_ADVERTISE_HOST#*.}") == *$'\n'lag:* ]]; then
            echo "$pod is catching up"
            return 1
        fi
    done
    cairnctl node drain self --url 127.0.0.1:7480
}

# A stop would roll back the scheduled jobs that the node is running.
await_drain() {
    cairnctl node drain self --wait --timeout $DRAIN_SECONDS --url 127.0.0.1:7480 ||
        note "the drain has not finished, but the node stops"
}

await_turn() {
    local pods reason reported='' ready_at=$SECONDS earliest=$((SECONDS + MIN_READY_SECONDS))
    while [ $((SECONDS - ready_at)) -lt $USELESS_SECONDS ]; do
        pods=$(count_upgrading_pods) || pods=$NODES_MIN
        [ "$pods" -ge $NODES_MIN ] || return 0
        # Kubernetes ignores minReadySeconds under the Parallel policy.
        if [ $SECONDS -ge $earliest ]; then
            if reason=$(try_to_drain "$pods" 2>&1); then
                await_drain
                return
            fi
            [ "$reason" = "$reported" ] || note "waiting until the cluster can spare this node: $reason"
            reported=$reason
        fi
        sleep 2
        if get_readiness 127.0.0.1 >/dev/null; then ready_at=$SECONDS; fi
    done
    note "this node is not ready, so it stops without waiting any longer"
}

pre_stop() {
    if has_left; then
        return
    elif [ "${POD_NAME##*-}" -ge $NODES_MIN ] && is_scaled_away; then
        decommission_self
    elif [ -n "${POD_REVISION:-}" ]; then # Earlier charts do not set it.
        await_turn
    fi
}

shrink() {
    local nodes entry node
    # Nodes that are down go first, which restores the redundancy. The others go from the last pod on.
    nodes=$(cairnctl node ls --plain | awk -F '\t' -v kept="$1" -v set="$STATEFUL_SET" '
        { pod = $2; sub(/\..*/, "", pod); ordinal = substr(pod, length(set) + 2) + 0 }
        pod ~ "^" set "-[0-9]+$" && ordinal >= kept { printf "%d:%04d:%d\n", $3 != "up", ordinal, $1 }' |
        sort -r)
    for entry in $nodes; do
        node=${entry##*:}
        cairnctl node decommission "$node" --dry-run
        # A drained node is not ready, so the Service stops sending clients.
        [[ $entry == 1:* ]] || cairnctl node drain "$node"
        sleep $((PROBE_SECONDS + CAIRN_SHUTDOWN_DELAY))
        cairnctl node decommission "$node" --wait
    done
}

# A new cluster may take hours to restore a backup, and has no roles until then.
when_ready() {
    note "waiting for ${CAIRN_URL%%,*} to be ready"
    until curl -fs --noproxy '*' --max-time 5 -o /dev/null "http://${CAIRN_URL%%,*}/ready"; do sleep 2; done
    exec cairnctl "$@"
}

case ${1:-} in
start) start ;;
# Kubernetes discards the output of a hook, so it goes to the container's log.
pre-stop) if [ -w /proc/1/fd/2 ]; then pre_stop &>/proc/1/fd/2; else pre_stop; fi ;;
shrink) shrink "${2:?the number of pods that remain}" ;;
backup | standby) when_ready "$@" ;;
*) sed -n '2,8s/^# \?//p' "$0" >&2 && exit 2 ;;
esac
