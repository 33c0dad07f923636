#!/bin/sh
# A job rests only while the application is busy, also if that uses another node.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
OPTIMIZATIONS=online_rewrite_bytes=0,rewrite_step_rows=64,job_load_sample_ms=100 start_cluster "$1"
rested() { curl -s --noproxy '*' "http://$(node_http 1)/metrics" | awk '/^cairn_jobs_rested_seconds/ { print ($2 > 0) }'; }
rewrite() {
    sql "$(node_url 1)" -c "SET job_time_percent = $1" \
        -c "ALTER TABLE t ALTER v TYPE int USING (pg_sleep((v % 64 = 0)::int * 0.1) IS NULL)::int + v" || exit 1
}
sql "$(node_url 1)" -c 'CREATE TABLE t (v int) WITH (tablets = 1); INSERT INTO t SELECT generate_series(1, 512)' || exit 1

rewrite 50
check 'an idle cluster' 0 "$(rested)"
echo 'SELECT pg_sleep(0.01)' >"$DIR/script"
pgbench -n -c 2 -T 600 -f "$DIR/script" "$(node_url 2)" >/dev/null 2>&1 &
LOAD_PID=$!
rewrite 100
check 'a job that must not rest' 0 "$(rested)"
rewrite 50
check 'a busy cluster' 1 "$(rested)"
kill -0 "$LOAD_PID"
check 'the application is still running' 0 $?
end_rounds
