#!/bin/sh
# Index advice uses the values of recorded statements, weighs writes, and has no redundant index.
# Only superusers see those values, and no file has them.
. "$(dirname "$0")/../support/common.sh"
export NODES=1
FIXED_PLANS=1 start_cluster "$1"
URL=$(node_url 1)
code() { sql "$URL" -v VERBOSITY=sqlstate "$@" 2>&1 | tail -n 1; }
# Prints the advised indexes in alphabetical order, without their figures.
advise() { status index advise 2>&1 | sed 's/CREATE INDEX ON //; s/; -- statements.*//' | sort | paste -sd '|' -; }
advise_for() { printf '%s;\n' "$@" | advise; }
reset() { sql "$URL" -c 'SELECT pg_stat_reset(), pg_stat_statements_reset()' >/dev/null; }

sql "$URL" >/dev/null <<'SQL'
CREATE SCHEMA shop;
CREATE TABLE shop.job (id int PRIMARY KEY, owner int, team int, kind int, at timestamp, note text, fields jsonb);
INSERT INTO shop.job SELECT i, i * 7919 % 20011, i * 613 % 10007, CASE WHEN i % 50 = 0 THEN i % 997 ELSE 1 END,
    timestamp '2024-01-01' + i * 7919 % 100003 * interval '1 minute', 'N' || i, jsonb_build_object('ref', 'R' || i)
    FROM generate_series(1, 60000) i;
CREATE TABLE shop.event (id int, job int, PRIMARY KEY (id)) PARTITION BY RANGE (id);
CREATE TABLE shop.event_1 PARTITION OF shop.event FOR VALUES FROM (0) TO (30000);
CREATE TABLE shop.event_2 PARTITION OF shop.event DEFAULT;
INSERT INTO shop.event SELECT i, i * 613 % 60013 FROM generate_series(1, 60000) i;
CREATE TABLE few AS SELECT generate_series(1, 3) n;
CREATE ROLE watcher IN ROLE pg_monitor, pg_read_all_data;
ANALYZE;
SQL

# ---- the recorded workload ----
reset
{
    echo 'SET search_path = shop; PREPARE of_kind (int) AS SELECT sum(length(note)) FROM job WHERE kind = $1;'
    for i in 1 2 3 4; do
        echo "EXECUTE of_kind (1); SELECT avg(length(note)) FROM job WHERE kind = 1;"
        echo "SELECT date_trunc('day', at), max(note) FROM job WHERE owner = $i GROUP BY date_trunc('day', at);"
        echo "SELECT id FROM job WHERE note || '' LIKE '%' || 'private-value' || '%';"
    done
} | sql "$URL" >/dev/null
check 'values and the search path are used' 'shop.job (owner)' "$(advise </dev/null)"
examples="SELECT count(*) FROM cairn_stat_statement_examples WHERE example LIKE '%private' || '-value%'"
check 'a statement has three examples' 3 "$(sql "$URL" -c "$examples")"
check 'only superusers see them' 0 "$(sql "$URL" -c 'SET ROLE watcher' -c "$examples")"
check 'other views have no values' 0 \
    "$(sql "$URL" -c "SELECT count(*) FROM cairn_stat_plans p WHERE p::text LIKE '%private' || '-value%'")"
stop_node 1
check 'and no file has them' '' "$(grep -rl private-value "$(node_store 1)" "$(node_store 1).log")"
start_node 1
wait_healthy
check 'missing values are reported' 1 "$(status index advise </dev/null 2>&1 | grep -c 'run them again')"
sql "$URL" -c 'SELECT max(note) FROM shop.job WHERE team = 4' >/dev/null
reset
check 'a reset removes the examples' 0 "$(sql "$URL" -c 'SELECT count(*) FROM cairn_stat_statement_examples')"

sql "$URL" >/dev/null 2>&1 <<'SQL'
SET DateStyle = 'SQL, DMY';
PREPARE made_at (timestamp) AS SELECT max(note) FROM shop.job WHERE at + interval '1 day' = $1;
EXECUTE made_at ('25/01/2024');
SET standard_conforming_strings = off;
SELECT max(note || 'it\'s') FROM shop.job WHERE owner = 5;
SQL
check 'values are read with the settings of their session' 'shop.job (owner)' "$(advise </dev/null)"
check 'the advisor is not recorded' 0 "$(sql "$URL" -c "SELECT count(*) FROM pg_stat_statements WHERE query LIKE 'EXPLAIN%'")"
sql "$URL" -c 'ALTER ROLE cairn SET role = watcher'
check 'other roles are told why values are missing' 1 \
    "$(advise </dev/null | grep -c 'without their values; ask for advice as a superuser')"
