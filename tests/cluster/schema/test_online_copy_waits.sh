#!/bin/sh
# An online rewrite or resharding ends whatever the other transactions do, says what it waits for,
# and makes other schema changes wait without blocking the application.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/jobs.sh"
OPTIMIZATIONS=online_rewrite_bytes=0,rewrite_step_rows=64,copy_lock_attempts=2,rewrite_restarts=3
OPTIMIZATIONS=$OPTIMIZATIONS,rewrite_stepwise_check_bytes=0,job_checkpoint_ms=1
use_ram_disk
start_cluster "$1"
q() { sql -v VERBOSITY=terse "$(node_url 1)" -c "SET statement_timeout = '60s'" -c "${2:-}" -c "$1" 2>&1; }
holds() { [ "$(q "SELECT EXISTS ($1)")" = t ]; }
open_session() {
    feed 8 sql "$(node_url 3)" >"$DIR/out" 2>&1
    session=$!
    echo "BEGIN; $1; SELECT pg_backend_pid();" >&8
    eventually grep . "$DIR/out"
    user=$(cat "$DIR/out")
}
close_session() {
    printf '%s; COMMIT;\n\\q\n' "$1" >&8
    wait "$session"
    check "the transaction with $1" "$user" "$(cat "$DIR/out")"
}
start_alter() {
    q "ALTER TABLE t $1" 'SET client_min_messages = warning' >"$DIR/alter" &
    alter=$!
    eventually holds "SELECT FROM cairn_jobs WHERE phase = 'waiting for process $user, which uses table \"t\"'"
}
end_alter() {
    wait "$alter"
    check "$1" '' "$(cat "$DIR/alter")"
}
control() { q "SELECT cairn_job_$1($JOB)" >/dev/null && job_await_state "$JOB" "$2"; }
q 'CREATE TABLE t (id int PRIMARY KEY, v int) WITH (tablets = 3);
    INSERT INTO t SELECT i, i FROM generate_series(1, 1000) i;
    CREATE TABLE parent (id int PRIMARY KEY); INSERT INTO parent SELECT id FROM t'

open_session 'LOCK t IN ROW EXCLUSIVE MODE'
check 'lock_timeout' 'ERROR:  canceling statement due to lock timeout' \
    "$(q 'ALTER TABLE t ALTER id TYPE bigint' 'SET lock_timeout = 300')"
start_alter 'SET (tablets = 2)'
close_session 'ANALYZE t'
end_alter 'resharding gives way in a deadlock'

open_session 'LOCK t IN ACCESS SHARE MODE'
start_alter 'ADD k serial'
sql "$(node_url 2)" -c 'CREATE INDEX ON t (k)' >"$DIR/index" 2>&1 &
index=$!
eventually holds "SELECT FROM pg_stat_activity a, cairn_jobs j
    WHERE a.query LIKE 'CREATE INDEX%' AND j.pid = ANY (pg_blocking_pids(a.pid))"
for change in 'TRUNCATE t' 'DROP TABLE t' 'ALTER TABLE t ADD z int' 'ALTER TABLE t SET (tablets = 5)' \
    'CREATE INDEX CONCURRENTLY ON t (v)' 'ALTER TABLE t ADD FOREIGN KEY (v) REFERENCES parent'; do
    check "$change waits" 'ERROR:  canceling statement due to lock timeout' "$(q "$change" 'SET lock_timeout = 50')"
done
check_silent 'a writer waits for neither' q 'UPDATE t SET v = v WHERE id = 1' 'SET lock_timeout = 1'
close_session ''
end_alter 'the rewrite comes first'
wait "$index"
check 'the index sees the new column' '0 ' "$? $(cat "$DIR/index")"

job_start 2 'ALTER TABLE t ALTER id TYPE bigint, ADD m serial'
control pause paused
q 'ALTER TABLE t DROP k; DELETE FROM t WHERE id = 1000'
control resume succeeded
check 'a detached job starts again' 'bigint|999' "$(q 'SELECT pg_typeof(min(id)), count(DISTINCT m) FROM t')"

# The row with the missing key has been validated when the job is interrupted.
refer='ALTER TABLE t ALTER v TYPE bigint, ADD FOREIGN KEY (v) REFERENCES parent'
q 'ANALYZE t'
job_start 2 "$refer" 85
control pause paused
q 'DELETE FROM parent WHERE id < 9'
control resume failed
check 'a violation during a pause' 23503 "$(job_field "$JOB" sqlstate)"
q 'DELETE FROM t WHERE id < 9'
job_start 2 "$refer" 85
check 'the job is validating' t "$(job_field "$JOB" 'work_done > 1400')"
control pause paused
control resume succeeded
check 'the validation resumes' t "$(job_field "$JOB" 'work_repeated < 400')"

repeat() { while [ -e "$DIR/busy" ]; do q "$1"; done >>"$DIR/users"; }
touch "$DIR/busy"
users=
for _ in 1 2 3; do
    repeat 'LOCK t IN ACCESS SHARE MODE; SELECT FROM pg_sleep(1)' &
    users="$users $!"
    sleep 0.3
done
check 'overlapping transactions' '' "$(q 'ALTER TABLE t ALTER id TYPE int' | grep -v '^WARNING.*may now wait')"
rm "$DIR/busy"
for user in $users; do wait "$user"; done
check 'they get no error' '' "$(cat "$DIR/users")"
end_rounds
