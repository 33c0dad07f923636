#!/bin/sh
# Stops a node while it scans a large table for another node's query. The other node is paused and
# consumes no rows, so only the shutdown can end the plan fragment. The fragment must release its
# files before the store closes.
. "$(dirname "$0")/../support/common.sh"
export OPTIMIZATIONS=whole_table_reads=off # The reader would otherwise use its own replica.
start_cluster "$1"
sql "$(node_url 1)" -c 'CREATE TABLE large (id bigint PRIMARY KEY, text text)' \
    -c "INSERT INTO large SELECT i, repeat(md5(i::text), 8) FROM generate_series(1, 100000) i" || exit 1
stop_cluster # Stopping the nodes flushes their rows to table files.
start_cluster "$1"
for round in $(seq "${ROUNDS:-1}"); do
    wait_healthy
    leader=$(leader_of large)
    reader=$((leader % 3 + 1))
    feed 3 psql -X -q -A -t "$(node_url $reader)" >"$DIR/read" 2>&1
    echo 'BEGIN; DECLARE slow CURSOR FOR SELECT id, text FROM large WHERE length(text) > 9; FETCH slow;' >&3
    until grep -q '^[0-9]' "$DIR/read"; do
        sleep 0.05
    done
    pause_node $reader
    stop_node "$leader"
    kill -CONT "$(node_pid $reader)"
    check "round $round: a failed assertion" 0 "$(grep -c 'Assertion' "$(node_store "$leader").log")"
    exec 3>&-
    start_node "$leader"
done
end_rounds
