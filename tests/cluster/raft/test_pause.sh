#!/bin/sh
# Pauses the table's leader with SIGSTOP for five seconds, as swapping or a VM migration would.
# Another node must take over. The old leader resumes without knowing that it was replaced, and must
# not return wrong results.
. "$(dirname "$0")/../support/common.sh"
ROUNDS=${ROUNDS:-1}
start_cluster "$1"
make_tables
for round in $(seq "$ROUNDS"); do
    start_load
    next_write "$(date +%s%N)" >/dev/null || exit 1
    victim=$(leader_of acked)
    pause_node "$victim"
    stopped=$(date +%s%N)
    ms=$(next_write "$stopped")
    rc=$?
    sleep 5 # The length of the pause is part of the test.
    kill -CONT "$(node_pid "$victim")"
    next_write "$(date +%s%N)" >/dev/null &&
        wait_healthy && stop_load && check_load 40001,57P,08,40003,lost >"$DIR/check" && [ $rc -eq 0 ]
    round_is "round $round: node $victim paused, next write after ${ms:-?} ms; $(cat "$DIR/check")" $?
done
end_rounds
