#!/bin/sh
# A cached plan survives the catalog changes that do not affect it, and no others. The caches of
# plans and statistics have no limit on their number of entries.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/metrics.sh"
export NODES=1 CORES=1 OPTIMIZATIONS=plan_verification=retry
use_ram_disk
FIXED_PLANS=1 start_cluster "$1"
URL=$(node_url 1)
run() { sql "$URL" -c 'SET client_min_messages = error' -c "$1" >/dev/null || exit 1; }
plans_made() { metric_sum 1 sql_plans_cached; }
# answer STATEMENT prints the rows or the SQLSTATE. The role is $ROLE, and nothing is committed.
ROLE=NONE
answer() {
    printf '%s\n' '\set VERBOSITY sqlstate' "SET ROLE $ROLE;" 'SET search_path = early, late;' 'BEGIN;' "$1;" |
        sql "$URL" 2>&1 | sed 's/.*ERROR: *//' | paste -sd, -
}
# follows WHAT STATEMENT BEFORE CHANGE AFTER runs the statement until its plan is cached and shared,
# and checks its answer before and after the change.
follows() {
    answer "$2; ROLLBACK; BEGIN; $2; ROLLBACK; BEGIN; $2" >/dev/null
    run 'COMMENT ON TABLE public.unrelated IS NULL'
    before=$(answer "$2")
    run "SET search_path = early, late; $4"
    check "a plan follows $1" "$3 $5" "$before $(answer "$2")"
}

run 'CREATE DATABASE other'
run "CREATE SCHEMA early; CREATE SCHEMA late; CREATE ROLE reader; CREATE ROLE staff;
     GRANT USAGE ON SCHEMA early, late TO reader; CREATE TABLE unrelated (a int);
     SET search_path = late;
     CREATE TABLE hidden AS SELECT 1 AS a;
     CREATE TABLE t (id int PRIMARY KEY, a int); INSERT INTO t VALUES (1, 10), (2, 20);
     CREATE TABLE parent (id int PRIMARY KEY); INSERT INTO parent VALUES (1);
     CREATE TABLE keyless AS SELECT 1 AS a;
     CREATE VIEW inner_view AS SELECT 1 AS a; CREATE VIEW outer_view AS TABLE inner_view;
     CREATE FUNCTION f(numeric) RETURNS text LANGUAGE sql RETURN 'numeric';
     CREATE FUNCTION inner_f() RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT 1';
     CREATE FUNCTION outer_f() RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT late.inner_f()';
     CREATE FUNCTION negate() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.a := -NEW.a; RETURN NEW; END';
     CREATE TYPE mood AS ENUM ('sad', 'glad'); CREATE DOMAIN amount AS int;
     CREATE TABLE few (k int) PARTITION BY LIST (k); CREATE TABLE many (k int) PARTITION BY LIST (k);
     $(for k in $(seq 40); do echo "CREATE TABLE many_$k PARTITION OF many FOR VALUES IN ($k);"; done)"

follows "a table earlier in the path" 'TABLE hidden' 1 'CREATE TABLE early.hidden AS SELECT 2 AS a' 2
follows "a renamed table" 'TABLE hidden' 2 'ALTER TABLE early.hidden RENAME TO shown' 1
follows "a renamed schema" 'TABLE early.shown' 2 'ALTER SCHEMA early RENAME TO gone; CREATE SCHEMA early;
    GRANT USAGE ON SCHEMA early TO reader' 42P01
