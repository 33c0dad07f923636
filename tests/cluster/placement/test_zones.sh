#!/bin/sh
# Six nodes start in three zones, with replicas that are not spread over them yet. Under load, the
# cluster must spread them, and then survive the loss of a zone. With five replicas, it must survive
# the loss of two nodes in different zones. The times until the next write are informational.
#
# ZONES names the zone of each node. LOSSES lists the sets of nodes that are killed in turn.
. "$(dirname "$0")/../support/common.sh"
: "${ZONES:=a,a,b,b,c,c}" "${LOSSES:=3,4}"
NODES=$(echo "$ZONES" | tr ',' '\n' | wc -l)
SETTINGS="rebalance_delay = 500ms
preferred_leader_zone = b" start_cluster "$1"
make_tables

survives() { status status | grep -qx "the cluster survives the loss of $1"; }
is_led_from_b() { [ "$(echo "$ZONES" | cut -d, -f"$(leader_of acked)")" = b ]; }

lose() { # NODE,...
    victims=$(echo "$1" | tr ',' ' ')
    for node in $victims; do kill_node "$node"; done
    ms=$(next_write "$(date +%s%N)")
    rc=$?
    for node in $victims; do start_node "$node"; done # without --zone, which keeps the zone
    eventually status status
    round_is "nodes $1 killed, next write after ${ms:-?} ms" $rc
}

start_load
eventually status rebalance status
eventually survives 'any one node, or of any one zone'
eventually is_led_from_b
check 'the zones in the status' "a b c" "$(status status | sed -n '/Zones/,/^$/s/^ \([abc]\) .*/\1/p' | xargs)"
for loss in $LOSSES; do
    lose "$loss"
    eventually survives 'any one node, or of any one zone'
done

ends 5 'must be 3 or 5' replication set 4
ends 0 'dry run: changing the replication factor to 5' replication set 5 --dry-run
ends 0 'every data group has 5 replicas' replication set 5 --wait
eventually survives 'any 2 nodes, or of any one zone'
check 'a replica that returns is not corrupt' '' "$(grep -h 'is corrupt' "$DIR"/nodes/*.log)"
lose "2,$NODES"
ends 0 'every data group has 3 replicas' replication set 3 --wait
eventually survives 'any one node, or of any one zone'

stop_load && check_load 40001,57P,08,40003,lost >"$DIR/check"
round_is "$(cat "$DIR/check")" $?
"$BUILD/cairnd" start --store "$DIR/unused" --zone 'a b' 2>"$DIR/said"
check 'an invalid zone name' '2 1' "$? $(grep -c 'a zone name has' "$DIR/said")"
end_rounds
