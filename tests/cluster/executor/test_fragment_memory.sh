#!/bin/sh
# A partial aggregation on another node sends its groups early when that node is short of memory.
. "$(dirname "$0")/../support/common.sh"
export FIXED_LEADERS=1
export SETTINGS='node_mem_limit = 32MB'
start_cluster "$1"
sql "$(node_url 1)" -c 'CREATE TABLE t (id int PRIMARY KEY, h text)' \
    -c 'INSERT INTO t SELECT i, md5((i % 30000)::text) FROM generate_series(1, 60000) i' || exit 1

# The groups take 30 MB. At least two of the nodes do not lead the table.
query='SELECT count(*), min(n), max(n) FROM (SELECT count(*) n FROM t GROUP BY repeat(h, 30)) s'
for node in 1 2 3; do
    check "through node $node" "30000|2|2" "$(sql "$(node_url "$node")" -c "$query" 2>&1)"
done
end_rounds
