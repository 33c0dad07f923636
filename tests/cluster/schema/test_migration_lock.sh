#!/bin/sh
# A migration tool that has waited for a row, or has read it, finds the table that its writer created,
# although the row reaches it sooner than a message from the holder (schema-changes.md, S37).
. "$(dirname "$0")/../support/common.sh"
export TABLETS=1 FIXED_LEADERS=1
use_ram_disk
start_cluster "$1"

q 'CREATE TABLE migration (id int PRIMARY KEY, step int); INSERT INTO migration VALUES (1, 0)'
holder=$(($(leader_of migration) % 3 + 1))
waiter=$((holder % 3 + 1))

# Only the link from the holder to the waiter is slow.
port=$(of_node "$waiter" rpc | sed 's/.*://')
setpriv --pdeathsig KILL "$1/tests/bench/relay" 60000 5 "$port" &
relay=$!
stop_node "$holder"
RELAY_PORTS="$port $port 5" LD_PRELOAD=$(realpath "$1/tests/bench/relay_connect.so") start_node "$holder"
eventually sql "$(node_url "$holder")" -c 'SELECT 1'

is_waiting() { [ "$(q "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock'" "$waiter")" != 0 ]; }

# migrate STEP LOCK: both nodes run the statement LOCK, and the waiter then looks for the new table.
migrate() {
    feed 3 psql -X -q -A -t "$(node_url "$holder")" >"$DIR/holder" 2>&1
    echo "BEGIN; $2; CREATE TABLE step_$1 AS SELECT 7; SELECT 'step $1';" >&3
    eventually grep -q "^step $1" "$DIR/holder"

    sql "$(node_url "$waiter")" >"$DIR/waiter" 2>&1 3>&- -c BEGIN -c "$2" \
        -c "SELECT count(*) FROM pg_class WHERE relname = 'step_$1'" -c "TABLE step_$1" -c COMMIT &
    waiting=$!
    eventually is_waiting
    echo 'COMMIT;' >&3
    wait "$waiting"
    check "the new table is there after $2" '1 1 7' "$(paste -s -d ' ' "$DIR/waiter")"
    exec 3>&-
}

migrate 1 'SELECT id FROM migration FOR UPDATE'
migrate 2 'UPDATE migration SET step = step + 1 RETURNING id'

# A session that only polls the table finds the new one as soon as it has seen the row.
poll="DO 'BEGIN WHILE (SELECT step FROM migration) <> -1 LOOP END LOOP; END'"
sql "$(node_url "$waiter")" -c "$poll" -c 'TABLE step_3' >"$DIR/waiter" 2>&1 &
polling=$!
is_polling() { [ "$(q "SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'DO %'" "$waiter")" != 0 ]; }
eventually is_polling
q 'UPDATE migration SET step = -1; CREATE TABLE step_3 AS SELECT 7' "$holder"
wait "$polling"
check 'the new table is there after a plain read' 7 "$(cat "$DIR/waiter")"

# conflict STEP FIRST SECOND: SECOND waits for FIRST and fails, and its session then reads the table.
conflict() {
    feed 3 psql -X -q -A -t "$(node_url "$holder")" >"$DIR/holder" 2>&1
    echo "BEGIN; $2; CREATE TABLE step_$1 AS SELECT 7; SELECT 'step $1';" >&3
    eventually grep -q "^step $1" "$DIR/holder"

    psql -X -q -A -t "$(node_url "$waiter")" >"$DIR/waiter" 2>/dev/null 3>&- -c 'BEGIN; SAVEPOINT a' \
        -c "$3" -c 'ROLLBACK TO a' -c "TABLE step_$1" &
    waiting=$!
    eventually is_waiting
    echo 'COMMIT;' >&3
    wait "$waiting" || true
    check "the new table is there after $3" 7 "$(cat "$DIR/waiter")"
    exec 3>&-
}

conflict 4 'INSERT INTO migration VALUES (2, 0)' 'INSERT INTO migration VALUES (2, 0)'
conflict 5 'SELECT' 'CREATE TABLE IF NOT EXISTS step_5 (a int)'
kill "$relay"
end_rounds
