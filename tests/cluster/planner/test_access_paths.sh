#!/bin/sh
# Checks the choice between access paths on sharded, skewed and updated tables, by rows read.
# OPTIMIZATIONS and REFERENCE work as in test_rows_read.sh.
# shellcheck disable=SC2154 # rows_read.sh sets url and sharded.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/rows_read.sh"

shows() { # COUNT PATTERN STATEMENT... counts the matching lines of the output.
    [ -z "${OPTIMIZATIONS:-}${REFERENCE:-}" ] || return 0
    count=$1 pattern=$2
    shift 2
    check "$pattern in $*" "$count" "$(printf '%s;\n' "$@" | sql "$url" | grep -cE "$pattern")"
}
fails() { # SQLSTATE STATEMENT...
    state=$1
    shift
    check "$*" "ERROR:  $state" "$(printf '%s;\n' "$@" | sql "$url" -v VERBOSITY=sqlstate 2>&1 | grep -o 'ERROR.*')"
}

# The rows of a project are adjacent, and those of a tenant are spread over the table.
sql "$url" <<SQL || exit 1
CREATE TABLE issue (id int PRIMARY KEY, project int, tenant int, author int, rank int, serial bigint,
    name text, at timestamptz, local timestamp, gone date, tags int[]) $sharded;
INSERT INTO issue SELECT g, g / 200, g % 31, g % 37, g * 7919 % 30000, g, 'n' || g, t, t, NULL, ARRAY[g % 41]
    FROM generate_series(1, 30000) g, LATERAL (SELECT now() - (30000.5 - g) * interval '1 hour') v (t);
CREATE INDEX ON issue (project);
CREATE INDEX ON issue (tenant);
CREATE INDEX ON issue (author);
CREATE INDEX ON issue (rank);
CREATE INDEX ON issue (name);
CREATE INDEX ON issue USING gin (tags);
UPDATE issue SET gone = '2024-01-01' WHERE id % 47 = 0;
UPDATE issue SET name = (ARRAY['a_b', 'axb', 'a%', 'é', 'é' || chr(1114111) || 'z', '', NULL])[id] WHERE id < 8;
ANALYZE;
SQL

# ---- A filter with ORDER BY and LIMIT ----

for order in 'id DESC' 'id DESC, project'; do
    reads 250 n399 "SELECT name FROM issue WHERE project = 1 ORDER BY $order LIMIT 1"
    shows 1 issue_project_idx "EXPLAIN SELECT name FROM issue WHERE project = 1 ORDER BY $order LIMIT 1"
done
shows 1 'Seq Scan' 'EXPLAIN SELECT name FROM issue WHERE serial = 9 ORDER BY id LIMIT 5'
shows 1 'Seq Scan' 'EXPLAIN SELECT name FROM issue WHERE serial IN (9, 59, 109) ORDER BY id'
fallible='SELECT id FROM issue WHERE serial % 500 / (29000 - serial) + serial % 500 = 0 ORDER BY id'
reads $ALL '500 1000' "DECLARE c CURSOR FOR $fallible" 'FETCH 2 FROM c'
reads $ALL '500 1000' "SELECT * FROM ($fallible OFFSET 0) q LIMIT 2"
reads $ALL t "SELECT EXISTS (SELECT FROM ($fallible OFFSET 1) q)"
shows 1 Apply 'EXPLAIN SELECT o.name FROM issue i JOIN issue o ON o.id = ANY (i.tags) ORDER BY i.rank LIMIT 5'
reads 250 'n396 n395' 'PREPARE q(int, int) AS SELECT name FROM issue WHERE project = $1
    ORDER BY id DESC LIMIT $2 OFFSET 3' 'EXECUTE q(1, 2)'
reads 450 'n376 n329' 'SELECT name FROM issue WHERE project = 1 AND gone IS NOT NULL ORDER BY id DESC LIMIT 2'
reads 250 n399 'SELECT name FROM issue WHERE project = 1 ORDER BY id DESC LIMIT 1 FOR UPDATE'
reads 450 399 'SELECT max(id) FROM issue WHERE project = 1 AND gone IS NULL'
reads 450 'n399|n398' 'SELECT a.name, b.name FROM issue a JOIN issue b ON b.id = a.id - 1
    WHERE a.project = 1 ORDER BY a.id DESC LIMIT 1'
# The planner cannot see that a tenant is new.
page='SELECT id FROM issue WHERE tenant = (SELECT $1) ORDER BY rank LIMIT 2'
reads 50 '12 11' 'UPDATE issue SET tenant = 99 WHERE id IN (10, 11, 12)' 'UPDATE issue SET rank = 29999 WHERE id = 10' \
    "PREPARE q(int) AS $page" 'EXECUTE q(99)' 'EXECUTE q(98)'
reads 1500 '8592 18419' "PREPARE q(int) AS $page" 'EXECUTE q(5)'

# ---- Bounds that can fail or have a subquery ----

recent='PREPARE q(interval) AS SELECT count(*) FROM issue WHERE'
for condition in 'at > now() - $1' 'local > now() - $1' 'at > (SELECT now() - $1)' 'name IS NOT NULL AND at > now() - $1'; do
    reads $ALL '48 0' "$recent $condition" "EXECUTE q('48 hours')" 'EXECUTE q(NULL)'
    shows 1 'Storage Filter' "$recent $condition" "EXPLAIN EXECUTE q('48 hours')"
    fails 22008 "$recent $condition" "EXECUTE q('9000 years')"
