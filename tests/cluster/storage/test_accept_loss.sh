#!/bin/sh
# A single node with a corrupt WAL reports the file, the offset and what is lost. It starts without
# the lost data when it is given --accept-loss.
. "$(dirname "$0")/../support/common.sh"
NODES=1 start_cluster "$1"
sql "$(node_url 1)" -c 'CREATE TABLE t (id int PRIMARY KEY, s text)' -c "INSERT INTO t VALUES (1, 'marker-one')" \
    -c "INSERT INTO t VALUES (2, 'marker-two')" -c "INSERT INTO t VALUES (3, 'marker-three')" || exit 1
# An idle WAL records how far it is durable, which distinguishes corruption from a torn write.
sleep 0.5
kill_node 1
stop_cluster
file=$(grep -l marker-two "$(node_store 1)"/log/*.log)
at=$(grep -abo marker-two "$file" | head -n 1 | cut -d: -f1)
printf '#' | dd of="$file" bs=1 seek=$((at + 3)) conv=notrunc status=none
begin() { # OPTIONS...: execs the node, so call it in a subshell
    exec "$BUILD/cairnd" start --store "$(node_store 1)" --sql "$(node_url 1 | sed 's#.*@\([^/]*\)/.*#\1#')" --rpc "$(of_node 1 rpc)" \
        --http "$(node_http 1)" --insecure "$@" >"$DIR/log" 2>&1
}
for round in 1 2; do
    (begin)
    check "round $round: refused" 1 $?
    check 'it names the place' 1 "$(grep -c "$file at offset [0-9]* is corrupt.*(rows of tables) from number" "$DIR/log")"
    check 'and the way on' 1 "$(grep -c 'accept-loss' "$DIR/log")"
done
served() { # Waits until t is readable, and prints its rows.
    i=0
    until sql "$(node_url 1)" -c 'SELECT 1' >"$DIR/out" 2>&1 || [ "$i" -gt 300 ]; do
        i=$((i + 1))
        sleep 0.1
    done
    sql "$(node_url 1)" -c 'SELECT id FROM t ORDER BY id' 2>&1 | paste -sd' '
}
begin --accept-loss &
STARTED=$!
check 'what was before the damage' 1 "$(served)"
check 'it goes on' 5 "$(sql "$(node_url 1)" -c "INSERT INTO t VALUES (5, 'x') RETURNING id" 2>&1)"
kill -KILL $STARTED
wait $STARTED
begin &
STARTED=$!
check 'and needs to be told once' '1 5' "$(served)"
end_rounds
