# shellcheck shell=sh
# faults.sh partitions and kills the three or four nodes of start_cluster. Source it after common.sh.
# The relays take ports of further nodes, and leave only those of `free_port` 5, 10 and 15.
#
#   restart_behind_relays   restarts all nodes with skewed clocks, and with links that can be cut
#   wait_for_nodes          waits until the cluster is healthy and every node serves
#   inject_faults SECONDS   causes at least one partition and one kill, and ends with a healthy cluster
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

restart_behind_relays() {
    start_relays
    for n in $nodes; do crash "$n"; done
    for n in $nodes; do start_skewed "$n" 0; done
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
