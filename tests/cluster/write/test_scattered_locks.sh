#!/bin/sh
# Locking rows in several groups takes one round trip. If a row is locked, the statement waits for it
# without holding the others, and changes each row once (transactions.md, W15).
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
# A replica that has lagged during a change of leaders would pause closed snapshots, at the cost of a round trip.
FIXED_LEADERS=1 OPTIMIZATIONS=normal,parallel_lock_groups=2,read_leases=off,run_at_leader=off,closed_snapshots=eager \
    start_cluster "$1"
URL=$(node_url 2)

sql "$URL" -c 'ALTER SYSTEM SET preferred_leader_node = 1' \
    -c 'CREATE TABLE t (id int PRIMARY KEY, rank int, v int)' \
    -c 'INSERT INTO t SELECT n, n * 7 % 600, 0 FROM generate_series(0, 599) n' -c 'ANALYZE t' || exit 1

# The order of the groups is the reverse of that of the keys, and each has two ranges.
moves() { sql "$URL" -c "SELECT cairn_tablet_move('t', '{$1}', $2)" >/dev/null 2>&1; }
for n in 1 2 3 4 5; do
    sql "$URL" -c "SELECT cairn_tablet_split('t', '{${n}00}')" >/dev/null || exit 1
done
for n in 0 1 2 3 4 5; do
    eventually moves "$((n * 100))" $((4 - n % 3))
done

says() { [ "$(sql "$URL" -c "$1")" = "$2" ]; }
eventually says "SELECT count(DISTINCT group_id), max(leader) FROM cairn_tablets WHERE relation = 't'::regclass" '3|1'

round_trips() { sql "$URL" -c BEGIN -c "EXPLAIN ANALYZE $1" -c ROLLBACK | sed -n 's/^Round Trips: //p'; }

# One round trip reads the rows. The first run also learns of the new leaders and tablets.
KEYS="'{$(seq -s , 0 10 599)}'::int[]"
while read -r wanted statement; do
    statement=$(echo "$statement" | sed "s/KEYS/$KEYS/")
    round_trips "$statement" >/dev/null
    check "the round trips of $statement" "$wanted" "$(round_trips "$statement")"
done <<'END'
2 UPDATE t SET v = 1 WHERE id = ANY (KEYS)
2 UPDATE t SET v = 1 FROM unnest(KEYS) k WHERE id = k
2 DELETE FROM t WHERE id = ANY (KEYS)
2 SELECT FROM t WHERE id = ANY (KEYS) FOR UPDATE
2 SELECT FROM t WHERE id = ANY (KEYS) ORDER BY id FOR UPDATE
2 SELECT FROM t WHERE id = ANY (KEYS) ORDER BY rank FOR SHARE
2 INSERT INTO t SELECT unnest(KEYS) ON CONFLICT DO NOTHING
4 MERGE INTO t USING unnest(KEYS) k ON id = k WHEN MATCHED THEN UPDATE SET v = 1
END

# blocked STATEMENT prints what the statement returns after it has waited for another transaction.
# That one runs BEFORE first, and AFTER during the wait.
blocked() {
    rm -f "$DIR/is_held" "$DIR/may_go"
    sql "$(node_url 3)" -c BEGIN -c "$BEFORE" \
        -c "\\! touch $DIR/is_held; while [ -d $DIR ] && [ ! -e $DIR/may_go ]; do sleep 0.1; done" \
        -c "$AFTER; COMMIT" &
    writer=$!
    eventually test -e "$DIR/is_held"

    sql "$URL" -c "$1" 2>&1 &
    waiter=$!
    eventually says 'SELECT count(*) FROM pg_locks WHERE NOT granted' 1
    touch "$DIR/may_go"
    wait $writer $waiter
}

# The writer goes on to the rows on both sides, which the first attempt had locked.
BEFORE='UPDATE t SET v = v + 100 WHERE id = 250'
AFTER='UPDATE t SET v = v + 100 WHERE id = 150; UPDATE t SET v = v + 100 WHERE id = 350'
SIX='id IN (50, 150, 250, 350, 450, 550)'
check 'an update sees the rows of the writer' '306' "$(blocked \
    "WITH u AS (UPDATE t SET v = v + 1 WHERE $SIX RETURNING v) SELECT sum(v) FROM u" 2>&1)"
check 'a sorted query sees them too' '1 201 201 201 1 1' "$(blocked \
    "SELECT v FROM t WHERE $SIX ORDER BY id FOR UPDATE" 2>&1 | xargs)"
check 'nothing else has changed' 606 "$(sql "$URL" -c 'SELECT sum(v) FROM t')"

# Each of these updates deletes the old keys in several batches, and then inserts the new ones.
sql "$URL" -c 'CREATE TABLE moving (id int PRIMARY KEY, tag int, v int) WITH (tablets = 24)' \
    -c 'INSERT INTO moving SELECT n, n, 0 FROM generate_series(1, 3000) n' -c 'ANALYZE moving' || exit 1
BEFORE='UPDATE moving SET id = id - 1; UPDATE moving SET id = id - 1' AFTER=
for round in 1 2 3 4; do
    tag=$((round * 700))
    check "an update follows row $tag through two keys" $((tag - 2 * round)) \
        "$(blocked "UPDATE moving SET v = v + 1 WHERE tag = $tag RETURNING id" 2>&1)"
done

# A routine or a locking subquery draws sequence numbers between the old keys and the new ones.
sql "$URL" -c 'CREATE FUNCTION same(n int) RETURNS int STABLE LANGUAGE plpgsql
    AS $$ BEGIN RETURN n + (SELECT v FROM t WHERE id = 1); END $$' || exit 1
shift=8
for value in 'same(v)' 'v + (SELECT v FROM t WHERE t.id = 1 + moving.tag % 3 FOR SHARE)'; do
    BEFORE="UPDATE moving SET id = id - 1, v = $value; UPDATE moving SET id = id - 1, v = $value"
    for tag in 5 1500 2900; do
        shift=$((shift + 2))
        check "an update follows row $tag past $value" $((tag - shift)) \
            "$(blocked "UPDATE moving SET v = v + 1 WHERE tag = $tag RETURNING id" 2>&1)"
    done
done
end_rounds
