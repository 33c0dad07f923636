#!/bin/sh
# Kills all nodes at once with kill -9, ROUNDS times, while eight clients write. After each restart,
# every node must return all acknowledged writes and no partial transaction.
. "$(dirname "$0")/../support/common.sh"
ROUNDS=${ROUNDS:-3}
start_cluster "$1"
make_tables
for round in $(seq "$ROUNDS"); do
    start_load
    next_write "$(date +%s%N)" >/dev/null || exit 1
    sleep 1 # Let the clients write for a second. No check depends on this delay.
    kill -KILL "$(node_pid 1)" "$(node_pid 2)" "$(node_pid 3)"
    killed=$(date +%s%N)
    stop_cluster
    start_cluster "$1"
    ms=$(next_write "$killed")
    rc=$?
    stop_load && wait_healthy && check_load 40001,57P,08,40003,lost >"$DIR/check" && [ $rc -eq 0 ]
    round_is "round $round: all killed, next write after ${ms:-?} ms; $(cat "$DIR/check")" $?
done
end_rounds
