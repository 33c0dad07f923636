#!/bin/sh
# Tests what the history and the metrics record of jobs, a continuous archive, drops and retries.
. "$(dirname "$0")/../support/common.sh"
SETTINGS='history_interval = 500' start_cluster "$1"

q() { printf '%s\n' "$1" | sql "$(node_url 2)" -v ON_ERROR_STOP=0 2>&1 | paste -sd ' ' -; }
gives() { got=$(q "$2") && echo "$got" && [ "$got" = "$1" ]; }
total() {
    for n in 1 2 3; do curl -s "http://$(node_http $n)/metrics"; done |
        awk -v name="cairn_$1_total" '$1 == name { sum += $2 } END { print sum }'
}

# ---- jobs ----
q "CREATE TABLE t (id int PRIMARY KEY, n int) WITH (tablets = 3);
   INSERT INTO t SELECT g, 0 FROM generate_series(1, 10000) g;
   SET detach_jobs = on; SET debug_job_hold_percent = 30;
   CREATE INDEX CONCURRENTLY ON t (n) WHERE id <> 4711" >/dev/null
q 'SELECT cairn_job_wait(1)' >/dev/null &
waiter=$!
eventually gives "CREATE INDEX CONCURRENTLY ON t (n) WHERE id <> \$1" \
    "SELECT DISTINCT query FROM cairn_history_waits WHERE wait_event = 'JobDelay'"
eventually gives IPC "SELECT DISTINCT wait_event_type FROM cairn_history_waits
                      WHERE wait_event = 'JobFinish' AND query ~ 'cairn_job_wait'"
ends 0 'job 1' job pause 1
eventually gives paused 'SELECT state FROM cairn_jobs'
ends 0 'job 1' job resume 1
wait "$waiter"
q 'CREATE UNIQUE INDEX CONCURRENTLY ON t (n)' >/dev/null
eventually gives 'info|A role paused a job info|A role resumed a job info|A job succeeded warning|A job failed' \
    "SELECT severity, split_part(detail, '.', 1) FROM cairn_history_events
     WHERE event IN ('job_controlled', 'job_finished') ORDER BY event, event_time"
check 'the other events of jobs' 'job_resumed|1 job_started|2' \
    "$(q "SELECT event, count(*) FROM cairn_history_events WHERE event ~ '^job_(sta|res)' GROUP BY 1 ORDER BY 1")"
check 'the metrics of jobs' '1 1 1' "$(total jobs_succeeded) $(total jobs_failed) $(total jobs_resumed)"

# ---- the names of dropped objects ----
check 'drops' '' "$(q "CREATE DATABASE other;
\\c other
    CREATE TABLE a (n int); CREATE POLICY p ON a; CREATE MATERIALIZED VIEW m AS TABLE a;
\\c cairn
    DROP DATABASE other; CREATE TEMP TABLE b (n int); CREATE POLICY p ON b; DROP TABLE b")"
check 'their events' 'other|other|database other|public|schema other|public.a|table other|public.a.p|policy other|public.m|materialized view' \
    "$(q "SELECT datname, object, substring(detail FROM 'The (.*) was') FROM cairn_history_events
          WHERE event = 'dropped' ORDER BY 2")"

# ---- retries ----
retries=$(total sql_retries)
q "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT n FROM t WHERE id = 1;
\\! psql -Xqc 'UPDATE t SET n = 1 WHERE id = 1' $(node_url 3)
   UPDATE t SET n = 2 WHERE id = 1" >/dev/null
check 'a failure that the client sees' 1 "$(total txn_serialization_failures)"
sql "$(node_url 3)" -c "BEGIN; UPDATE t SET n = 3 WHERE id = 1" -c "DO 'BEGIN
    WHILE NOT EXISTS (TABLE cairn_lock_waits) LOOP PERFORM pg_sleep(0.05); END LOOP; END'; COMMIT" &
holder=$!
eventually gives 1 "SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'DO %'"
check 'a conflict that the node resolves' 4 \
    "$(q "SET default_transaction_isolation = 'repeatable read'; UPDATE t SET n = n + 1 WHERE id + 0 = 1 RETURNING n")"
wait "$holder"
check 'is only a retry' '1 1' "$(($(total sql_retries) > retries)) $(total txn_serialization_failures)"

# ---- a continuous archive ----
ends 0 'continuous=on' backup schedule "$DIR/backups" --continuous --pace 100 --wait
archive="FROM pg_stat_activity WHERE query = 'CALL cairn_backup()'"
eventually gives 'idle||' "SELECT state, xact_start, backend_xmin $archive"
ends 0 '' backup unschedule
eventually gives 0 "SELECT count(*) $archive"
check 'stopping it is no failure' 0 "$(cat "$DIR"/nodes/*.log | grep -c '_failed .*cairn_backup')"
end_rounds
