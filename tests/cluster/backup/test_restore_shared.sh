#!/bin/sh
# All connections of a restore load a table with one shard, and continue from its checkpoint.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/jobs.sh"
use_ram_disk
start_cluster "$1"
BACKUP=$DIR/backup
sum_of() { job_sql "SELECT count(*), sum(hashtext(t::text)) FROM $1 t"; }

job_sql "CREATE TABLE big (id int PRIMARY KEY, code text UNIQUE, pad text);
    INSERT INTO big SELECT i, md5(i::text), repeat(md5(i || 'x'), 5) FROM generate_series(1, 30000) i"
ends 0 'whole as of' backup create "$BACKUP" --pace 100
ends 0 ': 30000 rows' restore "$BACKUP" --table big --as copy
check 'the rows of stored blocks' "$(sum_of big)" "$(sum_of copy)"

job_sql 'ALTER SYSTEM SET debug_job_hold_percent = 40'
"$BUILD/cairnctl" restore "$BACKUP" --table big --as resumed --url "$(node_http 1)" >"$DIR/beside" 2>&1 &
CTL=$!
STARTED="$STARTED $CTL"
job_await_held
eventually grep 'is paused' "$DIR/beside"
check 'a connection to each node, and one for the job' 4 \
    "$(job_sql "SELECT count(*) FROM pg_stat_activity WHERE query = 'CALL cairn_backup()'")"
job_kill_runner "$JOB"
wait "$CTL"
check 'each row is counted once' 1 "$(grep -c ': 30000 rows' "$DIR/beside")"
check 'saved rows are not repeated' t "$(job_field "$JOB" 'resumptions > 0 AND work_repeated < 3000')"
check 'the rows after the loss of a node' "$(sum_of big)" "$(sum_of resumed)"

start_node "$JOB_NODE"
wait_healthy
job_sql 'ALTER SYSTEM RESET debug_job_hold_percent'
ends 0 'findings: 0' check
end_rounds
