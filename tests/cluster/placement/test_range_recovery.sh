#!/bin/sh
# Group 4 loses all its replicas after it has given tablets away and received others. The recovery
# must keep the former, and leave the latter empty but usable, also after a restart of all nodes.
. "$(dirname "$0")/../support/common.sh"
# The system group grows onto the nodes that are ready first. If node 7 is not among them, it holds
# no replica and stops voting. The scenario needs its vote, so such a cluster is created again.
system_group_grows() { grep -ah 'moving group 1 to node' "$DIR"/nodes/*.log; }
for attempt_number in $(seq 10); do
    NODES=7 SETTINGS='rebalance_delay = -1' start_cluster "$1"
    eventually system_group_grows
    grep -qE '(node|and) 7' "$DIR/said" && break
    record_retry "cluster $attempt_number has no replica on node 7"
    stop_cluster
    rm -r "$DIR/nodes"
done
BACKUP=$DIR/backup
URL=$(node_url 1)
survives() { status status | grep -q "^ *1 .*| 1 2 3 [0-9] 7 *| ok"; }
plan_of() { status group recover "$@" | sed -n 's/.*--confirm \([0-9a-f]*\).*/\1/p'; }
count() { eventually sql "$1" -c "SELECT count(*) FROM $2"; cat "$DIR/said"; }
names_tables() { status status | grep -A 1 '^group 4 is unavailable' | grep 'tables: cairn.public.arrived$'; }

q 'CREATE TABLE arrived (k int PRIMARY KEY); INSERT INTO arrived SELECT generate_series(1, 300);
   CREATE TABLE departed (k int PRIMARY KEY) WITH (tablets = 3); INSERT INTO departed TABLE arrived'
eventually survives
eventually status status
for call in "move('departed', '{}', 2)" "move('arrived', '{}', 2)" "split('arrived', '{201}')" "move('arrived', '{201}', 4)"; do
    eventually q "SELECT cairn_tablet_$call"
done
ends 0 'whole as of' backup create "$BACKUP" --pace 100

for node in 4 5 6; do kill_node $node; done
eventually names_tables
eventually status group recover
ends 0 'not backed up: cairn.public.arrived' backup create "$DIR/partial" --pace 100 --allow-partial
ends 0 'every group has a quorum' group recover --empty --confirm "$(plan_of --empty)" --wait
check 'the surviving rows' '200 300' "$(count "$URL" arrived) $(count "$URL" departed)"
ends 0 ' 100 changed rows' backup create "$BACKUP" --pace 100
check_silent 'a write to the lost tablet' q 'INSERT INTO arrived VALUES (250)'

for node in 1 2 3 7; do kill_node $node; done
for node in 1 2 3 4 5 6 7; do start_node $node; done
eventually status status
check 'the rows after a restart' '201 300' "$(count "$(node_url 5)" arrived) $(count "$(node_url 5)" departed)"
eventually q "SELECT cairn_tablet_move('arrived', '{201}', 2)"
check 'the rows after another move' 201 "$(count "$URL" arrived)"
check_silent 'TRUNCATE and DROP' q 'TRUNCATE arrived; DROP TABLE departed'
end_rounds