sql "$URL" -c 'SET ROLE NONE' -c 'ALTER ROLE cairn RESET role'

# These examples would take 18 MB.
reset
long=$(printf '%030000d' 0)
for i in $(seq 200); do
    call="SELECT count(*) AS c$i FROM few WHERE n::text <> '$long';"
    printf '%s\n' "$call" "$call" "$call"
done | sql "$URL" >/dev/null
check 'examples evict no statements' 0 "$(sql "$URL" -c 'SELECT dealloc FROM pg_stat_statements_info')"
check 'and have a limit' t "$(sql "$URL" -c 'SELECT sum(length(example)) BETWEEN 1e5 AND 8.5e6 FROM cairn_stat_statement_examples')"
reset
sql "$URL" -c 'TABLE few' -c 'TABLE few' -c 'TABLE few' >/dev/null
check 'a reset makes room again' 3 \
    "$(sql "$URL" -c "SELECT count(*) FROM cairn_stat_statement_examples WHERE example LIKE '%TABLE few%'")"

# ---- choosing a set ----
by_team='SELECT note FROM shop.job WHERE team = 7'
check 'one index for one statement' 1 "$(advise_for "$by_team AND owner = 5" | grep -o shop.job | wc -l)"
check 'no prefix of another index' 'shop.job (kind, team)' \
    "$(advise_for 'SELECT note FROM shop.job WHERE kind = 50' 'SELECT id FROM shop.job WHERE kind = 1 AND team = 5' \
        'SELECT max(team) FROM shop.job WHERE kind = 100')"
check 'both arms of an OR' 'shop.job (owner)|shop.job (team)' "$(advise_for "$by_team OR owner = 5")"
check 'a subquery' 'shop.job (team)' \
    "$(advise_for 'SELECT (SELECT note FROM shop.job WHERE team = g ORDER BY note LIMIT 1) FROM (VALUES (1), (2)) v (g)' | sed 's/, note//')"
check 'expressions' "shop.job ((fields ->> 'ref'))|shop.job (lower(note))" \
    "$(advise_for "SELECT id FROM shop.job WHERE fields ->> 'ref' = 'R5'" "SELECT id FROM shop.job WHERE lower(note) = 'n5'")"
check 'an inverted index' 'shop.job USING gin (fields jsonb_path_ops)' \
    "$(advise_for "SELECT id FROM shop.job WHERE fields @> '{\"ref\": \"R5\"}'")"
check 'a partitioned table' 'shop.event (job)' "$(advise_for 'DELETE FROM shop.event WHERE job = 5')"
check 'its index serves the partitions' 'shop.event (job)' \
    "$(advise_for 'DELETE FROM shop.event WHERE job = 5' 'DELETE FROM shop.event_1 WHERE job = 5')"
check 'writes outweigh a gain' '-- not worth its writes: shop.job (team)' \
    "$(advise_for "$by_team" 'UPDATE shop.job SET team = team + 1')"

# ---- assumed indexes ----
check 'a plan with an assumed index' 1 \
    "$(sql "$URL" -c "EXPLAIN (ASSUME 'CREATE INDEX wish ON shop.job (team)') $by_team" | grep -c 'using wish')"
check 'it is not executed' 'ERROR:  22023' "$(code -c "EXPLAIN (ANALYZE, ASSUME 'CREATE INDEX ON shop.job (team)') $by_team")"
check 'nor pinned' 'ERROR:  22023' "$(code -c "EXPLAIN (PIN, ASSUME 'CREATE INDEX ON shop.job (team)') $by_team")"
while read -r state assumed; do
    check "ASSUME $assumed" "ERROR:  $state" "$(code -c "EXPLAIN (ASSUME '$assumed') $by_team")"
done <<'CASES'
22023 DROP TABLE shop.job
42601 CREATE INDEX
42P01 CREATE INDEX ON missing (a)
42809 CREATE INDEX ON pg_class (relname)
42703 CREATE INDEX ON shop.job (missing)
42P17 CREATE INDEX ON shop.job ((random()))
0A000 CREATE INDEX ON shop.job USING gin (team)
0A000 CREATE UNIQUE INDEX ON shop.job (team)
CASES

# shellcheck disable=SC2154 # common.sh counts them
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
