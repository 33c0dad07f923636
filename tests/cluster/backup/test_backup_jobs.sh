#!/bin/sh
# Backups as jobs: detach, pause, resume and cancel, and the continuation of a full backup after
# cairnctl or the nodes were killed. The manual backup is encrypted and goes to a bucket.
# ROWS sets the size of the table. With OPTIMIZATIONS=normal, it must take minutes at PACE.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/jobs.sh"
: "${ROWS:=40000}" "${PACE:=1}" "${OPTIMIZATIONS:=backup_checkpoint_ms=200}"
for name in $(env | sed -n 's/^\(AWS_[A-Z0-9_]*\)=.*/\1/p'); do unset "$name"; done
export no_proxy='*' AWS_ACCESS_KEY_ID=me AWS_SECRET_ACCESS_KEY=secret
start_cluster "$1"
q() { job_sql "$1" 2>&1; }
sum_of() { q "SELECT count(*), sum(hashtext(t::text)) FROM $1 t"; }
has_files() { [ "$(find "$1" -name '*.backup' | wc -l)" -ge "$2" ]; }
newest_job() { q "SELECT max(id) FROM cairn_jobs WHERE kind = 'backup'"; }
# Checks that the backup has each row once, so nothing before a checkpoint was read again.
check_backup() { # WHAT ARGUMENT...
    what=$1
    shift
    ends 0 'every byte' backup verify "$@"
    stored=$(status backup ls "$@" --json | grep -o '"rows":[0-9]*' | awk -F: '{ n += $2 } END { print n }')
    echo "$what: $stored row versions stored for $ROWS rows and the catalog"
    check "$what: the backup was continued" 1 $((stored < ROWS + 200))
    ends 0 restored restore "$@" --table big --as copy
    check "$what: the rows" "$(sum_of big)" "$(sum_of copy)"
    q 'DROP TABLE copy'
}

mkdir -p "$DIR/store/vault"
"$BUILD/tests/cluster/bucket" "$DIR/store" me secret >"$DIR/port" &
STARTED="$STARTED $!"
(umask 077 && printf '%064d\n' 7 >"$DIR/key")
q "CREATE TABLE big (id int PRIMARY KEY, pad text) WITH (tablets = 2);
   INSERT INTO big SELECT i, repeat(md5(i::text), 10) FROM generate_series(1, $ROWS) i"
eventually test -s "$DIR/port"
set -- s3://vault/b --endpoint "http://127.0.0.1:$(cat "$DIR/port")" --key "file:$DIR/key"

# ---- a detached backup is paused, and all nodes restart ----
ends 0 'continues in the background' backup create "$@" --pace "$PACE" --detach
JOB=$(newest_job)
has_progress() { [ "$(job_field "$JOB" 'work_done > 100 AND work_done < work_total')" = t ]; }
eventually has_progress
job_sql "SELECT cairn_job_pause($JOB)" >/dev/null
is_idle() { [ "$(q "SELECT count(*) FROM pg_stat_activity WHERE query = 'CALL cairn_backup()'")" = 0 ]; }
eventually is_idle
ends 5 'was not finished' backup verify "$@"
job_restart_all
job_sql "SELECT cairn_job_resume($JOB)" >/dev/null
job_await_state "$JOB" succeeded
check_backup 'a pause and a restart' "$@"

# ---- cairnctl is killed, and the next one also has the writes since then ----
"$BUILD/cairnctl" backup create "$DIR/killed" --pace "$PACE" --url "$(node_http 1)" &
CTL=$!
eventually has_files "$DIR/killed" 2
kill -KILL "$CTL"
wait "$CTL" 2>/dev/null
JOB=$(newest_job)
q "UPDATE big SET pad = 'new' WHERE id IN (1, $ROWS); DELETE FROM big WHERE id IN (2, $ROWS - 1)"
ends 0 'continuing the backup' backup create "$DIR/killed" --pace 100
check 'it is the same job' succeeded "$(job_field "$JOB" state)"
check_backup 'a killed cairnctl' "$DIR/killed"

# ---- the node of a scheduled backup is killed ----
ends 0 'full every' backup schedule "$DIR/scheduled" --pace "$PACE"
eventually has_files "$DIR/scheduled" 2
JOB=$(newest_job)
job_kill_runner "$JOB"
job_await_state "$JOB" succeeded
start_node "$JOB_NODE"
wait_healthy
check_backup 'a killed node' "$DIR/scheduled"

# ---- a canceled backup is deleted, and is not retried ----
ends 0 'full every' backup schedule "$DIR/canceled" --pace "$PACE"
eventually has_files "$DIR/canceled" 1
JOB=$(newest_job)
job_sql "SELECT cairn_job_cancel($JOB)" >/dev/null
ends 5 'canceled' backup schedule "$DIR/canceled" --pace "$PACE" --wait
check 'its files' lock "$(ls "$DIR/canceled")"
check 'the next backup is the regular one' 0 "$(q "SELECT (cairn_status() #>> '{backup,next_us}')::bigint % 86400000000")"
end_rounds
