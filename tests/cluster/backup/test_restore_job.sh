#!/bin/sh
# A restore continues from its checkpoints after every kind of interruption, and shows nothing before
# its end. ROWS sets the size, at about 200 bytes a row. From a million rows on, the interruptions hit
# a restore that is working, and not one that is held. LONG=1 also freezes a node.
# shellcheck source=tests/cluster/support/common.sh
. "$(dirname "$0")/../support/common.sh"
# shellcheck source=tests/cluster/support/jobs.sh
. "$(dirname "$0")/../support/jobs.sh"
: "${ROWS:=40000}" "${HOLDS:=$((ROWS < 1000000))}"
[ "$HOLDS" = 0 ] || use_ram_disk
start_cluster "$1"
BAK=$DIR/backup
digest() { job_sql "SELECT count(*), sum(hashtext(t::text)), (SELECT count(*) FROM $1 WHERE n = 7) FROM $1 t"; }
is_halfway() { JOB=$(job_sql 'SELECT id FROM cairn_jobs WHERE finished IS NULL AND work_done > 0.4 * work_total') && [ -n "$JOB" ]; }
await_halfway() {
    if [ "$HOLDS" = 0 ]; then eventually is_halfway; else job_await_held; fi
    echo "job $JOB is interrupted after $(job_field "$JOB" 'now() - started') at $(job_field "$JOB" work_done) rows"
}
start_restore() {
    : >"$DIR/beside"
    "$BUILD/cairnctl" restore "$BAK" --url "$(node_http 1)" "$@" >"$DIR/beside" 2>&1 &
    CTL=$!
    STARTED="$STARTED $CTL"
}
begin() { start_restore "$@" && await_halfway; }
exits() {
    wait "$CTL" 2>/dev/null
    got=$?
    check "the exit status after: $(cat "$DIR/beside")" "$1" "$got"
}
is_absent() { check "$1" '' "$(job_sql "SELECT to_regclass('copy')")"; }
is_restored() { # WHAT TABLE
    job_await_state "$JOB" succeeded
    check "$1" "$wanted" "$(digest "$2")"
    check "$1: it was resumed" t "$(job_field "$JOB" 'resumptions > 0')"
    release
    ends 0 'findings: 0' check
    echo "$1: $(job_repeated_work "$JOB") of $ROWS rows repeated, $(job_field "$JOB" 'finished - started') in all"
    job_sql "DROP TABLE $2"
}
release() { job_sql 'ALTER SYSTEM RESET debug_job_hold_percent'; }
hold() { [ "$HOLDS" = 0 ] || job_sql 'ALTER SYSTEM SET debug_job_hold_percent = 40'; }

job_sql "CREATE TABLE big (id int PRIMARY KEY, n int, code text UNIQUE, pad text) WITH (tablets = 3);
    CREATE INDEX ON big (n); CREATE INDEX ON big (upper(code)) WHERE n < 50;
    INSERT INTO big SELECT i, i % 1000, md5(i::text), repeat(md5(i || 'x'), 5) FROM generate_series(1, $ROWS) i"
wanted=$(digest big)
ends 0 'whole as of' backup create "$BAK" --pace 100
hold

begin --table big --as copy
is_absent 'nothing is visible halfway'
kill -INT "$CTL"
exits 130
job_await_state "$JOB" canceled
is_absent 'Ctrl-C restores nothing'

begin --table big --as copy
job_sql "SELECT cairn_job_cancel($JOB)" >/dev/null
exits 5
is_absent 'a cancel restores nothing'

# The second process takes over a paused job, whose point in time stays although the backup grows.
begin --table big --as copy
job_sql "SELECT cairn_job_pause($JOB)" >/dev/null
release
cp -r "$BAK" "$DIR/first"
job_sql 'DELETE FROM big WHERE id = 1'
ends 0 'changed rows' backup create "$BAK" --pace 100
kill -KILL "$CTL"
exits 137
ends 0 "job $JOB continues in the background" restore "$BAK" --table big --as copy --detach
job_await_state "$JOB" paused
is_absent 'a paused job does not finish'
job_sql "SELECT cairn_job_resume($JOB)" >/dev/null
is_restored 'a kill of cairnctl' copy
BAK=$DIR/first

hold
begin --table big --as copy
job_kill_runner "$JOB"
exits 0
check 'each row is counted once' 1 "$(grep -c ": $ROWS rows, keys" "$DIR/beside")"
start_node "$JOB_NODE"
wait_healthy
is_restored 'a kill of the node' copy

# Rows that were converted for one definition of a type must not be stored under another.
if [ "$HOLDS" = 1 ]; then
    job_sql "CREATE SCHEMA s; CREATE TYPE s.spot AS (x int); CREATE TABLE s.t (at s.spot) WITH (tablets = 3);
        INSERT INTO s.t SELECT ROW(i)::s.spot FROM generate_series(1, 300) i"
    BAK=$DIR/typed
    ends 0 'whole as of' backup create "$BAK" --pace 100
    hold
    begin --table s.t --as public.copy
    job_sql 'ALTER TYPE s.spot RENAME ATTRIBUTE x TO y' && job_sql "SELECT cairn_job_pause($JOB)" >/dev/null
    release
    kill -KILL "$CTL"
    exits 137
    job_sql "SELECT cairn_job_resume($JOB)" >/dev/null
    ends 5 'has changed during the restore' restore "$BAK" --table s.t --as public.copy
    is_absent 'a changed type'
    ends 0 '300 rows' restore "$BAK" --schema s --as other --jobs 3
    check 'all connections use the restored type' 45150 "$(job_sql 'SELECT sum((at).x) FROM other.t')"
    BAK=$DIR/first
fi

for node in ${LONG:+1 2}; do
    hold
    begin --table big --as copy
    job_sql "SELECT cairn_job_pause($JOB)" >/dev/null
    release
    kill -KILL "$CTL" # Only the first process of a job is held.
    exits 137
    start_restore --table big --as copy
    eventually grep 'is paused' "$DIR/beside"
    kill -STOP "$CTL"
    job_sql "SELECT cairn_job_resume($JOB)" >/dev/null
    pause_node "$node"
    kill -CONT "$CTL"
    timeout 90 tail --pid "$CTL" -f /dev/null
    check "the restore has ended without node $node" 1 "$(grep -c ": $ROWS rows, keys" "$DIR/beside")"
    kill -CONT "$(node_pid "$node")"
    exits 0
    wait_healthy
    is_restored 'a frozen node' copy
done

# With a checkpoint after each request, only the requests in flight can be repeated.
stop_cluster
check 'no node has failed' '' "$(fault_reports)"
rm -r "$DIR/nodes"
[ "$HOLDS" = 0 ] || export OPTIMIZATIONS=restore_checkpoint_ms=1
start_cluster "$1"
hold
begin --jobs 1
job_restart_all
exits 0
is_restored 'a restart of all nodes' big
[ "$HOLDS" = 0 ] || check 'saved rows are not repeated' t "$(job_field "$JOB" 'work_repeated < 6000')"
end_rounds
