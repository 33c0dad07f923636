#!/bin/sh
# Writes to a table whose key ranges are in several groups give the same answers as in one group.
# Scans are not sorted by birth, so that they show the order of the shards.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
export FIXED_LEADERS=1
OPTIMIZATIONS=birth_order_rows=0 start_cluster "$1"
URL=$(node_url 1)
sql "$URL" -c 'CREATE TABLE t (id int PRIMARY KEY, code int UNIQUE, v int)' \
    -c 'INSERT INTO t SELECT n, n, 0 FROM generate_series(1, 1600) n' -c 'ANALYZE t' || exit 1
wait_healthy || exit 1

# moves RELATION KEY GROUP
moves() { sql "$URL" -c "SELECT cairn_tablet_move('$1', '{$2}', $3)" >/dev/null 2>&1; }
# The order of the groups is the reverse of that of the keys, and each has several ranges.
for n in 1 2 3 4 5 6 7; do
    sql "$URL" -c "SELECT cairn_tablet_split('t', '{${n}00}')" >/dev/null || exit 1
    eventually moves t "${n}00" $((4 - n % 3))
done
eventually moves t_code_key '' 3

# contend NAME STATEMENT... runs each statement in four transactions on every node.
contend() {
    name=$1 clients=
    shift
    : >"$DIR/errors"
    for n in 1 2 3; do
        for _ in 1 2 3 4; do printf 'BEGIN; %s; SELECT pg_sleep(0.01); COMMIT;\n' "$@"; done |
            sql "$(node_url $n)" >/dev/null 2>>"$DIR/errors" &
        clients="$clients $!"
    done
    # shellcheck disable=SC2086 # there are several process ids
    wait $clients
    check "$name do not deadlock" '' "$(grep -i error "$DIR/errors")"
}
one_by_one=$(seq -f 'SELECT FROM t WHERE id = %g FOR UPDATE;' 100 100 800 | xargs)
contend 'updates' 'UPDATE t SET v = v + 1' 'UPDATE t SET v = v + 1 WHERE id % 100 = 0' "$one_by_one"
contend 'sorted locks' 'SELECT FROM t WHERE id % 100 = 0 ORDER BY id FOR UPDATE' "$one_by_one"
contend 'upserts' "$one_by_one" \
    'INSERT INTO t SELECT generate_series(100, 800, 100) ON CONFLICT (id) DO UPDATE SET v = t.v + 1'
check 'every update counts' $((12 * 1624)) "$(sql "$URL" -c 'SELECT sum(v) FROM t')"

# Shards that have moved are locked in the order of their new groups (transactions.md, W7).
sql "$URL" -c 'CREATE TABLE hashed (id int PRIMARY KEY) WITH (tablets = 6)' \
    -c 'INSERT INTO hashed SELECT generate_series(1, 60)' || exit 1
eventually moves hashed '' 3
check 'the shards of one group are locked in the order of a plain scan' \
    "$(sql "$URL" -c 'SELECT id FROM hashed WHERE id > 0' | xargs)" \
    "$(sql "$URL" -c 'DELETE FROM hashed WHERE id > 0 RETURNING id' | xargs)"

# The new keys are in group 3, and the row with the same code is in group 2 (transactions.md, U6).
is_sleeping() { [ "$(sql "$URL" -c "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'")" = 1 ]; }
for n in 1 2 3; do
    insert="INSERT INTO t VALUES (200$n, 20$n, 0)"
    check "node $n reports a duplicate" 1 "$(sql "$(node_url $n)" -c "$insert" 2>&1 | grep -c t_code_key)"
    sql "$URL" -c BEGIN -c "UPDATE t SET v = 0 WHERE id = 20$n" -c 'SELECT pg_sleep(2)' \
        -c "DELETE FROM t WHERE id = 20$n" -c COMMIT >/dev/null &
    deleter=$!
    eventually is_sleeping
    check "node $n waits for the duplicate's writer" '' "$(sql "$(node_url $n)" -c "$insert" 2>&1)"
    wait $deleter
done

check 'a cursor follows its row to another group' '3000' "$(sql "$URL" -c BEGIN \
    -c 'DECLARE c CURSOR FOR SELECT id FROM t WHERE id = 250' -c 'MOVE c' \
    -c "\\! psql -Xq '$(node_url 2)' -c 'UPDATE t SET id = 3000 WHERE id = 250'" \
    -c 'UPDATE t SET v = 0 WHERE CURRENT OF c RETURNING id' -c COMMIT 2>&1)"

sql "$URL" -c BEGIN -c 'UPDATE t SET code = -code WHERE id IN (260, 360)' -c "PREPARE TRANSACTION 'p'" || exit 1
moves t 200 3
check 'a prepared row keeps its tablet in place' 1 $?
eventually moves t 500 3
sql "$(node_url 2)" -c "COMMIT PREPARED 'p'" || exit 1
eventually moves t 200 3

check 'schema changes reach all groups' '1600 2' "$(sql "$(node_url 3)" -c 'ALTER TABLE t ADD w int' \
    -c 'CREATE INDEX CONCURRENTLY ON t (w)' -c 'ALTER TABLE t DROP CONSTRAINT t_code_key' -c 'UPDATE t SET w = 1' \
    -c 'SET enable_seqscan = off' -c 'SELECT count(*) FROM t WHERE w = 1' \
    -c 'SELECT count(*) FROM t WHERE code < 0' -c 'DROP TABLE t' 2>&1 | xargs)"
end_rounds
