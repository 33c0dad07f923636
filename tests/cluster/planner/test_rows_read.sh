#!/bin/sh
# Checks that conditions and limits reach the indexes, by the number of rows that statements read.
# The tables are sharded, skewed and updated. With OPTIMIZATIONS set, only the answers are checked.
# REFERENCE=URL checks the expected answers against an empty PostgreSQL database instead.
# shellcheck disable=SC2154 # rows_read.sh sets url and sharded.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/rows_read.sh"

sql "$url" <<SQL || exit 1
CREATE TABLE item (id int PRIMARY KEY, owner int, rank int, note text, gone date) $sharded;
INSERT INTO item SELECT g, CASE WHEN g % 2 = 0 THEN 0 ELSE g % 2000 END, g * 7919 % 20000, 'n' || g
    FROM generate_series(1, 20000) g;
CREATE INDEX ON item (owner);
CREATE INDEX ON item (rank);
UPDATE item SET gone = '2024-01-01' WHERE id % 47 = 0;
CREATE TABLE keyless (n int, label text) $sharded;
INSERT INTO keyless SELECT g, 'k' || g FROM generate_series(1, 10000) g;
CREATE INDEX ON keyless (n);
CREATE TABLE pair (a text, b numeric, n int UNIQUE, PRIMARY KEY (a, b)) $sharded;
INSERT INTO pair SELECT 'a' || g % 7, g / 4.0, g FROM generate_series(1, 5000) g;
ANALYZE;
SQL

# ---- Keys from locking subqueries, and ctid ----

