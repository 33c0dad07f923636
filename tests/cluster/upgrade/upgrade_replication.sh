#!/bin/sh
# upgrade_replication.sh NEW OLD takes slots and a subscription of the previous release through a
# rolling upgrade, a downgrade and the finalization. Rows flow from PostgreSQL through Cairn back to
# PostgreSQL, while other clients write through every node. Each change must arrive exactly once.
[ $# -eq 2 ] || { echo "usage: $0 NEW_BUILD_DIR OLD_BUILD_DIR" >&2; exit 2; }
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/postgres_source.sh"
new=$1 old=$2
use_ram_disk
start_cluster "$old"
HOME=/nonexistent start_postgres 'fsync = off' 'wal_retrieve_retry_interval = 200ms'
export BUILD="$new" PGOPTIONS='-c client_min_messages=error'
CAIRN=$(node_url 1) SINK=${SOURCE%/*}/sink
on() { sql_across_elections "$1" -c "$2" || exit 1; }
shows() { [ "$(sql "$1" -c "$2")" = "$3" ]; }

on "$SOURCE" 'CREATE DATABASE sink'
for url in "$SOURCE" "$CAIRN" "$SINK"; do
    on "$url" 'CREATE TABLE log (writer int, xid bigint); CREATE TABLE doc (writer int PRIMARY KEY, n int, body text);
        CREATE PUBLICATION feed FOR ALL TABLES'
done
BODY="(SELECT string_agg(md5(i::text), '') FROM generate_series(1, 200) i)"
on "$CAIRN" 'ALTER TABLE doc SET (tablets = 3)'
on "$CAIRN" "CREATE TABLESPACE side LOCATION ''"
on "$CAIRN" 'ALTER TABLE log SET TABLESPACE side'
on "$SOURCE" "INSERT INTO doc VALUES (0, 0, $BODY)"
on "$CAIRN" "INSERT INTO doc SELECT generate_series(1, 3), 0, $BODY"
on "$CAIRN" "SELECT FROM pg_create_logical_replication_slot('unread', 'test_decoding')"
on "$CAIRN" "CREATE ROLE reader LOGIN REPLICATION PASSWORD 'secret' IN ROLE pg_read_all_data"
on "$CAIRN" "CREATE SUBSCRIPTION inward CONNECTION '$SOURCE' PUBLICATION feed"
on "$SINK" "CREATE SUBSCRIPTION outward CONNECTION
    'postgresql://reader:secret@127.0.0.1:$PORT,127.0.0.1:$((PORT + 1)),127.0.0.1:$((PORT + 2))/cairn' PUBLICATION feed"

write() { # WRITER URL
    while [ -e "$DIR/writing" ]; do
        for _ in $(seq 10); do
            echo "INSERT INTO log VALUES ($1, txid_current()); UPDATE doc SET n = n + 1 WHERE writer = $1; SELECT pg_sleep(0.05);"
        done | sql "$2" >/dev/null 2>&1 || sleep 0.2
    done
}
touch "$DIR/writing"
write 0 "$SOURCE" &
writers=$!
for n in 1 2 3; do
    write $n "$(node_url $n)" &
    writers="$writers $!"
done
await_flow() {
    for url in "$SOURCE" "$CAIRN"; do
        eventually sql "$url" -c "SELECT string_agg(format('writer = %s AND n > %s', writer, n), ' OR ') FROM doc"
        later=$(cat "$DIR/said")
        eventually shows "$SINK" "SELECT count(*) FROM doc WHERE $later" "$(echo "$later" | grep -o writer | wc -l)"
    done
}
switch_to() { # BUILD_DIR NODE
    stop_node "$2"
    BUILD=$1 start_node "$2"
    eventually sql "$(node_url "$2")" -c 'SELECT 1'
    eventually status status
    await_flow
}

await_flow
switch_to "$new" 1
on "$CAIRN" "SELECT FROM pg_create_logical_replication_slot('mixed', 'test_decoding')"
switch_to "$new" 2
switch_to "$old" 1
check 'an old node reads a slot of a new node' t "$(on "$CAIRN" "SELECT count(*) > 0 FROM pg_logical_slot_get_changes('mixed', NULL, NULL)")"
switch_to "$new" 3
switch_to "$new" 1
on "$CAIRN" 'ALTER TABLE log ADD CONSTRAINT obstacle CHECK (writer > 0) NOT VALID'
is_named() { status status | grep '"inward" .* is failing with SQLSTATE 23514'; }
eventually is_named
eventually status upgrade finalize
on "$CAIRN" 'ALTER TABLE log DROP CONSTRAINT obstacle'
await_flow
eventually grep -aq 'event=journal_group_retired .*database=0' "$DIR"/nodes/*.log
on "$CAIRN" "SELECT FROM pg_create_logical_replication_slot('finalized', 'test_decoding')"
kill_node 2
wait "$(node_pid 2)" 2>/dev/null
start_node 2
await_flow
rm "$DIR/writing"
for pid in $writers; do wait "$pid"; done

SUMMARY="SELECT writer, n, md5(body), count(*), sum(xid) FROM doc JOIN log USING (writer) GROUP BY 1 ORDER BY 1"
eventually shows "$CAIRN" "$SUMMARY LIMIT 1" "$(on "$SOURCE" "$SUMMARY")"
eventually shows "$SINK" "$SUMMARY" "$(on "$CAIRN" "$SUMMARY")"
check 'the unread slot has every insert, at its own position' "$(on "$CAIRN" 'SELECT count(*), count(*) FROM log')" \
    "$(on "$CAIRN" "SELECT count(*), count(DISTINCT lsn) FROM pg_logical_slot_get_changes('unread', NULL, NULL) WHERE data ~ '^table public.log'")"
check 'no slot is lost' 4 "$(on "$CAIRN" "SELECT count(*) FROM pg_replication_slots WHERE wal_status = 'reserved' AND slot_name !~ '^pg_'")"
end_rounds
