#!/bin/sh
# The answers of SQL stay the same when every transaction is handed to the leader. The files run
# through a node that leads nothing. With ALL=1, these are all files of tests/sql/pg, or those of
# SQL_FOLDER.
. "$(dirname "$0")/../support/common.sh"
export OPTIMIZATIONS=session_handoff=eager TABLETS=1
use_ram_disk
FIXED_LEADERS=1 start_cluster "$1"
sql "$(node_url 1)" -c "ALTER SYSTEM SET privileges = enforce" -c "CREATE TABLE probe (a int)" || exit 1
origin=$(($(leader_of probe) % 3 + 1))
sql "$(node_url "$origin")" -c "DROP TABLE probe" || exit 1
URLS=$(node_url "$origin")

handoffs() {
    curl -sk "$(node_http "$origin")/metrics" | awk '$1 == "cairn_sql_handoffs_total" { print $2 }'
}

# run NAME COMMAND...: checks that the command succeeds, and that it has caused handoffs.
run() {
    name=$1 before=$(handoffs)
    shift
    "$@" >"$DIR/results" 2>&1 || cat "$DIR/results"
    check "$name" "0 failed" "$(sed -n '$s/.*passed, \([0-9]* failed\).*/\1/p' "$DIR/results")"
    check "$name ran at the leader" 1 "$(($(handoffs) > before))"
}

check "a block is shown once, with its TLS" "active|t" "$(sql "$URLS" -c BEGIN -c \
    "SELECT state, ssl AND version LIKE 'TLS%' FROM pg_stat_activity JOIN pg_stat_ssl USING (pid)
     WHERE pid = pg_backend_pid()" -c COMMIT)"

[ -n "${ALL:-}" ] || SQL_FOLDER=statement
# shellcheck disable=SC2046
run "the SQL files" slt_everywhere "$1" $(pg_files)
run "the protocol transcripts" "$1/tests/sql/wire" --url "$URLS" tests/sql/wire/*.wire
end_rounds
