#!/bin/sh
# A query whose trial plan is far slower than its known plan starts again with the known plan.
# Statements with side effects never do. The plans differ by a factor of about 10 in CPU time.
. "$(dirname "$0")/../support/common.sh"
export NODES="${NODES:-1}" OPTIMIZATIONS=plan_budget_us=off
start_cluster "$1"
abandoned() { cat "$DIR"/nodes/*.log | grep -c plan_abandoned; }
# The index on k finds a low bound at once. For a high bound, it leads to almost the whole table.
# The checksum makes the high bounds slower with any plan, so that the index is tried for them.
# run COLUMNS [BEGIN] prints the distinct results for the high bounds.
run() {
    {
        echo "${2:-};"
        for bound in 1 2 3 $(seq 119961 119968); do
            echo "SELECT $1 FROM t WHERE v > $bound AND md5(repeat('x', w / 16)) <> '' ORDER BY k LIMIT 1;"
        done
    } | sql "$(node_url 1)" 2>&1 | tail -n +4 | xargs
}
q 'CREATE TABLE t (id int PRIMARY KEY, k int, v int, w int); CREATE SEQUENCE s;
   INSERT INTO t SELECT g * 7919 % 120000, g, g, g FROM generate_series(1, 120000) g'
q 'CREATE INDEX ON t (k)'
q 'VACUUM ANALYZE t'
# A trial may take as long as the known plan's slowest run, and the first scans of a table are slow.
yes "SELECT k, v FROM t WHERE v > 119960 AND md5(w::text) <> '' ORDER BY k + 0;" | head -n 8 | sql "$(node_url 1)" >/dev/null
answers=$(seq 119962 119969 | xargs)
check 'the answers' "$answers" "$(run k)"
check 'the slow plan was abandoned once' 1 "$(abandoned)"
check 'in a transaction' "$answers" "$(run v 'BEGIN ISOLATION LEVEL REPEATABLE READ')"
check 'it was abandoned there too' 2 "$(abandoned)"
check 'a sequence advances once' "$(seq 4 11 | xargs)" "$(run "(SELECT nextval('s'))")"
check 'because that query is not abandoned' 2 "$(abandoned)"
check 'all trials have ended' 0 "$(q "SELECT count(*) FROM cairn_stat_plan_changes WHERE status = 'testing'")"

stop_cluster
OPTIMIZATIONS=plan_budget_us=off,abandoned_plan=retry start_cluster "$BUILD"
before=$(abandoned)
join='SELECT count(*) FROM t a JOIN t b ON b.v = a.w'
check 'a forced retry sees the writes of its transaction' 119990 "$(q "BEGIN; DELETE FROM t WHERE id < 10; $join")"
check 'and has happened' $((before + 1)) "$(abandoned)"
check 'a timeout still applies' 'ERROR:  canceling statement due to statement timeout' \
    "$(q "SET statement_timeout = 100; $join OR a.k + b.k = 7")"

stop_cluster
OPTIMIZATIONS=plan_budget_retry=retry start_cluster "$BUILD"
# A restart takes back unsent output, so the notices are too long for the buffer.
q "CREATE FUNCTION loud(n int) RETURNS int IMMUTABLE LANGUAGE plpgsql
       AS 'BEGIN RAISE NOTICE ''called %'', repeat(''x'', 100000); RETURN n; END';
   CREATE VIEW hidden AS SELECT loud(id) AS n FROM t WHERE id < 3;
   CREATE OPERATOR !!! (RIGHTARG = int, FUNCTION = loud);
   CREATE DOMAIN checked AS int CHECK (loud(VALUE) >= 0)"
for rows in 'TABLE hidden' 'SELECT !!! id FROM t WHERE id < 3' 'SELECT id::checked FROM t WHERE id < 3' \
    "SELECT (('{' || id || '}')::checked[])[1] FROM t WHERE id < 3"; do
    query="WITH c (n) AS MATERIALIZED ($rows) SELECT count(*) FROM c JOIN t ON t.v = c.n JOIN t u ON u.id = t.id;"
    check "no restart repeats the notices of $rows" 90 \
        "$(yes "$query" | head -n 30 | sql "$(node_url 1)" 2>&1 | grep -c 'NOTICE:  called')"
done
q "CREATE SEQUENCE checks; CREATE DOMAIN counted AS int CHECK (nextval('checks') > 0 AND VALUE >= 0);
   CREATE TYPE pair AS (n counted)"
for value in "(('{' || id || '}')::counted[])[1]" "(('(' || id || ')')::pair).n" '(ARRAY[id]::counted[])[1]'; do
    query="WITH c (n) AS MATERIALIZED (SELECT $value FROM t WHERE id < 3) SELECT count(*) FROM c JOIN t ON t.v = c.n;"
    q "ALTER SEQUENCE checks RESTART"
    yes "$query" | head -n 30 | sql "$(node_url 1)" >/dev/null
    check "no restart repeats the check of $value" 90 "$(q 'SELECT last_value FROM checks')"
done
end_rounds
