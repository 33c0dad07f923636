#!/bin/sh
# cairnctl check finds nothing on a healthy cluster under write load. It finds each fault that the
# test then injects, and the commands that it prints repair them.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/findings.sh"
start_cluster "$1"

# ---- a healthy cluster ----
sql "$(node_url 1)" <<'SQL' || exit 1
SET client_min_messages = error;
CREATE EXTENSION citext;
CREATE SCHEMA "Odd one";
CREATE TYPE "Odd one".mood AS ENUM ('sad', 'fine');
CREATE FUNCTION weigh("Odd one".mood) RETURNS int LANGUAGE sql RETURN 1;
CREATE CAST ("Odd one".mood AS int) WITH FUNCTION weigh;
CREATE TYPE floats AS RANGE (subtype = float8, subtype_diff = float8mi);
CREATE TABLE "Odd one".parent (id numeric PRIMARY KEY, name citext UNIQUE NULLS NOT DISTINCT, gone int, at timestamptz
    CHECK (at > '2001-02-03 04:05+01'), mood "Odd one".mood CHECK (mood > 'sad'));
INSERT INTO "Odd one".parent SELECT i, 'N' || i FROM generate_series(0, 9) i;
ALTER TABLE "Odd one".parent DROP gone, ADD later int NOT NULL DEFAULT 4;
CREATE TABLE busy (id serial PRIMARY KEY, parent int REFERENCES "Odd one".parent, u int, t text COLLATE "de-x-icu", f float8,
    price numeric(9, 2), tags int[], doc jsonb, span int4range, CHECK (id > 0), UNIQUE (u) DEFERRABLE, EXCLUDE USING gist (span WITH &&))
    WITH (tablets = 3);
CREATE INDEX ON busy (t DESC) INCLUDE (price, f);
CREATE UNIQUE INDEX ON busy (nullif(id % 100000, 7)) WHERE parent > 2;
CREATE INDEX ON busy USING gin (tags, doc);
CREATE INDEX ON busy USING hash (price);
CREATE INDEX ON busy USING brin (id);
CREATE PROCEDURE add_rows(n int) LANGUAGE sql AS $$
    INSERT INTO busy SELECT i, i % 10, nullif(i, 3), 't' || i % 7, 'NaN', i / 7.0, ARRAY[i % 5, i % 3], jsonb_build_object('k', i % 4),
        int4range(i, i + 1) FROM (SELECT nextval('busy_id_seq')::int AS i FROM generate_series(1, n)) s$$;
CALL add_rows(1200);
CREATE TABLE part (k int, d date, UNIQUE (k, d)) PARTITION BY LIST (d);
CREATE TABLE part_one PARTITION OF part FOR VALUES IN ('2001-02-03') PARTITION BY HASH (k);
CREATE TABLE part_all PARTITION OF part_one FOR VALUES WITH (MODULUS 1, REMAINDER 0);
CREATE TABLE part_rest PARTITION OF part DEFAULT;
INSERT INTO part VALUES (1, '2001-02-03'), (NULL, NULL), (NULL, NULL);
ALTER TABLE part_rest ADD CHECK (k IS NOT NULL) NOT VALID;
CREATE MATERIALIZED VIEW totals AS SELECT parent, count(*) FROM busy GROUP BY 1;
CREATE UNIQUE INDEX ON totals (parent);
SQL
while [ ! -e "$DIR/stop" ]; do
    AT=2 q "CALL add_rows(5); UPDATE busy SET t = t || 'x', tags = tags || id, price = price + 1, parent = 9 - parent WHERE id % 97 = 0;
            DELETE FROM busy WHERE id = (SELECT min(id) FROM busy)" && echo written
done >"$DIR/writes" &
writer=$!
eventually grep -q written "$DIR/writes"
for _ in 1 2; do
    ends 0 'findings: 0, skipped: 0' check
done
touch "$DIR/stop"
wait "$writer"
q "SELECT lo_from_bytea(0, 'large')" >/dev/null
check 'large objects belong to the catalog' 'true|2' "$(q "SELECT j->'ok', j->'tables' FROM cairn_check_catalog() j" | tail -n 1)"
check 'the counts' 'true|4|2' "$(q "SELECT j->'ok', j->'tables', j->'indexes' FROM cairn_check('part') j" | tail -n 1)"
check 'a writer that has not committed is not waited for' '"ok":true' "$(sql "$(node_url 2)" -c 'BEGIN' -c 'DELETE FROM busy WHERE id % 2 = 0' \
    -c "\\! '$BUILD/cairnctl' check busy --json --quiet --url $(node_http 3)" | grep -o '"ok":[a-z]*')"
check 'within a transaction' true "$(q "BEGIN ISOLATION LEVEL REPEATABLE READ; CREATE TEMP TABLE own (i int UNIQUE); INSERT INTO own VALUES (1);
    CALL add_rows(1); SELECT cairn_check()->'ok'" | tail -n 1)"
q 'DROP MATERIALIZED VIEW totals; DROP TABLE busy, part, "Odd one".parent'

# ---- the command line ----
ends 0 'Exit status' check --help
ends 0 'checking database cairn' check --database cairn
ends 2 'unknown option' check --repair
ends 2 'a value is missing' check --database=
ends 5 'relation "nothing" does not exist' check nothing
ends 5 'database "nowhere" does not exist' check --database nowhere
ends 5 'is not a stored table' check pg_class

