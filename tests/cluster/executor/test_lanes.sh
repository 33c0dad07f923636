#!/bin/sh
# Tests parallel query on three cores of one node. Results must match PostgreSQL's. Row order,
# errors, cancellation and memory limits must behave as on one core. Every scan that can be split
# into morsels is split, however small it is.
export NODES=1 CORES=3 SETTINGS='parallel_setup_cost = 0'
# shellcheck source=tests/cluster/support/common.sh
. "$(dirname "$0")/../support/common.sh"
FIXED_PLANS=1 start_cluster "$1"
"$1/tests/sql/slt" --tablets 3 --url "$URLS" tests/sql/pg/executor/hashing.slt tests/sql/pg/executor/aggregate.slt tests/sql/pg/executor/join.slt \
    tests/sql/pg/executor/parallel_joins.slt
round_is "PostgreSQL's answers" $?

ask() { sql -v VERBOSITY=sqlstate -c "$1" "$URLS" 2>&1; }
lanes_of() { ask "$1; explain (analyze) $2" | sed -n 's/ *Lanes: //p' | sort -u; }
# alike NAME STATEMENTS checks that the output is the same with and without parallel workers.
alike() { check "$1" "$(ask "set max_parallel_workers_per_gather = 0; $2" | cksum)" "$(ask "$2" | cksum)"; }

# Rows loaded into a new table go directly to table files, whose scans are split at block
# boundaries.
sql -c "begin" -c "create table t (id int primary key, k int, n numeric(9, 2), f float8, s text)" \
    -c "insert into t select i, i % 1000, i / 4.0, 1.0 / i, repeat('s', i % 40) from generate_series(1, 60000) i" \
    -c "create index on t (k)" -c "commit" -c "analyze t" "$URLS" || exit 1
stop_node 1
start_node 1
eventually sql -c "select from t limit 1" "$URLS" 2>/dev/null

sums="select count(*), sum(n), avg(n), min(s), max(k) from t"
check "all cores" 3 "$(lanes_of "select" "$sums")"
check "as many as allowed" 2 "$(lanes_of "set max_parallel_workers_per_gather = 1" "$sums")"
check "one when it is cheap" "" "$(lanes_of "set parallel_setup_cost = 1e9" "$sums")"
check "one for a volatile call" "" "$(lanes_of "select" "select count(*) from t where random() < n")"
check "rows are counted once" 1 "$(ask "explain (analyze, costs off) $sums" | grep -c 'Scan on t .*rows=60000 ')"

alike "sums" "$sums"
alike "many groups" "select id / 3, count(*), sum(n), max(s) from t group by 1 order by 1"
alike "grouping sets" "select k % 7, s, sum(id) from t group by rollup (1, 2) order by 1, 2"
alike "partitioned groups" "select count(*), sum(c * g) from (select id * 4 + x g, count(distinct k) c
                            from t, (values (0), (1), (2), (3)) v (x) group by 1) q"
alike "the first rows" "select id, s from t where k <> 3 order by n desc nulls last, s, id limit 20;
                        select id from t order by k limit 90; select id from t order by s desc limit 5"
for format in text json; do
    check "the filter for the first rows has its own name in $format" "Removed by Top-N Filter" \
        "$(ask "explain (analyze, format $format) select id from t order by n limit 5" | grep -o 'Removed by [^:"]*')"
done
alike "floats are added in order" "select sum(f), md5(string_agg(s, ',')), count(distinct s) from t"
alike "rows come in order" "select id, s || id from t where k % 3 = 0"
alike "more rows than a round holds" "select md5(string_agg(x, '')) from (select repeat(s, 20) x from t offset 0) r"
alike "joins" "select a.k, count(*), sum(b.n) from t a join t b on b.id = a.k * 50 left join t c on c.s = a.s and c.id < 50
               group by 1 order by 1"
