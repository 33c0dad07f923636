#!/bin/sh
# replace_nodes.sh BUILD_DIR [COUNT [SPARES]] replaces at least COUNT (300) nodes while a client writes,
# and then checks every acknowledged write. The cluster has five voting nodes and SPARES (7, at most
# 10) others. Each round kills the oldest voting node and all spare nodes, starts empty stores at
# their addresses, and waits until the old nodes have left. It takes about ten seconds, because
# each change of the membership waits for the leases of the previous one.
# With OPTIMIZATIONS=unused_node_numbers=100, numbers above 64 are used and numbers are reused.
. "$(dirname "$0")/../cluster/common.sh"
count=${2:-300}
size=$((5 + ${3:-7}))
SETTINGS='rebalance_delay = -1' start_cluster "$1"
make_tables

# Runs a query on the table `nodes` through the machine $through.
ask() {
    sql "$(node_url "$through")" -c "WITH nodes AS (SELECT * FROM jsonb_to_recordset(cairn_status()::jsonb -> 'nodes')
        AS n(id int, alive bool, votes bool, leaving bool, rpc text)) $1"
}
is_complete() {
    [ "$(ask 'SELECT count(*), count(*) FILTER (WHERE alive AND leaving IS NULL), sum(votes::int) FROM nodes')" = "$size|$size|5" ]
}
start_machines() {
    for at in "$@"; do start_node "$at"; done
    for at in "$@"; do eventually sql "$(node_url "$at")" -c 'SELECT 1'; done
    eventually is_complete
}

through=1
oldest_first=$(seq "$size")
for at in $(seq 4 "$size"); do machine "$at"; done
start_machines $(seq 4 "$size")
WRITERS=1 start_load

began=$(date +%s)
replaced=0
rounds=0
while [ "$replaced" -lt "$count" ]; do
    voters=$(ask 'SELECT rpc FROM nodes WHERE votes')
    voter= spares= staying=
    for at in $oldest_first; do
        if ! echo "$voters" | grep -qxF "$(of_node "$at" rpc)"; then
            spares="$spares $at"
        elif [ -z "$voter" ]; then
            voter=$at
        else
            staying="$staying $at" through=$at
        fi
    done
    for at in $voter $spares; do
        kill_node "$at"
        stop_node "$at" 2>/dev/null
        rm -rf "$(node_store "$at")"
        replaced=$((replaced + 1))
    done
    start_machines $voter $spares
    oldest_first="$staying $voter $spares"
    rounds=$((rounds + 1))
    echo "$replaced of $count after $(($(date +%s) - began)) s: nodes $(ask 'SELECT id FROM nodes' | paste -sd ' ')"
done
stop_load
wait_healthy && check_load
round_is "every acknowledged write is there after $replaced replacements, $rounds of them of voting nodes" $?
end_rounds
