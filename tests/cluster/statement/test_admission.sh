#!/bin/sh
# Statements that together need more memory than the node has wait in a queue instead of failing.
. "$(dirname "$0")/../support/common.sh"
export NODES=1
export SETTINGS='node_mem_limit = 32MB'
start_cluster "$1"
url=$(node_url 1)
sql "$url" -c 'CREATE TABLE t (id int PRIMARY KEY, h text)' \
    -c 'INSERT INTO t SELECT i, md5(i::text) FROM generate_series(1, 40000) i' || exit 1

# many COUNT STATEMENT: runs it in COUNT sessions at once and prints each answer with its frequency.
many() {
    seq "$1" | xargs -P "$1" -I{} psql -XqAt "$url" -c "$2" 2>&1 | sort | uniq -c | xargs
}
is_in_state() { [ "$(sql "$url" -c "SELECT count(*) FROM pg_stat_activity WHERE $1")" = 1 ]; }
cancel() { sql "$url" -c "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE $1" >/dev/null; }
queued() {
    bash -c 'exec 3<>"/dev/tcp/${0%:*}/${0##*:}"; printf "GET /metrics HTTP/1.0\r\n\r\n" >&3; cat <&3' \
        "$(node_http 1 | sed 's#^http://##')" | sed -n 's/^cairn_sql_statements_queued //p'
}

check "aggregates that cannot spill" "16 40000" "$(many 16 'SELECT count(DISTINCT h) FROM t')"
check "large values" "16 6400000" "$(many 16 'SELECT length(repeat(h, 200000)) FROM t WHERE id = 1')"
check "a sort spills at the node's limit" 1 "$(sql "$url" -c \
    'SELECT count(*) FROM (SELECT repeat(h, 25) FROM t ORDER BY 1 OFFSET 39999) s' 2>&1)"

# One statement holds much memory and keeps running, so the next large one has to wait.
large="SELECT length(repeat(h, 150000)) FROM t WHERE id = 1"
hold="DECLARE v text := (SELECT repeat(h, 100000) FROM t WHERE id = 1); BEGIN"
sql "$url" -c "DO \$\$ $hold PERFORM set_config('application_name', 'holder', false);
    LOOP PERFORM length(v); END LOOP; END \$\$" 2>/dev/null &
holder=$!
eventually is_in_state "application_name = 'holder'"
check "statement_timeout in the queue" "ERROR:  canceling statement due to statement timeout" \
    "$(sql "$url" -c 'SET statement_timeout = 300' -c "$large" 2>&1)"
waits="wait_event_type = 'Admission' AND wait_event = 'Memory'"
sql "$url" -c "$large" >"$DIR/canceled" 2>&1 &
waiter=$!
eventually is_in_state "$waits"
check "the wait is in the metrics" 1 "$(queued)"
check "a point statement passes" 7 "$(sql "$url" -c 'SELECT id FROM t WHERE id = 7')"
cancel "$waits"
wait $waiter
check "a cancel in the queue" "ERROR:  canceling statement due to user request" "$(cat "$DIR/canceled")"
sql "$url" -c "$large" >"$DIR/served" 2>&1 &
waiter=$!
eventually is_in_state "$waits"
cancel "application_name = 'holder'"
wait $holder $waiter
check "the waiter is served afterwards" 4800000 "$(cat "$DIR/served")"

# The statement that has the memory waits for a row lock of the transaction that needs memory.
feed 3 sql "$url" >"$DIR/locker" 2>&1
locker=$!
echo "BEGIN; UPDATE t SET h = h WHERE id = 2; SET application_name = locker;" >&3
eventually is_in_state "application_name = 'locker'"
sql "$url" -c "DO \$\$ $hold UPDATE t SET h = left(v, 3) WHERE id = 2; END \$\$" 3>&- &
blocked=$!
eventually is_in_state "wait_event_type = 'Lock'"
echo "$large; COMMIT;" >&3
exec 3>&-
wait $locker $blocked
check "no deadlock with a row lock" "4800000 c4c" \
    "$(cat "$DIR/locker") $(sql "$url" -c 'SELECT h FROM t WHERE id = 2')"
check "the queue is empty" 0 "$(queued)"
end_rounds
