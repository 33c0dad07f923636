#!/bin/sh
# A rewrite converts the columns that its statement meant, once, with one state of all that it uses,
# and as the statement's role.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/jobs.sh"
export NODES=1 OPTIMIZATIONS=online_rewrite_bytes=0,rewrite_step_rows=64
use_ram_disk
start_cluster "$1"
q() {
    for text; do shift && set -- "$@" -c "$text"; done
    sql -v ON_ERROR_STOP=0 -v VERBOSITY=sqlstate "$(node_url 1)" \
        -c "SET client_min_messages = warning; SET statement_timeout = '1min'" "$@" 2>&1 | xargs -r
}
fresh() {
    check "$1" '' "$(q "DROP SCHEMA public CASCADE; CREATE SCHEMA public; CREATE TYPE e AS ENUM ('new');
        CREATE TABLE t AS SELECT id, 7 v, 3 w, 'new'::e FROM generate_series(1, 200) id; ANALYZE t; $1")"
}
# paused SETUP COMMAND CHANGE OUTCOME makes the change in the middle of the job.
paused() {
    fresh "$1"
    job_start 1 "ALTER TABLE t $2" 10
    q "SELECT cairn_job_pause($JOB)" >/dev/null
    job_await_state "$JOB" paused
    said=$(q "BEGIN; $3; COMMIT")
    q "SELECT cairn_job_resume($JOB)" "SELECT cairn_job_wait($JOB)" >/dev/null
    check "$2 beside $3" "$4" "${said:+$said }$(q "SELECT coalesce(sqlstate, state) FROM cairn_jobs WHERE id = $JOB" \
        'SELECT DISTINCT b, c, d FROM t t (a, b, c, d)')"
}
define() { echo "CREATE OR REPLACE FUNCTION $1 RETURNS int ${3:-IMMUTABLE} LANGUAGE plpgsql AS 'BEGIN RETURN $2; END'"; }

# ---- names ----
scale='ALTER v TYPE int USING v * w'
paused '' "$scale" "ALTER TABLE t $scale" 'ERROR: 55006 succeeded 21|3|new'
paused '' "$scale" 'ALTER TABLE t RENAME v TO old; ALTER TABLE t RENAME id TO v' '55000 7|3|new'
paused '' "$scale" 'ALTER TABLE t RENAME w TO old; ALTER TABLE t ADD w int' '55000 7|3|new'
paused '' "$scale" 'ALTER TABLE t ALTER v TYPE bigint' '55000 7|3|new'
paused "$(define 'f(bigint)' 1)" 'ALTER v TYPE int USING f(v)' "$(define 'f(int)' 2)" 'succeeded 1|3|new'
paused "$(define 'f(int)' 1)" 'ALTER v TYPE int USING f(v)' "ALTER FUNCTION f RENAME TO g; $(define 'f(int)' 2)" '55000 7|3|new'

# ---- one state ----
rate="CREATE TABLE rate AS SELECT 2 r; CREATE VIEW rates AS TABLE rate; $(define 'f()' '(SELECT max(r) FROM rates)' STABLE)"
paused "$rate" 'ALTER v TYPE int USING f()' 'UPDATE rate SET r = 5' 'succeeded 5|3|new'
paused "$rate" 'ALTER v TYPE int USING f()' 'TRUNCATE rate' 'succeeded |3|new'
paused "$rate; $(define 'g(int)' 'f()' STABLE); CREATE OPERATOR @! (FUNCTION = g, RIGHTARG = int); $(define 'h()' '@! 1' STABLE)" \
    'ALTER v TYPE int USING h()' 'UPDATE rate SET r = 5' 'succeeded 5|3|new'
q 'CREATE ROLE reader'
policy="$rate; CREATE TABLE shown AS SELECT true; ALTER VIEW rates OWNER TO reader; GRANT SELECT ON rate, shown TO reader;
    ALTER TABLE rate ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON rate USING ((TABLE shown))"
paused "$policy" 'ALTER v TYPE int USING f()' 'DELETE FROM shown' 'succeeded |3|new'
paused "$policy" 'ALTER v TYPE int USING f()' 'ALTER POLICY p ON rate USING (false)' 'succeeded |3|new'
paused '' 'ALTER e TYPE text' "ALTER TYPE e RENAME VALUE 'new' TO 'open'" 'succeeded 7|3|open'
paused "$(define 'f(i int)' i); CREATE INDEX ON t (f(id))" "$scale" "$(define 'f(i int)' -i); REINDEX TABLE t" 'succeeded 21|3|new'
check 'the index has the new entries' true "$(q "SELECT cairn_check('t') ->> 'ok'")"

# The locking rewrite waits within its first row until the rate has changed.
fresh "$rate; CREATE FUNCTION await() RETURNS int LANGUAGE plpgsql
    AS 'BEGIN WHILE (TABLE rate) = 2 LOOP PERFORM pg_sleep(0.1); END LOOP; RETURN 0; END';
    $(define 'g(int)' 'f()' STABLE)"
q 'BEGIN; LOCK t; ALTER TABLE t ALTER v TYPE int USING g(await()); COMMIT' &
eventually job_sql "SELECT 1 / count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
q 'UPDATE rate SET r = 5'
check 'STABLE functions share the snapshot of a locking rewrite' 2 "$(q 'SELECT DISTINCT v FROM t')"

fresh 'CREATE TABLE p (k int, g int GENERATED ALWAYS AS (k) STORED, PRIMARY KEY (k, g)) PARTITION BY LIST (k);
    CREATE TABLE p1 PARTITION OF p DEFAULT; CREATE TABLE c (k int, g int, FOREIGN KEY (k, g) REFERENCES p)'
check 'a referenced key of one partition' 'ERROR: 2BP01' "$(q 'ALTER TABLE p1 ALTER g SET EXPRESSION AS (k + 1)')"
check 'a whole row lacks the dropped column' '(1,7,new)' \
    "$(q 'ALTER TABLE t ALTER v TYPE text USING t::text, DROP w' 'SELECT v FROM t WHERE id = 1')"

# ---- roles ----
q 'CREATE ROLE app'
for begin in '' 'LOCK t;'; do
    fresh "GRANT USAGE ON SCHEMA public TO app; ALTER TABLE t OWNER TO app; $(define 'who(int)' 'length(current_user)');
        CREATE INDEX ON t ((1 / (who(id) = 3)::int))"
    check "only the index runs as the owner: $begin" '5|5' \
        "$(q "$begin ALTER TABLE t ALTER v TYPE int USING who(v), ADD x int DEFAULT who(random()::int)" 'SELECT DISTINCT v, x FROM t')"
done

# ---- an error either means that the statement has no effect, or says that this is unknown ----
# interrupted OUTPUT BEGINNING COMMAND...
interrupted() {
    wanted=$1 begin=$2 && shift 2
    fresh ''
    q 'SET debug_job_hold_percent = 10' "$begin ALTER TABLE t $scale" >"$DIR/client" &
    client=$!
    job_await_held
    "$@" >/dev/null
    wait $client
    eventually job_has_reached "$JOB" succeeded
    check "$begin $*" "$wanted" "$(grep -oE '(ERROR|FATAL): .{5}' "$DIR/client") $(q 'SELECT DISTINCT v FROM t')"
}
restart() { stop_node 1 && start_node 1; }
interrupted 'FATAL: 40003 21' '' restart
interrupted 'FATAL: 57P01 7' 'SELECT;' restart
interrupted 'FATAL: 57P01 7' '' q 'SELECT pg_terminate_backend(pid) FROM cairn_jobs WHERE finished IS NULL'
end_rounds
