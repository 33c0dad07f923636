#!/bin/sh
# Every node reads a reference table without a round trip and sees each write at once, also after the
# loss of a node that holds a lease, and of the leader.
. "$(dirname "$0")/../support/common.sh"
export FIXED_LEADERS=1
# Without ordinary leases, only those of reference tables can save the round trips.
OPTIMIZATIONS=normal,read_leases=off start_cluster "$1"
sql "$(node_url 1)" -c 'CREATE TABLE rate (id int PRIMARY KEY, n int) WITH (reference = ON)' \
    -c 'CREATE INDEX ON rate (n)' -c 'INSERT INTO rate VALUES (1, 1)' || exit 1
wait_healthy || exit 1
leader=$(leader_of rate)
follower=$((leader % 3 + 1))
L=$(node_url "$leader") F=$(node_url $follower)
RATE='SELECT n FROM rate WHERE id = 1'

explain() { sql "$1" -c "EXPLAIN ANALYZE $RATE" >"$DIR/plan" && grep -q '^Execution Time' "$DIR/plan"; }
is_local() { explain "$1" && ! grep -q '^Round Trips' "$DIR/plan"; }
is_remote() { explain "$1" && grep -q '^Round Trips' "$DIR/plan"; }
is_local_during_delete() {
    is_local "$F" && sql "$L" -c BEGIN -c 'DELETE FROM rate' \
        -c "\\! psql -X -q -A -t $F -c 'EXPLAIN ANALYZE $RATE'" -c ROLLBACK >"$DIR/plan" &&
        grep -q '^Execution Time' "$DIR/plan" && ! grep -q '^Round Trips' "$DIR/plan"
}
error_of() { psql -X -q -A -t "$F" -c "$1" 2>&1 | head -n 1; }

check 'the option is stored' '{reference=true}' "$(sql "$F" -c "SELECT reloptions FROM pg_class WHERE relname = 'rate'")"
eventually is_local "$F"
check 'a write revokes the lease' 2 "$(sql "$L" -c 'UPDATE rate SET n = 2' && sql "$F" -c "$RATE")"
eventually is_local "$F"
check 'own writes are read' 3 "$(sql "$F" -c BEGIN -c 'UPDATE rate SET n = 3' -c "$RATE" -c ROLLBACK)"
eventually is_local "$F"
# Without regions, a deletion revokes no lease before its commit.
eventually is_local_during_delete
check 'a snapshot stays, and its row cannot be updated' '2 2 40001' "$(
    psql -X -q -A -t -v VERBOSITY=sqlstate "$F" -c 'BEGIN ISOLATION LEVEL REPEATABLE READ' -c "$RATE" \
        -c "\\! psql -X -q $L -c 'UPDATE rate SET n = 4'" -c "$RATE" -c 'UPDATE rate SET n = 0' 2>&1 |
        sed 's/ERROR: *//' | paste -sd ' ' -
)"
eventually is_local "$F"
check 'TRUNCATE revokes the lease' 5 \
    "$(sql "$L" -c 'TRUNCATE rate; INSERT INTO rate VALUES (1, 5)' && sql "$F" -c "$RATE")"
eventually is_local "$F"
sql "$L" -c 'ALTER TABLE rate RESET (reference)'
eventually is_remote "$F"
check 'the option gives no warning' '' "$(error_of 'ALTER TABLE rate SET (reference)')"
eventually is_local "$F"

sql "$L" -c 'ALTER TABLE rate RESET (reference)'
for group in 3 4 2; do
    eventually sql "$L" -c "SELECT cairn_tablet_move('rate', '{}', $group)"
done
check 'a table that has moved takes the option' '' "$(error_of 'ALTER TABLE rate SET (reference)')"
for node in 1 2 3; do
    eventually is_local "$(node_url $node)"
done

check 'a bad value' 'ERROR:  invalid value for option "reference": often' \
    "$(error_of 'ALTER TABLE rate SET (reference = often)')"
check 'a temporary table' 'ERROR:  temporary table "t" cannot be a reference table' \
    "$(error_of 'CREATE TEMP TABLE t (a int) WITH (reference)')"
PARTITIONED='ERROR:  partitioned table "p" cannot be a reference table'
check 'a new partitioned table' "$PARTITIONED" \
    "$(error_of 'CREATE TABLE p (a int) PARTITION BY LIST (a) WITH (reference)')"
check 'a partitioned table' "$PARTITIONED" \
    "$(error_of 'CREATE TABLE p (a int) PARTITION BY LIST (a); ALTER TABLE p SET (reference)')"

kill_node $follower
check 'a write outlasts a lost holder' 6 "$(sql "$L" -c 'UPDATE rate SET n = 6 RETURNING n')"
start_node $follower
wait_healthy || exit 1
eventually is_local "$F"
check 'the holder has restarted' 6 "$(sql "$F" -c "$RATE")"
kill_node "$leader"
eventually sql "$(node_url $((follower % 3 + 1)))" -c 'UPDATE rate SET n = 7'
check 'a new leader outlasts the old leases' 7 "$(sql "$F" -c "$RATE")"
end_rounds
