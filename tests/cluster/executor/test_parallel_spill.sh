#!/bin/sh
# Joins and aggregations that spill on three cores, and aggregations that finish each morsel by
# itself, give the same answers as on one core with plenty of memory.
export NODES=1 CORES=3 SETTINGS='parallel_setup_cost = 0'
# shellcheck source=tests/cluster/support/common.sh
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
FIXED_PLANS=1 start_cluster "$1"
sql "$URLS" <<'SQL' || exit 1
BEGIN;
CREATE TABLE t (a int, b int, k int, s text, PRIMARY KEY (a, b));
INSERT INTO t SELECT i / 3, i % 3, nullif(i * 7 % 200000, 5), md5((i % 200000)::text)
    FROM generate_series(1, 300000) i;
CREATE TABLE named (s text, n int, PRIMARY KEY (s, n));
INSERT INTO named SELECT 'name ' || i / 7, i FROM generate_series(1, 70000) i;
CREATE TABLE skewed (a int, b int, PRIMARY KEY (a, b));
INSERT INTO skewed SELECT least(i, 30000), i FROM generate_series(1, 70000) i;
CREATE TABLE sharded (a int, b int, PRIMARY KEY (a, b)) WITH (tablets = 3);
INSERT INTO sharded SELECT i / 3, i FROM generate_series(1, 60000) i;
COMMIT;
VACUUM ANALYZE;
SQL
# Only rows in table files are divided into morsels.
stop_node 1
start_node 1
eventually sql -c "SELECT FROM t LIMIT 1" "$URLS" 2>/dev/null
sql -c "UPDATE t SET k = k + 1 WHERE a % 997 = 0" "$URLS" || exit 1

limit="SET statement_mem_limit = '24MB'"
ask() { sql -v VERBOSITY=sqlstate -c "$1" "$URLS" 2>&1; }
alike() {
    check "$1" "$(sql -c "SET max_parallel_workers_per_gather = 0; $1" "$URLS")" "$(ask "$limit; $1")"
}
# spilled_operators QUERY prints "serial" or "parallel" for each join that spills, and "groups" for
# each other operator that does.
spilled_operators() {
    ask "$limit; EXPLAIN ANALYZE $1" | awk '
        function end() { if (spilled) print !is_join ? "groups" : workers ? "parallel" : "serial" }
        /actual/ { end(); is_join = /Join/; spilled = workers = 0 }
        /Spilled:/ { spilled = 1 }
        /Lanes:/ { workers = 1 }
        END { end() }' | xargs
}
spills() {
    check "the operators that spill in $2" "$1" "$(spilled_operators "$2")"
    alike "$2"
}

digest='count(*), count(x.a), count(y.a), sum(x.a # y.a)'
for type in INNER LEFT FULL; do
    spills parallel "SELECT $digest FROM t x $type JOIN t y ON x.s = y.s AND x.k = y.k AND x.b < y.b"
done
for test in EXISTS 'NOT EXISTS'; do
    spills parallel "SELECT count(*), sum(a) FROM t x
        WHERE a < 60000 AND $test (SELECT FROM t y WHERE y.s = x.s AND y.a > x.a)"
done
alike "SELECT count(*) FROM t WHERE s NOT IN (SELECT s || nullif(a, 99000) FROM t)"
# A floating-point sum keeps the tables from being aggregated before their joins.
spills 'parallel parallel' "SELECT $digest, sum(z.b::float8)
    FROM t x LEFT JOIN t y ON x.s = y.s LEFT JOIN t z ON z.s = y.s"
# One partition has most rows, so its worker divides it again.
spills parallel "SELECT $digest, max(y.s) FROM t x
    LEFT JOIN t y ON (x.a * 3 + x.b)::text = least(y.a, 999)::text"
check "an error after the join has spilled" "ERROR:  22012" \
    "$(ask "$limit; SELECT $digest FROM t x LEFT JOIN t y ON x.s = y.s AND 1 / (y.a - 99000) < 2")"
check "an error in a partition" "ERROR:  22012" \
    "$(ask "$limit; SELECT sum(1 / (x.a + y.a - 1000)) FROM t x JOIN t y ON x.s = y.s")"
check "a cursor that is left open" 3000 "$(ask "$limit; BEGIN;
    DECLARE c CURSOR FOR SELECT x.a FROM t x JOIN t y ON x.s = y.s; FETCH 3000 c; COMMIT" | grep -c .)"

