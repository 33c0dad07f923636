#!/bin/sh
# What an import does to its source: it closes it to every writer, saves late writes, never stands
# in for a standby, ignores the database's settings, and lets the source shut down.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/postgres_source.sh"
NODES=1 start_cluster "$1"
start_postgres 'fsync = off' 'synchronous_commit = local' "wal_sender_timeout = '5s'"
SERVER=$SOURCE SHOP=${SOURCE%/*}/shop
server() { sql "$SERVER" -c "$1" 2>&1; }
old() { sql "$SHOP?user=${2:-keeper}" -c "$1" 2>&1; }
new() { sql "$(node_url 1)" -c "\\c ${2:-first}" -c "$1" 2>&1; }
shows() { [ "$(server "$1")" = "$2" ]; }
set_standbys() {
    server "ALTER SYSTEM SET synchronous_standby_names = '$1'"
    server 'SELECT pg_reload_conf()' >/dev/null
    eventually shows 'SHOW synchronous_standby_names' "$1"
}
server 'CREATE ROLE keeper LOGIN REPLICATION IN ROLE pg_signal_backend; CREATE ROLE web LOGIN'
server 'CREATE DATABASE shop OWNER keeper'
old 'CREATE TABLE orders (id serial PRIMARY KEY); CREATE TABLE notes (id int PRIMARY KEY, t text);
    CREATE TABLE part (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE leaf PARTITION OF part DEFAULT;
    GRANT ALL ON orders, orders_id_seq, part, leaf TO web'
for database in first second; do new "CREATE DATABASE $database" cairn; done
SOURCE="$SHOP?user=keeper"

set_standbys '*'

# ---- a cutover beside a client that reconnects and overrides the read-only setting ----
while [ -d "$DIR" ] && [ ! -e "$DIR/stop" ]; do
    yes 'BEGIN READ WRITE; INSERT INTO orders DEFAULT VALUES; SELECT pg_sleep(0.01); COMMIT;' |
        sql "$SHOP?user=web" -v ON_ERROR_STOP=1 >/dev/null 2>&1
done &
writer=$!
cat >"$DIR/late.sql" <<'END'
BEGIN READ WRITE; ALTER TABLE notes DISABLE TRIGGER USER; INSERT INTO notes VALUES (1, 'it''s');
ALTER TABLE notes ADD n int; UPDATE notes SET n = 2; DELETE FROM notes; TRUNCATE notes; CREATE TABLE added (); COMMIT;
END
imports 3 cairn_late.writes --database first --cutover --max-pause 600 --on-switch "psql -Xq '$SOURCE' -f '$DIR/late.sql'"
touch "$DIR/stop"
server "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'web'" >/dev/null
wait "$writer"
check 'Cairn has every order' "t|$(old 'SELECT sum(id) FROM orders')" "$(new 'SELECT count(*) > 0, sum(id) FROM orders')"
imports 3 'not applied: 4' --database first --cutover
check 'each late write is saved once' "INSERT it's,UPDATE it's 2,DELETE 1,TRUNCATE" "$(new "SELECT string_agg(concat_ws(' ',
    action, old_row->>'id', new_row->>'t', new_row->>'n'), ',' ORDER BY id) FROM cairn_late.writes")"
new 'DELETE FROM cairn_late.writes'
imports 5 'public.added was created' --database first --cutover
old 'BEGIN READ WRITE; DROP TABLE added; COMMIT'
imports 0 'has moved' --database first --cutover
refuses() { check "$1: $2" 1 "$(old "BEGIN READ WRITE; $2; COMMIT" "$1" | grep -c 'move to Cairn')"; }
refuses web 'INSERT INTO part VALUES (1)'
refuses web 'COPY leaf FROM STDIN' </dev/null
refuses keeper 'TRUNCATE orders'
refuses keeper 'UPDATE notes SET n = 1'
refuses postgres 'SET session_replication_role = replica; DELETE FROM orders'
server 'ALTER DATABASE shop RESET default_transaction_read_only'
check 'the source can be reopened' '' "$(old 'INSERT INTO part VALUES (1)' web)"

# ---- a superuser imports the same database, whose owner has chosen awkward settings ----
SOURCE=$SHOP
set_standbys 'a, "b*"'
for setting in role=web statement_timeout=1 idle_session_timeout=1 quote_all_identifiers=on wal_sender_timeout=1; do
    server "ALTER DATABASE shop SET $setting"
done
start_import --database second
await_step ready
check 'the settings have no effect' 'are equal' "$(grep -o 'are equal' "$DIR/said" || cat "$DIR/said")"
check 'the triggers are not copied' 0 "$(new "SELECT count(*) FROM pg_trigger WHERE tgfoid <> 'cairn_import.refuse'::regproc" second)"
mv "$DIR/said" "$DIR/followed" # eventually overwrites the former.
server 'ALTER DATABASE shop RESET ALL'

# ---- the setting for synchronous standbys begins to match the import ----
comes_true() {
    eventually shows "$2" t
    check "$1" t "$(server "$2")"
}
has_note() { [ "$(new "SELECT count(*) FROM notes WHERE id = $1" second)" = 1 ]; }
comes_true 'an import that does not match confirms its position' 'SELECT flush_lsn IS NOT NULL FROM pg_stat_replication'
set_standbys 'ANY 1 (a,"Cairnctl Import")'
comes_true 'one that matches does not' 'SELECT write_lsn IS NOT NULL AND flush_lsn IS NULL FROM pg_stat_replication'
written=$(server 'SELECT pg_current_wal_insert_lsn()')
old 'SET synchronous_commit = on; INSERT INTO notes VALUES (6)' >/dev/null &
waiter=$!
eventually has_note 6
comes_true 'the import receives a commit' "SELECT write_lsn > '$written' FROM pg_stat_replication"
check 'the commit still waits for a standby' t \
    "$(server "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'")"
wait "$waiter"
kill_import
imports 0 'are equal' --database second --once
check 'the slot still advances' t "$(server "SELECT confirmed_flush_lsn > '$written' FROM pg_replication_slots")"
set_standbys ''

# ---- the source restarts while the import waits for a lock in Cairn ----
start_import --database second
await_step ready
check 'the import resumes' ready "$(grep -o '^ready' "$DIR/said" || cat "$DIR/said")"
mv "$DIR/said" "$DIR/nodes/import.log" # A failure shows this file.
mkfifo "$DIR/unlock"
sql "$(node_url 1)" -c '\c second' -c 'BEGIN; LOCK notes' -c "\\! touch '$DIR/locked'; cat '$DIR/unlock'" &
eventually test -e "$DIR/locked"
written=$(old 'INSERT INTO notes VALUES (7) RETURNING now()')
eventually shows "SELECT reply_time > timestamptz '$written' + '0.5 s' FROM pg_stat_replication" t
as_postgres "$PGBIN/pg_ctl" -s -D "$POSTGRES_DIR" -l "$POSTGRES_DIR/log" -m fast restart
check 'the source restarts' 0 $?
: >"$DIR/unlock"
wait "$IMPORT_PID"
check 'the import reports the lost connection' 1 $?
IMPORT_PID=
imports 0 'are equal' --database second --once
imports 0 'no slot' --database second --abandon
check 'an abandoned source has no triggers' '0|' "$(old "SELECT count(*), to_regnamespace('cairn_cutover') FROM pg_trigger")"

# ---- a subscription stays behind on request ----
new 'CREATE DATABASE third' cairn
old "CREATE SUBSCRIPTION feed CONNECTION 'host=$DIR' PUBLICATION p WITH (connect = false);
    ALTER SUBSCRIPTION feed ENABLE" postgres >/dev/null
imports 5 'Subscription feed' --database third --cutover
# This script writes as its worker would: with an origin, and without statement triggers.
cat >"$DIR/late.sql" <<'END'
SET default_transaction_read_only = off;
SELECT pg_replication_origin_create('worker'); SELECT pg_replication_origin_session_setup('worker');
ALTER TABLE notes DISABLE TRIGGER USER; INSERT INTO notes VALUES (8);
END
imports 0 'feed stays behind' --database third --cutover --max-pause 600 --skip-unsupported \
    --on-switch "psql -Xq -v ON_ERROR_STOP=1 '$SOURCE' -f '$DIR/late.sql'"
end_rounds
