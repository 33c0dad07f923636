#!/bin/sh
# Queries see whole commits, and wait for table locks, while the ranges of a table and its index lie
# in different groups and keep moving (ranges.md, N10; follower-reads.md, F14).
. "$(dirname "$0")/../support/common.sh"
export FIXED_LEADERS=1
OPTIMIZATIONS=normal,read_leases=eager,read_lease_reads=1 start_cluster "$1"
run() { psql -X -q -A -t "$(node_url "$1")" 2>&1; }
move() { echo "DO 'BEGIN PERFORM cairn_tablet_move(''$1'', ''{$2}'', $3); END';"; }

sql "$(node_url 1)" -c 'CREATE TABLE account (id int PRIMARY KEY, balance int)' \
    -c 'CREATE INDEX by_balance ON account (balance)' \
    -c 'INSERT INTO account SELECT i, 0 FROM generate_series(1, 3000) i' -c 'ANALYZE account' \
    -c "SELECT cairn_tablet_split('account', '{1000}'), cairn_tablet_split('account', '{2000}')" \
    -c "$(move account 1 2; move account 1000 3; move account 2000 3; move by_balance '' 4)" \
    >/dev/null || exit 1
wait_healthy || exit 1

# The writer raises both balances together, so each of these queries returns 0.
QUERIES='SELECT (SELECT balance FROM account WHERE id = 1) - (SELECT balance FROM account WHERE id = 1500);
SELECT max(balance) - (SELECT balance FROM account WHERE id = 1) FROM account;
SELECT max(balance) - min(balance) FROM account WHERE id IN (1, 1500);
SELECT count(DISTINCT balance) - 1 FROM account WHERE id IN (1, 1500) AND random() < 2;'

readers=
for node in 1 2 3; do
    until [ -e "$DIR/written" ] || [ ! -d "$DIR" ]; do
        yes "$QUERIES" | head -n 200 | run "$node"
    done >"$DIR/read$node" &
    readers="$readers $!"
done
for round in $(seq 12); do
    check "write $round" '' "$({
        move account 1000 $((2 + round % 3))
        echo 'UPDATE account SET balance = balance + 1 WHERE id IN (1, 1500);'
    } | run $((1 + round % 3)))"
    check "another node sees write $round" "$round" \
        "$(echo 'SELECT max(balance) FROM account' | run $((1 + (round + 1) % 3)))"
done
touch "$DIR/written"
for reader in $readers; do wait "$reader"; done
check 'no query sees half a commit' 0 "$(sort -u "$DIR"/read[123])"

# A cursor keeps its snapshot in the target of a move, also beside a newer version of its row.
for node in 1 2 3; do
    check "cursor on node $node" "1|12 2500|$((1 - node))" "$(run "$node" <<EOF | xargs
BEGIN;
DECLARE c NO SCROLL CURSOR FOR SELECT * FROM account ORDER BY id;
FETCH c;
\\! psql -X -q "$(node_url 1)" -c "$(move account 2000 $((1 + node)))" -c 'UPDATE account SET balance = -$node WHERE id = 2500'
MOVE 2498 c;
FETCH c;
EOF
)"
done

# This query reads only the index, under a read lease until the table is locked.
INDEX_QUERY='SELECT id FROM account WHERE balance = 12'
is_local() {
    yes "EXPLAIN ANALYZE $INDEX_QUERY;" | head -n 50 | run "$1" |
        grep -A 2 'Index Only Scan' | grep -q 'remote requests=0'
}
for node in 1 2 3; do
    for _ in $(seq 200); do
        result=local
        is_local "$node" && break
        result=remote
        sleep 0.1
    done
    check "node $node reads the index at its own replica" local "$result"
    check "node $node waits for a table lock" 'ERROR:  canceling statement due to lock timeout' "$(run 1 <<EOF | head -n 1
BEGIN;
LOCK account;
\\! psql -X -q "$(node_url "$node")" -c 'SET lock_timeout = 100' -c '$INDEX_QUERY'
EOF
)"
done
end_rounds