follows "TRUNCATE" 'SELECT count(*) FROM hidden' 1 'TRUNCATE hidden' 0
follows "a child table" 'SELECT count(*) FROM hidden' 0 'CREATE TABLE child () INHERITS (hidden); INSERT INTO child VALUES (1)' 1
follows "another child table" 'SELECT count(*) FROM hidden' 1 'CREATE TABLE child_2 () INHERITS (hidden); INSERT INTO child_2 VALUES (1)' 2
follows "a nested view" 'TABLE outer_view' 1 'CREATE OR REPLACE VIEW late.inner_view AS SELECT 2 AS a' 2
follows "a better overload" 'SELECT f(1)' numeric "CREATE FUNCTION late.f(int) RETURNS text LANGUAGE sql RETURN 'int'" int
follows "a function earlier in the path" 'SELECT f(1)' int "CREATE FUNCTION early.f(int) RETURNS text LANGUAGE sql RETURN 'early'" early
follows "an overload of a built-in function" 'SELECT sqrt(4)' 2 'CREATE FUNCTION sqrt(int) RETURNS int LANGUAGE sql RETURN 0' 0
follows "an inlined function" 'SELECT outer_f()' 1 "CREATE OR REPLACE FUNCTION late.inner_f() RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT 2'" 2
follows "an operator" 'SELECT 1 + 1.5' 2.5 'CREATE FUNCTION plus(int, numeric) RETURNS int LANGUAGE sql RETURN 0;
    CREATE OPERATOR + (LEFTARG = int, RIGHTARG = numeric, FUNCTION = plus)' 0
follows "a cast" "SELECT 'sad'::mood::text" sad "CREATE FUNCTION spell(mood) RETURNS text LANGUAGE sql RETURN 'cast';
    CREATE CAST (mood AS text) WITH FUNCTION spell" cast
follows "a label of an enum" "SELECT 'glad'::mood" glad "ALTER TYPE mood RENAME VALUE 'glad' TO 'happy'" 22P02
follows "a check of a domain" 'SELECT (-1)::amount' -1 'ALTER DOMAIN amount ADD CHECK (VALUE > 0)' 23514
run "SET search_path = late; CREATE FUNCTION most() RETURNS int LANGUAGE sql IMMUTABLE RETURN 5;
     CREATE FUNCTION fits(int) RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN \$1 < most(); END';
     CREATE DOMAIN fitting AS int CHECK (fits(VALUE)); CREATE TYPE wrapped AS (a fitting)"
# The first statement prepares the routine, so that the second is planned without its lookups.
follows "a routine that checks a constant" "SELECT '(1)'::wrapped; SELECT '(2)'::wrapped" '(1),(2)' \
    'CREATE OR REPLACE FUNCTION late.most() RETURNS int LANGUAGE sql IMMUTABLE RETURN 2' '(1),23514'
follows "a name in a constant" "SELECT 'gone.shown'::regclass" gone.shown 'DROP TABLE gone.shown' 42P01
follows "a trigger" 'INSERT INTO t VALUES (3, 30) RETURNING a' 30 'CREATE TRIGGER negate BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION negate()' -30
follows "a unique index" 'INSERT INTO t VALUES (3, -10) RETURNING a' 10 'CREATE UNIQUE INDEX ON t (a)' 23505
follows "a rule" 'DELETE FROM t; SELECT count(*) FROM t' 0 'CREATE RULE keep AS ON DELETE TO t DO INSTEAD NOTHING' 2
follows "a referencing table" 'DELETE FROM parent RETURNING id' 1 'CREATE TABLE child_row (id int REFERENCES parent); INSERT INTO child_row VALUES (1)' 23503
follows "a publication" 'DELETE FROM keyless RETURNING a' 1 'CREATE PUBLICATION p FOR TABLES IN SCHEMA late' 55000
for table in few many; do
    follows "a new partition of $table" "SELECT count(*) FROM $table WHERE k = 50" 0 \
        "CREATE TABLE ${table}_50 PARTITION OF $table FOR VALUES IN (50); INSERT INTO $table VALUES (50)" 1
done
run "CREATE FUNCTION late.count_rows() RETURNS bigint LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT count(*) FROM keyless); END'"
follows "a table that a routine reads" 'SELECT count_rows()' 1 'CREATE TABLE early.keyless ()' 0
# variable DECLARATION prints what the same statement makes of differently declared variables.
variable() { sql "$URL" -c "DO 'DECLARE $1; r text; BEGIN SELECT v || a INTO r FROM late.keyless; RAISE ''%'', r; END'" 2>&1 | sed -n 's/^ERROR: *//p'; }
check "a routine's variables are part of the key" "x1 {2,1} y1 column reference \"a\" is ambiguous" "$(variable "v text := ''x''") $(
    variable 'v int[] := ARRAY[2]') $(variable "v text := ''y''") $(variable 'v text; a text')"
