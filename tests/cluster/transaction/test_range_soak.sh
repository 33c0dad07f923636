#!/bin/sh
# Runs checked transactions at all three isolation levels (lists.c) and transfers (transfers.c) while
# tablets split, merge and move, nodes are killed and the network is partitioned. A standby and a
# subscriber follow meanwhile, and must never show a part of a transaction. At the end, they and a
# restore of the backups from the run must equal the source.
#
#   SOAK_SECONDS   the minimum duration of the faults (default: 3)
#   SOAK_RATE      the most transactions per second of each of the 15 clients (default: 10)
#   NODES          3 or 4; four nodes use the clock service
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/faults.sh"
. "$(dirname "$0")/../support/standby.sh"
. "$(dirname "$0")/../support/workloads.sh"
STANDBY=5 SUBSCRIBER=10 RESTORED=15
TABLES='account journal lists rare_lists list_owners list_items ticks'
SECONDS_MIN=${SOAK_SECONDS:-3}
PAUSE_MS=$((1000 / ${SOAK_RATE:-10}))
export LISTS_PAUSE_MS=$PAUSE_MS TRANSFERS_PAUSE_MS=$PAUSE_MS

OPTIMIZATIONS="${OPTIMIZATIONS:-normal},shuffle_ranges=retry,backup_round_ms=1000"
use_ram_disk
start_cluster "$1"
BACKUP=$DIR/backup ARCHIVE=$DIR/archive

# Only the source shuffles its tablets, which leaves the CPU time to it.
start_copy() { start_site "$1" -c debug_optimizations=backup_round_ms=1000; }

start_clients() {
    sed 's/ WITH (tablets = 12)//' tests/cluster/transaction/transfers.sql | sql "$(node_url 1)" -1 -f - \
        -c 'CREATE INDEX ON account (balance)' \
        -c 'CREATE TABLE ticks (at timestamptz PRIMARY KEY); INSERT INTO ticks VALUES (now())' \
        -c 'CREATE PUBLICATION everything FOR ALL TABLES' || exit 1
    restart_behind_relays
    wait_for_nodes

    TABLETS=1 start_lists
    # shellcheck disable=SC2046 # There are three URLs.
    "$BUILD/tests/cluster/transfers" faults $(for n in 1 2 3; do echo "$(node_url "$n")?sslmode=disable"; done) &
    # shellcheck disable=SC2034 # stop_load uses it.
    LOAD_PID=$!
}

start_standby() {
    start_copy $STANDBY
    ends 0 'continuous=on' backup schedule "$ARCHIVE" --continuous --with-indexes --pace 100 --wait
    at $STANDBY 0 'applied up to' standby follow "$ARCHIVE" --wait
}

start_subscriber() {
    start_copy $SUBSCRIBER
    any_node="host=127.0.0.1,127.0.0.1,127.0.0.1 port=$PORT,$((PORT + 1)),$((PORT + 2)) user=cairn dbname=cairn"
    pg_dump --schema-only --no-publications "$(node_url 1)" | sql "$(node_url $SUBSCRIBER)" -o /dev/null -f - \
        -c "CREATE SUBSCRIPTION feed CONNECTION '$any_node' PUBLICATION everything" || exit 1
    eventually holds $SUBSCRIBER "SELECT bool_and(srsubstate = 'r') FROM pg_subscription_rel"
    check 'wrong balances in a subscriber that has just become ready' 0 "$(audit $SUBSCRIBER)"
}

# ---- beside the faults ----

# A fault may interrupt a backup. The next one must then continue the chain.
back_up() { status backup create "$BACKUP" --pace 100 --wait >>"$DIR/backups" 2>&1; }

# Prints the number of accounts whose balance the journal does not explain.
audit() {
    sql "$(node_url "$1")" -c "SELECT count(*) FROM (SELECT FROM (SELECT id, balance FROM account
        UNION ALL SELECT source, amount FROM journal UNION ALL SELECT target, -amount FROM journal) entry
        GROUP BY id HAVING sum(balance) <> 0) wrong"
}

note_layout() {
    sql "$(node_url 1)" -c "SELECT md5(string_agg((storage_id, range_number, group_id)::text, ''
        ORDER BY storage_id, range_number)) FROM cairn_tablets" >>"$DIR/layouts"
}
count_layouts() { sort -u "$DIR/layouts" | wc -l; }
has_new_layout() { note_layout && [ "$(count_layouts)" -gt 1 ]; }

observe() {
    while [ -e "$DIR/observing" ]; do
        back_up
        for copy in $STANDBY $SUBSCRIBER; do audit "$copy" >>"$DIR/audits.$copy"; done
        note_layout 2>/dev/null
        sleep $((1 + SECONDS_MIN / 100))
    done
}

# ---- the comparisons ----

checksums_of() {
    for table in $TABLES; do
        on "$1" "SELECT '$table', count(*), sum(hashtextextended(t::text, 0)) FROM $table t"
    done
}

compare_followers() {
    await_applied $STANDBY 1
    same_dumps 'the standby' 1 $STANDBY
    check 'the standby has loaded its tables once' 0 "$(grep -c 'again, because' "$(node_store $STANDBY).log")"

    eventually holds $SUBSCRIBER "SELECT at = '$(on 1 'TABLE ticks')' FROM ticks"
    check 'the subscriber' "$(checksums_of 1)" "$(checksums_of $SUBSCRIBER)"

    for copy in $STANDBY $SUBSCRIBER; do
        audit "$copy" >>"$DIR/audits.$copy"
        check "wrong balances in site $copy at any time" 0 "$(sort -u "$DIR/audits.$copy")"
    done
}

compare_restore() {
    ends 0 ' changed row' backup create "$BACKUP" --pace 100 --wait
    start_copy $RESTORED
    at $RESTORED 0 'as of' restore "$BACKUP"
    check 'the restore' "$(checksums_of 1)" "$(checksums_of $RESTORED)"
}

start_clients
start_standby
start_subscriber
ends 0 'whole as of' backup create "$BACKUP" --pace 100

touch "$DIR/observing"
observe &
observer=$!
STARTED="$STARTED $observer"
inject_faults "$SECONDS_MIN"
rm "$DIR/observing"
wait "$observer"
eventually has_new_layout
echo "$(grep -c ' changed row' "$DIR/backups") incremental backups, $(count_layouts) layouts of the tablets seen"

stop_load
round_is transfers $?
check_lists
compare_followers
compare_restore
ends 0 '"findings":[],"skipped":[]' check --json
end_rounds
