#!/bin/sh
# upgrade_stopped.sh NEW OLD kills a cluster of NODES nodes that runs the programs in the directory OLD,
# while clients write. It then starts the cluster with those in NEW, and keeps killing it during the
# upgrade. SEED chooses the moments. `make upgrade-test` runs this script.
[ $# -eq 2 ] || { echo "usage: $0 NEW_BUILD_DIR OLD_BUILD_DIR" >&2; exit 2; }
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/findings.sh"
new=$1 old=$2 last=${NODES:=3}
nodes=$(seq "$last")

level() { q "SELECT cairn_upgrade_check() ->> 'level'"; }
start_with() { # BUILD_DIR NODE...
    BUILD=$1
    shift
    for n; do start_node "$n"; done
    BUILD=$new
}
has_ended() { ! grep -qs '^State:[[:space:]]*[^ZX[:space:]]' "/proc/$(node_pid "$1")"/task/*/status; }
kill_all() {
    for n in $nodes; do has_ended "$n" || kill_node "$n"; done
    for n in $nodes; do eventually has_ended "$n"; done
}
# Each life is at most twice as long as the one before, so that the kills meet all steps.
kill_repeatedly() { # NODE...
    for limit_s in 0.1 0.2 0.4 0.8 1.6 3.2; do
        start_with "$new" "$@"
        sleep "$(awk -v seed="${SEED:-1}$#" -v s="$limit_s" 'BEGIN { srand(seed + 10 * s); print s * (1 + rand()) / 2 }')"
        kill_all
    done
}
fingerprint() { (cd "$(node_store 1)" && find . -type f ! -name LOCK -exec cksum {} + | sort -k 3 | cksum); }
has_logged() { grep -aq "$2" "$(node_store "$1").log"; }
# On six nodes, an index costs about as much as a scan of 5,000 rows, so the table grows first.
reads() {
    q "BEGIN; INSERT INTO period SELECT i, '1 month', i FROM generate_series(10001, 40000) i; ANALYZE period;
        EXPLAIN SELECT id FROM period WHERE $1; ROLLBACK" | grep -c "$2"
}
check_answers() {
    for n in $nodes; do
        check "$1: a search on node $n" '1 2 3' \
            "$(q 'SELECT id FROM period WHERE extract(quarter FROM length) = -2 ORDER BY 1' "$n" | xargs)"
    done
    check "$1: no row has changed" '5000|("(B)","(a)")|2|0|1|1.5' "$(q 'SELECT count(*), (SELECT span FROM span),
        (SELECT count(*) FROM pair), (SELECT quarter FROM term), (SELECT count(*) FROM season_zero), (TABLE box)
        FROM period WHERE note = md5(id::text)' | sed 's/((B),(a))/("(B)","(a)")/')"
}

use_ram_disk
start_cluster "$old"
export BUILD="$new"
old_level=$(level)
sql "$(node_url 1)" -f "$(dirname "$0")/older_results.sql" || exit 1
make_tables
WRITERS=3 start_load
eventually sql "$(node_url 1)" -c 'SELECT 1 / (count(*) / 100) FROM acked'
kill_all
stop_load
stop_cluster

if [ "$old_level" -lt 15 ]; then
    before=$(fingerprint)
    start_with "$new" 1
    eventually has_logged 1 event=upgrade_waits
    check 'a minority waits without writing' "$before" "$(fingerprint)"

    start_with "$old" 2
    eventually has_ended 1
    check 'an old peer ends the start' 1 "$(grep -ac 'Stop all nodes, and then start them' "$(node_store 1).log")"
    check 'and the store is untouched' "$before" "$(fingerprint)"
    kill_all
fi

# The last node stays behind.
# shellcheck disable=SC2046 # The numbers are separate arguments.
set -- $(seq $((last - 1)))
kill_repeatedly "$@"
start_with "$new" "$@"
eventually sql "$(node_url 1)" -c 'INSERT INTO tally VALUES (2, 0) ON CONFLICT DO NOTHING'
if [ "$old_level" -lt 15 ]; then
    count_refusals() { for n in $nodes; do cat "$(node_store "$n").log"; done | grep -ac "node $last runs a version of Cairn that is too old"; }
    refusals=$(count_refusals)
    has_refused() { [ "$(count_refusals)" -gt "$refusals" ]; }
    start_with "$old" "$last"
    eventually has_refused
    check 'an old node that returns serves nothing' 1 \
        "$(PGCONNECT_TIMEOUT=3 timeout 3 psql -XAt "$(node_url "$last")" -c 'TABLE tally' >/dev/null 2>&1 || echo 1)"
    has_ended "$last" || kill_node "$last"
    eventually has_ended "$last"
fi
start_with "$new" "$last"
for n in $nodes; do eventually sql "$(node_url "$n")" -c 'SELECT count(*) FROM period'; done
check_answers 'after the start'
is_refused() { q "BEGIN; INSERT INTO slot VALUES ('-1 month'); ROLLBACK" | grep 'until it is rebuilt\|duplicate key'; }
eventually is_refused
check 'an outdated key causes no conflict' '' "$(q "BEGIN; INSERT INTO slot VALUES ('1 month')
    ON CONFLICT (extract(quarter FROM length)) DO UPDATE SET length = NULL RETURNING length IS NULL; ROLLBACK" | grep -x t)"
[ "$old_level" -lt 15 ] || check 'the check names a violated domain' 'check is_ahead, skipped is_divisor' "$(findings delay)"
check 'a unique index whose keys agree takes rows' '' "$(q 'INSERT INTO code VALUES (2)')"

eventually status upgrade finalize --wait
kill_all
# shellcheck disable=SC2086 # The numbers are separate arguments.
kill_repeatedly $nodes && start_with "$new" $nodes
for n in $nodes; do eventually sql "$(node_url "$n")" -c 'SELECT count(*) FROM period'; done
check_answers 'after the finalization'

reported() { q 'SELECT cairn_status()' | grep -oE '(index|table) (code|delay|pair|period|season|slot|term)[a-z_]*' | sort -u | xargs; }
is_migrated() {
    reported
    [ "$(reported)" = 'index pair_lo table season_zero table term' ] &&
        [ "$(q "SELECT conname FROM pg_constraint WHERE NOT convalidated ORDER BY 1" | xargs)" = \
            'is_ahead is_divisor is_exempt is_ordered' ]
}
eventually is_migrated
check 'both indexes are read' '1 1' \
    "$(reads 'extract(quarter FROM length) = -2' period_quarter) $(reads "lower(note) = 'a'" period_note)"
check_answers 'after the migration'
check 'a rebuilt unique index takes rows' '' "$(q "INSERT INTO slot VALUES ('1 month')")"
check 'the unique index with duplicates admits no further pair' 1 \
    "$(q "INSERT INTO pair VALUES (ROW('a'), ROW('D'))" | grep -c 'until it is rebuilt')"

check 'the findings' 'unique pair_lo, index pair_lo, partition season_zero, generated quarter' "$(findings)"
repair_all
is_repaired() { [ -z "$(reported)" ]; }
eventually is_repaired
check_load 40001,57P,08,40003,lost >"$DIR/check"
round_is "$(cat "$DIR/check")" $?
end_rounds