run 'GRANT SELECT ON late.t TO staff'
ROLE=reader
follows "a membership" 'SELECT count(*) FROM t' 42501 'GRANT staff TO reader' 2
follows "row security" 'SELECT count(*) FROM t' 2 'ALTER TABLE t ENABLE ROW LEVEL SECURITY' 0
follows "a policy" 'SELECT count(*) FROM t' 0 'CREATE POLICY one ON t USING (id = 1)' 1
follows "an attribute of a role" 'SELECT count(*) FROM t' 1 'ALTER ROLE reader BYPASSRLS' 2
follows "a privilege on a schema" 'SELECT count(*) FROM late.t' 2 'REVOKE USAGE ON SCHEMA late FROM reader' 42501

# Background work plans a few statements too, so the limits are far from both outcomes.
# rounds COUNT FILE [CHANGE...] runs the file once, and then again after each change, COUNT times.
# It prints how many plans were made after the first run.
rounds() {
    count=$1 file=$2
    shift 2
    sql "$URL" -f "$file" >/dev/null
    before=$(plans_made)
    for _ in $(seq "$count"); do
        for change in "$@"; do printf '%s\n\\i %s\n' "$change" "$file"; done
    done | sql "$URL" >/dev/null
    echo $(($(plans_made) - before))
}
for i in $(seq 50); do
    echo "DO 'BEGIN PERFORM a AS a$i FROM late.t; END';"
    echo "SELECT x.a AS a$i, late.f(x.a) FROM late.t x JOIN late.parent y USING (id), late.many_1;"
    echo "UPDATE late.t x$i SET a = a WHERE false;"
    echo "SELECT k AS k$i FROM late.many WHERE k = 7;"
done >"$DIR/statements"
made=$(rounds 1 "$DIR/statements" 'TRUNCATE unrelated;' 'ANALYZE unrelated;' 'CREATE INDEX ON unrelated (a);' \
    'CREATE TABLE late.another (a int);' 'CREATE SCHEMA tenant; CREATE TABLE tenant.t (a int); DROP TABLE tenant.t;' \
    "\\c other \\\\ CREATE TABLE t (a int); TRUNCATE t; \\c cairn")
check "unrelated changes keep the plans" yes "$([ "$made" -lt 50 ] && echo yes || echo "$made")"
seq 1300 | sed 's/.*/SELECT a AS a& FROM unrelated;/' >"$DIR/statements"
made=$(rounds 2 "$DIR/statements" '')
check "1,300 statements keep their plans" yes "$([ "$made" -lt 1000 ] && echo yes || echo "$made")"

run "CREATE TABLE orders (id int PRIMARY KEY, customer bigint, at int, shop bigint, note text);
     INSERT INTO orders SELECT i, i % 2000, i, i % 2 * i, 'n' || i FROM generate_series(1, 20000) i;
     CREATE INDEX ON orders (customer, at); CREATE INDEX ON orders (shop)"
run 'ANALYZE orders'
# sharing CLAUSES [COLUMNS] runs a query with 100 values in place of "&". It prints the number of
# different rows, and whether the statements shared a plan.
sharing() {
    before=$(plans_made)
    rows=$(seq 100 | sed "s/.*/SELECT ${2:-*} FROM orders WHERE $1;/" | sql "$URL" | sort -u | wc -l)
    [ $(($(plans_made) - before)) -lt 50 ] && echo "$rows shared" || echo "$rows own"
}
check "rows by an index share a plan" "1000 shared" "$(sharing 'customer = &')"
check "first rows by an index share a plan" "100 shared" "$(sharing 'customer = & ORDER BY at LIMIT 1')"
check "keyset pages share a plan" "104 shared" "$(sharing 'id > & ORDER BY id LIMIT 5')"
check "a frequent value prevents sharing" "50 own" "$(sharing 'shop = &')"
check "it does not if the index has all columns" "50 shared" "$(sharing 'shop = &' id)"
check "a second condition prevents sharing" "500 own" "$(sharing 'customer = & AND shop = 0')"
check "a range of any length prevents sharing" "100 own" "$(sharing 'id <= &')"
end_rounds
