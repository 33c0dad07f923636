#!/bin/sh
# Restarts each node in turn with SIGTERM while clients write, as a rolling upgrade does. The only
# errors allowed are admin_shutdown (57P01), serialization_failure (40001) and a refused connection.
# No write may be lost, and every request must get a response.
. "$(dirname "$0")/../support/common.sh"
ROUNDS=${ROUNDS:-1}
start_cluster "$1"
make_tables
for round in $(seq "$ROUNDS"); do
    start_load
    worst=0
    rc=0
    for n in 1 2 3; do
        begun=$(date +%s%N)
        next_write "$begun" >/dev/null || rc=1
        stop_node "$n"
        ms=$(next_write "$(date +%s%N)") || rc=1
        [ "${ms:-0}" -gt "$worst" ] && worst=$ms
        start_node "$n"
        wait_healthy || rc=1
    done
    stop_load && check_load 40001,57P01 >"$DIR/check" && [ $rc -eq 0 ]
    round_is "round $round: three restarts, writes at most $worst ms late; $(cat "$DIR/check")" $?
done
end_rounds
