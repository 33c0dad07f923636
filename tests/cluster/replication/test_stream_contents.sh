#!/bin/sh
# Unchanged values, transaction IDs and replication origins reach a consumer as in PostgreSQL.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/postgres_source.sh"
use_ram_disk
start_cluster "$1"
require_postgres_15
start_postgres 'fsync = off' 'max_prepared_transactions = 1'
on() { sql "$(node_url "$1")" -v VERBOSITY=sqlstate -c "$2" 2>&1; }
play() { psql -X -A -t -e -v VERBOSITY=sqlstate "$1" <"$(dirname "$0")/stream_contents.sql" 2>&1; }
play "$SOURCE" >"$DIR/expected"
check 'the statements' '' "$(play "$(node_url 2)" | diff -U 3 "$DIR/expected" -)"

on 1 "SELECT FROM pg_create_logical_replication_slot('counted', 'test_decoding')"
on 1 'CREATE TABLE counted (n int)'
for n in 3 1 2; do on $n "INSERT INTO counted VALUES ($n)"; done
check 'the IDs of the stream are those of the rows' "$(on 1 'SELECT xmin FROM counted' | xargs)" "$(on 2 "SELECT xid
    FROM pg_logical_slot_get_changes('counted', NULL, NULL, 'include-xids', 'off') WHERE data = 'BEGIN'" | xargs)"
on 1 "SELECT FROM pg_drop_replication_slot('counted')"

is_brief() {
    lsn=$(on 1 'SELECT pg_current_wal_lsn()')
    on 1 "$1" && [ "$(on 1 "SELECT pg_current_wal_lsn() - '$lsn' < 1000")" = t ]
}
on 1 'ALTER TABLE doc REPLICA IDENTITY DEFAULT; DROP PUBLICATION popular; ALTER PUBLICATION whole SET TABLE doc (id, views)'
eventually is_brief "UPDATE doc SET body = body || 'unpublished'"
on 1 "SELECT FROM pg_create_logical_replication_slot('json', 'wal2json')"
on 1 'UPDATE doc SET views = 0 WHERE id = 1'
check 'wal2json omits an unchanged value' '["id","views","packed"]' \
    "$(on 3 "SELECT data::json #> '{change,0,columnnames}' FROM pg_logical_slot_get_changes('json', NULL, NULL)")"

on 1 "CREATE SUBSCRIPTION feed CONNECTION 'host=127.0.0.1 port=$PORT' PUBLICATION whole WITH (connect = false)" >/dev/null
on 1 "SELECT pg_replication_origin_advance('pg_' || oid, '0/AB') FROM pg_subscription" >/dev/null
check 'the origin of a subscription' 0/AB "$(on 2 "SELECT remote_lsn FROM pg_replication_origin_status WHERE external_id ~ '^pg_'")"

SETUP="SELECT FROM pg_replication_origin_session_setup('a')"
sql "$(node_url 3)" -v ON_ERROR_STOP=0 -v VERBOSITY=sqlstate -c "$SETUP" \
    -c "\\! touch $DIR/owned; until [ -e $DIR/go ] || [ ! -d $DIR ]; do sleep 0.05; done" -c 'INSERT INTO mark VALUES (9)' >"$DIR/former" 2>&1 &
former=$!
eventually test -e "$DIR/owned"
check 'an origin has one owner in the cluster' 'ERROR:  55006' "$(on 1 "$SETUP")"
pause_node 3
eventually on 1 "$SETUP"
kill -CONT "$(node_pid 3)"
wait_healthy
touch "$DIR/go"
wait "$former"
check 'a former owner commits nothing' 'ERROR:  55006' "$(cat "$DIR/former")"
end_rounds
