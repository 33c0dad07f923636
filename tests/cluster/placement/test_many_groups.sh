#!/bin/sh
# A large table makes three nodes add Raft groups, while small tables stay together. A fourth node
# then takes over its share of the groups, several at a time, and no table is copied.
OPTIMIZATIONS=${OPTIMIZATIONS:-normal},many_groups_bytes=eager
. "$(dirname "$0")/../support/common.sh"
export FIXED_LEADERS=1 # Leaders that stay with their clients would not be spread evenly.
SETTINGS='rebalance_delay = 100
tablet_size_max = 1MB' start_cluster "$1"
make_tables
A=$(node_url 1)
groups_of() { status tablet ls "$1" --plain | cut -f 4 | sort -un | paste -sd ' '; }
shares() { status rebalance status | awk '$1 ~ /^[0-9]+$/ { print $2 "/" $3 }' | paste -sd ' '; }
are_even() { status rebalance status && [ "$(shares)" = "$1" ]; }
count_logged() { cat "$DIR"/nodes/*.log | grep -c "$1"; }

sql "$A" -c 'CREATE TABLE large (id int PRIMARY KEY, v text)' \
    -c 'INSERT INTO large SELECT i, repeat(md5(i::text), 30) FROM generate_series(1, 1500) i' || exit 1
eventually count_logged 'table_spread.*table=large'
check 'the large table uses all groups' "$(seq -s ' ' 2 13)" "$(groups_of large)"
check 'the groups are added at once' 1 "$(count_logged 'add groups 5 to 13')"

WRITERS=2 start_load
machine 4
start_node 4
sql "$A" -c 'CREATE TABLE later (id int)'
check 'small tables stay together' '2 2' "$(groups_of acked) $(groups_of later)"
eventually grep -q group_leads "$DIR"/nodes/n4.log
eventually are_even '9/3 9/3 9/3 9/3'
stop_load
check 'the table was copied once' 1 "$(count_logged 'table_spread.*table=large')"
check 'no replica moved between the old nodes' 0 "$(cat "$DIR"/nodes/n[123].log | grep -c 'snapshot_sent.* to=[123]')"
grep -q 'the first of [23] moves' "$DIR"/nodes/*.log
round_is 'several replicas moved at once' $?
check 'its rows' '1500 1125750' "$(sql "$(node_url 4)" -F ' ' -c 'SELECT count(v), sum(id) FROM large')"
check_load
round_is 'what clients were told' $?
end_rounds
