#!/bin/sh
# Jobs give the results of ordinary statements when their objects change while they are paused, and
# when user-defined code behaves unusually.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/jobs.sh"
export NODES=1 OPTIMIZATIONS=online_rewrite_bytes=0,rewrite_step_rows=64
use_ram_disk
start_cluster "$1"
# q SQL... runs each argument as a statement of one session, and prints errors as their SQLSTATE.
q() {
    for text; do shift && set -- "$@" -c "$text"; done
    sql -v ON_ERROR_STOP=0 -v VERBOSITY=sqlstate "$(node_url 1)" \
        -c "SET client_min_messages = warning; SET statement_timeout = '1min'" "$@" 2>&1 | xargs
}
fresh() {
    check "$1" '' "$(q "DROP SCHEMA public CASCADE; CREATE SCHEMA public;
        CREATE TABLE t (id int, v int); INSERT INTO t SELECT i, i FROM generate_series(1, 500) i; ANALYZE t; $1")"
}
# while_paused STATEMENT CHANGE makes the change in the middle of the statement's job.
while_paused() {
    job_start 1 "$1" 10
    q "SELECT cairn_job_pause($JOB)" >/dev/null
    job_await_state "$JOB" paused
    check_silent "$2" q "BEGIN; $2; COMMIT"
    q "SELECT cairn_job_resume($JOB)" "SELECT cairn_job_wait($JOB)" >/dev/null
}

# ---- an index becomes a constraint during REINDEX, or before its turn ----
for first in '' 'CREATE INDEX ON t (id);'; do
    for key in 'UNIQUE USING INDEX u DEFERRABLE' 'PRIMARY KEY USING INDEX u'; do
        fresh "$first CREATE UNIQUE INDEX u ON t (v)"
        while_paused 'REINDEX TABLE CONCURRENTLY t' "ALTER TABLE t ADD $key"
        check "$first $key" 'succeeded true ERROR: 23505' \
            "$(job_field "$JOB" state) $(q "SELECT cairn_check('t') ->> 'ok'" 'INSERT INTO t VALUES (0, 1)')"
    done
done

# ---- the types and functions of a rewrite change ----
rewrite() { # SETUP NEW_TYPE CHANGE OUTCOME
    fresh "$1"
    while_paused "ALTER TABLE t ALTER v TYPE $2" "$3"
    check "$2 beside $3" "$4" "$(job_field "$JOB" 'coalesce(sqlstate, state)') $(q 'SELECT v FROM t WHERE id IN (1, 500) ORDER BY id')"
}
rewrite 'CREATE TYPE c AS (a int, b text)' "c[] USING ARRAY[(v, '07')::c]" \
    'ALTER TYPE c ALTER ATTRIBUTE b TYPE int' 'succeeded {(1,7)} {(500,7)}'
rewrite 'CREATE DOMAIN d AS int; CREATE TABLE c (a d)' 'c USING ROW(v)' 'ALTER DOMAIN d ADD CHECK (VALUE > 1)' '23514 1 500'
rewrite "CREATE TYPE e AS ENUM ('a', 'b')" "e USING 'a'" \
    "ALTER TYPE e RENAME VALUE 'a' TO 'c'; ALTER TYPE e RENAME VALUE 'b' TO 'a'" 'succeeded a a'
rewrite "CREATE FUNCTION g() RETURNS int LANGUAGE sql RETURN 1;
    CREATE FUNCTION f() RETURNS int LANGUAGE plpgsql AS 'BEGIN /* no update */ RETURN G(); END'" 'bigint USING f()' \
    'CREATE OR REPLACE FUNCTION g() RETURNS int LANGUAGE sql RETURN 2' 'succeeded 2 2'

# ---- new values that need the client's session or transaction ----
fresh "CREATE SEQUENCE s; CREATE TABLE log (v int); CREATE DOMAIN d AS int;
    CREATE FUNCTION last() RETURNS bigint LANGUAGE sql RETURN lastval();
    CREATE FUNCTION note(v int) RETURNS int LANGUAGE sql BEGIN ATOMIC INSERT INTO log VALUES (v) RETURNING v; END"
check 'the state of the session' '1 500|500|t' "$(q "SELECT nextval('s')" "ALTER TABLE t ADD a int DEFAULT currval('s')" \
    'ALTER TABLE t ADD b int DEFAULT last()' 'ALTER TABLE t ALTER v TYPE d USING pg_backend_pid()' \
    'SELECT sum(a), sum(b), every(v = pg_backend_pid()) FROM t')"
check 'the writes of a failed statement' 'ERROR: 22012 0' \
    "$(q 'ALTER TABLE t ALTER v TYPE bigint USING note(id) / (id - 500)' 'SELECT count(*) FROM log')"
check 'a cast that leaves the domain' 'ERROR: 23514' \
    "$(q 'ALTER DOMAIN d ADD CHECK (VALUE < 0) NOT VALID' 'ALTER TABLE t ALTER v TYPE d USING v::int')"

# ---- errors of functions ----
for code in 08006 40001 57P01 58000 AB123; do
    fresh "CREATE FUNCTION f(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RAISE SQLSTATE ''$code''; END'"
    check "RAISE of $code ends a job" "ERROR: $code" "$(q 'CREATE INDEX CONCURRENTLY ON t (f(v))')"
    check 'the job keeps the code' "$code" "$(q 'SELECT sqlstate FROM cairn_jobs ORDER BY id DESC LIMIT 1')"
done

# ---- checks that wait for a lock ----
fresh 'CREATE ROLE owner; GRANT USAGE ON SCHEMA public TO owner; ALTER TABLE t OWNER TO owner'
q 'BEGIN; LOCK t; SELECT pg_sleep(300)' >/dev/null &
is_locked() { [ "$(q 'BEGIN; LOCK t IN ACCESS SHARE MODE NOWAIT')" = 'ERROR: 55P03' ]; }
eventually is_locked
check 'lock_timeout applies to a check' 'ERROR: 55P03' "$(q 'SET lock_timeout = 50' "SELECT cairn_check('t')")"
check 'detached jobs are limited' 'ERROR: 53400 64' "$(q 'SET ROLE owner; SET detach_jobs = on' \
    "SELECT count(cairn_check('t')) FROM generate_series(1, 100)" 'SELECT count(*) FROM cairn_jobs')"
end_rounds
