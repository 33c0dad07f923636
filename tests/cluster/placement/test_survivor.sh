#!/bin/sh
# Tests recovery from loss of quorum. Two of three nodes are lost under load. The third reports
# them, continues alone on request and keeps its data. The lost nodes can rejoin only with empty
# stores.
. "$(dirname "$0")/../support/common.sh"
start_cluster "$1"
make_tables
recover() {
    start_node 1 --recover "$1"
    wait "$(node_pid 1)"
    ended=$?
}
logged() { grep -c "$2" "$(node_store "$1").log"; }
is_refused() { sql "$(node_url 1)" -c 'TABLE tally' 2>&1 | grep 'no answer from nodes 2, 3'; }

stop_node 1
recover plan
check 'not while others are up' '1 1' "$ended $(logged 1 'node 2 of this cluster is up')"
start_node 1
sql "$(node_url 2)" -c 'CREATE TABLE kept WITH (tablets = 3) AS SELECT generate_series(1, 1000) i'
eventually status status
"$BUILD/cairnctl" backup archive "$DIR/backup" --pace 100 --url "$(node_http 2)" >"$DIR/archive" 2>&1 &
archive=$!
STARTED="$STARTED $archive"
eventually grep 'whole as of' "$DIR/archive"
start_load
next_write "$(date +%s%N)" >/dev/null
# Keep a transaction block open until the file `begun` is removed.
sql "$(node_url 1)" -c BEGIN -c "\\! touch $DIR/begun; while [ -e $DIR/begun ]; do sleep 0.1; done" -c ROLLBACK &
block=$!
eventually test -e "$DIR/begun"
kill_node 2
kill_node 3
kill -KILL "$LOAD_PID"
LOAD_PID=
eventually is_refused
rm "$DIR/begun"
wait "$block"
check 'ROLLBACK needs no majority' 0 $?
stop_node 1

recover yes
check 'not by another word' 1 "$ended"
recover plan
check 'the plan' '0 2' "$ended $(logged 1 '^  node [23] at')"
touch "$(node_store 1)/REMOVED"
recover "$(sed -n 's/.*then run with --recover //p' "$(node_store 1).log")"
check 'carried out' '0 1' "$ended $(logged 1 '^Done')"
check 'a recovered store is not marked for erasure' '' "$(find "$(node_store 1)" -maxdepth 1 -name REMOVED)"
start_node 1
eventually status status
check 'its rows' 500500 "$(sql "$(node_url 1)" -c 'SELECT sum(i) FROM kept')"
sql "$(node_url 1)" -c 'UPDATE tally SET n = 7' -c 'DELETE FROM spread' -c 'DELETE FROM acked'
check 'no lock is left' 0 $?
eventually grep 'waiting for the cluster: .* another cluster' "$DIR/archive"
kill "$archive"
wait "$archive"
check 'an archive does not follow into the new cluster' 1 $?

start_node 2
wait "$(node_pid 2)"
check 'an old store stays out' '1 1' "$? $(logged 2 'belongs to cluster')"
rm -rf "$(node_store 2)"
start_node 2
eventually sql "$(node_url 2)" -c 'SELECT 1'
check 'an empty one joins' 14 "$(sql "$(node_url 2)" -c 'SELECT sum(n) FROM tally')"
end_rounds
