#!/bin/sh
# Tests the checker in load.c. The script alters the data in several ways, and the checker must
# report each one.
. "$(dirname "$0")/../support/common.sh"
start_cluster "$1"
make_tables
start_load
next_write "$(date +%s%N)" >/dev/null || exit 1
sleep 0.5 # Let the clients write briefly. No check depends on this delay.
stop_load
check_load >"$DIR/check"
round_is "untouched: $(cat "$DIR/check")" $?

notices() { # NAME EXPECTED_MESSAGE CORRUPTING_SQL REPAIRING_SQL
    sql "$(node_url 2)" -c "$3" || exit 1
    ! check_load >"$DIR/check" && grep -q "$2" "$DIR/check"
    round_is "$1 is noticed: $(head -n 1 "$DIR/check")" $?
    sql "$(node_url 3)" -c "$4" || exit 1
}
first=$(sql "$(node_url 1)" -c 'SELECT min(id) FROM acked WHERE writer % 2 = 0')
both=$(sql "$(node_url 1)" -c 'SELECT id, writer FROM spread ORDER BY id LIMIT 1')
writer=$(sql "$(node_url 1)" -c "SELECT writer FROM acked WHERE id = $first")
notices "a lost row" LOST "DELETE FROM acked WHERE id = $first" "INSERT INTO acked VALUES ($first, $writer)"
notices "half a transaction" "by half" "DELETE FROM spread WHERE id = ${both%|*}" \
    "INSERT INTO spread VALUES (${both%|*}, ${both#*|})"
notices "a lost update" tally "UPDATE tally SET n = n - 1 WHERE id = 1" "UPDATE tally SET n = n + 1 WHERE id = 1"
notices "a row nobody wrote" "nobody wrote" "INSERT INTO acked VALUES (0, 0)" "DELETE FROM acked WHERE id = 0"
check_load >"$DIR/check"
round_is "repaired: $(cat "$DIR/check")" $?
end_rounds