done
many='(SELECT id FROM issue WHERE id < 3)'
reads $ALL '0 0 0' "SELECT count(*) FROM issue WHERE serial < 0 AND serial > $many" \
    "SELECT count(*) FROM issue WHERE at IS NULL AND serial > $many" \
    "SELECT count(*) FROM issue WHERE serial > (SELECT 30000) AND serial > $many"
fails 21000 "SELECT count(*) FROM issue WHERE gone IS NOT NULL AND serial > $many"
reads $ALL 2 'SELECT count(*) FROM issue WHERE serial > (SELECT 29998) AND 1 / (serial - 1) = 0'
reads $ALL '1 2' 'SELECT (SELECT count(*) FROM issue WHERE serial > (SELECT 30000 - g)) FROM generate_series(1, 2) g'
reads $ALL 30000 'DELETE FROM issue WHERE serial > (SELECT 29999) RETURNING id'
reads $ALL 30000 'PREPARE q(bigint) AS SELECT count(at) FROM issue WHERE tenant < $1' 'EXECUTE q(5000000000)'
# PostgreSQL raises this error while it estimates the condition.
[ -n "${REFERENCE:-}" ] || reads $ALL 0 "$recent serial IS NULL AND at > now() - \$1" "EXECUTE q('9000 years')"

# ---- Ranges and patterns as parameters ----

ranges='PREPARE q(int, int) AS SELECT sum(serial) FROM issue WHERE rank < $1 AND project < $2'
reads 10 30000 "$ranges" 'EXECUTE q(1, 999)'
reads 450 19900 "$ranges" 'EXECUTE q(99999, 1)'
reads 50 30000 'PREPARE q(int) AS SELECT b.serial FROM issue a JOIN issue b USING (name) WHERE a.rank < $1' 'EXECUTE q(1)'
like='PREPARE q(text) AS SELECT count(*), min(serial) FROM issue WHERE'
reads 60 '11|2999 2|1 1|1 1|3 2|4 0|' "$like name LIKE \$1" "EXECUTE q('n2999%')" "EXECUTE q('a_b')" \
    "EXECUTE q('a\\_b')" "EXECUTE q('a\\%')" "EXECUTE q('é%')" 'EXECUTE q(NULL)'
reads $ALL '29999|1 3|9999 1|6' "$like name LIKE \$1" "EXECUTE q('%')" "EXECUTE q('%9999')" "EXECUTE q('')"
reads 30 '11|2999' "$like name LIKE \$1 || '%'" "EXECUTE q('n2999')"
reads 30 '1|1' "$like starts_with(name, \$1)" "EXECUTE q('a_')"
reads 30 '2|29998' "$like name LIKE \$1 AND name > 'n29997'" "EXECUTE q('n2999%')"
reads $ALL '2|4' 'CREATE INDEX ON issue (lower(name) DESC)' "$like lower(name) LIKE \$1" "EXECUTE q('é%')"

# ---- Rewrites and joins by cost ----

pairs='5 < (SELECT count(*) FROM issue a JOIN issue b USING (tenant) WHERE a.serial = o.serial)'
reads 65000 n77 "SELECT name FROM issue o WHERE id = 77 AND $pairs"
# The subquery runs for the one row. Only its cache has a grouping, and that stays unused.
one_row="SELECT name FROM issue o WHERE id = 77 AND $pairs"
shows 1 'Filter.*SubPlan' "EXPLAIN $one_row"
shows 0 '(Hash|Group)Aggregate.*actual' "EXPLAIN ANALYZE $one_row"
[ -n "${OPTIMIZATIONS:-}${REFERENCE:-}" ] || check 'the cache comes before every grouping' 'Keep by Key' \
    "$(sql "$url" -c "EXPLAIN $one_row" | grep -oE 'Keep by Key|Group Key' | head -n 1)"
shows 0 SubPlan "EXPLAIN SELECT name FROM issue o WHERE $pairs"
sql "$url" -c "CREATE TABLE tenant (id int PRIMARY KEY, label text);
    INSERT INTO tenant SELECT g, 't' || g FROM generate_series(0, 599) g" -c 'ANALYZE tenant' || exit 1
# Scanning all issues would spare the tenants their predicate locks.
reads 5000 n36 'SET TRANSACTION ISOLATION LEVEL SERIALIZABLE' "SELECT name FROM tenant t JOIN issue i ON i.tenant = t.id
    WHERE label = 't5' AND md5(md5(md5(upper(name)))) = md5(md5(md5('N36')))"
shows 1 'Range Cond' 'EXPLAIN SELECT sum(serial) FROM tenant t JOIN issue i ON i.rank >= t.id AND i.rank < t.id + 99'

# ---- Several indexes ----

# The table is too small for an intersection to win by cost.
if [ -z "${REFERENCE:-}${OPTIMIZATIONS:-}" ]; then
    stop_cluster
    OPTIMIZATIONS=index_intersection=eager,index_intersection_cost=eager FIXED_LEADERS=1 start_cluster "$1"
    url=${URLS##*,} OPTIMIZATIONS=
fi
intersects() { # ROWS SUM CONDITION
    query="SELECT count(*), sum(serial) FROM issue WHERE $3"
    reads 4000 "$1|$2" "$query"
    shows 1 "Key Set Scan.*actual rows=$1 " "EXPLAIN (ANALYZE, TIMING OFF) $query"
}
intersects 27 402732 'tenant = 5 AND author = 5'
intersects 27 402732 'tenant = 5 AND (author = 5 OR rank = -1)'
intersects 1 5 'tenant = 5 AND author = 5 AND project = 0'
intersects 24 350916 "tenant = 5 AND tags @> '{5}'"
intersects 0 '' 'tenant = 99 AND author = 5'

end_rounds
