#!/bin/sh
# Changes the membership while clients write. One node grows to three, one is drained, one returns
# with an empty disk, a fourth takes over the replicas of a decommissioned node, and one is declared
# dead and returns. In the end none of the original nodes remains, and no acknowledged write is
# lost.
. "$(dirname "$0")/../support/common.sh"
SETTINGS='rebalance_delay = -1' NODES=1 start_cluster "$1"
make_tables

serves() { eventually sql "$(node_url "$1")" -c 'SELECT 1'; }
lie_on() { [ "$(status tablet ls --plain | cut -f 6 | sort -u)" = "$1" ]; }

check 'the only node stays' '5 First start another node with --join, or recommission one that is leaving.' \
    "$(ctl node decommission 1)"
start_load
for n in 2 3; do
    machine $n
    start_node $n
    serves $n
    [ $n = 3 ] && break
    kill_node 2
    eventually lie_on 1
    eventually sql "$(node_url 1)" -c 'CREATE TABLE IF NOT EXISTS beside_a_dead_spare ()'
    start_node 2
done
eventually lie_on '1 2 3'
stop_load
URLS=$URLS,$(node_url 2),$(node_url 3)
start_load
eventually status status
check 'no such node' '5 cairnctl: node 9 does not exist' "$(ctl node drain 9)"
check 'a node that is up' '5 Only a dead node can be replaced. Decommission this node instead.' "$(ctl node replace 2)"
check 'three stay three' 5 "$(ctl node decommission 2 | cut -c 1)"
check 'a dry run' '0 dry run' "$(ctl node drain 1 --dry-run | cut -d : -f 1)"
check 'does nothing' true "$(sql "$(node_url 3)" -c "SELECT cairn_node_drain(1, true) ->> 'changed'")"
check 'drained' '0 node 1 leads nothing and may be stopped' "$(ctl node drain 1 --wait)"
check 'not two of three' 5 "$(ctl node drain 2 | cut -c 1)"
check 'taken back' '0 node 1 remains in the cluster and can lead groups' "$(ctl node recommission 1)"

stop_node 3
rm -rf "$(node_store 3)"
start_node 3
serves 3
check 'an empty disk' '0 node 3 has left the cluster' "$(ctl node replace 3 --wait)"
eventually lie_on '1 2 4'

machine 4
start_node 4
serves 4
# Node 4 has no replica of this table.
eventually sql "$(node_url 4)" -c "SELECT 1 / pg_relation_size('acked')"
eventually sql "$(node_url 4)" -c 'CREATE INDEX ON acked (writer)'
check 'decommissioned' '0 node 1 has left the cluster' "$(ctl node decommission 1 --wait)"
eventually lie_on '2 4 5'
eventually grep -q left_cluster "$(node_store 1).log"
stop_node 1 2>/dev/null
start_node 1
wait "$(node_pid 1)"
check 'its store stays out' '3 1' "$? $(grep -c 'node 1, which has left' "$(node_store 1).log")"

rm -rf "$(node_store 1)"
start_node 1
serves 1
echo 'node_dead_timeout = 3000' >>"$DIR/settings"
kill_node 2
kill -HUP "$(node_pid 1)" "$(node_pid 3)" "$(node_pid 4)"
eventually lie_on '4 5 6'
start_node 2
serves 2
check 'a node without copies' '0 node 2 has left the cluster' "$(ctl node decommission 2 --wait)"
eventually status status
stop_load

for n in 1 3 4; do stop_node $n; done
for n in 1 3 4; do start_node $n; done
eventually status status
URLS=$(node_url 1),$(node_url 3),$(node_url 4)
check_load
round_is 'what clients were told, after a restart of all' $?
end_rounds
