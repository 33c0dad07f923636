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
[ -z "${TRANSFER_RANGES:-}" ] || OPTIMIZATIONS="${OPTIMIZATIONS:-normal},shuffle_ranges=retry"
start_cluster "$1"
count=${NODES:-3}
nodes=$(seq "$count")
[ "$count" -le 4 ] || { echo 'there are relay ports for at most four nodes' && exit 2; }

rpc_port() { of_node "$1" rpc | sed 's/.*://'; }

# Each node reaches each other node through a relay, which has its own process group.
start_relays() {
    [ ! -e "$DIR/relays" ] || return 0
    for from in $nodes; do
        for to in $nodes; do
            [ "$from" != "$to" ] || continue
            setpriv --pdeathsig KILL setsid "$BUILD/tests/bench/relay" 0 $((5 * from)) "$(rpc_port "$to")" &
            echo "$from $to $!" >>"$DIR/relays"
        done
    done
}

# signal_links SIGNAL NODE [PEER] stops or continues the traffic between NODE and PEER, or all peers.
signal_links() {
    while read -r from to relay; do
        if { [ "$from" = "$2" ] && [ "$to" = "${3:-$to}" ]; } || { [ "$to" = "$2" ] && [ "$from" = "${3:-$from}" ]; }; then
            kill "-$1" "-$relay" || exit 1
        fi
    done <"$DIR/relays"
}

# start_skewed NODE TURN starts the node behind the relays, with a clock that is up to 140 ms ahead.
start_skewed() {
    CLOCK_AHEAD_MS=$((($1 + $2) % 3 * 70)) RELAY_PORTS="$(rpc_port 1) $(rpc_port "$count") $((5 * $1))" \
        LD_PRELOAD="$(realpath "$BUILD/tests/cluster/clock.so") $(realpath "$BUILD/tests/bench/relay_connect.so")" \
        start_node "$1"
}

crash() {
    kill_node "$1"
    stop_node "$1" 2>/dev/null # This waits until the ports are free.
}

wait_for_nodes() {
    wait_healthy || exit 1
    for n in $nodes; do eventually sql "$(node_url "$n")" -c 'SELECT 1'; done
}

# Cuts off a node or a single link, and then kills another node, until the time is up.
inject_faults() {
    end=$(($(date +%s) + $1))
    turn=0
    while [ "$turn" -eq 0 ] || [ "$(date +%s)" -lt "$end" ]; do
        victim=$((turn % count + 1))
        other=$((victim % count + 1))
        sleep $((1 + turn % 2))
        peer=
        [ $((turn % 5)) -lt 3 ] || peer=$other
        signal_links STOP "$victim" "$peer"
        sleep $((2 + turn % 2 * 2))
        signal_links CONT "$victim"
        sleep "0.$((turn * 7 % 10))"
        crash "$other"
        start_skewed "$other" $((turn / count))
        wait_for_nodes
        turn=$((turn + 1))
    done
    echo "$turn partitions and $turn kills"
}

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
    if [ "$mode" != healthy ]; then
        start_relays
        for n in $nodes; do crash "$n"; done
        for n in $nodes; do start_skewed "$n" 0; done
    fi
    wait_for_nodes
    set --
    for n in $nodes; do set -- "$@" "$(node_url "$n" | sed "s#[^/]*\$#$mode?sslmode=disable#")"; done
    "$BUILD/tests/cluster/transfers" "$expects" "$@" &
    # shellcheck disable=SC2034 # stop_load uses it.
    LOAD_PID=$!
    "$pass_time" "${TRANSFER_SECONDS:-3}"
    stop_load
    round_is "$mode" $?
done
end_rounds
