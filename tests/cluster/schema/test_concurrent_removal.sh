#!/bin/sh
# Drops indexes and detaches partitions concurrently while all nodes write, and while a prepared
# transaction has entries in the index (transactions.md, S29). ROUNDS sets the length.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
FIXED_LEADERS=1 start_cluster "$1"
url=$(node_url 2)
sql "$url" -c 'CREATE TABLE p (id int PRIMARY KEY, n int) PARTITION BY RANGE (id)' \
    -c 'CREATE TABLE t PARTITION OF p FOR VALUES FROM (0) TO (100) WITH (tablets = 3)' \
    -c 'CREATE TABLE old PARTITION OF p FOR VALUES FROM (100) TO (200)' \
    -c 'INSERT INTO p SELECT i, i FROM generate_series(1, 150) i' -c 'CREATE UNIQUE INDEX by_n ON t (n)' || exit 1

sql "$url" -c BEGIN -c 'INSERT INTO t VALUES (0, 0)' -c "PREPARE TRANSACTION 'writer'" || exit 1
check 'the drop waits for a prepared writer' 'ERROR:  55P03' \
    "$(sql "$url" -v VERBOSITY=sqlstate -c 'SET lock_timeout = 500' -c 'DROP INDEX CONCURRENTLY by_n' 2>&1)"
check 'writers skip the retired index' 2 \
    "$(sql "$url" -c "COMMIT PREPARED 'writer'" -c 'UPDATE t SET n = 9 WHERE id = 8' -c 'SELECT count(*) FROM t WHERE n = 9')"
check 'REINDEX makes them maintain it again' 'ERROR:  23505' \
    "$(sql "$url" -c 'UPDATE t SET n = id' -c 'REINDEX INDEX by_n' && sql "$url" -v VERBOSITY=sqlstate -c 'UPDATE t SET n = 9 WHERE id = 8' 2>&1)"

# Each statement finds its row by the value that the previous one wrote, and \gset requires a row.
write() {
    while [ -e "$DIR/running" ]; do
        {
            printf 'SELECT n FROM t WHERE id = %s \\gset\n' "$1"
            yes 'UPDATE p SET n = n + 1000 WHERE n = :n RETURNING n \gset' | head -n 30
        } | sql "$(node_url "$1")" || return
    done
}
touch "$DIR/running"
writers=
for node in 1 2 3; do
    write $node &
    writers="$writers $!"
done
for round in $(seq "${ROUNDS:-5}"); do
    sql "$url" -c 'DROP INDEX CONCURRENTLY by_n' -c 'ALTER TABLE p DETACH PARTITION old CONCURRENTLY' \
        -c 'CREATE INDEX by_n ON t (n)' -c 'ALTER TABLE p ATTACH PARTITION old FOR VALUES FROM (100) TO (200)'
    check "round $round" 0 $?
done
rm "$DIR/running"
for writer in $writers; do
    wait "$writer"
    check 'a writer has had no error' 0 $?
done
check 'the rows' '151|3' "$(sql "$url" -c 'SELECT count(*), count(*) FILTER (WHERE n > 1000) FROM p')"
end_rounds
