#!/bin/sh
# All nodes are paused together for longer than a lease and a request timeout, as on a host that
# swaps. Afterwards an open transaction commits, running statements succeed, and no group holds an
# election.
. "$(dirname "$0")/../support/common.sh"
SETTINGS='rebalance_delay = -1' start_cluster "$1"
sql "$(node_url 1)" -c 'CREATE TABLE t (k int PRIMARY KEY) WITH (tablets = 3)' -c 'CREATE TABLE changed (k int)' || exit 1
wait_healthy || exit 1
elections() { cat "$DIR"/nodes/*.log | grep -c 'event=group_leads'; }
pids="$(node_pid 1) $(node_pid 2) $(node_pid 3)"
before=$(elections)
printf '%s\n' 'SELECT count(*) FROM t \watch 0.001' >"$DIR/watch"
readers=
for n in 1 2 3; do
    psql -XqAt "$(node_url $n)" -f "$DIR/watch" >"$DIR/read$n" 2>>"$DIR/errors" &
    readers="$readers $!"
done
for n in 1 2 3; do eventually test -s "$DIR/read$n"; done
check 'a transaction across the stall' 20 "$(sql "$(node_url 2)" -c BEGIN -c 'INSERT INTO t SELECT generate_series(1, 10)' \
    -c 'ALTER TABLE changed ADD COLUMN v int' -c "\\! kill -STOP $pids; sleep 10.5; kill -CONT $pids" \
    -c 'INSERT INTO t SELECT generate_series(11, 20)' -c COMMIT -c 'SELECT count(*) FROM t' 2>&1)"
for n in 1 2 3; do eventually grep -qx '20\|.*ERROR.*' "$DIR/read$n" "$DIR/errors"; done
# shellcheck disable=SC2086
kill $readers 2>/dev/null
check 'errors of the readers' '' "$(cat "$DIR/errors")"
check 'elections' "$before" "$(elections)"
end_rounds
