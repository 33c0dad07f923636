#!/bin/sh
# A fourth and a fifth node join while clients write. They get their share of replicas and leaders,
# tables are resharded onto the new groups only on request, and no statement fails. Then all nodes
# restart, and two leave.
. "$(dirname "$0")/../support/common.sh"
export FIXED_LEADERS=1 # Leaders that stay with their clients would not be spread evenly.
# Balancing by load takes precedence over equal counts, and depends on the speed of the machine.
OPTIMIZATIONS=normal,balance_load_requests=off SETTINGS='rebalance_delay = -1
tablet_size_max = 0' start_cluster "$1"
make_tables
A=$(node_url 1)
set_everywhere() {
    echo "$1" >>"$DIR/settings"
    for n in $(seq "$joined"); do kill -HUP "$(node_pid "$n")"; done
}
join_node() {
    joined=$1
    machine "$1"
    start_node "$1"
    eventually sql "$(node_url "$1")" -c 'SELECT 1'
}
shares() { status rebalance status | awk '$1 ~ /^[0-9]+$/ { print $2 "/" $3 }' | paste -sd ' '; }
sorted_shares() { shares | tr ' ' '\n' | cut -d / -f "$1" | sort -n | paste -sd ' '; }
are_even() { status rebalance status && [ "$(sorted_shares 1), $(sorted_shares 2)" = "$1" ]; }
of_tablets() { status tablet ls "$1" --plain | cut -f "$2" | sort -u | paste -sd ' '; }
lies_in() { [ "$(of_tablets "$1" 4)" = "$2" ]; }

sql "$A" -c 'CREATE TABLE wide (id int PRIMARY KEY, v text) WITH (tablets = 10)' \
    -c "INSERT INTO wide SELECT i, md5(i::text) FROM generate_series(1, 5000) i" \
    -c 'CREATE DATABASE other' || exit 1
sql "${A%/*}/other" -c 'CREATE TABLE apart (id int)' -c 'CREATE TABLE beside (id int)' -c 'CREATE INDEX ON beside (id)'
check 'a database has a group' '2 3 3' "$(of_tablets acked 4) $(of_tablets apart 4) $(of_tablets beside 4)"

WRITERS=4 start_load
join_node 4
check 'switched off' '0 rebalancing is disabled: rebalance_delay is -1' "$(ctl rebalance status)"
set_everywhere 'rebalance_delay = 3600000'
plans() { status rebalance plan >"$DIR/plan"; grep -q '1\. add group 5: 4 nodes share 3 data groups' "$DIR/plan"; }
eventually plans
check 'a plan does nothing' '6 3/ 3/ 3/ 0/' "$(ctl rebalance plan | cut -c 1) $(shares | sed 's#/.#/#g')"
set_everywhere 'rebalance_delay = 500'
eventually are_even '4 4 5 5, 1 1 2 2'
join_node 5
eventually are_even '3 3 4 4 4, 1 1 1 1 2'
eventually grep -q copy_removed "$DIR"/nodes/n[123].log

sql "$A" -c 'CREATE INDEX ON wide (v)'
check 'an index lies beside its table' '2 3 4' "$(of_tablets wide 4)"
sql "$A" -c 'ALTER TABLE wide SET (tablets = 10)'
check 'a table uses the new groups on request' '2 3 4 5 6 7' "$(of_tablets wide 4)"
check 'every node leads a part' '1 2 3 4 5' "$(of_tablets wide 5)"
scans_everywhere() { sql "$(node_url "$1")" -c 'EXPLAIN ANALYZE SELECT count(*) FROM wide' | grep 'Seq Scan.* loops=5'; }
for n in 1 2 3 4 5; do eventually scans_everywhere $n; done
check 'its rows' '5000 12502500' "$(sql "$(node_url 5)" -F ' ' -c 'SELECT count(*), sum(id) FROM wide')"
stop_load
check_load
round_is 'what clients were told' $?

for n in 1 2 3 4 5; do kill_node $n; done
for n in 1 2 3 4 5; do
    stop_node $n 2>/dev/null
    start_node $n
done
eventually status status
status node decommission 5 >/dev/null
for n in 4 5; do
    check "node $n leaves" "0 node $n has left the cluster" "$(ctl node decommission $n --wait)"
done
check 'its rows on three nodes' '1 2 3 5000' "$(of_tablets wide 6) $(sql "$A" -c 'SELECT count(v) FROM wide')"
check_load
round_is 'the same, where copies have come back' $?
end_rounds