groups() { echo "SELECT count(*), sum(hashtext(g::text)) FROM ($1) g"; }
spills groups "$(groups "SELECT s, b, count(*), avg(k), max(s) FROM t GROUP BY 1, 2")"
spills groups "$(groups "SELECT repeat(s, 12), sum(k) FROM t GROUP BY 1")"
spills groups "$(groups "SELECT s, b, sum(k) FROM t GROUP BY ROLLUP (1, 2)")"
spills groups "$(groups "SELECT k / 2, count(DISTINCT s || b), sum(a) FROM t GROUP BY 1")"
alike "SELECT count(*) FROM (SELECT s, b, count(*) FROM t GROUP BY 1, 2 LIMIT 9) g"
check 'a merge by partition returns all groups with long states' 140000 "$(ask "SELECT count(m) FROM
    (SELECT max(repeat('x', 1000) || i) m FROM generate_series(1, 140000) i GROUP BY i) g")"
# All groups begin early and keep growing. Their values must stay in the order of the input.
for count in 40 9000; do
    spills groups "$(groups "SELECT string_agg(s, ','), json_agg(s), array_agg(s) FILTER (WHERE i % 3 > 0),
        sum(1 / i::float8), stddev(i::float8), avg(i), max(s)
        FROM generate_series(1, 200000) i, LATERAL (SELECT md5(i::text) s) s GROUP BY i % $count")"
done
collect() {
    groups "SELECT string_agg(s, ',' $1), array_agg(s $1) FILTER (WHERE i % 3 > 0), array_agg(i ORDER BY -i)
        FROM generate_series(1, 60000) i, LATERAL (SELECT repeat(md5(i::text), 12) s) s GROUP BY i % 200"
}
check 'collected values spill beside a sorted aggregate' "$(sql -c "$(collect 'ORDER BY i')" "$URLS")" \
    "$(ask "$limit; $(collect '')")"

alike "$(groups "SELECT k % 999, count(DISTINCT a / 2), count(DISTINCT b), sum(a) FROM t GROUP BY 1")"
alike "SELECT md5(string_agg(a::text, '')) FROM (SELECT a FROM t ORDER BY s, a, b) g"

spills '' "$(groups "SELECT a, k, avg(b), max(b) FROM t GROUP BY 1, 2")"
alike "$(groups "SELECT a, count(DISTINCT k / 9), sum(k) FILTER (WHERE b > 0) FROM t
    WHERE a BETWEEN 77 AND 90000 GROUP BY a HAVING count(k) = 3")"
alike "SELECT md5(string_agg(g::text, '')) FROM (SELECT a, sum(k) FROM t GROUP BY a ORDER BY a) g"
alike "$(groups "SELECT x.a, count(y.b) FROM t x LEFT JOIN t y ON y.k = x.a GROUP BY 1")"
alike "$(groups "SELECT x.a, count(y.b) FROM t x LEFT JOIN t y ON y.s = x.s GROUP BY 1")"
alike "$(groups "SELECT s, sum(n) FROM named GROUP BY s")"
alike "$(groups "SELECT a, sum(b) FROM skewed GROUP BY a UNION ALL SELECT a, sum(b) FROM t GROUP BY a")"
alike "$(groups "SELECT a, sum(b) FROM sharded GROUP BY a")"
check "dense keys need little memory" '' \
    "$(spilled_operators "SELECT count(*) FROM t x LEFT JOIN t y ON y.k = x.a")"
correlated() { echo "SELECT count(*) FROM t x WHERE $1 AND b < (SELECT sum(y.k) FROM t y WHERE y.a = x.k)"; }
check "an index serves few runs of a subquery" 1 "$(ask "EXPLAIN $(correlated 'a < 9')" | grep -c '^ *SubPlan')"
check_absent "a parallel join replaces many runs" SubPlan ask "EXPLAIN $(correlated 'a < 1700')"
check "a LEFT JOIN hashes groups instead of rows" 2 "$(ask "EXPLAIN
    SELECT x.b, count(y.a) FROM skewed x LEFT JOIN t y ON y.b = x.b GROUP BY 1" | grep -c Aggregate)"
check_silent "no temporary file is left" find "$DIR" -path '*/temp/*' -type f
end_rounds
