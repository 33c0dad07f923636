#!/bin/sh
# A group is recovered from a replica that has missed PREPARE TRANSACTION. The transaction can then
# be rolled back but not committed. One that was prepared earlier can still be committed.
# No earlier snapshot can read the group, not even a table whose row versions a job keeps.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/jobs.sh"
. "$(dirname "$0")/../support/metrics.sh"
NODES=5 OPTIMIZATIONS=online_rewrite_bytes=0 SETTINGS='rebalance_delay = -1' start_cluster "$1"
URL=$(node_url 1)
outcome() { sql "$URL" -v VERBOSITY=sqlstate -c "$1" 2>&1 && echo 'done'; }
has_plan() { status group recover 3 | grep -e '--confirm'; }
# The ID of a plan covers the last log entry of each survivor. A leader that has lost its followers
# can append entries until it steps down, which makes the ID invalid.
plan_is_settled() {
    lost=$(status group recover | sed -n 's/^group \([0-9]*\) has lost.*/\1/p' | xargs)
    [ "$lost" = '3 4' ] || return 1
    [ "$(metric_sum 3 'group_leads{group="3"}')$(metric_sum 1 'group_leads{group="4"}')" = 00 ]
}
system_group_is_everywhere() { status status | grep '^ *1 .*| 1 2 3 4 5 *| ok'; }

# Group 3 has its replicas on the nodes 3, 4 and 5, and group 4 on the nodes 4, 5 and 1.
sql "$URL" -c 'CREATE TABLE stock (id int PRIMARY KEY, n int) WITH (tablets = 3)' \
    -c 'INSERT INTO stock SELECT g, 0 FROM generate_series(1, 60) g' \
    -c "BEGIN; UPDATE stock SET n = 1 WHERE id <= 30; PREPARE TRANSACTION 'whole'" || exit 1
sql "$URL" -c 'CREATE TABLE held (id int PRIMARY KEY) WITH (tablets = 3)' \
    -c 'INSERT INTO held SELECT generate_series(1, 60)' || exit 1
job_start 1 'ALTER TABLE held ALTER id TYPE bigint' 1
job_sql "SELECT FROM cairn_job_pause($JOB)"
eventually system_group_is_everywhere
eventually status node drain 3 --wait
kill_node 3
sql "$URL" -c "BEGIN; UPDATE stock SET n = 100 WHERE id > 30; PREPARE TRANSACTION 'torn'" || exit 1
sql "$URL" -v VERBOSITY=sqlstate -c 'DELETE FROM held' -c 'BEGIN ISOLATION LEVEL REPEATABLE READ' \
    -c 'SELECT count(*) FROM held' -c "\\! while [ -e '$DIR/reader' ] && [ ! -e '$DIR/recovered' ]; do sleep 0.2; done" \
    -c 'SELECT count(*) FROM held' >"$DIR/reader" 2>&1 &
reader=$!
eventually test -s "$DIR/reader"
kill_node 4
kill_node 5
start_node 3
eventually has_plan
eventually plan_is_settled
ends 0 'rewritten or resharded' group recover
ends 0 'every group has a quorum' group recover --wait \
    --confirm "$(sed -n 's/.*--confirm \([0-9a-f]*\).*/\1/p' "$DIR/said")"
eventually sql "$URL" -c 'SELECT count(*) FROM stock'

touch "$DIR/recovered"
wait $reader
check 'a snapshot that has seen lost writes' '0 ERROR: 72000' "$(xargs <"$DIR/reader")"
check 'a commit without one group' 'ERROR:  55000' "$(outcome "COMMIT PREPARED 'torn'")"
check 'its rollback' 'done' "$(outcome "ROLLBACK PREPARED 'torn'")"
check 'a commit with all groups' 'done' "$(outcome "COMMIT PREPARED 'whole'")"
check 'no row stays locked' 'done' "$(outcome "SET lock_timeout = '20s'; UPDATE stock SET n = n + 1")"
check 'the rows and the prepared transactions' '90|0' \
    "$(sql "$URL" -c 'SELECT sum(n), (SELECT count(*) FROM pg_prepared_xacts) FROM stock')"
stop_node 3
end_rounds
