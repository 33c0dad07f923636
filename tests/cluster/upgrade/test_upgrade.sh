#!/bin/sh
# A cluster keeps the previous cluster version, even as it grows, until the upgrade is finalized. A new
# cluster starts finalized. upgrade.sh tests upgrades with a real older binary.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/stores.sh"
level() { sql "$(node_url "$1")" -c "SELECT cairn_upgrade_check() ->> 'level'"; }

NODES=1 start_cluster "$1"
program=$(level 1)
check 'a new cluster' "0 the upgrade is finalized at cluster version $program" "$(ctl upgrade check)"
stop_cluster

unpack_store e4ac450
NODES=1 start_cluster "$1"
previous=$((program - 1))
check 'an old store gets the previous version' "$previous 1" "$(level 1) $(grep -c event=store_upgraded "$(node_store 1).log")"
for n in 2 3; do
    machine $n
    start_node $n
    eventually sql "$(node_url $n)" -c 'SELECT 1'
done
check 'nodes that join take its level' "$previous" "$(level 3)"
check 'a dry run' '0 dry run' "$(ctl upgrade finalize --dry-run | cut -d : -f 1)"
eventually status status
stop_node 3
is_held_up() { [ "$(ctl upgrade check)" = '6 the upgrade cannot be finalized while node 3 is down' ]; }
eventually is_held_up
check 'a node is down' '5 Start the node, or remove it with: cairnctl node replace 3' "$(ctl upgrade finalize)"
check 'as JSON' 1 "$(status upgrade finalize --json 2>/dev/null | grep -c '^{"error":.*"sqlstate":"55000"}$')"
check 'waiting ends' 6 "$(ctl upgrade check --wait --timeout 0.3 | cut -c 1)"
check 'nothing has changed' "$previous" "$(level 1)"
start_node 3
eventually status upgrade check --wait
check 'finalised' "0 the upgrade is finalized at cluster version $program" "$(ctl upgrade finalize --wait)"
check 'on every node' "$program $program $program" "$(level 1) $(level 2) $(level 3)"
check 'twice' false "$(sql "$(node_url 2)" -c "SELECT cairn_upgrade_finalize() ->> 'changed'")"
stop_node 2
start_node 2
eventually level 2
check 'after a restart' "$program" "$(sql "$(node_url 2)" -c "SELECT cairn_status() ->> 'level'")"
end_rounds
