#!/bin/sh
# Cumulative statistics do not fall, through any node, when a node crashes, stops or is removed.
. "$(dirname "$0")/../support/common.sh"
# With this interval, a node rarely saves its counts on its own.
export CORES=2 SETTINGS='history_interval = 60000'
NODES=4 start_cluster "$1"

on() { sql "$(node_url "$1")" -c "$2" 2>>"$DIR/warnings"; }
# A statement in a transaction block runs, and is counted, on the node of its session.
work() { on "$1" 'BEGIN; SELECT count(*) AS marked FROM t; COMMIT' >/dev/null; }
totals="SELECT (SELECT sum(calls) FROM pg_stat_statements WHERE query LIKE '%AS marked FROM t'),
    (SELECT seq_scan FROM pg_stat_user_tables), (SELECT sum(xact_commit) FROM pg_stat_database),
    (SELECT wal_bytes FROM pg_stat_wal)"
before='0|0|0|0'
counts() { # WHEN NODE CALLS
    eventually on "$2" "$totals"
    now=$(cat "$DIR/said")
    check "$1" "$3 0" "$(echo "$now|$before" | awk -F '|' '{ print $1, $2 < $6 || $3 < $7 || $4 < $8 }')"
    before=$now
}

on 1 'CREATE TABLE t (n int)'
for n in 1 2 3 4; do work $n; done
counts 'all nodes answer' 3 4
kill_node 3
counts 'only the dead node had been asked' 2 4
rm -f "$(node_store 3)"/STATISTICS.* # A power failure loses them, so the counts come from the peers.
start_node 3
wait_healthy
counts 'after a crash' 3 4
work 3
counts 'the node counts on' 1 5

ends 0 'has left the cluster' node decommission 4 --wait
counts 'after a removal' 2 5

for n in 1 2 3; do stop_node $n; done
for n in 1 2 3; do start_node $n; done
wait_healthy
counts 'after a restart of all nodes' 3 5
check 'plans remain' t "$(on 1 "SELECT count(plan) > 0 FROM cairn_stat_plans WHERE query LIKE '%AS marked FROM t'")"
check 'absent nodes have no sessions' 1 "$(on 1 'SELECT sum(numbackends) FROM pg_stat_database')"
check 'the crash is an event' 3 "$(on 1 "SELECT node_id FROM cairn_history_events WHERE detail ~ 'after a crash'")"
check 'so is the removal' t "$(on 1 "SELECT count(*) > 0 FROM cairn_history_events WHERE category = 'membership'")"

for n in 1 2 3; do work $n; done
counts 'before a crash of all nodes' 3 8
for n in 1 2 3; do kill_node $n; done
for n in 1 2; do start_node $n; done
for n in 1 2; do eventually on $n 'SELECT 1'; done
counts 'after that crash, without the node that was asked' 1 8
start_node 3
wait_healthy
counts 'after that crash, with all nodes' 3 8

check 'a reset reaches all nodes' '|' "$(sql "$(node_url 1)" -c 'SELECT pg_stat_statements_reset(), pg_stat_reset()' 2>&1)"
check 'a reset covers the removed node' '|0' "$(on 2 "$totals" | cut -d '|' -f 1,2)"
end_rounds
