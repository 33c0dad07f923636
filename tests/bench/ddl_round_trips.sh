#!/bin/sh
# ddl_round_trips.sh BUILD_DIR [NODES] prints the sequential round trips of DDL on a table with a
# tablet in every data group.
. "$(dirname "$0")/../cluster/support/common.sh"
nodes=${2:-3}
SETTINGS='rebalance_delay = 0' NODES=$nodes start_cluster "$1"
url=$(node_url 1)

count_groups() { status tablet ls t --plain | cut -f 4 | sort -u | wc -l; }
has_enough_groups() {
    sql "$url" -c 'DROP TABLE IF EXISTS t' -c 'CREATE TABLE t (id int PRIMARY KEY) WITH (tablets = 24)' &&
        [ "$(count_groups)" -ge "$nodes" ]
}
trips() { curl -s "http://$(node_http "$1")/metrics" | awk '/^cairn_sql_round_trips/ { n += $2 } END { print n }'; }

eventually has_enough_groups
echo "$nodes nodes, $(count_groups) data groups"
# Each column is one node. The leader of the system group saves the round trips to the catalog. The
# first run of a statement only lets the node find the leaders.
for statement in 'ALTER TABLE t ALTER id SET DEFAULT 1' 'BEGIN; LOCK TABLE t; COMMIT' 'TRUNCATE t'; do
    for node in 1 2 3; do
        for _ in 1 2; do
            sleep 0.2
            before=$(trips $node)
            sql "$(node_url $node)" -c "$statement" || exit 1
        done
        printf '%4d' $(($(trips $node) - before))
    done
    echo "  $statement"
done
