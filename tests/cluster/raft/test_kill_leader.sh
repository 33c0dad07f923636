#!/bin/sh
# Kills the table's leader with kill -9, ROUNDS times, while eight clients write through all three
# nodes. Writes must resume, and the killed node must catch up. Every node must return all
# acknowledged rows, and no rows of failed or partial transactions.
#
# The script prints the time from the kill until the first later write succeeds. That time is
# informational. The test only gives up after a minute.
. "$(dirname "$0")/../support/common.sh"
ROUNDS=${ROUNDS:-3}
start_cluster "$1"
make_tables
for round in $(seq "$ROUNDS"); do
    start_load
    next_write "$(date +%s%N)" >/dev/null || exit 1
    sleep 1 # Let the clients write for a second. No check depends on this delay.
    victim=$(leader_of acked)
    kill_node "$victim"
    killed=$(date +%s%N)
    ms=$(next_write "$killed")
    rc=$?
    start_node "$victim"
    wait_healthy && stop_load && check_load 40001,57P,08,40003,lost >"$DIR/check" && [ $rc -eq 0 ]
    round_is "round $round: node $victim killed, next write after ${ms:-?} ms; $(cat "$DIR/check")" $?
done
end_rounds
