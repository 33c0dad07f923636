#!/bin/sh
# The switch of an online rewrite locks many partitions together, waits for those that are in use,
# and stores the new definition of each.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/jobs.sh"
. "$(dirname "$0")/../support/metrics.sh"
export OPTIMIZATIONS=online_rewrite_bytes=0,switch_locks_together=normal,switch_batch_tables=64
PARTITIONS=${PARTITIONS:-150}
use_ram_disk
start_cluster "$1"
q() { sql "$(node_url 1)" -c "$1" 2>&1 | without_progress; }
syncs() { metric_sum 1 log_syncs_total; }
waits_for() { [ "$(q "SELECT count(*) FROM cairn_jobs WHERE phase LIKE 'waiting for process %table \"$1\"'")" = 1 ]; }
open_session() {
    feed 8 sql "$(node_url 3)" >"$DIR/out" 2>&1
    session=$!
    echo "BEGIN; $1;" >&8
    eventually grep . "$DIR/out"
}
close_session() {
    printf '%s; COMMIT;\n\\q\n' "$1" >&8
    wait "$session" "$alter"
}
q "CREATE TABLE t (id int, k int, v int, PRIMARY KEY (id, k)) PARTITION BY LIST (k);
    CREATE INDEX ON t (v);
    $(seq "$PARTITIONS" | sed 's/.*/CREATE TABLE t& PARTITION OF t FOR VALUES IN (&);/')
    INSERT INTO t SELECT i, i, 0 FROM generate_series(1, $PARTITIONS) i"

open_session 'SELECT v FROM t20'
sql "$(node_url 2)" -c 'ALTER TABLE t ALTER id TYPE bigint, ADD s serial' >"$DIR/alter" 2>&1 &
alter=$!
eventually waits_for t20
check_silent 'no other partition stays locked' q 'SET lock_timeout = 5000; UPDATE t SET v = 1 WHERE k IN (19, 21)'
before=$(syncs)
close_session 'UPDATE t20 SET v = 1'
count=$(($(syncs) - before))
check 'both succeed' 0 "$(cat "$DIR/out" "$DIR/alter")"
check "the switch takes fewer syncs ($count) than there are partitions" 1 $((count < PARTITIONS))

job_restart_all
check 'the rows' "3|$PARTITIONS" "$(q 'SELECT sum(v), count(DISTINCT s) FROM t')"
check 'the stored definitions' "$PARTITIONS" "$(q "SELECT count(*) FROM pg_inherits JOIN pg_attribute
    ON attrelid = inhrelid WHERE inhparent = 't'::regclass AND atttypid = 'bigint'::regtype")"
check 'the indexes' true "$(q "SELECT cairn_check()::json->>'ok'")"

# The new values of the partitions' keys are checked together against the referencing table.
q 'CREATE TABLE p (id int, k int, PRIMARY KEY (id, k)) PARTITION BY LIST (k);
    CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1); CREATE TABLE p2 PARTITION OF p DEFAULT;
    INSERT INTO p VALUES (1, 1), (2, 1), (1, 2), (2, 2);
    CREATE TABLE c (id int, k int, FOREIGN KEY (id, k) REFERENCES p); INSERT INTO c VALUES (2, 1)'
open_session 'SELECT count(*) FROM p2'
sql -v VERBOSITY=sqlstate "$(node_url 2)" -c 'ALTER TABLE p ALTER id TYPE bigint USING id + 1' >"$DIR/alter" 2>&1 &
alter=$!
eventually waits_for p2
close_session 'DELETE FROM p WHERE id = 1'
check 'a referenced key that is deleted before the switch' 'ERROR:  23503' "$(cat "$DIR/alter")"
end_rounds
