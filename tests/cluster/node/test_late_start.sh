#!/bin/sh
# After a full shutdown, the nodes restart with a long delay between them. The first node must
# report that it is waiting for a quorum, and must keep waiting.
. "$(dirname "$0")/../support/common.sh"
start_cluster "$1"
sql "$(node_url 1)" -c 'CREATE TABLE t (a int)' -c 'INSERT INTO t VALUES (1)' || exit 1
for n in 1 2 3; do stop_node $n; done
start_node 3
sleep 13 # This is longer than any request waits for a leader.
eventually grep 'event=start_waits' "$(node_store 3).log"
check 'it waits' 1 "$(grep -c 'event=start_waits' "$(node_store 3).log")"
check 'and says for what' 1 "$(status status 2>&1 | grep -c 'no majority: this node reaches 1 of 3 nodes')"
start_node 1
served_by() {
    i=0
    until [ "$(sql "$(node_url "$1")" -c 'SELECT a FROM t' 2>/dev/null)" = 1 ] || [ "$i" -gt 300 ]; do
        i=$((i + 1))
        sleep 0.1
    done
    sql "$(node_url "$1")" -c 'SELECT a FROM t' 2>&1
}
check 'two are enough' 1 "$(served_by 3)"
start_node 2
wait_healthy || failed=$((failed + 1))
check 'all of them' 1 "$(served_by 2)"
end_rounds
