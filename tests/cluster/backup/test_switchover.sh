#!/bin/sh
# A standby of three nodes answers queries, and then exchanges roles with its single-node primary
# under writes. No acknowledged write is lost and no sequence value repeats, also if the command is
# interrupted or the standby is delayed. ROUNDS sets the number of further switchovers there and back.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/standby.sh"
: "${OPTIMIZATIONS:=backup_round_ms=200}"
use_ram_disk
export FIXED_LEADERS=1
start_cluster "$1"
start_site 4
state_of() { sql "$(node_url "$1")" -v VERBOSITY=sqlstate -c "$2" 2>&1; }
# switch NEW OLD STATUS TEXT [OPTION...]
switch() {
    new=$1 old=$2 outcome=$3 words=$4
    shift 4
    at "$new" "$outcome" "$words" standby promote --from "$(node_http "$old")" "$@"
}
# Prints the port of the cluster that libpq chooses.
chosen() {
    sql "host=127.0.0.1,127.0.0.1 port=$(free_port 4),$PORT user=cairn dbname=cairn target_session_attrs=$1" -c '\echo :PORT'
}

on 4 "CREATE TABLE ticks (at timestamptz); INSERT INTO ticks VALUES (now()); CREATE SEQUENCE s;
    CREATE TABLE acked (id bigint PRIMARY KEY) WITH (tablets = 2);
    CREATE TABLE items (id int PRIMARY KEY, n int) WITH (tablets = 3); CREATE INDEX ON items (n);
    INSERT INTO items SELECT i, i FROM generate_series(1, 1000) i"
at 4 0 'with-indexes=on' backup schedule "$DIR/east" --continuous --with-indexes --pace 100 --wait
switch 1 4 5 'not a standby of the cluster at --from'
at 1 0 'applied up to' standby follow "$DIR/east" --wait
at 1 0 'with-indexes=on' backup schedule "$DIR/west" --continuous --with-indexes --pace 100

# ---- queries and reports ----
for node in 1 2 3; do
    check "node $node reads" 't|t|500500|7' "$(on $node "SELECT pg_is_in_recovery(), pg_last_xact_replay_timestamp() IS NOT NULL,
        (SELECT sum(n) FROM items), (SELECT id FROM items WHERE n = 7)")"
    check "node $node refuses a write" 'ERROR:  25006' "$(state_of $node 'DELETE FROM items')"
done
check 'SERIALIZABLE' 'ERROR:  0A000' "$(state_of 2 'BEGIN ISOLATION LEVEL SERIALIZABLE; TABLE items')"
check 'libpq chooses by role' "$(free_port 4) $PORT" "$(chosen read-write) $(chosen standby)"
at 2 0 "source      $DIR/east" standby status
at 2 0 '"role":"standby","generation":1' standby status --json
at 2 0 "the cluster is a standby of $DIR/east" status --wait
at 2 5 'this cluster is a standby' standby demote
check 'the metrics' 'cairn_cluster_role 1 cairn_standby_failing 0' \
    "$(curl -s "http://$(node_http 2)/metrics" | grep -E '^cairn_(cluster_role|standby_failing)' | xargs)"
feed 8 sql "$(node_url 3)" >"$DIR/session" 2>&1
echo "BEGIN ISOLATION LEVEL REPEATABLE READ; DECLARE c CURSOR FOR SELECT n FROM items ORDER BY id; FETCH c;" >&8
eventually test -s "$DIR/session"
on 4 'UPDATE items SET n = -n'
await_applied 2 4
printf '%s\n' "FETCH c; SELECT sum(n) FROM items; COMMIT; SELECT sum(n) FROM items;" '\echo read' >&8
eventually grep -qx read "$DIR/session"
check 'a snapshot stays while files are applied' '1 2 500500 -500500 read' "$(xargs <"$DIR/session")"

