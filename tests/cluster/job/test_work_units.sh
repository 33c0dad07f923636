#!/bin/sh
# Several workers share a table that has one shard and many tablets. A paused job keeps its key
# ranges although the tablets change, and misses no row at their bounds.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/jobs.sh"
export OPTIMIZATIONS=job_checkpoint_ms=1,reshard_checkpoint_ms=0,check_sweep_bytes=0,check_divided_query_bytes=0,online_rewrite_bytes=0,rewrite_step_rows=256
use_ram_disk
SETTINGS='tablet_size_max = 0' start_cluster "$1"
q() { sql "$(node_url 1)" -c "$1" 2>&1 | without_progress; }
must() { sql "$(node_url 1)" -c "$1" >/dev/null || exit 1; }

create_tables() {
    must 'SET client_min_messages = warning; DROP TABLE IF EXISTS t, model'
    must 'CREATE TABLE t (id int PRIMARY KEY, n int CHECK (n > 0))'
    must 'INSERT INTO t SELECT i, i FROM generate_series(1, 8000) i'
    must 'CREATE TABLE model AS TABLE t'
    must 'VACUUM ANALYZE t'
    must "SELECT cairn_tablet_split('t', ARRAY[i::text]) FROM generate_series(1000, 7000, 1000) i"
    must "SELECT cairn_tablet_move('t', '{2000}', 3), cairn_tablet_move('t', '{5000}', 4)"
}
has_four_workers() {
    [ "$(q "SELECT count(*) > 4 FROM pg_stat_activity WHERE pid <> pg_backend_pid() AND query ~ '^(ALTER TABLE|check of)'")" = t ]
}
run_with_pause() { # SQL ROWS_TO_UPDATE
    job_start 1 "$1" 30
    eventually has_four_workers
    must "SELECT cairn_job_pause($JOB)"
    job_await_state "$JOB" paused
    must "SELECT cairn_tablet_split('t', ARRAY[i::text]) FROM generate_series(500, 7500, 1000) i"
    for table in t model; do
        must "UPDATE $table SET n = n + 1 WHERE $2; DELETE FROM $table WHERE id IN (2999, 4000)"
    done
    must "SELECT cairn_job_resume($JOB)"
    job_await_state "$JOB" succeeded
}
check_rows() { check "$1" "$(q 'TABLE model ORDER BY id' | cksum)" "$(q 'TABLE t ORDER BY id' | cksum)"; }

create_tables
run_with_pause 'ALTER TABLE t SET (tablets = 2)' 'id % 2000 = 0'
check_rows 'the resharded rows'

create_tables
must 'BEGIN; ALTER TABLE t SET (tablets = 2); COMMIT'
check_rows 'the rows that a transaction block has resharded'

# Few changes are applied in one step, and many in two passes.
for step in 2000 16; do
    create_tables
    run_with_pause 'ALTER TABLE t ALTER n TYPE bigint USING n + 0' "id % $step = 0"
    check_rows "the rewritten rows, with one change in $step"
done

create_tables
must 'CREATE INDEX t_n ON t (n)'
must "SELECT cairn_tablet_split('t_n', '{4000}')"
run_with_pause "SELECT cairn_check('t')" 'id % 2000 = 0'
check 'the check counts each row of its snapshot once' 'true|8000' \
    "$(job_field "$JOB" "cairn_job_result(id)::json->>'ok', cairn_job_result(id)::json->>'rows'")"

# The directory of a vector index must count once, or it would make up for surplus entries.
create_tables
must 'CREATE EXTENSION vector; CREATE TABLE knob AS SELECT 0 AS n'
must "CREATE FUNCTION is_indexed(int) RETURNS bool IMMUTABLE LANGUAGE sql AS 'SELECT \$1 > n FROM public.knob'"
must 'CREATE INDEX t_v ON t USING ivfflat ((ARRAY[n, 1]::vector(2))) WITH (lists = 4) WHERE id <= 400 AND is_indexed(id)'
must 'UPDATE knob SET n = 1'
check 'the check finds a surplus entry of a vector index' 'entries missing: 0, surplus: 2' \
    "$(q "SELECT cairn_check('t')" | grep -o 'entries missing: [0-9]*, surplus: [0-9]*')"
end_rounds