alike "semi-joins" "select count(*) from t a where id < 3000 and not exists (select from t b where b.k + 1 = a.k and b.n > a.n * 99)"
# The semi join examines few of the 300 million pairs, because a matched row is removed from its
# hash chain.
few_keys="select count(*) from t a where id <= 10000 and exists (select from t b where b.k & 1 = a.k & 1 and b.n < a.n)"
check "few keys are built" 1 "$(ask "explain $few_keys" | grep -c 'Right Semi')"
check "few keys" 9998 "$(ask "$few_keys")"
alike "own rows" "begin; delete from t where k = 5; $sums; rollback"
alike "spilling" "set statement_mem_limit = '16MB';
                  select sum(c), max(m) from (select count(*) c, max(s) m from t group by repeat(s, 9) || id) g"

ask "create table wide as select i, repeat(md5(i::text), 500) x from generate_series(1, 1500) i; analyze wide" >/dev/null
check "a full batch of wide rows would exceed the memory limit" "24000000|1500" "$(ask "set statement_mem_limit = '16MB';
    select (select sum(length(x)) from (select distinct x from wide) d), count(md5(x || i)) from wide")"

check "a filter that takes a batch piece by piece" "$(ask "select sum(id) from (select id from t where k + 0 > 900 order by id limit 300) x")" \
    "$(ask "select sum(id) from (select id from t where k + 0 > (select 900) order by id limit 300) x")"

alike "the branches of UNION ALL" "select id + 1 from (select id from t where k < 9 union all select -id from t where k > 990) u"
shared="with w as materialized (select i from generate_series(1, 20000) i) select sum(i) from w"
check "all cores for a WITH query" 3 "$(lanes_of "select" "$shared")"
alike "a hash table that all cores link" "select a, b from generate_series(1, 70000) a
    join generate_series(1, 70000) b on (a % 30000)::text = (b % 30000)::text and (a + b) % 100 = 0 order by 1, 2"
surprised="select count(*), sum(b.n) from t a join t b on b.id = a.id where a.k + a.id = a.id + a.k"
check "workers switch a lookup join and lose no row" "1 rows=60000" "$(ask "explain analyze $surprised" |
    awk '/Lookup Join/ { rows = $(NF - 1) } /Method: hashed/ { switches++ } END { print switches, rows }')"
check "a function that can fail skips unused dictionary entries" 58500 \
    "$(ask "select count(1 / length(s)) from t where id % 40 > 0")"

# The error for id 1000 must be reported first, whichever worker is faster.
failing="1 / (id - 1000) + case when id > 20000 then id * 2147483647 else 0 end"
check "the first error, fed" "ERROR:  22012" "$(ask "select sum($failing) from t")"
check "the first error, gathered" "ERROR:  22012" "$(ask "select $failing from t order by 1")"
check "no error behind a limit" 999 "$(ask "select $failing from t order by id limit 999" | grep -c .)"
check "a timeout" "ERROR:  57014" \
    "$(ask "set statement_timeout = 50; select count(*) from t a, t b where a.n + b.n < a.k - 2000")"
for others in 0 2; do # A batch of these rows takes 40 MB.
    check "memory, $others more cores" "ERROR:  53200" "$(ask "set statement_mem_limit = '16MB';
        set max_parallel_workers_per_gather = $others; select count(repeat(s || id, 1000)) from t")"
    check "memory of a filter, $others more cores" "ERROR:  53200" "$(ask "set statement_mem_limit = '16MB';
        set max_parallel_workers_per_gather = $others; select count(*) from t where repeat(s || id, 1000) > 'a'")"
    check "memory of a FILTER, $others more cores" "ERROR:  53200" "$(ask "set statement_mem_limit = '16MB';
        set max_parallel_workers_per_gather = $others; select count(*) filter (where repeat(s || id, 1000) > 'a') from t")"
done
check "memory of rows found by their keys" "ERROR:  53200" "$(ask "set statement_mem_limit = '16MB';
    select count(*) filter (where repeat(s, 50000) > 'a') from t where k = 39 or id = 7")"
check "a cursor left open" 3000 "$(ask "begin; declare c cursor for select repeat(s, 30) || id from t; fetch 3000 c; commit" | grep -c .)"
end_rounds
