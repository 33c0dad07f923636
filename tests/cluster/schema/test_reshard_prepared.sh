#!/bin/sh
# A resharding that waits for a prepared transaction lets other statements on the table proceed.
. "$(dirname "$0")/../support/common.sh"
start_cluster "$1"
sql "$(node_url 1)" -c 'CREATE TABLE t (id int PRIMARY KEY, n int)' -c 'INSERT INTO t VALUES (1, 0), (2, 0)' \
    -c "BEGIN; UPDATE t SET n = 1 WHERE id = 1; PREPARE TRANSACTION 'open'" || exit 1
sql "$(node_url 2)" -c 'ALTER TABLE t SET (tablets = 4)' &
resharding=$!
is_waiting() { sql "$(node_url 2)" -c 'SELECT mode FROM pg_locks WHERE NOT granted' | grep AccessExclusiveLock; }
eventually is_waiting
check 'another row can be written' 2 \
    "$(sql "$(node_url 3)" -c "SET statement_timeout = '30s'" -c 'UPDATE t SET n = 2 WHERE id = 2 RETURNING n')"
sql "$(node_url 1)" -c "COMMIT PREPARED 'open'"
wait $resharding
round_is 'the resharding finishes' $?
check 'both writes are kept' '{1,2}' "$(sql "$(node_url 3)" -c 'SELECT array_agg(n ORDER BY id) FROM t')"
end_rounds
