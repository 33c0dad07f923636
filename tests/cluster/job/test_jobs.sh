#!/bin/sh
# Jobs can be watched and controlled by their owners, and they continue from their checkpoints after
# a pause, a drain, a stop, the loss of their node and a restart of all nodes. The jobs are checks.
# ROWS sets the size of the table, and CHECKPOINT_MS the time between checkpoints.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/jobs.sh"
ROWS=${ROWS:-20000}
export OPTIMIZATIONS="job_checkpoint_ms=${CHECKPOINT_MS:-1}"
[ "$ROWS" -gt 20000 ] || use_ram_disk
start_cluster "$1"
as() { sql "$(node_url 2)" -c "SET ROLE $1" -c "$2" 2>&1 | head -n 1; }
q() { as cairn "$1"; }

check 'a new cluster has no jobs' 0 "$(q 'SELECT count(*) FROM cairn_jobs')"
check 'an unknown job' 'ERROR:  job 7 does not exist' "$(q 'SELECT cairn_job_wait(7)')"
sql "$(node_url 1)" <<SQL || exit 1
CREATE ROLE owner;
CREATE ROLE other;
CREATE ROLE watcher IN ROLE pg_monitor;
CREATE TABLE t (id int PRIMARY KEY, n int NOT NULL, v text) WITH (tablets = 3);
INSERT INTO t SELECT i, i, md5(i::text) FROM generate_series(1, $ROWS) i;
CREATE INDEX ON t (v);
CREATE FUNCTION is_fine(int) RETURNS bool LANGUAGE sql IMMUTABLE RETURN true;
CREATE TABLE bad (id int PRIMARY KEY CHECK (is_fine(id)));
INSERT INTO bad VALUES (1), (2);
CREATE OR REPLACE FUNCTION is_fine(int) RETURNS bool LANGUAGE sql IMMUTABLE RETURN \$1 = 1;
ALTER TABLE t OWNER TO owner;
ANALYZE t;
SQL

# ---- results ----
# A slow check also reports its progress.
findings() { sql "$(node_url 2)" -c "$1" 2>&1 | without_progress; }
inline=$(findings 'BEGIN; SELECT cairn_check(); COMMIT')
check 'a job finds what a check in a transaction finds' "$inline" "$(findings 'SELECT cairn_check()')"
check 'its findings are kept' 'check|succeeded|100|public.bad' \
    "$(job_field 1 "kind, state, percent_done, cairn_job_result(id) #>> '{findings,0,table}'")"
check 'a finished job stays finished' 'ERROR:  job 1 has already succeeded' "$(q 'SELECT cairn_job_cancel(1)')"

# ---- privileges, pause and resume ----
start_check() { job_start "$1" "SET ROLE owner; SELECT cairn_check()"; }
# The check of the role "owner" does not cover the table "bad".
finishes() {
    job_await_state "$JOB" succeeded
    check "the result after $1" "true|$ROWS|$ROWS|t|t" "$(job_field "$JOB" "cairn_job_result(id) ->> 'ok',
        cairn_job_result(id) ->> 'rows', work_done, resumptions > 0, work_repeated < $ROWS / 4")"
    echo "$1: repeated $(job_repeated_work "$JOB") of $ROWS rows"
}
start_check 1
check 'progress' 'running|owner|cairn|1|t|t' \
    "$(job_field "$JOB" "state, usename, datname, node_id, percent_done BETWEEN 50 AND 99, time_remaining > '0'")"
check 'the job runs as its role' owner "$(q 'SELECT a.usename FROM pg_stat_activity a JOIN cairn_jobs USING (pid)')"
check 'visible jobs' '1 0 2' "$(for role in owner other watcher; do as $role 'SELECT count(*) FROM cairn_jobs'; done | xargs)"
for action in pause resume cancel result; do
    check "pg_monitor cannot $action" "ERROR:  must be owner of job $JOB" "$(as watcher "SELECT cairn_job_$action($JOB)")"
done
check 'pause' pausing "$(as owner "SELECT cairn_job_pause($JOB)")"
job_await_state "$JOB" paused
check_silent 'a paused job holds no lock' q 'BEGIN; LOCK t NOWAIT; COMMIT'
# The resumed scan must not mix rows from before and after this.
q "UPDATE t SET v = v || 'x', id = -id WHERE id > $ROWS - 100"
check 'resume' running "$(as owner "SELECT cairn_job_resume($JOB)")"
finishes 'a pause'

