#!/bin/sh
# Moves fail no SERIALIZABLE transaction, and its reads keep no tablet in place (ranges.md, N13).
# The clients in the background have disjoint keys in the same tablets.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
export FIXED_LEADERS=1
OPTIMIZATIONS=lazy_snapshot_groups=eager,distributed_plan_cost=0,distributed_operators=eager \
    SETTINGS='tablet_size_max = 0' start_cluster "$1"
run() { psql -X -q -A -t "$(node_url "$1")" 2>&1; }
move() { # The row locks of the writers can defeat an attempt.
    echo "DO 'BEGIN FOR i IN 1..10 LOOP BEGIN PERFORM cairn_tablet_move(''$1'', ''{$2}'', $3); RETURN;" \
        "EXCEPTION WHEN object_in_use THEN END; END LOOP; RAISE ''the tablet stays''; END';"
}
BEGIN='BEGIN ISOLATION LEVEL SERIALIZABLE;'

sql "$(node_url 1)" -c 'CREATE TABLE account (id int PRIMARY KEY, balance int)' \
    -c 'CREATE TABLE report (total bigint)' \
    -c 'INSERT INTO account SELECT i, 0 FROM generate_series(1, 300) i' -c 'ANALYZE account' \
    -c "SELECT cairn_tablet_split('account', '{100}'), cairn_tablet_split('account', '{200}')" \
    >/dev/null || exit 1
wait_healthy || exit 1

transfer() { # KEY
    echo "$BEGIN SELECT sum(balance) FROM account WHERE id IN ($1, 200 - $1);
        UPDATE account SET balance = balance + sign(id - 100) WHERE id IN ($1, 200 - $1); COMMIT;"
}
total() { echo "SELECT sum(balance) FROM account WHERE id BETWEEN $1 AND 200 - $1;"; }
report() { echo "$BEGIN $(total "$1") INSERT INTO report $(total "$1")"; }

# repeat NODE NAME SQL: runs a client in the background until the moves are over.
clients=
repeat() {
    while echo "$3" | run "$1"; [ ! -e "$DIR/moved" ] && [ -d "$DIR" ]; do :; done >"$DIR/client_$2" &
    clients="$clients $!"
}
for node in 1 2 3; do
    repeat $node "writer$node" "$(transfer $node)"
done
repeat 2 report "$(report 60) COMMIT;"

# Each move happens inside a report, which then passes over a newer version in the target.
for round in $(seq 12); do
    check "move $round" '0 0 0' "$(run $((1 + round % 3)) <<EOF | xargs
$(report 50)
\\! psql -X -q -A -t "$(node_url 1)" -c "$(transfer 50 | tr -d '\n')" -c "$(move account 100 $((2 + round % 3)))"
$(total 50)
COMMIT;
EOF
)"
done
touch "$DIR/moved"
for client in $clients; do wait "$client"; done
check 'no client fails' 0 "$(sort -u "$DIR"/client_*)"

# Each transaction inserts a row that the other's vector search would find, in the second tablet.
sql "$(node_url 1)" -c 'CREATE EXTENSION vector' -c 'CREATE TABLE spot (id int PRIMARY KEY, v vector(64))' \
    -c "INSERT INTO spot SELECT i, array_fill(i, '{64}') FROM generate_series(10, 2000) i" \
    -c 'CREATE INDEX ON spot USING ivfflat (v vector_l2_ops) WITH (lists = 2)' -c 'ANALYZE spot' \
    -c "SELECT cairn_tablet_split('spot', '{1000}')" -c "$(move spot 10 2; move spot 1000 3)" \
    >/dev/null || exit 1
SEARCH="$BEGIN SELECT id FROM spot ORDER BY v <-> array_fill(0, '{64}')::vector LIMIT 1;"
check 'a search locks all tablets' '10 10 ERROR: 40001' "$(run 1 <<EOF | xargs
\\set VERBOSITY sqlstate
$SEARCH
\\! psql -X -q -A -t "$(node_url 1)" -c "$SEARCH INSERT INTO spot VALUES (3001, array_fill(1, '{64}')); COMMIT"
INSERT INTO spot VALUES (3002, array_fill(2, '{64}'));
COMMIT;
EOF
)"
end_rounds
