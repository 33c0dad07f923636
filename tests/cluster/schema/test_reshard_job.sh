#!/bin/sh
# Resharding is a job. It resumes after the loss of nodes, can be paused and canceled, follows DDL
# that ran meanwhile, and leaves no tablets behind. Every write goes to `item` and to its twin.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/jobs.sh"
: "${ROWS:=20000}"
OPTIMIZATIONS=reshard_checkpoint_ms=0,copy_switch_retry=retry SETTINGS='tablet_size_max = 0' start_cluster "$1"
tablets_of() { status tablet ls "$1" --plain | cut -f 3 | sort -u | wc -l; }
digest() { echo "SELECT count(*), sum(hashtext(t::text)) FROM $1 t"; }
on_both() { job_sql "$(echo "$1" | sed s/@/item/); $(echo "$1" | sed s/@/twin/)" || exit 1; }
change_rows() { on_both "DELETE FROM @ WHERE id % 97 = $1" && on_both "UPDATE @ SET n = n + 1 WHERE id % 89 = $1"; }
compare() { # NAME TABLETS
    check "$1" "$2 $(job_sql "$(digest twin)")" "$(tablets_of item) $(job_sql "$(digest item)")"
    check "$1, the index" 0 "$(ctl check item --database cairn | cut -d ' ' -f 1)"
}
control() { job_sql "SELECT cairn_job_$1($JOB)" >/dev/null && job_await_state "$JOB" "$2"; }
reshard() { job_start 2 "ALTER TABLE item SET (tablets = $1)" "${2:-80}"; }
stored_tablets() { curl -s --noproxy '*' "http://$(node_http 1)/status" | grep -o '"shard":' | wc -l; }
has_stored() { [ "$(stored_tablets)" = "$1" ]; }

on_both 'CREATE TABLE @ (id int PRIMARY KEY, n int, pad text) WITH (tablets = 1)'
on_both "INSERT INTO @ SELECT i, i % 1000, repeat(md5(i::text), 6) FROM generate_series(1, $ROWS) i"
job_sql 'CREATE INDEX ON item (n); ANALYZE item'
eventually job_sql "SELECT 1 / (pg_relation_size('item_n_idx') > $ROWS)::int"

reshard 2
change_rows 1
job_kill_runner "$JOB"
job_await_state "$JOB" succeeded
start_node "$JOB_NODE"
wait_healthy || exit 1
compare 'after the loss of the runner' 2
check 'it resumed within the tablet' 't|t' "$(job_field "$JOB" "resumptions > 0, work_repeated < $ROWS / 2")"

reshard 4
change_rows 2
job_restart_all
job_await_state "$JOB" succeeded
compare 'after a restart of all nodes' 4
check 'it kept its work' 't|t' "$(job_field "$JOB" "resumptions > 0, work_repeated < $ROWS")"

# A snapshot from before the job reads the new tablets. The pause outlasts garbage collection.
reshard 3
control pause paused
change_rows 3
for _ in $(seq "${PAUSE:-15}"); do on_both 'UPDATE @ SET n = n + 1 WHERE id < 40' && sleep 1; done
wanted=$(job_sql "$(digest twin)")
check 'an older snapshot' "$wanted" "$(sql "$(node_url 3)" -c 'BEGIN ISOLATION LEVEL REPEATABLE READ' -c 'SELECT FROM twin LIMIT 0' \
    -c "\\! psql -Xq -o /dev/null $(node_url 1) -c 'DELETE FROM item WHERE id < 9; DELETE FROM twin WHERE id < 9' \
        -c 'SELECT cairn_job_resume($JOB)' -c 'SELECT cairn_job_wait($JOB)'" -c "$(digest item)")"
compare 'after a pause' 3
# Each worker repeats its last page, which can be a whole tablet of the index. A new start would repeat
# 80 percent of the table and of the index.
check 'the old versions of the index were kept too' t "$(job_field "$JOB" "work_repeated < $ROWS")"

before=$(stored_tablets)
reshard 7
eventually has_stored $((before + 14))
control cancel canceled
eventually has_stored "$before"
compare 'after a cancel' 3
check 'the option after a cancel' '{tablets=3}' "$(job_sql "SELECT reloptions FROM pg_class WHERE relname = 'item'")"

reshard 5
control pause paused
on_both 'ALTER TABLE @ DROP pad, ADD born int DEFAULT 7'
on_both 'UPDATE @ SET born = id WHERE id < 100'
job_sql 'ALTER TABLE item RENAME TO renamed'
control resume succeeded
job_sql 'ALTER TABLE renamed RENAME TO item'
compare 'after DDL during a pause' 5
eventually has_stored $((before + 4))

reshard 6 1
control pause paused
job_sql 'DROP TABLE item'
job_await_state "$JOB" failed
check 'a dropped table' 42P01 "$(job_field "$JOB" sqlstate)"
eventually has_stored $((before - 6))

job_sql 'CREATE TABLE root (id int PRIMARY KEY) WITH (distribute_by = id, tablets = 2);
    CREATE TABLE member (id int) WITH (distribute_by = id, colocate_with = root);
    INSERT INTO member SELECT generate_series(1, 100)'
job_start 1 'ALTER TABLE root SET (tablets = 4)' 1
control pause paused
check 'halfway through a family' '4 2' "$(tablets_of root) $(tablets_of member)"
control resume succeeded
check 'a family' '4 5050' "$(tablets_of member) $(job_sql 'SELECT sum(id) FROM member')"
end_rounds
