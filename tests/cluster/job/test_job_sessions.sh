#!/bin/sh
# A job relates to its statement, role, database and settings as the manual says, and a check that
# is resumed within a table still finds every fault.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/jobs.sh"
export NODES=1 CORES=2 OPTIMIZATIONS=job_checkpoint_ms=1
use_ram_disk
start_cluster "$1"
q() { sql "$(node_url 1)" -c "$1" 2>&1 | without_progress; }
pause() {
    q "SELECT cairn_job_pause($JOB)" >/dev/null
    job_await_state "$JOB" paused
}
resume() { q "SELECT cairn_job_resume($JOB), cairn_job_wait($JOB)" | cut -d '|' -f 2; }
define() { q "CREATE OR REPLACE FUNCTION $1 LANGUAGE plpgsql IMMUTABLE AS \$\$ BEGIN RETURN $2; END \$\$"; }
q 'CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t SELECT i, i FROM generate_series(1, 6000) i; ANALYZE t'

# ---- a statement that waits for its job ----
attach() {
    sql "$(node_url 1)" -c "SET debug_job_hold_percent = 30; SET app.factor = 3; SET TimeZone = 'Asia/Tokyo'" -c "$1" >"$DIR/client" 2>&1 &
    client=$!
    job_await_held
    pid=$(job_field "$JOB" pid)
}
define 'scaled(int) RETURNS text' "\$1 * current_setting('app.factor')::int || current_setting('TimeZone')"
attach 'CREATE INDEX CONCURRENTLY by_settings ON t (scaled(n))'
check "PostgreSQL's progress" 't|2|t' "$(q "SELECT i.relid::regclass, param1, param13 = tuples_done AND param13 > 0
    FROM pg_stat_get_progress_info('CREATE INDEX') i JOIN pg_stat_progress_create_index USING (pid) WHERE pid = $pid")"
pause
check 'a resumed job' succeeded "$(resume)"
wait $client
check 'its statement has waited' '0 ' "$? $(cat "$DIR/client")"
check 'it had the settings' 6000 "$(q "SET enable_seqscan = off; SELECT id FROM t WHERE scaled(n) = '18000Asia/Tokyo'")"
q 'DROP INDEX by_settings'

for before in true pause; do
    attach 'CREATE INDEX CONCURRENTLY canceled ON t (n)'
    $before
    q "SELECT pg_cancel_backend($pid)" >/dev/null
    wait $client
    check "a cancel after $before" 'ERROR:  canceling statement due to user request canceled' \
        "$(cat "$DIR/client") $(q "SELECT cairn_job_wait($JOB)")"
    q 'DROP INDEX canceled'
done

# ---- objects that are dropped during a pause ----
q 'CREATE ROLE gone SUPERUSER'
job_start 1 "SET ROLE gone; SELECT cairn_check('t')"
pause
q 'DROP ROLE gone'
check 'a dropped role' 'failed the role of the job was dropped' "$(resume) $(job_field "$JOB" error)"
q 'CREATE DATABASE gone'
sql "$(node_url 1 | sed 's/cairn$/gone/')" -c 'CREATE TABLE u AS SELECT 1' \
    -c 'SET detach_jobs = on; SET debug_job_hold_percent = 1' -c "SELECT cairn_check('u')" >/dev/null
job_await_held
pause
q 'DROP DATABASE gone'
job_await_state "$JOB" failed
check 'a dropped database' 'the database of the job was dropped' "$(job_field "$JOB" error)"

# ---- resumed checks ----
agrees() {
    job_start 1 "SELECT cairn_check('t')"
    pause
    resume >/dev/null
    check "$1" "$2|$(q "BEGIN; SELECT cairn_check('t'); COMMIT")" \
        "$(q "SELECT r ->> 'ok', r FROM cairn_job_result($JOB) r")"
}
q 'CREATE INDEX ON t (n) WHERE n % 3 = 0; CREATE INDEX ON t USING gin ((ARRAY[n, -n]))'
agrees 'partial and inverted indexes' true
define 'base(int) RETURNS int' "\$1"
define 'same(int) RETURNS int' "base(\$1)"
q 'CREATE INDEX ON t (same(n))'
q 'DROP FUNCTION base' # Replacing it would rebuild the index.
define 'base(int) RETURNS int' "nullif(nullif(\$1, 5), 5999)"
agrees 'faults before and after the checkpoint' false
end_rounds
