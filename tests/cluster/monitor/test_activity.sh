#!/bin/sh
# Sessions on three nodes can be listed and terminated from a different node.
. "$(dirname "$0")/../support/common.sh"
start_cluster "$1"

until_seen() { # CONDITION: polls pg_stat_activity on node 1 for at most 20 s
    i=0
    until [ "$(sql "$(node_url 1)" -c "SELECT count(*) FROM pg_stat_activity WHERE $1")" = 1 ]; do
        i=$((i + 1))
        [ "$i" -lt 200 ] || { echo "never seen: $1"; return; }
        sleep 0.1
    done
}
sql "$(node_url 1)" -c 'CREATE TABLE t (a int PRIMARY KEY)' -c 'INSERT INTO t VALUES (1)' || exit 1
PGAPPNAME=holder sql "$(node_url 2)" -c 'BEGIN' -c 'UPDATE t SET a = a' -c 'SELECT pg_sleep(1000)' \
    >"$DIR/holder" 2>&1 &
holder=$!
until_seen "application_name = 'holder' AND query ~ 'sleep'"
PGAPPNAME=waiter sql "$(node_url 3)" -c 'UPDATE t SET a = a' >"$DIR/waiter" 2>&1 &
waiter=$!
until_seen "application_name = 'waiter' AND wait_event_type = 'Lock'"
check 'columns' 'cairn|cairn|active|client backend|t|127.0.0.1' "$(sql "$(node_url 1)" -c \
    "SELECT datname, usename, state, backend_type, xact_start <= query_start, client_addr
     FROM pg_stat_activity WHERE application_name = 'holder'")"
check 'pids differ' 3 \
    "$(sql "$(node_url 1)" -c 'SELECT count(DISTINCT pid) FROM pg_stat_activity')"
PGAPPNAME=changer sql "$(node_url 3)" -c 'ALTER TABLE t ADD b int' >"$DIR/changer" 2>&1 &
changer=$!
until_seen "application_name = 'changer' AND wait_event_type = 'Lock' AND wait_event = 'relation'"
check 'table locks' 'changer|AccessExclusiveLock|f|t
holder|RowExclusiveLock|t|f
waiter|RowExclusiveLock|t|f' "$(sql "$(node_url 1)" -c \
    "SELECT application_name, mode, granted, coalesce(waitstart >= query_start, false)
     FROM pg_locks JOIN pg_stat_activity USING (pid)
     WHERE locktype = 'relation' AND relation = 't'::regclass ORDER BY 1, 2")"
check 'cancel the change' t "$(sql "$(node_url 1)" -c \
    "SELECT pg_cancel_backend(pid) FROM pg_locks WHERE NOT granted AND locktype = 'relation'")"
wait "$changer"
check 'who was cancelled' 'ERROR:  canceling statement due to user request' "$(cat "$DIR/changer")"
check 'cancel' t "$(sql "$(node_url 1)" -c \
    "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE application_name = 'waiter'")"
wait "$waiter"
check 'who was cancelled' 'ERROR:  canceling statement due to user request' "$(cat "$DIR/waiter")"
check 'terminate' t "$(sql "$(node_url 1)" -c \
    "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'holder'")"
wait "$holder"
check 'who was ended' 'FATAL:  terminating connection due to administrator command' \
    "$(grep FATAL "$DIR/holder")"
check 'its lock' 1 "$(sql "$(node_url 1)" -c 'UPDATE t SET a = a RETURNING a')"
end_rounds
