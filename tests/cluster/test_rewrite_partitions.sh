#!/bin/sh
# The switch of an online rewrite locks many partitions together, waits for those that are in use,
# and stores the new definition of each.
. "$(dirname "$0")/common.sh"
. "$(dirname "$0")/jobs.sh"
OPTIMIZATIONS=online_rewrite_bytes=0,switch_locks_together=normal,switch_batch_tables=64
PARTITIONS=${PARTITIONS:-150}
use_ram_disk
start_cluster "$1"
q() { sql "$(node_url 1)" -c "$1" 2>&1; }
syncs() {
    curl -s --noproxy '*' "http://$(node_http 1)/metrics" |
        awk '/^cairn_log_syncs_total/ { sum += $2 } END { print sum }'
}
waits_for() { [ "$(job_field 1 "phase LIKE 'waiting for process %table \"$1\"'")" = t ]; }
q "CREATE TABLE t (id int, k int, v int, PRIMARY KEY (id, k)) PARTITION BY LIST (k);
    CREATE INDEX ON t (v);
    $(seq "$PARTITIONS" | sed 's/.*/CREATE TABLE t& PARTITION OF t FOR VALUES IN (&);/')
    INSERT INTO t SELECT i, i, 0 FROM generate_series(1, $PARTITIONS) i"

mkfifo "$DIR/in"
sql "$(node_url 3)" <"$DIR/in" >"$DIR/out" 2>&1 &
session=$!
exec 8>"$DIR/in"
echo 'BEGIN; SELECT v FROM t20;' >&8
eventually grep . "$DIR/out"
sql "$(node_url 2)" -c 'ALTER TABLE t ALTER id TYPE bigint, ADD s serial' >"$DIR/alter" 2>&1 &
alter=$!
eventually waits_for t20
check 'no other partition stays locked' '' "$(q 'SET lock_timeout = 5000; UPDATE t SET v = 1 WHERE k IN (19, 21)')"
before=$(syncs)
printf 'UPDATE t20 SET v = 1; COMMIT;\n\\q\n' >&8
wait "$session" "$alter"
count=$(($(syncs) - before))
check 'both succeed' 0 "$(cat "$DIR/out" "$DIR/alter")"
check "the switch takes fewer syncs ($count) than there are partitions" 1 $((count < PARTITIONS))

job_restart_all
check 'the rows' "3|$PARTITIONS" "$(q 'SELECT sum(v), count(DISTINCT s) FROM t')"
check 'the stored definitions' "$PARTITIONS" "$(q "SELECT count(*) FROM pg_inherits JOIN pg_attribute
    ON attrelid = inhrelid WHERE inhparent = 't'::regclass AND atttypid = 'bigint'::regtype")"
check 'the indexes' true "$(q "SELECT cairn_check()::json->>'ok'")"
end_rounds
