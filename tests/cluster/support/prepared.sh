# shellcheck shell=sh
# prepared.sh runs the sample transactions of tests/cluster/backup/backups/prepared.sql. Source it
# after standby.sh.
#
#   prepare_samples N          creates the tables and prepares the transactions through node or site N
#   finish_samples NAME N      checks their owners and locks, ends them, and checks rows and indexes
#   names_at N                 prints the names of all prepared transactions
SAMPLES=tests/cluster/backup/backups

prepare_samples() { check_silent 'the sample transactions' sql "$(node_url "$1")" -f "$SAMPLES/prepared.sql"; }
finish_samples() {
    check "$1" "$(cat "$SAMPLES/prepared_finish.out")" "$(sql "$(node_url "$2")" <"$SAMPLES/prepared_finish.sql" 2>&1)"
    at "$2" 0 'skipped: 0' check
}
names_at() { on "$1" "SELECT string_agg(gid, ' ' ORDER BY gid) FROM pg_prepared_xacts"; }