# ---- functions wrongly declared IMMUTABLE, and disabled triggers ----
sql "$(node_url 1)" <<'SQL' || exit 1
CREATE ROLE tenant LOGIN;
CREATE ROLE stranger LOGIN;
CREATE SCHEMA tenant AUTHORIZATION tenant;
GRANT USAGE ON SCHEMA tenant TO stranger;
SET ROLE tenant;
CREATE TABLE knob AS SELECT 1000 AS n;
CREATE FUNCTION lie(int) RETURNS int LANGUAGE plpgsql IMMUTABLE AS
    $$BEGIN IF current_user <> 'tenant' THEN RAISE 'runs as %', current_user; END IF; RETURN $1 % (SELECT n FROM tenant.knob); END$$;
CREATE TABLE a AS SELECT generate_series(1, 12) AS i;
CREATE INDEX a_expression ON a (lie(i));
CREATE INDEX a_gin ON a USING gin ((ARRAY[lie(i)]));
CREATE INDEX a_partial ON a (i) WHERE lie(i) > 10;
CREATE TABLE b (i int PRIMARY KEY);
CREATE UNIQUE INDEX b_unique ON b (lie(i));
CREATE TABLE c (i int CONSTRAINT c_check CHECK (lie(i) = i));
CREATE TABLE d (i int, CONSTRAINT d_apart EXCLUDE USING gist (int4range(lie(i), lie(i) + 1) WITH &&));
CREATE TABLE e (i int CONSTRAINT e_key REFERENCES b);
CREATE TABLE f (i int) PARTITION BY LIST (lie(i));
CREATE TABLE f_one PARTITION OF f FOR VALUES IN (1);
CREATE TABLE f_rest PARTITION OF f DEFAULT;
INSERT INTO b VALUES (1), (11);
INSERT INTO c TABLE b;
INSERT INTO d TABLE b;
INSERT INTO f TABLE b;
RESET ROLE;
ALTER TABLE tenant.e DISABLE TRIGGER ALL;
INSERT INTO tenant.e VALUES (1), (NULL), (99);
ALTER TABLE tenant.e ENABLE TRIGGER ALL;
UPDATE tenant.knob SET n = 10;
SQL
expected='index a_expression, index a_gin, index a_partial, unique b_unique, index b_unique, check c_check, exclusion d_apart'
expected="$expected, foreign_key e_key, partition f_rest"
check 'as the owner' "$expected" "$(PGUSER=tenant findings)"
check 'another role checks nothing of it' '' "$(PGUSER=stranger findings)"
PGUSER=stranger ends 5 'must be owner of table a' check tenant.a
ends 3 'a_expression differs from its table: entries missing: 3, surplus: 3' check tenant.a
ends 3 'a_partial differs from its table: entries missing: 0, surplus: 2' check tenant.a --json
check 'as a superuser' "$expected" "$(findings)"
repair_all
check 'the repairs have kept the other rows' '12|1|1|1|2|2' "$(q 'SET search_path = tenant; SELECT (SELECT count(*) FROM a),
    (TABLE b), (TABLE c), (TABLE d), (SELECT count(*) FROM e), (SELECT count(*) FROM f_one)')"

q 'UPDATE tenant.knob SET n = 0'
ends 6 'a_gin: division by zero' check tenant.a
q 'UPDATE tenant.knob SET n = 5; REINDEX TABLE tenant.d'
q 'REINDEX TABLE CONCURRENTLY tenant.a'
ends 0 'findings: 0' check tenant.a
q "SET ROLE tenant; CREATE FUNCTION writes() RETURNS bool LANGUAGE sql AS 'UPDATE tenant.knob SET n = 6 RETURNING true';
   CREATE TABLE g (i int CHECK (writes())); INSERT INTO g VALUES (1)"
ends 6 'read-only transaction' check tenant.g
q 'DROP SCHEMA tenant CASCADE' >/dev/null

# ---- files with altered rows and valid checksums ----
q "CREATE TABLE one (i int PRIMARY KEY, v text); INSERT INTO one VALUES (1, 'ONE-OLD'), (2, 'other');
   CREATE TABLE every (i int PRIMARY KEY, mark text, v int NOT NULL); CREATE INDEX every_v ON every (v); INSERT INTO every VALUES (1, 'EVERY', 5)"
eventually status check
tamper() { # NODE MARK ARG...
    file=$(grep -l -e "$2" "$(node_store "$1")"/sst/*)
    shift 2
    "$BUILD/tests/cluster/tamper" "$file" "$@"
    check "tamper $*" 0 $?
}
# One node at a time, so that none falls behind far enough to get another's files in a snapshot.
for n in 1 2 3; do
    stop_node $n
    tamper $n EVERY 3
    if [ $n = 2 ]; then
        tamper $n ONE-OLD ONE-OLD ONE-NEW
        ends 6 'on node 2 was not compared' check one
    fi
    start_node $n
    wait_healthy || exit 1
done
check 'findings in files' 'index every_v, not_null v, replica one' "$(findings)"
ends 3 'one on node 2 (2 rows) differs from the one on node' check one
storage=$(sed -n 's/.*cairn_repair_replica(\([0-9]*\),.*/\1/p' "$DIR/findings")
check 'a replica is not its own source' 1 "$(q "SELECT cairn_repair_replica($storage, 0, 2, 2)" | grep -c 'not two different')"
check 'only a superuser repairs one' 1 "$(q "SET ROLE tenant; SELECT cairn_repair_replica($storage, 0, 2, 1)" | grep -c 'permission denied')"
repair_all
check 'the changed file is gone' 'ONE-OLD ' "$(q 'SELECT v FROM one WHERE i = 1') $(grep -ls ONE-NEW "$(node_store 2)"/sst/*)"
end_rounds
