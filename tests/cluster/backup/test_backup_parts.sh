#!/bin/sh
# A scheduled full backup reads the tablets of one shard together. Another node continues it after
# the tablets have got other bounds and groups.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/jobs.sh"
OPTIMIZATIONS=${OPTIMIZATIONS:+$OPTIMIZATIONS,}backup_parallel_tablets=normal,backup_checkpoint_ms=200
use_ram_disk
start_cluster "$1"
BACKUP=$DIR/backup
sum_of() { job_sql "SELECT count(*), sum(hashtext(t::text)) FROM $1 t"; }
has_checkpoint() { [ -n "$(find "$BACKUP" -name '*.backup' 2>/dev/null)" ]; }
tablet() { eventually job_sql "SELECT cairn_tablet_$1('big', '{$2}'${3:+, $3})"; }

job_sql 'CREATE TABLE big (id int PRIMARY KEY, pad text);
    INSERT INTO big SELECT i, repeat(md5(i::text), 10) FROM generate_series(1, 40000) i'
for key in 9000 9010 18000 27000 36000 38000 50000; do
    tablet split $key
done
tablet move 18000 3

ends 0 'full every' backup schedule "$BACKUP" --pace 1
eventually has_checkpoint
JOB=$(job_sql "SELECT max(id) FROM cairn_jobs WHERE kind = 'backup'")
job_sql "SELECT cairn_job_pause($JOB)" >/dev/null
job_await_state "$JOB" paused
ends 5 'was not finished' backup verify "$BACKUP"/*/
check 'the format with parts' 5 "$(od -An -j8 -N1 -tu1 "$BACKUP"/*/0000000001.backup | tr -d ' ')"

tablet merge 18000
tablet merge 36000
tablet split 8000
tablet move 8000 4
tablet split 37000
job_sql "UPDATE big SET pad = 'new' WHERE id % 9000 = 1; DELETE FROM big WHERE id % 9000 = 2"
job_sql "SELECT cairn_job_resume($JOB)" >/dev/null
job_kill_runner "$JOB"
job_await_state "$JOB" succeeded
start_node "$JOB_NODE"
wait_healthy

ends 0 'every byte' backup verify "$BACKUP"
stored=$(status backup ls "$BACKUP" --json | grep -o '"rows":[0-9]*' | awk -F: '{ n += $2 } END { print n }')
check 'no row was read twice' 1 $((stored < 40200))
ends 0 'restored public.copy' restore "$BACKUP" --table big --as copy
check 'the restored rows' "$(sum_of big)" "$(sum_of copy)"
end_rounds
