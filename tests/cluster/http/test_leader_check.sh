#!/bin/sh
# In a cluster of five nodes, /leader passes only on the node that leads the database's one tablet.
# Two nodes have no replica of it, and must learn of a new leader without sending it any request.
. "$(dirname "$0")/../support/common.sh"
export FIXED_LEADERS=1
NODES=5 start_cluster "$1"
sql "$(node_url 1)" -c 'CREATE TABLE t (id int PRIMARY KEY) WITH (tablets = 1)' || exit 1
# Succeeds if exactly the leader passes, among the nodes that are running.
only_leader_passes() {
    passing=$(for n in 1 2 3 4 5; do
        curl -sf --noproxy '*' -o /dev/null "http://$(node_http $n)/leader?cairn" && echo $n
    done)
    [ -n "$passing" ] && [ "$passing" = "$(leader_of t)" ]
}
eventually only_leader_passes
round_is 'only the leader passes' $?
first=$(leader_of t)
stop_node "$first"
eventually only_leader_passes
round_is 'only the new leader passes' $?
end_rounds
