#!/bin/sh
# While one data group has no majority, a node that pauses or restarts still serves the other groups.
# Of five new nodes, all hold the catalog, 2, 3 and 4 the table, and 4 and 5 a majority of the other groups.
. "$(dirname "$0")/common.sh"
NODES=5 start_cluster "$1"
sql "$(node_url 1)" -c 'CREATE TABLE t (k int PRIMARY KEY)' -c 'INSERT INTO t VALUES (1)' || exit 1
kill_node 4
kill_node 5
eventually sql "$(node_url 2)" -c 'SELECT k FROM t'

# Without node 1, node 2 loses its lease and has to read the catalog again.
kill -STOP "$(node_pid 1)"
sleep 1
kill -CONT "$(node_pid 1)"
eventually sql "$(node_url 2)" -c 'SELECT k FROM t'
check 'after a pause' 1 "$(cat "$DIR/said")"

stop_node 1
start_node 1
eventually sql "$(node_url 1)" -c 'SELECT k FROM t'
check 'after a restart' 1 "$(cat "$DIR/said")"
end_rounds
