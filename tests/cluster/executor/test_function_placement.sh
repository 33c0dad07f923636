#!/bin/sh
# A built-in function, operator or cast has the same result in the session, in a parallel worker and
# on another node. The calls come from the catalog, and every setting that affects values is changed.
# Without distributed_operators, every select list that can run beside its scan does so.
export OPTIMIZATIONS=parallel_scan=eager,merged_table_rows=eager,birth_order_rows=0,distributed_operators=off,distributed_plan_cost=0,read_leases=off,follower_reads=off
export SETTINGS='leader_follows_workload = off
rebalance_delay = -1'
# shellcheck source=tests/cluster/support/common.sh
. "$(dirname "$0")/../support/common.sh"

# run NODE WORKERS prints one line for each statement on standard input, with its rows or SQLSTATE.
run() {
    psql -XqAt -e -v VERBOSITY=sqlstate "$(node_url "$1")" -c "SET max_parallel_workers_per_gather = $2;
        SET TimeZone = 'Asia/Kathmandu'; SET DateStyle = 'SQL, DMY'; SET IntervalStyle = sql_standard;
        SET extra_float_digits = -10; SET bytea_output = escape; SET client_encoding = LATIN1; SET xmlbinary = hex;
        SET default_text_search_config = french; SET pg_trgm.similarity_threshold = 0.9; SET client_min_messages = error" -f - 2>&1 |
        LC_ALL=C awk '/ FROM sample;$/ { if (started++) print "" } started { printf "%s ", $0 } END { print "" }'
}
# run_calls NAME NODE WORKERS PLAN checks that the plan of a simple call matches the pattern PLAN.
run_calls() {
    run "$2" "$3" <"$DIR/calls" >"$DIR/$1"
    check "the number of calls ($1)" "$(wc -l <"$DIR/calls")" "$(wc -l <"$DIR/$1")"
    check "the placement of calls ($1)" '' "$(echo 'EXPLAIN (ANALYZE) SELECT abs(id) FROM sample;' | run "$2" "$3" | grep -v "$4")"
}

NODES=1 CORES=2 start_cluster "$1"
sql "$(node_url 1)" -v tablets=2 -f tests/cluster/executor/function_placement.sql || exit 1
check_silent 'types without a sample' sql "$(node_url 1)" -c 'TABLE type_without_sample'
PGCLIENTENCODING=LATIN1 psql -XAt "$(node_url 1)" -c "SELECT 'SELECT ' || expression || ' FROM sample;' FROM call ORDER BY 1" >"$DIR/calls"
run_calls gateway 1 0 Project
run_calls worker 1 1 'Lanes: 2.*(scan, project)'
stop_cluster
mv "$DIR/nodes" "$DIR/single"

NODES=3 CORES=1 start_cluster "$1"
sql "$(node_url 1)" -v tablets=1 -f tests/cluster/executor/function_placement.sql || exit 1
run_calls remote $(($(leader_of sample) % 3 + 1)) 0 'Gather.*Network.*Project'

check 'results in a worker' '' "$(diff -a "$DIR/gateway" "$DIR/worker")"
check 'results on another node' '' "$(diff -a "$DIR/gateway" "$DIR/remote")"
# Like PostGIS, the spatial functions report invalid arguments with XX000.
SPATIAL='(^SELECT (st_|postgis_|geom|geog|box[23]d)|/\* (geometry|geography)|::(geometry|geography)).*XX000'
check 'internal errors' '' "$(grep -a 'ERROR:  XX' "$DIR/gateway" | grep -avE "$SPATIAL")"
succeeded=$(grep -avc ERROR: "$DIR/gateway")
[ "$succeeded" -ge 5000 ]
round_is "$succeeded of $(wc -l <"$DIR/calls") calls return a value" $?
end_rounds
