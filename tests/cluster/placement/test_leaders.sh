#!/bin/sh
# Clients write through one node, which comes to lead their table, and no statement fails. Then a
# preferred node takes the leadership, and an open transaction keeps its locks. The route /leader
# follows each change.
. "$(dirname "$0")/../support/common.sh"
# The lower threshold lets the test pass on a slow machine.
OPTIMIZATIONS=${OPTIMIZATIONS:-normal},leader_follow_requests=20
SETTINGS='rebalance_delay = 500' start_cluster "$1"
make_tables
leads() { [ "$(leader_of acked)" = "$1" ]; }
http_status() { curl -s --noproxy '*' -o /dev/null -w '%{http_code}' "http://$(node_http "$1")/leader$2"; }
only_passes() {
    for n in 1 2 3; do
        [ "$(http_status $n '?cairn')" = "$([ $n = "$1" ] && echo 200 || echo 503)" ] || return 1
    done
}
was_asked() { grep -aq "event=leader_attracted.*group 2 .*to node $1, which $2" "$DIR"/nodes/n?.log; }

eventually status rebalance status
gateway=$(($(leader_of acked) % 3 + 1))
URLS=$(node_url $gateway) WRITERS=2 start_load
eventually was_asked $gateway 'sends most'
eventually leads $gateway
eventually only_passes $gateway
check 'an encoded, an unknown and a missing name' '200 503 400' \
    "$(http_status $gateway '?%63airn') $(http_status $gateway '?nowhere') $(http_status $gateway '')"
stop_load
check_load none
round_is 'no statement failed while the leader followed the clients' $?

feed 8 sql "$(node_url $gateway)" >"$DIR/output" 2>&1
session=$!
echo "BEGIN; INSERT INTO tally VALUES (9, 9) RETURNING 'locked';" >&8
eventually grep -q locked "$DIR/output"
preferred=$((gateway % 3 + 1))
echo "preferred_leader_node = $preferred" >>"$DIR/settings"
for n in 1 2 3; do kill -HUP "$(node_pid $n)"; done
eventually was_asked $preferred 'is the preferred'
eventually leads $preferred
echo 'COMMIT;' >&8
exec 8>&-
wait $session
round_is 'the open transaction committed' $?
eventually only_passes $preferred
end_rounds
