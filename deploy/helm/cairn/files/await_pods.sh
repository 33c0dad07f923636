#!/bin/bash
# await_pods.sh HOST... waits until a rolling update of these pods cannot take a second one down.
# Kubernetes replaces the last pod first, whatever state the others are in, and then waits for it.
set -euo pipefail
OUTAGE_ROUNDS=15 # Without a ready pod for this many rounds, the cluster is down.

outage=0 reported=''
while :; do
    ready=0 awaited=''
    for host; do
        if page=$(curl -fs --noproxy '*' --max-time 5 "http://$host:7480/ready"); then
            ready=$((ready + 1))
            [[ $page == *$'\n'lag:* ]] || continue
        fi
        [ "$host" = "${!#}" ] || awaited+=" ${host%%.*}"
    done
    [ -n "$awaited" ] || break
    outage=$((ready ? 0 : outage + 1))
    if [ $outage -ge $OUTAGE_ROUNDS ]; then
        echo 'No pod is ready, so the upgrade cannot make the cluster less available.'
        break
    fi
    [ "$awaited" = "$reported" ] || echo "Waiting for these pods to be ready and to catch up:$awaited." \
        'If the upgrade is meant to repair them, repeat it with --set upgrade.awaitPods=false.'
    reported=$awaited
    sleep 2
done
echo 'The upgrade can start.'
