#!/bin/sh
# A node whose --join names a cluster other than that of its store refuses to start. Normal restarts go on working.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/secure.sh"
ALL=$(rpc_of 1),$(rpc_of 2),$(rpc_of 3)
REMEDY='move this store away and start with an empty directory'
refused() { # WHAT TEXT N OPTION...
    what=$1 text=$2
    shift 2
    node_up "$@"
    said "$1" '^cairnd:\|^ready'
    if grep -q '^ready' "$DIR/n$1.log"; then node_down "$1"; fi
    wait "$(cat "$DIR/n$1.pid")"
    check "$what: exit status" 1 $?
    has "$what" "$text" "$(cat "$DIR/n$1.log")"
    has "$what: remedy" "$REMEDY" "$(cat "$DIR/n$1.log")"
}

# Two secure machines have each been started once without --join.
for n in 1 2; do node_up $n; done
for n in 1 2; do said $n '^ready'; done
node_down 1
"$BUILD/cairnctl" token first >"$DIR/token"
refused 'another secure cluster' 'has the certificate of another cluster' 1 --join "$ALL" --token-file "$DIR/token"
node_down 2
refused 'no listed node is up' 'which it formed when it ran alone' 1 --join "$ALL" --token-file "$DIR/token"
rm -r "$DIR/n1" "$DIR/n2"

# A single node keeps its data and is joined by empty nodes that have the same list.
node_up 1 --insecure
said 1 '^ready'
ask 1 'CREATE TABLE kept AS SELECT 7 AS k'
node_down 1
for n in 2 3 1; do node_up $n --insecure --join "$ALL"; done
said 3 '^ready'
eventually ask 3 'SELECT k FROM kept'
check 'a single node grows' 7 "$(cat "$DIR/said")"

node_up 4 --insecure
said 4 '^ready'
node_down 3
refused 'a member of a cluster that has changed' "node at $(rpc_of 4) belongs to cluster" 3 --insecure --join "$(rpc_of 4)"
node_down 4
for list in "$ALL,$(rpc_of 4)" "$(rpc_of 4)"; do
    node_up 3 --insecure --join "$list"
    said 3 '^ready'
    node_down 3
done
has 'an unknown address that does not answer' join_list_unconfirmed "$(cat "$DIR/n3.log")"
end_rounds
