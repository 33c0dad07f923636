#!/bin/sh
# A client that reads short key ranges of a sharded table attracts the table's leaders, although
# the scans run in fragments on the leaders' nodes.
. "$(dirname "$0")/../support/common.sh"
# The lower threshold lets the test pass on a slow machine.
OPTIMIZATIONS=${OPTIMIZATIONS:-normal},leader_follow_requests=10
start_cluster "$1"
sql "$(node_url 1)" -c 'CREATE TABLE ranges (id int PRIMARY KEY, k int) WITH (tablets = 6)' \
    -c 'INSERT INTO ranges SELECT g, g FROM generate_series(1, 20000) g' >/dev/null
gateway=$(($(leader_of ranges) % 3 + 1))
echo 'SELECT sum(k) FROM ranges WHERE id BETWEEN 100 AND 1100' >"$DIR/range.sql"
pgbench -n -f "$DIR/range.sql" -R 100 -T 120 "$(node_url $gateway)" >"$DIR/client.log" 2>&1 &
client=$!
leads() { [ "$(leader_of ranges)" = "$gateway" ]; }
eventually leads
kill $client
round_is 'the client was still running when the leader had followed it' $?
end_rounds
