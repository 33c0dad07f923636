#!/bin/sh
# Reads through a node that does not lead the data: a join takes one round trip, a table that nobody
# writes takes none and is still current, and max_read_staleness outlives the majority.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/metrics.sh"
export FIXED_LEADERS=1
# The lower threshold lets the test pass on a slow machine.
OPTIMIZATIONS=normal,read_lease_reads=4 start_cluster "$1"
sql "$(node_url 1)" -c 'CREATE TABLE item (id int PRIMARY KEY, price int)' \
    -c 'CREATE TABLE line (id int PRIMARY KEY, item int)' \
    -c 'INSERT INTO item SELECT n, n FROM generate_series(1, 5000) n' \
    -c 'INSERT INTO line SELECT n, n * 7 FROM generate_series(1, 20) n' || exit 1
wait_healthy || exit 1
leader=$(leader_of item)
follower=$((leader % 3 + 1))
L=$(node_url "$leader") F=$(node_url $follower)
PRICE='SELECT price FROM item WHERE id = 1;'
JOIN='SELECT sum(price) FROM line JOIN item ON item.id = line.item;'

repeat() { yes "$2" | head -n "$1"; }
# takes TRIPS: whether the one EXPLAIN ANALYZE on standard input reports that many round trips.
takes() {
    sql "$F" >"$DIR/plan" && grep -q '^Execution Time' "$DIR/plan" &&
        [ "$(sed -n 's/^Round Trips: //p' "$DIR/plan" | grep . || echo 0)" = "$1" ]
}

joins_in_one_trip() { printf '%s\n' 'UPDATE line SET item = item;' "EXPLAIN ANALYZE $JOIN" | takes 1; }
eventually joins_in_one_trip
check 'a join' 1470 "$(sql "$F" -c "$JOIN")"

# A lookup of many keys waits for read indexes. No row comes from another node, and the last commit is seen.
sql "$L" -c 'CREATE TABLE large (id int PRIMARY KEY, v text) WITH (tablets = 3)' \
    -c 'INSERT INTO large SELECT n, md5(n::text) FROM generate_series(1, 40000) n' || exit 1
received() { metric_sum "$follower" rpc_bytes_received_total; }
scans_own_replicas() {
    before=$(received)
    value=$(sql "$L" -c 'UPDATE large SET v = md5(v) WHERE id = 40000 RETURNING v')
    sql "$F" -c 'SELECT (SELECT v FROM large WHERE id = n) FROM generate_series(20000, 40000) n' |
        tail -n 1 | grep -qx "$value" || stale=yes
    [ $(($(received) - before)) -lt 200000 ]
}
stale=no
eventually scans_own_replicas
check 'a large lookup is stale' no $stale

is_leased() {
    { repeat 50 "$PRICE" && echo "BEGIN; UPDATE line SET item = item; EXPLAIN ANALYZE $PRICE"; } | takes 0
}
eventually is_leased
check 'a write revokes the lease' 2 "$(sql "$L" -c 'UPDATE item SET price = 2 WHERE id = 1' && sql "$F" -c "$PRICE")"
eventually is_leased
check 'own writes are read' 3 "$(sql "$F" -c BEGIN -c 'UPDATE item SET price = 3 WHERE id = 1' -c "$PRICE" -c ROLLBACK)"

# Six keys reach the tablets of several groups.
shard_reads() { seq 6 | sed "s/.*/${1:-} SELECT v FROM large WHERE id = &;/"; }
are_shards_leased() {
    { repeat 120 "$(shard_reads)" && shard_reads 'EXPLAIN ANALYZE'; } | takes 0
}
eventually are_shards_leased
check 'a write revokes the leases of all shards' xxxxxx \
    "$(sql "$L" -c "UPDATE large SET v = 'x' WHERE id <= 6" && shard_reads | sql "$F" | tr -d '\n')"
eventually are_shards_leased
check 'own writes to shards are read' yyyyyy \
    "$({ echo "BEGIN; UPDATE large SET v = 'y' WHERE id <= 6;" && shard_reads; } | sql "$F" | tr -d '\n')"

STALE="SET max_read_staleness = '10min';"
is_stale_and_current() { [ "$(sql "$F" -c "$STALE" -c "$PRICE" -c "$PRICE" | paste -sd ' ' -)" = '2 2' ]; }
eventually is_stale_and_current
check 'a new table is not read at an older snapshot' 5 \
    "$(sql "$F" -c "$STALE" -c 'CREATE TABLE fresh AS SELECT 5' -c 'TABLE fresh')"
sql "$L" -c 'CREATE TABLE old_rows AS SELECT 1 AS n' -c 'CREATE TABLE new_rows (n int)' -c 'CREATE VIEW shown AS TABLE old_rows'
has_stale_tables() { ! sql "$F" -c "$STALE" -c 'EXPLAIN ANALYZE TABLE new_rows' | grep -q 'Round Trips'; }
eventually has_stale_tables
check 'a new view is not read over older rows' 1 "$(sql "$F" -c "$STALE" \
    -c 'INSERT INTO new_rows TABLE old_rows; CREATE OR REPLACE VIEW shown (n) AS TABLE new_rows' -c 'TABLE shown')"
check 'writes and their transactions read current data' '6 6' "$(sql "$F" -c "$STALE" -c 'INSERT INTO line VALUES (21, 5)' \
    -c 'UPDATE line SET item = item + 1 WHERE id = 21 RETURNING item' \
    -c BEGIN -c 'SELECT item FROM line WHERE id = 21' -c COMMIT | paste -sd ' ' -)"
check 'a snapshot that a pipeline could write with is current' '7 8 6' "$(
    for item in 7 8 6; do
        echo "UPDATE line SET item = $item WHERE id = 21; SELECT item FROM line WHERE id = 21;"
    done | sql "$F" -c "$STALE" -c "SET default_transaction_isolation = 'repeatable read'" -f - | paste -sd ' ' -)"
has_stale_join() {
    echo "$STALE BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; $JOIN EXPLAIN ANALYZE $JOIN COMMIT; EXPLAIN ANALYZE $PRICE" |
        sql "$F" >"$DIR/plan" && [ "$(head -n 1 "$DIR/plan")" = 1476 ] && ! grep -q 'Round Trips' "$DIR/plan"
}
eventually has_stale_join

# The failing UPDATE waits until the node is certain that it is cut off.
psql -X -q -A -t -v VERBOSITY=sqlstate "$F" >"$DIR/alone" 2>&1 <<EOF
$STALE
\\! kill -KILL $(node_pid "$leader") $(node_pid $((follower % 3 + 1)))
$PRICE
\\! until curl -s --noproxy '*' http://$(node_http $follower)/metrics | grep -q '^cairn_quorum 0'; do sleep 0.1; done
UPDATE item SET price = 9;
$JOIN
BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY;
$PRICE
SELECT count(*) FROM line;
COMMIT;
SELECT price, random() < 2 FROM item WHERE id = 1;
DROP TABLE line;
EOF
check 'without a majority' '2 57P03 1476 2 21 57P03 57P03' "$(sed 's/.*ERROR: *//' "$DIR/alone" | paste -sd ' ' -)"
end_rounds