# ---- switchovers that do not take place ----
at 1 0 'following' standby follow "$DIR/east" --delay 1h
switch 1 4 5 "the standby's delay of 3600 s"
check 'the delay stays' 3600 "$(on 2 'SELECT delay_seconds FROM cairn_stat_standby')"
at 4 0 'none' backup unschedule
eventually holds 4 "SELECT count(*) = 0 FROM pg_stat_activity WHERE query = 'CALL cairn_backup()'"
switch 1 4 6 'the standby does not advance' --timeout 1 --accept-loss
check 'the primary after the undo' f "$(on 4 'SELECT pg_is_in_recovery()')"
at 4 0 'with-indexes=on' backup schedule "$DIR/east" --continuous --with-indexes --pace 100

# ---- switchovers under writes ----
for _ in $(seq 10); do
    printf '%s\n' "INSERT INTO acked VALUES (nextval('s')) RETURNING id;" 'DO $$BEGIN PERFORM pg_sleep(0.03); END$$;'
done >"$DIR/writes"
writers=
for node in 2 4; do
    while [ ! -e "$DIR/stop" ] && [ -d "$DIR" ]; do
        psql -XqAt -v VERBOSITY=sqlstate "$(node_url $node)" -f "$DIR/writes" >>"$DIR/acked.$node" 2>>"$DIR/errors"
    done 8>&- &
    writers="$writers $!"
done
has_more() { [ "$(wc -l <"$DIR/acked.$1")" -gt "$2" ]; }
await_write() { eventually has_more "$1" "$(wc -l <"$DIR/acked.$1")"; }
eventually test -s "$DIR/acked.4"

switch 1 4 0 'the old primary now follows the new one' --accept-loss
switch 1 4 0 'already taken place'
await_write 2
printf '%s\n' 'INSERT INTO acked VALUES (0) RETURNING id;' '\echo wrote' >&8
exec 8>&-
eventually grep -qxE 'wrote|.*ERROR.*' "$DIR/session"
check 'an open session can write after the promotion' '0 wrote' "$(tail -n 2 "$DIR/session" | xargs)"
check 'libpq follows the switchover' "$PORT $(free_port 4)" "$(chosen read-write) $(chosen standby)"

# This is the state that a command leaves if it ends between the handover and the promotion.
await_applied 4 1
on 1 "CALL cairn_set_role('demoted')"
on 1 "CALL cairn_set_role('handed over', '$(on 1 "SELECT cairn_status() #>> '{standby,final_ts}'")',
    '$(on 4 "SELECT cairn_status() ->> 'cluster'")')"
at 1 5 'a standby may have been promoted' standby cancel
switch 4 1 0 '"role":"primary","generation":3' --json
await_write 4
for _ in $(seq "${ROUNDS:-0}"); do
    switch 1 4 0 'the old primary now follows the new one'
    await_write 2
    switch 4 1 0 'the old primary now follows the new one'
    await_write 4
done
touch "$DIR/stop"
# shellcheck disable=SC2086
wait $writers
await_applied 2 4
sort -n "$DIR/acked.2" "$DIR/acked.4" >"$DIR/acked"
check 'no sequence value repeats' '0 0' "$(uniq -d "$DIR/acked" | wc -l) $(grep -c 23505 "$DIR/errors")"
for node in 4 2; do
    on $node 'TABLE acked' >"$DIR/present"
    check "node $node has all $(wc -l <"$DIR/acked") acknowledged writes" 0 "$(grep -cvxFf "$DIR/present" "$DIR/acked")"
done
echo "$(wc -l <"$DIR/acked") writes were acknowledged"

# ---- the new primary is lost before its archive has the last writes of the old one ----
count_files() { find "$DIR/west" -name '*.backup' | wc -l; }
has_files() { [ "$(count_files)" -ge "$1" ]; }
eventually has_files $(($(count_files) + 2))
at 1 0 'none' backup unschedule
eventually holds 1 "SELECT count(*) = 1 FROM pg_stat_activity WHERE query = 'CALL cairn_backup()'" # The follower remains.
on 4 'INSERT INTO acked VALUES (-2)'
switch 1 4 0 'promoted the standby'
at 4 0 'following' standby follow "$DIR/west"
eventually holds 4 "SELECT progress = 'waiting for the new primary''s archive' FROM cairn_stat_standby"
at 4 5 'has stopped archiving there' standby promote
at 4 0 'promoted to generation' standby promote --now
check 'the old primary has kept them' 1 "$(on 4 'SELECT count(*) FROM acked WHERE id = -2')"
end_rounds
