#!/bin/sh
# A server must survive malformed statements and messages (hostile.c), a second server on a store
# that is in use, and the store of another cluster. Each case must produce a clear error. Afterwards
# all nodes must be available and have the same rows.
. "$(dirname "$0")/../support/common.sh"

same_rows() { # NAME
    for n in 1 2 3; do
        check "$1, rows of node $n" "100|5050" \
            "$(sql "$(node_url "$n")" -c 'SELECT count(*), sum(id) FROM keep' 2>&1)"
    done
}
port_of() { node_url "$1" | sed 's#.*:\([0-9]*\)/.*#\1#'; }
# use_store N STORE makes node N use STORE from its next start on.
use_store() { sed -i "s#^\(node $1 .*store=\).*#\1$2#" "$DIR/demo.log"; }
# Starts node N, which must exit by itself, and prints the part of its log that matches WANTED.
refusal() { # N WANTED
    start_node "$1"
    wait "$!"
    echo "exit $?: $(grep -o "$2" "$(node_store "$1").log" | tail -n 1)"
}

# Create a store that belongs to another cluster with the same addresses.
start_cluster "$1"
stop_cluster
mv "$DIR/nodes" "$DIR/foreign"
start_cluster "$1"
sql "$(node_url 1)" -c 'CREATE TABLE keep (id int PRIMARY KEY)' \
    -c 'INSERT INTO keep SELECT generate_series(1, 100)' || exit 1

"$1/tests/cluster/hostile" "$(port_of 1)" "$(port_of 2)" "$(port_of 3)" >"$DIR/hostile" 2>&1
cat "$DIR/hostile"
line=$(tail -n 1 "$DIR/hostile")
passed=$((passed + ${line%% passed*}))
failed=$((failed + $(echo "$line" | sed 's/.*passed, \([0-9]*\) failed.*/\1/')))

check 'a join of 500' 1 \
    "$(sql "$(node_url 1)" -c "SELECT 1 FROM $(seq -f '(SELECT 1) t%g' -s , 500)" 2>&1)"
own=$(node_store 3)
stop_node 3
use_store 3 "$DIR/foreign/n3"
# A secure node cannot authenticate the nodes of another cluster, so it would keep waiting for its own.
check 'store of another cluster' 'exit 1: belongs to cluster' "$(INSECURE=1 refusal 3 'belongs to cluster')"
use_store 3 "$(node_store 2)"
check 'store that is served' 'exit 1: is in use by another server' \
    "$(refusal 3 'is in use by another server')"
use_store 3 "$own"
start_node 3
wait_healthy || failed=$((failed + 1))
same_rows 'after refusals'
end_rounds
