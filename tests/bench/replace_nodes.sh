#!/bin/sh
# replace_nodes.sh BUILD_DIR [COUNT] replaces a node of a three-node cluster COUNT times (300) while a
# client writes, and then checks every acknowledged write. Each round kills the oldest node and starts
# an empty store at its address. With OPTIMIZATIONS=unused_node_numbers=4, numbers are reused early.
. "$(dirname "$0")/../cluster/support/common.sh"
count=${2:-300}
SETTINGS='rebalance_delay = -1' start_cluster "$1"
make_tables
WRITERS=1 start_load

has_left() { [ "$(sql "$(node_url "$1")" -c "SELECT cairn_node_replace($2, true) ->> 'done'")" = true ]; }
number_at() { sql "$(node_url "$1")" -c 'SELECT pg_backend_pid()' | awk '{ print $1 < 65e7 ? int($1 / 1e7) : int($1 / 5e6) - 65 }'; }

began=$(date +%s)
for round in $(seq "$count"); do
    at=$((round % 3 + 1))
    old=$(number_at $at)
    kill_node $at
    stop_node $at 2>/dev/null
    rm -rf "$(node_store $at)"
    start_node $at
    eventually sql "$(node_url $at)" -c 'SELECT 1'
    eventually has_left $at "$old"
    echo "$round of $count: node $(number_at $at) has replaced node $old, after $(($(date +%s) - began)) s"
done
stop_load
wait_healthy && check_load
round_is "every acknowledged write is there after $count replacements" $?
end_rounds
