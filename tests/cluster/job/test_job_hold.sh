#!/bin/sh
# A paused job keeps the old row versions of its own table, also across a restart, and no others.
. "$(dirname "$0")/../support/common.sh"
export NODES=1
start_cluster "$1"
q() { printf '%s\n' "$1" | PGOPTIONS=--client_min_messages=warning sql "$(node_url 1)" 2>&1 | xargs; }
gives() { got=$(q "$2") && echo "$got" && [ "$got" = "$1" ]; }
is_purged() { gives t "VACUUM FULL $1; SELECT pg_total_relation_size('$1') < 50000"; }
is_kept() { q "VACUUM FULL $1; SELECT pg_total_relation_size('$1') > 200000"; }

for table in retyped resharded queue; do
    q "CREATE TABLE $table (id int PRIMARY KEY, body uuid);
       INSERT INTO $table SELECT g, gen_random_uuid() FROM generate_series(1, 20000) g; ANALYZE $table"
done
q 'SET detach_jobs = on; SET debug_job_hold_percent = 30;
   ALTER TABLE retyped ALTER id TYPE bigint; ALTER TABLE resharded SET (tablets = 2)'
eventually gives 2 "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'JobDelay'"
for job in 1 2; do ends 0 "job $job" job pause $job; done
eventually gives 'paused paused' 'SELECT state FROM cairn_jobs'
q 'DELETE FROM retyped WHERE id > 10; DELETE FROM resharded WHERE id > 10; DELETE FROM queue'
eventually is_purged queue
stop_cluster
start_cluster "$1"
check 'the held tables keep their versions' 't t' "$(is_kept retyped) $(is_kept resharded)"

ends 0 'job 1' job resume 1
ends 0 'job 2' job cancel 2
ends 0 succeeded job wait 1
check 'the rewrite saw the deletions' 'bigint|10' "$(q 'SELECT pg_typeof(id), count(*) FROM retyped GROUP BY 1')"
eventually is_purged resharded
end_rounds
