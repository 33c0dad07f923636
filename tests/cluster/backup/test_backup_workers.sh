#!/bin/sh
# All nodes write their shares of a scheduled full backup to a bucket, at one timestamp.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/jobs.sh"
OPTIMIZATIONS=${OPTIMIZATIONS:+$OPTIMIZATIONS,}backup_worker_bytes=0,backup_parallel_tablets=normal,backup_checkpoint_ms=200
for name in $(env | sed -n 's/^\(AWS_[A-Z0-9_]*\)=.*/\1/p'); do unset "$name"; done
export no_proxy='*' AWS_ACCESS_KEY_ID=me AWS_SECRET_ACCESS_KEY=secret
use_ram_disk
start_cluster "$1"
STORE=$DIR/store
KEY=file:$DIR/key
printf '%064d\n' 7 >"$DIR/key"
chmod 600 "$DIR/key"
mkdir -p "$STORE/vault"
"$BUILD/tests/cluster/bucket" "$STORE" me secret >"$DIR/port" &
STARTED="$STARTED $!"
eventually test -s "$DIR/port"
ENDPOINT=http://127.0.0.1:$(cat "$DIR/port")

sum_of() { job_sql "SELECT count(*), sum(hashtext(t::text)) FROM $1 t"; }
has_logged() { grep -aq "$2" "$(node_store "$1").log"; }
has_worker() {
    grep -lsx "PPid:.$(node_pid "$1")" /proc/[0-9]*/status | sed 's/status$/cmdline/' |
        xargs grep -qsa -e --worker /dev/null
}
list_files() { find "$STORE/vault/$1" -type f -name "$2"; }
count_bytes() { list_files "$@" | xargs cat | wc -c; }
has_no_files() { [ -z "$(list_files "$1" 'data-*')$(list_files "$1" '*.backup')" ]; }
schedule() { # FOLDER OPTION...
    folder=$1
    shift
    ends 0 'full every' backup schedule "s3://vault/$folder" --endpoint "$ENDPOINT" --key "$KEY" "$@"
}
# The workers of this schedule keep retrying their uploads until $STORE/data is removed.
schedule_stalled() {
    echo '503 SlowDown' >"$STORE/data"
    schedule "$@"
    for n in 1 2 3; do eventually has_worker $n; done
    JOB=$(job_sql "SELECT max(id) FROM cairn_jobs WHERE kind = 'backup'")
}
check_restore() { # FOLDER SUM
    ends 0 'every byte' backup verify "s3://vault/$1" --endpoint "$ENDPOINT" --key "$KEY"
    ends 0 "restored public.$1" restore "s3://vault/$1" --endpoint "$ENDPOINT" --key "$KEY" --table big --as "$1"
    check "the rows of the backup $1" "$2" "$(sum_of "$1")"
    job_sql "DROP TABLE $1"
}

job_sql 'CREATE TABLE big (id int PRIMARY KEY, code int UNIQUE, pad text);
    INSERT INTO big SELECT i, i, repeat(md5(i::text), 20) FROM generate_series(1, 8000) i'
for key in 3000 3010 4000 5000 6000 7000 7500 9000; do
    eventually job_sql "SELECT cairn_tablet_split('big', '{$key}')"
done
eventually job_sql "SELECT cairn_tablet_move('big', '{4000}', 3)"
wait_healthy

# ---- Each node writes a share, and later changes are not in it. ----
before=$(sum_of big)
schedule_stalled shared --pace 1
job_sql "UPDATE big SET pad = 'new' WHERE id % 500 = 0; DELETE FROM big WHERE id % 500 = 1"
rm "$STORE/data"
job_await_state "$JOB" succeeded
for n in 1 2 3; do eventually has_logged $n backup_worker_done; done
check 'the rows bypass the chain' 1 $(($(count_bytes shared 'data-*') > 4 * $(count_bytes shared '*.backup')))
check 'all files are encrypted' '' "$(grep -rl CAIRNBAK "$STORE/vault")"
check_restore shared "$before"

cp -r "$STORE/vault/shared" "$STORE/vault/damaged"
file=$(list_files damaged 'data-*' | head -n 1)
truncate -s -1 "$file"
ends 5 "${file##*/} is corrupt" backup verify "$STORE/vault/damaged" --key "$KEY"
rm "$file"
ends 5 "${file##*/}" backup verify s3://vault/damaged --endpoint "$ENDPOINT" --key "$KEY"
ends 5 "${file##*/} is missing" backup ls s3://vault/damaged --endpoint "$ENDPOINT" --key "$KEY"

# ---- A schedule adds nothing to a chain that lacks a data file. ----
list_files damaged lock | xargs rm -f
chain=damaged/$(basename "${file%/*}")
before=$(count_bytes "$chain" '*.backup')
schedule damaged --pace 100 --wait
check 'the size of the damaged chain' "$before" "$(count_bytes "$chain" '*.backup')"
check 'a new chain replaces it' 2 "$(list_files damaged 0000000001.backup | wc -l)"

# ---- If all workers fail, one process copies the rows. ----
echo '403 AccessDenied' >"$STORE/data"
schedule alone --pace 100 --wait
check 'no worker has written' 0 "$(count_bytes alone 'data-*')"
check_restore alone "$(sum_of big)"

# ---- A canceled backup leaves no file. ----
schedule_stalled canceled --pace 100
job_sql "SELECT cairn_job_cancel($JOB)" >/dev/null
job_await_state "$JOB" canceled
sleep 1 # The run then asks for the state of its job before it starts another worker.
rm "$STORE/data"
eventually has_no_files canceled

# ---- The node of a worker is lost, and then the node that directs the workers. ----
schedule_stalled survived --pace 100 --continuous --with-indexes
runner=$(job_field "$JOB" node_id)
victim=$((runner % 3 + 1))
count_failures() { grep -ac "backup_worker_failed.*node $victim: " "$(node_store "$runner").log"; }
has_failed_again() { [ "$(count_failures)" -gt "$before" ]; }
before=$(count_failures)
job_kill_node $victim
eventually has_failed_again
rm "$STORE/data"
job_await_state "$JOB" succeeded
start_node $victim
wait_healthy
check_restore survived "$(sum_of big)"

schedule_stalled continued --pace 100
eventually job_sql "SELECT cairn_tablet_merge('big', '{6000}')"
job_kill_runner "$JOB"
rm "$STORE/data"
job_await_state "$JOB" succeeded
check 'the other nodes have written' 1 $(($(count_bytes continued 'data-*') > $(count_bytes continued '*.backup')))
start_node "$JOB_NODE"
wait_healthy
check_restore continued "$(sum_of big)"
end_rounds
