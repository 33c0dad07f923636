#!/bin/sh
# A timeout that expires while parallel workers build the operators of a fragment is reported as a
# timeout. The loop spends much of its time there, because it has long filters on a small table.
. "$(dirname "$0")/../support/common.sh"
export CORES=2 FIXED_LEADERS=1
export OPTIMIZATIONS=plan_budget_us=off,parallel_scan=eager,replica_fragment_cost=off
start_cluster "$1"
sql "$(node_url 1)" -c 'CREATE TABLE t (id int PRIMARY KEY, a int) WITH (tablets = 1);
    INSERT INTO t SELECT g, g FROM generate_series(1, 9000) g' -c 'VACUUM ANALYZE t' || exit 1
url=$(node_url "$(leader_of t)")
scan="SELECT id FROM t WHERE a + id < 0 $(seq -f 'AND a + %g > id' 30 | paste -sd ' ')"
query="count(*) FROM ($(seq -f "$scan AND a + id <> %g UNION ALL" 19 | paste -sd ' ') $scan) s"

check 'workers read the fragments' 'Gather Lanes' \
    "$(sql "$url" -c "EXPLAIN ANALYZE SELECT $query" | grep -o 'Gather\|Lanes' | sort -u | xargs)"
errors=$(seq -f "SET statement_timeout = %g; DO 'BEGIN LOOP PERFORM $query; END LOOP; END';" 89 -1 40 |
    sql "$url" -v ON_ERROR_STOP=0 -v VERBOSITY=sqlstate 2>&1 | sed 's/.*ERROR: *//' | sort -u | xargs)
check 'every loop ends with query_canceled' 57014 "$errors"
end_rounds