# ---- cancels ----
attach() {
    PGAPPNAME=attached sql "$(node_url 3)" -c 'SET debug_job_hold_percent = 50' -c "SELECT cairn_check('t')" >"$DIR/client" 2>&1 &
    client=$!
    job_await_held
}
attach
check 'cancel' canceling "$(q "SELECT cairn_job_cancel($JOB)")"
wait $client
check 'the client learns of it' "ERROR:  job $JOB was canceled by role \"cairn\"" "$(grep ERROR "$DIR/client")"
check 'only the owner sees the message' '57014|<insufficient privilege>' \
    "$(as watcher "SELECT sqlstate, error FROM cairn_jobs WHERE id = $JOB")"
attach
q "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE application_name = 'attached' ORDER BY backend_start LIMIT 1" >/dev/null
wait $client
check "the client's cancel ends the job" canceled "$(q "SELECT cairn_job_wait($JOB)")"

# ---- cairnctl ----
q 'ALTER SYSTEM SET debug_job_hold_percent = 50'
JOB=$(status check t --detach --quiet)
ends 6 "job $JOB: running" job wait "$JOB" --timeout 0
ends 0 "{\"id\":$JOB,\"state\":\"paus" job pause "$JOB" --json
job_await_state "$JOB" paused
check 'job ls' "$JOB check paused" "$(status job ls --plain | tail -n 1 | cut -f 1-3 | xargs)"
ends 0 '{"jobs":[{"id":1,"kind":"check"' job ls --json
ends 0 "job $JOB: running" job resume "$JOB"
ends 0 '"result":{"ok":true' job wait "$JOB" --json
ends 0 '"table":"public.bad"' job show 1
ends 3 'canceled' job wait $((JOB - 1))
ends 5 'has already succeeded' job cancel 1
ends 5 'there is no such job' job show 999
ends 2 'is not the ID of a job' job show x
q 'ALTER SYSTEM RESET debug_job_hold_percent'

q 'GRANT CREATE ON SCHEMA public TO owner'
sql "$(node_url 2)" -c 'SET ROLE owner; SET detach_jobs = on' -c 'CREATE UNIQUE INDEX CONCURRENTLY twice ON t (greatest(n, 2))' 2>/dev/null
JOB=$(q 'SELECT max(id) FROM cairn_jobs')
ends 3 '=(2) is duplicated.' job wait "$JOB"
ends 0 '=(2) is duplicated.' job show "$JOB"
ends 0 '"detail":"Key' job show "$JOB" --json
errors="SELECT count(detail) FROM cairn_stat_job_errors WHERE id = $JOB"
check 'only the owner sees the detail' '1 0 0' "$(as owner "$errors") $(as watcher "$errors") $(as other "$errors")"
q 'DROP INDEX IF EXISTS twice' >/dev/null

# ---- a job of an outside process ----
id=$(q "SELECT cairn_job_begin('backup', 'test', 'key')")
first=$(q "SELECT cairn_job_claim($id)")
q "SELECT cairn_job_save($id, $first, -1, 'ab'), cairn_job_report($id, $first, 'reading', 5, 10)" >/dev/null
check 'the key finds the job' "$id" "$(q "SELECT cairn_job_begin('backup', 'test', 'key')")"
second=$(q "SELECT cairn_job_claim($id)")
check 'the first process is fenced' "ERROR:  another process has taken over job $id" "$(q "SELECT cairn_job_save($id, $first, -1, 'cd')")"
check 'the second one continues' '\x6162|paused|paused' \
    "$(q "SELECT cairn_job_load($id, -1), cairn_job_pause($id), cairn_job_report($id, $second, 'reading', 3, 10)")"
check 'other roles cannot' 'ERROR:  must be superuser to back up or restore' "$(as owner "SELECT cairn_job_load($id, -1)")"
q "SELECT cairn_job_end($id, $second, 'no space')" >/dev/null
check 'its end' 'failed|no space|2|\x' "$(job_field "$id" 'state, error, work_repeated, cairn_job_load(id, -1)')"

check 'pg_stat_get_progress_info' '0' "$(q "SELECT count(param20) FROM pg_stat_get_progress_info('vacuum')")"
check 'its argument' 'ERROR:  invalid command name: "x"' "$(q "SELECT * FROM pg_stat_get_progress_info('x')")"

# ---- nodes that go away ----
start_check 3
eventually status node drain 3
finishes 'a drain'
start_check 1
job_restart_all
finishes 'a restart of all nodes'
start_check 2
stop_node 2
start_node 2
wait_healthy
finishes 'a stop'
q 'ALTER SYSTEM SET debug_job_hold_percent = 50'
status check t >"$DIR/client" 2>&1 &
client=$!
job_await_held
job_kill_runner "$JOB"
finishes 'the loss of its node'
wait $client
check 'cairnctl check follows its job to another node' '0 1' "$? $(grep -c "findings: 0.*rows: $ROWS" "$DIR/client")"
end_rounds
