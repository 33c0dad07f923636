#!/bin/sh
# Runs tests/sql/walls/distributed.slt on three nodes, with each method of distributed execution
# forced in turn, and checks that EXPLAIN shows the method.
. "$(dirname "$0")/../support/common.sh"
export FIXED_LEADERS=1
export CORES=2 OPTIMIZATIONS
build=$1
forced=distributed_plan_cost=0,replica_fragment_cost=0,distributed_operators=eager,join_filter_rows=eager

# check_method PLAN_TEXT OPTIMIZATIONS
check_method() {
    OPTIMIZATIONS=$forced,$2
    start_cluster "$build"
    "$build/tests/sql/slt" --tablets 3 --url "$URLS" tests/sql/walls/distributed.slt
    round_is "the answers with $2" $?
    sql "$(node_url 1)" -c "CREATE TABLE t (id int PRIMARY KEY, k int) WITH (tablets = 3)" \
        -c "EXPLAIN SELECT count(*) FROM t a JOIN t b USING (k)" -c "DROP TABLE t" >"$DIR/plan"
    grep -q "$1" "$DIR/plan"
    round_is "the plan shows $1" $?
    stop_cluster
}

check_method Shuffle shuffles=eager,broadcast_joins=off,whole_table_reads=off,batch_store_memory_bytes=eager
check_method Broadcast shuffles=off,whole_table_reads=off,fragment_filter_bytes=eager,parallel_scan=eager
check_method "all tablets" broadcast_joins=off,fragment_retry=retry,operator_memory_bytes=eager
end_rounds
