#!/bin/sh
# Runs transfers between twelve tablets beside readers of every kind (transfers.c), with default
# settings. A healthy cluster must give no wrong total and no error. With skewed clocks, partitions
# and kills, it must give no wrong total and lose no write.
#
#   TRANSFER_SECONDS   the minimum duration of each mode (default: 3)
#   TRANSFER_MODES     any of healthy, skewed and faults (default: healthy faults); the mode skewed
#                      is a healthy cluster whose clocks differ
#   TRANSFER_RANGES    1 makes the tablets key ranges that keep splitting, merging and moving
#   NODES              3 or 4; four nodes use the clock service
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/faults.sh"
[ -z "${TRANSFER_RANGES:-}" ] || OPTIMIZATIONS="${OPTIMIZATIONS:-normal},shuffle_ranges=retry"
start_cluster "$1"

# A table with one shard is in several groups only if a range has moved.
has_moved() { [ "$(status tablet ls account --plain | grep "$mode" | cut -f 4 | sort -u | wc -l)" -gt 1 ]; }

use_ranges() {
    sql "$(database_url "$mode")" -c 'ALTER TABLE account SET (tablets = 1)' -c 'ALTER TABLE journal SET (tablets = 2)' \
        -c 'CREATE INDEX ON account (balance)' || exit 1
    eventually has_moved
}

for mode in ${TRANSFER_MODES:-healthy faults}; do
    case $mode in
    healthy | skewed) expects=healthy pass_time='sleep' ;;
    faults) expects=faults pass_time=inject_faults ;;
    *) echo "unknown mode: $mode" && exit 2 ;;
    esac
    sql "$(node_url 1)" -c "CREATE DATABASE $mode" -c "\\c $mode" -f tests/cluster/transaction/transfers.sql || exit 1
    [ -z "${TRANSFER_RANGES:-}" ] || use_ranges
    [ "$mode" = healthy ] || restart_behind_relays
    wait_for_nodes
    set --
    # shellcheck disable=SC2154 # faults.sh sets it.
    for n in $nodes; do set -- "$@" "$(node_url "$n" | sed "s#[^/]*\$#$mode?sslmode=disable#")"; done
    "$BUILD/tests/cluster/transfers" "$expects" "$@" &
    # shellcheck disable=SC2034 # stop_load uses it.
    LOAD_PID=$!
    "$pass_time" "${TRANSFER_SECONDS:-3}"
    stop_load
    round_is "$mode" $?
done
end_rounds
