#!/bin/sh
# A transaction locks a row without writing it. The lock survives the death of the row's leader. If
# the session's own node is paused and loses the lock, COMMIT must fail.
. "$(dirname "$0")/../support/common.sh"
export FIXED_LEADERS=1
start_cluster "$1"

sql "$(node_url 1)" -c 'CREATE TABLE job (id int PRIMARY KEY, taken int)' -c 'INSERT INTO job VALUES (1, 0)' || exit 1

# Locks a row, and commits once $DIR/go exists.
take_job() { # NODE
    rm -f "$DIR/locked" "$DIR/go"
    {
        echo "BEGIN; SELECT id FROM job FOR UPDATE; \\! touch $DIR/locked"
        until [ -e "$DIR/go" ]; do sleep 0.05; done
        echo 'COMMIT;'
    } | psql -X -q -A -t -v VERBOSITY=sqlstate "$(node_url "$1")" >"$DIR/taker" 2>&1 &
    taker=$!
    until [ -e "$DIR/locked" ]; do sleep 0.05; done
}

leader=$(leader_of job)
take_job $((leader % 3 + 1))
touch "$DIR/go"
wait "$taker"
check 'a lock that stood' 1 "$(cat "$DIR/taker")"

take_job $((leader % 3 + 1))
pause_node $((leader % 3 + 1))
check 'another takes the job' 1 "$(sql "$(node_url $(((leader + 1) % 3 + 1)))" -c 'UPDATE job SET taken = 1 RETURNING taken')"
kill -CONT "$(node_pid $((leader % 3 + 1)))"
touch "$DIR/go"
wait "$taker"
check 'a lock that was lost' '1 ERROR: 40001' "$(xargs <"$DIR/taker")"

wait_healthy || exit 1
leader=$(leader_of job)
take_job $((leader % 3 + 1))
kill_node "$leader"
check 'the new leader has the lock' '' "$(sql "$(node_url $(((leader + 1) % 3 + 1)))" -c 'SELECT id FROM job FOR UPDATE SKIP LOCKED' 2>&1)"
touch "$DIR/go"
wait "$taker"
check 'a lock that survived its leader' 1 "$(cat "$DIR/taker")"
end_rounds
