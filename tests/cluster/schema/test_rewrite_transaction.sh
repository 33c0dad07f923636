#!/bin/sh
# A rewrite is online within a client's transaction, and takes effect only with that transaction.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/jobs.sh"
: "${OPTIMIZATIONS:=online_rewrite_bytes=0,rewrite_step_rows=64}"
use_ram_disk
FIXED_LEADERS=1 start_cluster "$1"
# on NODE SQL... runs each argument as a query of one session, and prints errors as their SQLSTATE.
on() {
    url=$(node_url "$1") && shift
    for text; do shift && set -- "$@" -c "$text"; done
    sql -v ON_ERROR_STOP=0 -v VERBOSITY=sqlstate "$url" \
        -c "SET client_min_messages = error; SET statement_timeout = '2min'" "$@" 2>&1 | xargs -r
}
q() { on 1 "$@"; }
fresh() {
    last=$(q "DROP SCHEMA public CASCADE; CREATE SCHEMA public; CREATE TABLE log (v int);
        CREATE TABLE t (id serial PRIMARY KEY, v int UNIQUE) WITH (tablets = 3);
        INSERT INTO t (v) SELECT generate_series(1, 200); ${1:-}" 'SELECT coalesce(max(id), 0) FROM cairn_jobs')
}
state() {
    q 'SELECT pg_typeof(min(v)), sum(v::text::int), (SELECT count(*) FROM log) FROM t' \
        "SELECT state FROM cairn_jobs WHERE id > $last ORDER BY id" "BEGIN; SELECT r FROM cairn_check('t') r WHERE r ->> 'findings' <> '[]'"
}
has_no_job() { [ "$(q 'SELECT count(*) FROM cairn_jobs WHERE finished IS NULL')" = 0 ]; }
# ends_with OUTPUT_AND_STATE SQL...
ends_with() {
    wanted=$1 && shift
    said=$(on 2 "$@")
    eventually has_no_job
    check "$*" "$wanted" "${said:+$said }$(state)"
}
double='ALTER TABLE t ALTER v TYPE bigint USING v * 2'
note='INSERT INTO log VALUES (1)'

# ---- the ends of a transaction ----
stored_tablets() { curl -s --noproxy '*' "http://$(node_http 1)/status" | grep -o '"shard":' | wc -l; }
has_stored() { [ "$(stored_tablets)" -le "$1" ]; }
fresh
q 'ALTER TABLE t ALTER v TYPE int USING v + 0' # The first job creates the table of jobs.
fresh
wait_healthy
before=$(stored_tablets)
ends_with '40200 integer|20100|0 canceled' BEGIN "$note" "$double, ADD k serial" 'SELECT sum(v) FROM t' ROLLBACK
ends_with 'integer|20100|0 canceled canceled' BEGIN "$double"
eventually has_stored "$before"
fresh
ends_with 'ERROR: 22012 bigint|40200|1 canceled failed succeeded' "BEGIN; $note; SAVEPOINT s" "$double" 'ROLLBACK TO s' \
    "$double + 0 / (v - 200)" 'ROLLBACK TO s' "$double" COMMIT
fresh
ends_with 'bigint|80400|0 succeeded succeeded' "SET lock_timeout = '1min'; $double" "DO 'BEGIN $double; END'"

# ---- what migrations do after the statement ----
fresh
ends_with '200 201 integer|20100|0 succeeded' BEGIN 'ALTER TABLE t ALTER id TYPE bigint USING id::bigint' \
    "DROP SEQUENCE t_id_seq CASCADE; CREATE SEQUENCE t_id_seq; ALTER TABLE t ALTER id SET DEFAULT nextval('t_id_seq')" \
    "SELECT setval('t_id_seq', max(id)) FROM t" COMMIT 'INSERT INTO t (v) VALUES (0) RETURNING id'
fresh
ends_with 'ERROR: 23505 300 bigint|10200|0 succeeded' BEGIN "$double" 'SAVEPOINT s; INSERT INTO t (v) VALUES (2)' 'ROLLBACK TO s' \
    'DELETE FROM t WHERE id > 100; ALTER TABLE t ADD w int DEFAULT 3; UPDATE t SET v = v + 1; CREATE INDEX ON t (w, v)' \
    COMMIT 'SELECT sum(w) FROM t'
fresh
ends_with 'bigint|80400|0 succeeded' BEGIN "$double" "$double" 'ALTER TABLE t SET (tablets = 2)' COMMIT
fresh 'CREATE TABLE child (id int REFERENCES t); INSERT INTO child VALUES (1)'
ends_with 'integer|20100|0 succeeded' BEGIN 'ALTER TABLE t ALTER id TYPE bigint' 'ALTER TABLE child ALTER id TYPE bigint' COMMIT

fresh 'CREATE SEQUENCE down INCREMENT -1'
ends_with '200 200 -200 -200 integer|20100|0 succeeded succeeded' BEGIN 'ALTER TABLE t ADD k serial' \
    "SELECT currval('t_k_seq'); SELECT lastval()" COMMIT "ALTER TABLE t ADD d int DEFAULT nextval('down')" \
    "SELECT currval('down'); SELECT min(d) FROM t"

# ---- what they do before it ----
fresh
ends_with '200 bigint|40200|0 succeeded' BEGIN 'SELECT count(*) FROM t' \
    "CREATE TYPE e AS ENUM ('2'); CREATE FUNCTION f(e) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN \$1::text; END'" \
    "ALTER TABLE t ALTER v TYPE bigint USING v * f('2')" COMMIT
fresh "CREATE FUNCTION f() RETURNS bigint LANGUAGE sql AS 'SELECT count(*) FROM log'"
ends_with 'bigint|40200|1' BEGIN "$note" "$double * f()" COMMIT
ends_with 'bigint|4|1' BEGIN 'DELETE FROM t WHERE id > 1' "$double" COMMIT
ends_with '8 bigint|8|1' 'BEGIN ISOLATION LEVEL REPEATABLE READ' "$double" 'SELECT v FROM t' COMMIT
ends_with 'bigint|80|1' BEGIN 'CREATE SEQUENCE s START 5' "$double * nextval('s')" COMMIT
fresh 'CREATE TABLE child (v int REFERENCES t (v))'
ends_with 'ERROR: 23503 integer|20100|0' BEGIN 'INSERT INTO child VALUES (1)' "$double" COMMIT

# No job runs after a lock that a user of the table could wait for, because they would deadlock.
same='ALTER TABLE t ALTER v TYPE int USING v + 0'
fresh 'CREATE TABLE keyed (k int PRIMARY KEY); CREATE TABLE audit (k serial PRIMARY KEY); INSERT INTO audit DEFAULT VALUES'
for earlier in 'ALTER TABLE log ADD w int' 'UPDATE audit SET k = 0' 'TABLE audit FOR SHARE LIMIT 0' 'INSERT INTO keyed VALUES (1)'; do
    ends_with 'integer|20100|0' BEGIN "$earlier" "$same" COMMIT
done
ends_with 'integer|20100|0 succeeded' 'DELETE FROM audit' BEGIN 'TABLE audit; INSERT INTO audit DEFAULT VALUES' \
    'SELECT pg_advisory_xact_lock(1); CREATE TABLE own (k int PRIMARY KEY); INSERT INTO own VALUES (1)' "$same" COMMIT

# ---- what functions reach without naming it ----
fresh "CREATE FUNCTION f(bytea) RETURNS point LANGUAGE sql AS 'SELECT point(count(*), 0) FROM log';
    CREATE CAST (bytea AS point) WITH FUNCTION f(bytea);
    CREATE FUNCTION g() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN (int4send(0)::point)[0]; END'"
ends_with 'bigint|40200|1' BEGIN "$note" "$double * g()" COMMIT
fresh "CREATE TABLE c AS SELECT 1 a; CREATE FUNCTION f(c) RETURNS int LANGUAGE sql AS '$note RETURNING v';
    CREATE FUNCTION g() RETURNS int LANGUAGE sql AS 'SELECT c.f FROM c'"
ends_with 'integer|20100|0' BEGIN "$double * g()" ROLLBACK
q "SELECT FROM lo_from_bytea(1, '')"
ends_with 'bigint|40200|0' BEGIN "SELECT lo_put(1, 0, 'x')" "$double * length(lo_get(1))" COMMIT
fresh "CREATE FUNCTION f() RETURNS int LANGUAGE sql AS '$note RETURNING v'; CREATE VIEW noting AS SELECT f();
    CREATE FUNCTION g() RETURNS int LANGUAGE sql AS 'TABLE noting'"
ends_with 'integer|20100|0' BEGIN "$double * g()" ROLLBACK BEGIN "$double, ADD CHECK (f() = 1)" ROLLBACK
fresh "CREATE FUNCTION f() RETURNS timestamptz LANGUAGE plpgsql AS 'BEGIN RETURN statement_timestamp(); END'"
ends_with 'bigint|40200|0 succeeded' 'BEGIN; SELECT pg_sleep(0.01)' "$double * (f() > now() AND f() = statement_timestamp())::int" COMMIT

# ---- event triggers ----
for event in start end; do
    fresh "CREATE FUNCTION note() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN $note; END';
        CREATE EVENT TRIGGER note ON ddl_command_$event WHEN TAG IN ('ALTER TABLE') EXECUTE FUNCTION note()"
    ends_with 'ERROR: 22012 bigint|40200|1 failed succeeded' "$double + 0 / (v - 200)" "$double"
done

# ---- other sessions ----
until_row() { echo "DO \$\$BEGIN WHILE NOT EXISTS (SELECT FROM $1) LOOP PERFORM pg_sleep(0.1), pg_stat_clear_snapshot(); END LOOP; END\$\$"; }
await_loop() { eventually job_sql "SELECT 1 / count(*) FROM pg_stat_activity WHERE query LIKE 'DO%WHILE%'"; }
# beside CHANGE OUTPUT_AND_STATE: a transaction that keeps the switch waiting makes the change.
beside() {
    fresh
    q 'BEGIN; LOCK t IN ACCESS SHARE MODE' "$(until_row "cairn_jobs WHERE phase LIKE 'waiting for process%'")" "$1; COMMIT" &
    await_loop
    ends_with "$2" BEGIN "$note" "$double" COMMIT
}
beside 'DELETE FROM t WHERE id > 2' 'bigint|6|1 succeeded'
beside 'ALTER TABLE t ADD w int' 'bigint|40200|1 failed succeeded'

# The workers queue behind a request that waits for the transaction, so the statement locks the table.
fresh
on 2 'BEGIN; LOCK t IN ACCESS SHARE MODE' "$(until_row 'pg_locks WHERE NOT granted')" "$double" COMMIT >"$DIR/client" &
client=$!
await_loop
q 'BEGIN; LOCK t; COMMIT'
wait $client
eventually has_no_job
check 'a hidden deadlock' 'bigint|40200|0 failed' "$(cat "$DIR/client")$(state)"

hold() {
    on 2 'SET debug_job_hold_percent = 1' BEGIN "$note" "$double" COMMIT >"$DIR/client" &
    client=$!
    job_await_held
}
fresh
hold
check_silent 'a writer does not wait' q 'SET lock_timeout = 1' 'UPDATE t SET v = 0 WHERE v = 100'
check 'the job cannot pause' 'ERROR: 0A000 canceling' "$(q "SELECT cairn_job_pause($JOB)" "SELECT cairn_job_cancel($JOB)")"
wait $client
check 'its statement is canceled' 'ERROR: 57014' "$(cat "$DIR/client")"
hold
job_kill_node 2
eventually has_no_job
check 'no node continues the job' 'integer|20000|0 canceled canceled' "$(state)"
end_rounds
