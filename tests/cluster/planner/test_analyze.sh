#!/bin/sh
# ANALYZE samples correctly on a core other than the table's, and on a node without a replica.
export CORES=2
. "$(dirname "$0")/../support/common.sh"
NODES=1 FIXED_PLANS=1 start_cluster "$1"

# The first quarter of the rows is NULL, which exposes a sample taken from only one end.
sql "$(node_url 1)" -c 'CREATE TABLE t (k int PRIMARY KEY, v int) WITH (tablets = 1)' \
    -c 'INSERT INTO t SELECT g, CASE WHEN g > 2000 THEN g % 7 END FROM generate_series(1, 8000) g' || exit 1
analyzed() { # NODE
    eventually sql "$(node_url "$1")" -c 'ANALYZE t'
    eventually sql "$(node_url "$1")" -c "SELECT n_distinct, null_frac BETWEEN 0.2 AND 0.3
        FROM pg_stats WHERE tablename = 't' AND attname = 'v'"
    check "through node $1" '7|t' "$(cat "$DIR/said")"
}
for _ in 1 2 3 4; do
    analyzed 1
    # An odd number of sessions per round makes the next round start on the other core.
    sql "$(node_url 1)" -c ''
done

# Both cores know a table's size right after a large write, and after ANALYZE of a small one.
for n in 1 2 3 4; do
    check "the sizes in session $n" "500 520" "$(sql "$(node_url 1)" \
        -c "CREATE TABLE s$n (k int) WITH (tablets = 1)" \
        -c "INSERT INTO s$n SELECT generate_series(1, 500)" -c "EXPLAIN TABLE s$n" \
        -c "INSERT INTO s$n SELECT generate_series(1, 20)" -c "ANALYZE s$n" -c "EXPLAIN TABLE s$n" |
        sed -n 's/.*Scan on .* rows=\([0-9]*\) .*/\1/p' | paste -sd ' ' -)"
done

# Add more rows than fit in a sample, and a second node, which has no replicas until a third joins.
sql "$(node_url 1)" \
    -c 'INSERT INTO t SELECT g, CASE WHEN g > 26000 THEN g % 7 END FROM generate_series(8001, 80000) g' || exit 1
echo "node 2 pid=0 sql=postgresql://cairn@127.0.0.1:$((PORT + 1))/cairn rpc=127.0.0.1:$((PORT + 101))" \
    "http=127.0.0.1:$((PORT + 201)) store=$DIR/nodes/n2" >>"$DIR/demo.log"
start_node 2
analyzed 2
end_rounds
