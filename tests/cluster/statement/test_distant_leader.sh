#!/bin/sh
# The answers of SQL stay the same when the other nodes are 6 ms away. The files run
# through a node that leads nothing. With ALL=1, these are all files of tests/sql/pg, or those of
# SQL_FOLDER.
. "$(dirname "$0")/../support/common.sh"
export TABLETS=1 FIXED_LEADERS=1
use_ram_disk
start_cluster "$1"

# Each node has a relay to the two others.
rpc=$(($(free_port) + 100))
for n in 1 2 3; do stop_node $n; done
for n in 1 2 3; do
    setpriv --pdeathsig KILL "$1/tests/bench/relay" 3000 $((5 * n)) $((rpc + n % 3)) $((rpc + (n + 1) % 3)) &
    relays="${relays:-} $!"
    RELAY_PORTS="$rpc $((rpc + 2)) $((5 * n))" LD_PRELOAD=$(realpath "$1/tests/bench/relay_connect.so") start_node $n
done
for n in 1 2 3; do eventually sql "$(node_url $n)" -c 'SELECT 1'; done

sql "$(node_url 1)" -c "CREATE TABLE probe (a int)" || exit 1
origin=$(($(leader_of probe) % 3 + 1))
URLS=$(node_url "$origin")

# run NAME COMMAND...: checks the command's last line, which is "N passed, N failed".
run() {
    name=$1
    shift
    "$@" >"$DIR/results" 2>&1 || cat "$DIR/results"
    check "$name" "0 failed" "$(sed -n '$s/.*passed, \([0-9]* failed\).*/\1/p' "$DIR/results")"
}

is_forwarding() {
    sql "$URLS" -c 'INSERT INTO probe VALUES (1); DELETE FROM probe' &&
        curl -s "$(node_http "$origin")/metrics" | grep -q '^cairn_sql_handoffs_total [1-9]'
}
eventually is_forwarding
sql "$URLS" -c "DROP TABLE probe" || exit 1

[ -n "${ALL:-}" ] || export SQL_FOLDER=statement
# Each file has its own session, because one that has used a temporary table forwards nothing.
for file in $(pg_files); do
    run "$file" slt_everywhere "$1" "$file"
done
run "the protocol transcripts" "$1/tests/sql/wire" --url "$URLS" tests/sql/wire/*.wire
for relay in $relays; do kill "$relay"; done
end_rounds
