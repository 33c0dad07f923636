#!/bin/sh
# A statement says that it waits for a paused job, and a paused job ends with its table or database.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/jobs.sh"
export OPTIMIZATIONS=online_rewrite_bytes=0
use_ram_disk
start_cluster "$1"
in_db() { sql -v VERBOSITY=terse "$(node_url 1)" -c "\\connect $1" -c "$2" -c "${3:-}" 2>&1; }
start_paused() { # DATABASE TABLE STATEMENT
    in_db "$1" "CREATE TABLE $2 AS SELECT generate_series(1, 1000) id"
    in_db "$1" 'SET detach_jobs = on; SET debug_job_hold_percent = 1' "$3" >/dev/null
    job_await_held
    sql "$(node_url 2)" -c "SELECT cairn_job_pause($JOB)" >/dev/null
    job_await_state "$JOB" paused
}
in_db cairn 'CREATE DATABASE other'
start_paused other t 'ALTER TABLE t SET (tablets = 3)'
elsewhere=$JOB
start_paused cairn t 'ALTER TABLE t ALTER id TYPE bigint'

check 'a second rewrite' "NOTICE:  the statement waits for job $JOB, which is paused
ERROR:  canceling statement due to lock timeout" \
    "$(in_db cairn "SET lock_timeout = 300; SET statement_timeout = '20s'" 'ALTER TABLE t ADD s serial')"

in_db cairn 'DROP TABLE t'
job_await_state "$JOB" failed
check 'the job of a dropped table' 42P01 "$(job_field "$JOB" sqlstate)"
check 'the other job' paused "$(job_field "$elsewhere" state)"

job_restart_all
in_db cairn 'DROP DATABASE other'
job_await_state "$elsewhere" failed
check 'the job of a dropped database' 3D000 "$(job_field "$elsewhere" sqlstate)"
end_rounds
