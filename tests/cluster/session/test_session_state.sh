#!/bin/sh
# Tests session state. Temporary objects are invisible to other sessions, and notification channels
# work across nodes. A listener misses no notification while it is connected, and gets an error if
# its node was disconnected from the cluster.
. "$(dirname "$0")/../support/common.sh"
start_cluster "$1"

# Opens a persistent session. `say FD TEXT` sends a statement and prints psql's new output.
open_session() { # FD NODE
    mkfifo "$DIR/in"
    : >"$DIR/out$1"
    psql -X -q -A -t "$(node_url "$2")" <"$DIR/in" >>"$DIR/out$1" 2>&1 3>&- 4>&- &
    eval "exec $1>\"\$DIR/in\""
    rm "$DIR/in"
}
say() {
    : >"$DIR/out$1"
    printf '%s\n\\echo .\n' "$2" >&"$1"
    eventually grep -q '^\.$\|connection to server was lost' "$DIR/out$1"
    grep -v '^\.$' "$DIR/out$1"
}
heard() { say "$1" ';' | sed -n 's/.*with payload "\(.*\)" received.*/\1/p' | tr '\n' ' '; }
on() {
    node=$1
    shift
    sql "$(node_url "$node")" "$@" 2>&1
}

on 1 -c 'CREATE TABLE kept (n int)' -c 'INSERT INTO kept VALUES (0)'
open_session 3 1
open_session 4 2
say 3 "CREATE TEMP TABLE t AS SELECT 1 AS a; CREATE TEMP VIEW v AS TABLE kept; LISTEN c;"
say 4 "CREATE TEMP TABLE t AS SELECT 2 AS a; LISTEN c;"
check "each has its own" "1 2" "$(say 3 'TABLE t;') $(say 4 'TABLE t;')"
check "a third has none" "" "$(on 1 -c "SELECT to_regclass('t')")"
check "ANALYZE passes them over" "" "$(on 3 -c ANALYZE)"
check_absent "no dump has them" pg_temp pg_dump "$(node_url 3)"

# Senders on all nodes update the same row, so their notifications must arrive in that order.
for _ in $(seq 20); do
    echo "WITH u AS (UPDATE kept SET n = n + 1 RETURNING n) SELECT pg_notify('c', n::text) FROM u;"
done >"$DIR/send"
senders=
for node in 1 2 3; do
    on "$node" -f "$DIR/send" >/dev/null &
    senders="$senders $!"
done
for sender in $senders; do wait "$sender"; done
check "in order at node 1" "$(seq 60 | tr '\n' ' ')" "$(heard 3)"
check "in order at node 2" "$(seq 60 | tr '\n' ' ')" "$(heard 4)"

# Independent transactions arrive in one order too.
senders=
for node in 1 2 3; do
    seq 200 | sed "s/.*/NOTIFY c, '$node-&';/" | on "$node" &
    senders="$senders $!"
done
for sender in $senders; do wait "$sender"; done
first=$(heard 3)
check "both listeners have one order" "600 $first" "$(echo "$first" | wc -w) $(heard 4)"

kill_node 1
exec 3>&-
on 3 -c "NOTIFY c, 'without 1'"
check "a listener outlives another node" "without 1 " "$(heard 4)"
start_node 1
wait_healthy
on 1 -c "NOTIFY c, 'from 1 again'"
check "a restarted node finds it" "from 1 again " "$(heard 4)"

printf '\\q\n' >&4
open_session 3 3
say 3 "CREATE TEMP TABLE kept AS SELECT 3 AS n;"
open_session 4 3
say 4 "LISTEN c;"
pause_node 3
on 1 -c "NOTIFY c, 'missed'"
kill -CONT "$(node_pid 3)"
wait_healthy
check "who may have missed one is told" 1 "$(say 4 'SELECT 1;' | grep -c 'missed a notification')"
check "temporary tables outlast a pause" "3 60" "$(say 3 'TABLE kept;') $(on 1 -c 'TABLE kept')"
exec 3>&- 4>&-
end_rounds