reads 200 1 'UPDATE item SET note = NULL
    WHERE id IN (SELECT id FROM item ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING id'
for table in keyless pair; do
    for lock in '' 'FOR UPDATE SKIP LOCKED'; do
        batch="SELECT ctid FROM $table WHERE n < 9 ORDER BY n LIMIT 3 $lock"
        for choice in "WHERE ctid = ANY (ARRAY($batch))" "WHERE ctid IN ($batch)" \
            "USING ($batch) b WHERE t.ctid = b.ctid"; do
            reads 50 '3|6' "WITH d AS (DELETE FROM $table t $choice RETURNING n) SELECT count(*), sum(n) FROM d"
        done
    done
    ctid=$(sql "$url" -c "SELECT ctid FROM $table WHERE n = 77")
    reads 5 77 "SELECT n FROM $table WHERE '$ctid' = ctid"
    reads 5 77 "SELECT n FROM $table WHERE ctid IN ('$ctid', NULL, '$ctid', '(9999,1)')"
    reads 5 77 "SELECT n FROM $table WHERE ctid = ANY (ARRAY['$ctid', NULL, '$ctid']::tid[])"
    reads 5 '5 77' "SELECT n FROM $table WHERE ctid = '$ctid' OR n = 5 ORDER BY n"
    reads 5 '' "SELECT n FROM $table WHERE ctid = '$ctid' AND n + 0 = 5"
    reads 5 '' "DELETE FROM $table WHERE ctid = '$ctid'" "SELECT n FROM $table WHERE ctid = '$ctid'"
    reads 5 '' "SELECT n FROM $table WHERE ctid = (SELECT ctid FROM $table WHERE n = 0)"
    reads 9 7 "SELECT n FROM $table WHERE ctid IN (SELECT ctid FROM $table, (VALUES (1), (2)) v WHERE n = 7)"
    reads $ALL 99 "SELECT count(*) FROM $table WHERE ctid NOT IN ('$ctid', '(9999,1)') AND n <= 100"
    # These values are too short, too long, a null key, and a key with the wrong prefix.
    [ -n "${REFERENCE:-}" ] || reads 0 '' "SELECT n FROM $table WHERE ctid IN
        ('${ctid%???})', '${ctid%?}00)', '(x00000000000103)', '(x1${ctid#???}', '(0,1)')"
done

# ---- Parameter values ----

for filter in '$1 IS NULL OR rank = $1' 'rank = coalesce($1, rank)' 'coalesce($1, -1) < 0 OR rank = $1' \
    'CASE WHEN $1 IS NULL THEN true ELSE rank = $1 END'; do
    prepare="PREPARE q(int, text) AS SELECT count(*), max(note) FROM item WHERE ($filter) AND (\$2 = '' OR note = \$2)"
    reads 10 '1|n1 1|n2 0| 0|' "$prepare" "EXECUTE q(7919, '')" "EXECUTE q(15838, '')" \
        "EXECUTE q(7919, 'n2')" 'EXECUTE q(7919, NULL)'
    reads $ALL '20000|n9999 1|n1 1|n5 20000|n9999' "$prepare" "EXECUTE q(NULL, '')" \
        "EXECUTE q(7919, '')" "EXECUTE q(NULL, 'n5')" "EXECUTE q(NULL, '')"
done
reads $ALL '0 19999 0' 'PREPARE q(bool) AS SELECT count(*) FROM item WHERE NOT ($1 OR id = 1)' \
    'EXECUTE q(true)' 'EXECUTE q(false)' 'EXECUTE q(NULL)'
reads $ALL '20000 1' 'PREPARE q(int) AS SELECT count(*) FROM item
    WHERE CASE WHEN $1 = 0 THEN true WHEN 10 / $1 = 1 THEN id = 1 END' 'EXECUTE q(0)' 'EXECUTE q(10)'
reads 10 '1 2' 'CREATE FUNCTION touch(a int, b int) RETURNS int LANGUAGE plpgsql AS $$ BEGIN
    UPDATE item SET note = NULL WHERE (a IS NULL OR id = a) AND (b IS NULL OR rank = b) RETURNING id INTO a;
    RETURN a; END $$' 'SELECT touch(1, NULL)' 'SELECT touch(NULL, 15838)'
reads 10 'n2 n1' 'PREPARE q(int[]) AS SELECT note FROM unnest($1) WITH ORDINALITY k (rank, place)
    JOIN item USING (rank) ORDER BY place' "EXECUTE q('{15838,7919}')"
# Half of the rows have owner 0, and ten have owner 7.
reads 500 'n20000 n14007' 'PREPARE q(int, int) AS SELECT note FROM item WHERE owner = $1 ORDER BY rank LIMIT $2' \
    'EXECUTE q(0, 1)' 'EXECUTE q(7, 1)'
# These values share their classes, whose sizes are only estimates.
reads $ALL '1 1 2' 'PREPARE q(int[]) AS SELECT id FROM item WHERE id = ANY ($1) ORDER BY id' \
    "EXECUTE q('{1}')" "EXECUTE q('{2,1}')"
reads $ALL '150 250 0' 'PREPARE q(int) AS SELECT count(*) FROM generate_series(1, 99, 2) g,
    LATERAL (SELECT id FROM item WHERE owner = g ORDER BY id LIMIT $1) i' 'EXECUTE q(3)' 'EXECUTE q(5)' 'EXECUTE q(0)'
[ -n "${OPTIMIZATIONS:-}" ] || check 'EXPLAIN shows the plan for the values' 1 "$(sql "$url" \
    -c 'PREPARE q(int) AS SELECT note FROM item WHERE $1 IS NULL OR rank = $1' \
    -c 'EXPLAIN EXECUTE q(1)' -c 'EXPLAIN EXECUTE q(NULL)' | grep -c item_rank_idx)"

# ---- Partial indexes ----

sql "$url" <<SQL || exit 1
CREATE TABLE task (id int PRIMARY KEY, list int, state varchar(9), done bool, gone date, weight float8,
    price numeric, code bpchar) $sharded;
INSERT INTO task SELECT g, g % 1000, CASE WHEN g <= 5000 THEN 'open' END, g > 4000,
    CASE WHEN g <= 1000 THEN date '2024-01-01' END, '-0', 1.00, 'a ' FROM generate_series(1, 10000) g;
CREATE INDEX ON task (list, id) WHERE gone IS NULL AND state = 'open' AND NOT done;
CREATE INDEX ON task (list) WHERE weight = 0;
CREATE INDEX ON task (list) WHERE price = 1;
CREATE INDEX ON task (list) WHERE code = 'a';
ANALYZE task;
SQL
live="gone IS NULL AND state = 'open' AND NOT done"
reads 3 '3007|open|f| 2007|open|f| 1007|open|f|' \
    "SELECT id, state, done, gone FROM task WHERE list = 7 AND $live ORDER BY id DESC"
reads 3 2007 "SELECT id FROM task WHERE list = 7 AND $live AND state || id = 'open2007'"
reads 9 '7| 1007|open' "SELECT v, state FROM (VALUES (7), (1007)) v (v)
    LEFT JOIN task ON id + 0 = v AND list = 7 AND $live ORDER BY v"
reads 30 '-0 1.00 2' 'SELECT min(weight::text) FROM task WHERE list = 7 AND weight = 0' \
    'SELECT min(price::text) FROM task WHERE list = 7 AND price = 1' \
    "SELECT min(octet_length(code)) FROM task WHERE list = 7 AND code = 'a'"
[ -n "${OPTIMIZATIONS:-}${REFERENCE:-}" ] || check 'a partial index needs no rows from its table' 'task_list_id_idx' \
    "$(sql "$url" -c "EXPLAIN SELECT count(*) FROM task WHERE list = 7 AND $live" | grep -oE 'task_[a-z_]+|Lookup|Filter')"

# ---- Join keys through views and policies ----

sql "$url" <<SQL || exit 1
CREATE TABLE event (id int, day int, item int, tag text) PARTITION BY RANGE (day);
CREATE TABLE event_1 PARTITION OF event FOR VALUES FROM (0) TO (10) $sharded;
CREATE TABLE event_2 (tag text, item int, day int, id int);
ALTER TABLE event ATTACH PARTITION event_2 FOR VALUES FROM (10) TO (20);
CREATE TABLE event_3 PARTITION OF event FOR VALUES FROM (20) TO (30);
CREATE TABLE event_4 PARTITION OF event DEFAULT;
INSERT INTO event SELECT g, g * 7 % 30, g % 15000, nullif('T' || g, 'T5') FROM generate_series(1, 30000) g;
CREATE INDEX ON event (id);
CREATE INDEX ON event (item);
CREATE INDEX ON event (lower(tag));
CREATE VIEW timeline AS SELECT n AS item, label FROM keyless UNION ALL SELECT item, tag FROM event
    UNION ALL SELECT k.n, p.a FROM keyless k JOIN pair p ON p.n = k.n + 1;
CREATE ROLE reader;
GRANT SELECT ON item, keyless, pair, task, event TO reader;
ALTER TABLE keyless ENABLE ROW LEVEL SECURITY;
CREATE POLICY visible ON keyless USING (label = 'k6007' OR n < 100 AND EXISTS (SELECT FROM pair WHERE pair.n = keyless.n));
ALTER TABLE task ENABLE ROW LEVEL SECURITY;
CREATE POLICY visible ON task USING (id IN (SELECT n FROM pair));
ANALYZE event;
SQL
reads 50 'T1 T15001 a2 k1' 'SELECT label FROM timeline t JOIN item i ON i.id = t.item WHERE rank = 7919 ORDER BY label COLLATE "C"'
reads 50 '1 15001' 'SELECT id FROM event WHERE item IN (SELECT id FROM item WHERE rank = 7919) ORDER BY 1'
reads $ALL '7 15007' 'SELECT id FROM event WHERE item IN (SELECT owner FROM item WHERE id IN (7, 2007)) ORDER BY 1'
reads 50 'k7 k6007 -' 'SET ROLE reader' "SELECT coalesce(label, '-') FROM item i LEFT JOIN keyless k ON k.n = i.id
    WHERE i.id IN (7, 6007, 8007) ORDER BY i.id"
reads 50 '7' 'SET ROLE reader' 'SELECT t.id FROM item i JOIN task t USING (id) WHERE i.id IN (7, 6007)'
# The division must not see the hidden row.
reads $ALL '7' 'SET ROLE reader' 'SELECT n FROM item i JOIN keyless k ON k.n = i.id AND i.id / (k.n - 8007) = 0
    WHERE i.id IN (7, 8007)'

# ---- The order of partitions ----

reads 500 '1|30000' 'SELECT min(id), max(id) FROM event'
reads 500 't9999' 'SELECT max(lower(tag)) FROM event'
reads 500 '29999 29998 ' 'PREPARE q(int, int) AS SELECT max(id) FROM event WHERE day BETWEEN $1 AND $2' \
    'EXECUTE q(10, 29)' 'EXECUTE q(10, 19)' 'EXECUTE q(40, 50)'
reads 500 '29999|n14999 29998|n14998 29997|n14997' \
    'SELECT e.id, note FROM event e JOIN item i ON i.id = e.item ORDER BY e.id DESC LIMIT 3'
reads 500 '5|event_1 9999|event_1 9998|event_3' 'SELECT e.id, e.tableoid::regclass FROM event e
    JOIN item i ON i.id = e.item ORDER BY lower(tag) DESC LIMIT 3'
reads 500 '11 12' 'SELECT id FROM event ORDER BY id LIMIT 2 OFFSET 10'
reads 500 '0|2 1|2' 'SELECT item, count(*) FROM event GROUP BY item ORDER BY item LIMIT 2'
reads 500 '30000 15000 15001' 'SELECT id FROM event ORDER BY item, id DESC LIMIT 3'
reads 500 '1 2' 'SELECT id FROM event ORDER BY id LIMIT 2 FOR UPDATE'
reads $ALL '20000 19999' 'SELECT e.id FROM event e JOIN pair p ON p.n = e.item ORDER BY e.id DESC LIMIT 2'
reads $ALL '6 99' 'SELECT (SELECT max(id) FROM event WHERE id < v) FROM (VALUES (7), (100)) v (v)'

# ---- Set-returning SQL functions ----

sql "$url" <<'SQL' || exit 1
CREATE FUNCTION items(who int) RETURNS SETOF item LANGUAGE sql STABLE AS 'SELECT * FROM item WHERE owner = who';
CREATE FUNCTION notes(int) RETURNS TABLE (id int, note varchar) LANGUAGE sql STABLE
    AS 'SELECT id, note FROM items($1 - 1)';
CREATE FUNCTION newest(OUT bigint, owner int, n int = 2) RETURNS SETOF bigint LANGUAGE sql STABLE
    AS 'SELECT id FROM item WHERE owner = newest.owner ORDER BY id DESC LIMIT $2';
CREATE FUNCTION total(n int) RETURNS SETOF bigint LANGUAGE sql STABLE AS 'SELECT sum(n) FROM item WHERE id < 4';
CREATE FUNCTION pairs(k int) RETURNS TABLE (a int, b int) LANGUAGE sql STABLE
    AS 'WITH w AS MATERIALIZED (SELECT k + 1 AS v) SELECT k, (SELECT v + k FROM w) UNION ALL SELECT 0, v FROM w';
CREATE FUNCTION countdown(n int) RETURNS SETOF int LANGUAGE sql STABLE
    AS 'SELECT n UNION ALL SELECT c FROM countdown(n - 1) c WHERE n > 1';
CREATE FUNCTION labels() RETURNS SETOF keyless LANGUAGE sql STABLE AS 'TABLE keyless';
CREATE FUNCTION all_labels() RETURNS SETOF keyless LANGUAGE sql STABLE SECURITY DEFINER AS 'TABLE keyless';
CREATE VIEW label_view AS SELECT * FROM labels();
CREATE SCHEMA closed CREATE TABLE secret (n int);
CREATE TYPE closed.mood AS ENUM ('ok');
GRANT SELECT ON label_view, closed.secret TO reader;
CREATE FUNCTION no_schema() RETURNS SETOF int LANGUAGE sql STABLE AS 'TABLE closed.secret';
CREATE FUNCTION no_type() RETURNS SETOF text LANGUAGE sql STABLE AS $$SELECT 'ok'::closed.mood::text FROM pair$$;
CREATE FUNCTION no_table() RETURNS SETOF int LANGUAGE sql STABLE AS 'SELECT id FROM event_1';
CREATE FUNCTION no_call() RETURNS SETOF int LANGUAGE sql STABLE AS 'SELECT 1';
REVOKE EXECUTE ON FUNCTION no_call FROM PUBLIC;
SQL
reads 500 '20000 19998' 'SELECT id FROM items(0) ORDER BY id DESC LIMIT 2'
reads 5 '(2,0,15838,n2,)' 'SELECT i FROM items(0) i WHERE id = 2'
reads 5 '8|n8' 'PREPARE q(int, int) AS SELECT * FROM notes($2) WHERE id = $1' 'EXECUTE q(8, 1)'
reads 5 '8' 'UPDATE pair SET a = note FROM notes(1) f WHERE f.id = 8 AND n = f.id RETURNING n'
reads $ALL '1|16001 1|18001 2|' 'SELECT * FROM generate_series(1, 2) g LEFT JOIN newest(g + 0) ON true ORDER BY 1, 2'
reads $ALL '1|(1,n1) 2|' 'SELECT g, f FROM generate_series(1, 2) g LEFT JOIN notes(2) f ON id = g ORDER BY 1'
reads $ALL '1|3 2|6 15' 'SELECT * FROM generate_series(1, 2) g, total(g) ORDER BY 1' 'SELECT * FROM total(5)'
reads $ALL '0|2 0|3 1|3 2|5' 'SELECT p.* FROM generate_series(1, 2) g, pairs(g) p ORDER BY 1, 2'
reads $ALL '5 8' 'SELECT (SELECT sum(b) FROM pairs(g)) FROM generate_series(1, 2) g'
reads $ALL 8 'WITH item AS (SELECT 1) SELECT id FROM items(0) WHERE id = 8'
# PostgreSQL expands a recursive function until its stack overflows.
[ -n "${REFERENCE:-}" ] || reads 0 '6 465' 'SELECT sum(c) FROM countdown(3) c' 'SELECT sum(c) FROM countdown(30) c'
reads $ALL '100 100 10000' 'SET ROLE reader' 'SELECT count(*) FROM labels()' \
    'SELECT count(*) FROM label_view' 'SELECT count(*) FROM all_labels()'
for function in no_schema no_type no_table no_call; do
    check "$function() is refused" 'ERROR:  42501' \
        "$(sql "$url" -v VERBOSITY=sqlstate -c 'SET ROLE reader' -c "SELECT * FROM $function()" 2>&1)"
done

# ---- Times relative to the clock ----

sql "$url" <<SQL || exit 1
CREATE TABLE visit (id int PRIMARY KEY, at timestamptz, local timestamp, day date) $sharded;
INSERT INTO visit SELECT g, t, t, t FROM generate_series(1, 100) g, LATERAL (SELECT now() - g * interval '10 days') v (t);
SQL
for column in at local day; do
    for bound in "now() - interval '35 days'" 'current_date - 35' "date_trunc('day', localtimestamp) - interval '5 weeks'"; do
        reads $ALL '3 97' "SELECT count(*) FROM visit WHERE $column > $bound" "SELECT count(*) FROM visit WHERE $column <= $bound"
        [ -n "${OPTIMIZATIONS:-}${REFERENCE:-}" ] || check "storage compares $column with $bound" 1 \
            "$(sql "$url" -c "EXPLAIN SELECT id FROM visit WHERE $column > $bound" | grep -c 'Storage Filter')"
    done
done
check 'a bound that overflows' 'ERROR:  22008' "$(sql "$url" -v VERBOSITY=sqlstate \
    -c "SELECT id FROM visit WHERE at > now() - interval '9000 years'" 2>&1)"

# ---- Statistics of partitioned tables ----

estimates() { # ROWS QUERY checks the estimated rows to within a factor of 2.
    rows=$(sql "$url" -c "EXPLAIN $2" | sed -n '1s/.*rows=\([0-9]*\).*/\1/p')
    [ "$rows" -ge $(($1 / 2)) ] && [ "$rows" -le $(($1 * 2)) ] && rows=$1
    check "the estimate for $2" "$1" "$rows"
}
estimates 30000 'SELECT DISTINCT id FROM event'
estimates 30 'SELECT day FROM event GROUP BY day'
estimates 30000 'SELECT 1 FROM event a JOIN event b USING (id)'

# ---- Correlated aggregates without an index ----

sql "$url" -c 'ALTER TABLE item ENABLE ROW LEVEL SECURITY' \
    -c "CREATE POLICY visible ON item USING (id <> current_setting('app.hidden')::int)" || exit 1
by_note="(SELECT max(id) FROM item WHERE note = 'n' || n)"
reads 400000 20100 'SET TRANSACTION ISOLATION LEVEL SERIALIZABLE' "SELECT sum($by_note) FROM pair WHERE n <= 200"
reads 400000 20093 'SET ROLE reader' 'SET app.hidden = 7' "SELECT sum($by_note) FROM pair WHERE n <= 200"
reads $ALL 48 'SET ROLE reader' 'SET app.hidden = 7' \
    "SELECT sum((SELECT max(id) FROM item WHERE note = 'n' || n AND 0 / (id - 7) = 0)) FROM pair WHERE n <= 10"
for guard in 'SET TRANSACTION ISOLATION LEVEL SERIALIZABLE' 'SET ROLE reader'; do
    reads $ALL 7 "$guard" 'SELECT count(*) FROM keyless k JOIN pair p USING (n)
        WHERE n < 50 AND n = (SELECT min(n) FROM pair WHERE a = p.a)'
done

# ---- One of many histories with the same periods ----

sql "$url" <<SQL || exit 1
CREATE EXTENSION btree_gist;
CREATE TABLE price (item int, valid int4range) $sharded;
INSERT INTO price SELECT g / 6, int4range(g % 6, g % 6 + 1) FROM generate_series(0, 11999) g;
CREATE INDEX ON price USING gist (item, valid);
ANALYZE price;
SQL
reads 500 '[2,3)' "SELECT valid FROM price WHERE item = 7 AND valid && '[2,3)'"

end_rounds
