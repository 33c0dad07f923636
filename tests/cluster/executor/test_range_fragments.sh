#!/bin/sh
# The nodes share the scans of split tables by key ranges. While the tablets keep moving, each method
# of distributed execution gives the answers that temporary copies of the tables give.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
export FIXED_LEADERS=1 CORES=2 OPTIMIZATIONS
build=$1
queries=tests/cluster/executor/range_fragments.sql
forced=shuffle_ranges=retry,distributed_plan_cost=0,distributed_operators=eager
# Followers serve such short queries only at a snapshot that holds in all groups.
final='BEGIN ISOLATION LEVEL REPEATABLE READ'

fill() { # TEMP or nothing
    echo "CREATE $1 TABLE buyer (id int PRIMARY KEY);
        CREATE $1 TABLE sale (id bigint PRIMARY KEY, buyer int, code text);
        CREATE $1 TABLE line (sale bigint, n int, price int, PRIMARY KEY (sale, n));
        CREATE $1 TABLE code (code text PRIMARY KEY, weight int);
        INSERT INTO buyer SELECT generate_series(1, 600);
        INSERT INTO sale SELECT i, nullif(i * 7 % 700, 7), 'c' || nullif(i % 900, 3) FROM generate_series(1, 2000) i;
        INSERT INTO line SELECT 20 + i / 4, i % 4, i * 31 % 101 FROM generate_series(0, 7999) i;
        INSERT INTO code SELECT 'c' || i, i % 7 FROM generate_series(10, 1200) i;
        ANALYZE"
}
shows() { q "EXPLAIN $2" | grep -A 1 "$1" | grep 'key ranges of'; }

OPTIMIZATIONS=distributed_plan_cost=0,replica_fragment_cost=0,read_leases=off
SETTINGS='tablet_size_max = 0' start_cluster "$build"
sql "$(node_url 1)" -c 'CREATE TABLE hashed (id bigint PRIMARY KEY) WITH (tablets = 3)' \
    -c 'INSERT INTO hashed SELECT generate_series(1000, 2500)' -c "$(fill '')" || exit 1
wanted=$(sql "$(node_url 1)" -c "$(fill TEMP)" -f $queries) || exit 1

# Each node reads a part of one group from its own replica, so only the sums are sent.
q "SELECT cairn_tablet_split('line', '{100}')" >/dev/null
reads_own_replicas() {
    q "$final; EXPLAIN (ANALYZE) SELECT sum(price) FROM line" "$1" | tee "$DIR/plan"
    grep -q 'Scan.*loops=3' "$DIR/plan" && ! sed -n '/Scan/,$p' "$DIR/plan" | grep -q Network
}
for node in 1 2 3; do
    eventually reads_own_replicas $node
done
stop_cluster

# check_method EXCHANGE OPTIMIZATIONS
check_method() {
    OPTIMIZATIONS=$forced,$2
    start_cluster "$build"
    eventually shows "$1" 'SELECT count(*) FROM sale a JOIN sale b USING (buyer)'
    eventually shows Gather 'SELECT sum(price) FROM line'
    for node in 1 2 3; do
        check "the replicas through node $node with $2" "$wanted" "$(sql "$(node_url $node)" -c "$final" -f $queries 2>&1)"
        check "node $node with $2" "$wanted" "$(sql "$(node_url $node)" -f $queries 2>&1)"
    done
    check 'after a write' "$wanted" "$(sql "$(node_url 2)" -1 -c 'UPDATE line SET price = price WHERE sale % 50 = 0' -f $queries 2>&1)"
    stop_cluster
}

check_method Shuffle replica_fragment_cost=0,shuffles=eager,broadcast_joins=off,whole_table_reads=off
check_method Gather replica_fragment_cost=0,shuffles=off,parallel_scan=eager
check_method Gather fragment_retry=retry
end_rounds
