#!/bin/sh
# A session keeps an advisory lock until it releases it, even if the node that stores the lock
# fails. The leader of the system group is killed ROUNDS times while a session on another node holds
# a lock. If the session's own node is paused until it is considered dead, another session gets the
# lock, and the first session is ended.
. "$(dirname "$0")/../support/common.sh"
ROUNDS=${ROUNDS:-1}
start_cluster "$1"

# Opens a persistent session. `say N TEXT` sends it a statement and prints the one-line result.
open_session() {
    : >"$DIR/out"
    feed 3 psql -X -q -A -t "$(node_url "$1")" >"$DIR/out" 2>&1
}
close_session() { exec 3>&-; }
say() {
    said=$(($(wc -l <"$DIR/out") + 1))
    echo "$1" >&3
    i=0
    while [ "$(wc -l <"$DIR/out")" -lt "$said" ]; do
        i=$((i + 1))
        [ "$i" -lt 600 ] || return 1
        sleep 0.05
    done
    sed -n "${said}p" "$DIR/out"
}
try() { sql "$(node_url "$1")" -c 'SELECT pg_try_advisory_lock(42)'; }
take() { sql "$(node_url "$1")" -c "SET lock_timeout = '60s'" -c 'SELECT 1 FROM pg_advisory_lock(42)'; }

# Migration tools look at the schema as soon as they have the lock.
is_waiting() { [ "$(sql "$(node_url "$1")" -c "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock'")" != 0 ]; }
for holder in 1 2 3; do
    waiter=$((holder % 3 + 1))
    open_session "$holder"
    say "BEGIN; CREATE VIEW step_$holder AS SELECT 1;
        SELECT 1 FROM pg_advisory_xact_lock_shared(43), pg_advisory_xact_lock(43);" >/dev/null
    sql "$(node_url "$waiter")" >"$DIR/waiter" 2>&1 \
        -c "DO \$\$ BEGIN PERFORM pg_advisory_xact_lock(43); EXECUTE 'TABLE step_$holder'; END \$\$" &
    waiting=$!
    eventually is_waiting "$waiter"
    kept=$(say "COMMIT; SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid();")
    wait "$waiting"
    check "the next holder finds the view of node $holder" 0 "$kept$(cat "$DIR/waiter")"
    close_session
done

# The pause outlasts a renewal, which must not take the constraint's lock for an advisory one.
check 'a transaction keeps its lock beside an exclusion constraint' 1 "$(sql "$(node_url 1)" \
    -c 'CREATE TABLE booking (during int4range, EXCLUDE USING gist (during WITH &&))' \
    -c "DO \$\$BEGIN PERFORM pg_advisory_xact_lock(1); INSERT INTO booking VALUES ('[1,2)'); PERFORM pg_sleep(1.5); END\$\$" \
    -c 'SELECT count(*) FROM booking' 2>&1)"

for round in $(seq "$ROUNDS"); do
    leader=$(catalog_leader)
    mine=$((leader % 3 + 1))
    other=$((mine % 3 + 1))
    open_session "$mine"
    # The new leader must accept that one session holds key 43 in both modes.
    took=$(say 'SELECT 1 FROM pg_advisory_lock(42), pg_advisory_lock_shared(43), pg_advisory_lock(43) x;')
    kill_node "$leader"
    [ "$other" -eq "$leader" ] && other=$((6 - mine - leader))
    tried=$(try "$other")
    again=$(say 'SELECT pg_try_advisory_lock(42);')
    given=$(say 'SELECT pg_advisory_unlock(42) AND pg_advisory_unlock(42);')
    after=$(try "$other")
    close_session
    start_node "$leader"
    wait_healthy
    [ "$took $tried $again $given $after" = "1 f t t t" ]
    round_is "round $round: leader $leader killed; taken, tried, again, given back, tried: $took $tried $again $given $after" $?
done

leader=$(catalog_leader)
mine=$((leader % 3 + 1))
open_session "$mine"
took=$(say 'SELECT 1 FROM pg_advisory_lock(42);')
pause_node "$mine"
tried=$(take "$leader")
kill -CONT "$(node_pid "$mine")"
told=$(say 'SELECT 7;')
[ "$took $tried" = "1 1" ] && [ "$told" = 'FATAL:  terminating connection because an advisory lock was lost' ]
round_is "node $mine paused: taken, taken by another: $took $tried; told: $told" $?
close_session
end_rounds
