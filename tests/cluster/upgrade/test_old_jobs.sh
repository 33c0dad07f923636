#!/bin/sh
# Finishes the paused jobs of a format 9 store, and reads its history, counters and database locale.
# The second pass resumes them two days later, when the row versions that they missed are gone.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/jobs.sh"
. "$(dirname "$0")/../support/stores.sh"
export NODES=1

open_store() { # BUILD_DIR
    unpack_store jobs
    start_cluster "$1"
}

finish_jobs() {
    for id in 1 2 3; do
        job_sql "SELECT cairn_job_resume($id)" >/dev/null
        job_await_state $id succeeded
    done
    for table in retyped resharded indexed; do
        check "the rows of $table" '5990|18002945' "$(job_sql "SELECT count(*), sum(id) FROM $table WHERE n = id % 10")"
    done
    check 'the new type' bigint "$(job_sql 'SELECT DISTINCT pg_typeof(id) FROM retyped')"
    check 'the indexes match' 0 "$(ctl check | cut -d ' ' -f 1)"
}

open_store "$1"
check 'the jobs' '{rewrite,reshard,index}' "$(job_sql "SELECT array_agg(kind ORDER BY id) FROM cairn_jobs WHERE state = 'paused'")"
check 'the counters' 30 "$(job_sql 'SELECT sum(n_tup_del) FROM pg_stat_user_tables')"
check 'the history' 3 "$(job_sql "SELECT count(*) FROM cairn_history_events WHERE event = 'job_started'")"
check 'the locale' '{a,B,c}' "$(sql "${URLS%/*}/english" -c 'SELECT ARRAY(TABLE word ORDER BY w)')"
finish_jobs
stop_cluster

open_store "$1"
job_kill_node 1
# OpenSSL reads the true time, and would refuse a certificate from the future.
INSECURE=1 CLOCK_AHEAD_MS=$((48 * 3600 * 1000)) LD_PRELOAD=$(realpath "$BUILD/tests/cluster/clock.so") start_node 1
eventually job_sql 'SELECT 1'
# When these rows are gone, every group has collected its garbage.
job_sql 'CREATE TABLE litter WITH (tablets = 6) AS SELECT generate_series(1, 100)'
job_sql 'DELETE FROM litter'
eventually sql "$URLS" -c 'VACUUM FULL litter' -c "SELECT 1 / (pg_relation_size('litter') = 0)::int"
finish_jobs
check 'both copies started again' 2 "$(job_sql 'SELECT count(*) FROM cairn_jobs WHERE id < 3 AND work_repeated > 5000')"
end_rounds
