#!/bin/sh
# A node without a replica learns the sizes of a group's tablets from the leader, which sends only
# the changed ones if there are many (kv_size.h). A node that restarts gets all of them again.
. "$(dirname "$0")/../support/common.sh"
export OPTIMIZATIONS=size_update_tablets=eager
use_ram_disk
NODES=4 start_cluster "$1"
on() { sql "$(node_url "$1")" -c "$2" 2>&1; }
# knows TABLE ROWS succeeds if the planner of every node expects that many rows.
knows() {
    for node in 1 2 3 4; do
        on "$node" "EXPLAIN SELECT * FROM $1" | grep -q "rows=$2 " || return 1
    done
}

on 1 "$(seq 40 | sed 's/.*/CREATE TABLE t& (id int PRIMARY KEY); INSERT INTO t& SELECT generate_series(1, 50);/')
    CREATE TABLE late (id int PRIMARY KEY)"
eventually knows t40 50
on 1 'INSERT INTO t3 SELECT generate_series(51, 700); INSERT INTO late SELECT generate_series(1, 90)'
eventually knows t3 700
eventually knows late 90
eventually knows t39 50
round_is 'changed and unchanged sizes are known' 0

replicas=$(status tablet ls t3 --plain | awk -F '\t' 'NR == 1 { print $6 }')
for node in 1 2 3 4; do
    case $replicas in *"$node"*) continue ;; esac
    stop_node "$node"
    start_node "$node"
    eventually knows t38 50
    round_is "node $node, which has no replica, knows the sizes after a restart" 0
done
end_rounds
