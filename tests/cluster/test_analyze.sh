#!/bin/sh
# ANALYZE samples wherever it runs: on another core than the table's, on a node without a copy.
export CORES=2
. "$(dirname "$0")/common.sh"
NODES=1 start_cluster "$1"

# The first quarter is null: a sample of only one end shows.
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
    sql "$(node_url 1)" -c '' # an odd number of sessions a round: the next begins on the other core
done

# More rows than a sample holds, and a second node: a spare until there is a third.
sql "$(node_url 1)" \
    -c 'INSERT INTO t SELECT g, CASE WHEN g > 26000 THEN g % 7 END FROM generate_series(8001, 80000) g' || exit 1
echo "node 2 pid=0 sql=postgresql://cairn@127.0.0.1:$((PORT + 1))/cairn rpc=127.0.0.1:$((PORT + 101))" \
    "http=127.0.0.1:$((PORT + 201)) store=$DIR/nodes/n2" >>"$DIR/demo.log"
start_node 2
analyzed 2
end_rounds
