#!/bin/sh
# Locks a table with a tablet in each of three Raft groups, while a prepared transaction has written
# to one of them. That group refuses the parallel request (transactions.md, S5). The locking
# transaction must wait, and must keep the locks that it had before it gave up.
. "$(dirname "$0")/../support/common.sh"
start_cluster "$1"
url=$(node_url 2)
sql "$url" -c 'CREATE TABLE t (id int PRIMARY KEY) WITH (tablets = 3)' \
    -c 'CREATE TABLE other (id int PRIMARY KEY) WITH (tablets = 3)' || exit 1

for id in 1 2 3 4 5 6; do
    sql "$url" -c BEGIN -c "INSERT INTO t VALUES ($id)" -c "PREPARE TRANSACTION 'writer'" || exit 1
    check "row $id blocks the lock" 'ERROR:  55P03 ERROR:  55P03' "$(sql "$url" -v ON_ERROR_STOP=0 -v VERBOSITY=sqlstate \
        -c BEGIN -c 'LOCK other' -c "INSERT INTO other VALUES ($id)" -c 'SAVEPOINT s' -c 'LOCK t NOWAIT' -c 'ROLLBACK TO s' \
        -c 'SET lock_timeout = 100' -c 'LOCK t' -c 'ROLLBACK TO s' -c COMMIT 2>&1 | paste -sd ' ')"
    sql "$url" -c BEGIN -c 'LOCK t' -c 'SELECT count(*) FROM t' -c COMMIT >"$DIR/count" 2>&1 &
    waiter=$!
    sleep 0.1 # The result is the same if the waiter starts late.
    sql "$(node_url 3)" -c "COMMIT PREPARED 'writer'"
    wait $waiter
    check "the waiter sees row $id" "$id" "$(cat "$DIR/count")"
done
check 'the other writes have committed' 6 "$(sql "$url" -c 'SELECT count(*) FROM other')"
end_rounds
