#!/bin/sh
# Subscribes Cairn and a second PostgreSQL database to one publisher, and compares the two. It also
# covers logins, conflicts, secrets, copies of the database, and the loss of the worker's node.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/postgres_source.sh"
use_ram_disk
SETTINGS='log_statement = ddl' start_cluster "$1"
start_postgres 'fsync = off' "DateStyle = 'German'" 'wal_retrieve_retry_interval = 100ms'
export PGCLIENTENCODING=UTF8 PGDATESTYLE=ISO PGOPTIONS='-c client_min_messages=error'
TWIN=${SOURCE%/*}/twin CAIRN=$(node_url 2)
ADDRESS="host=127.0.0.1 port=$(free_port 1) dbname=postgres"
pub() { sql "$SOURCE" -c "$1" 2>&1; }
sub() { sql "$CAIRN" -c "$1" 2>&1; }
both() { sql "$TWIN" -c "$1" && sub "$1"; }
state() { psql -XAtq -v VERBOSITY=sqlstate "$1" -c "$2" 2>&1; }
holds() { [ "$(sql "${2:-$CAIRN}" -c "SELECT $1")" = t ]; }
READY="bool_and(srsubstate = 'r') FROM pg_subscription_rel"
mark=0
catch_up() { # URL...
    mark=$((mark + 1))
    pub "INSERT INTO mark VALUES ($mark)"
    for url; do
        eventually holds "$READY" "$url"
        eventually holds "max(n) = $mark FROM mark" "$url"
    done
}
compare() {
    catch_up "$CAIRN" "$TWIN"
    for table in plain keyless '"Odd ""one"' filtered low high watched child fired nothing guarded narrow east west; do
        echo "SELECT '$table', left(t::text, 50), md5(t::text) FROM $table t ORDER BY 2, 3;"
    done >"$DIR/rows.sql"
    sql "$TWIN" -f "$DIR/rows.sql" >"$DIR/expected"
    check "$1" '' "$(sql "$CAIRN" -f "$DIR/rows.sql" | diff "$DIR/expected" -)"
}
pub 'CREATE DATABASE twin'
sql "$SOURCE" -v publisher=1 -f tests/cluster/replication/subscription.sql || exit 1
for url in "$TWIN" "$CAIRN"; do sql "$url" -v publisher=0 -f tests/cluster/replication/subscription.sql || exit 1; done

# ---- logins ----
for name in server other; do
    as_postgres openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=by_cert \
        -addext subjectAltName=IP:127.0.0.1 -keyout "$POSTGRES_DIR/$name.key" -out "$POSTGRES_DIR/$name.crt" 2>/dev/null
done
pub "CREATE USER by_scram SUPERUSER PASSWORD 'hush hush'; CREATE USER by_text SUPERUSER PASSWORD 'hush';
    CREATE USER by_cert SUPERUSER; SET password_encryption = md5; CREATE USER by_md5 SUPERUSER PASSWORD 'hush'"
printf '%s all %s 127.0.0.1/32 %s\n' hostssl by_scram scram-sha-256 hostnossl by_md5 md5 host by_text password \
    hostssl by_cert cert host postgres trust >"$POSTGRES_DIR/pg_hba.conf"
sql "$SOURCE" -c 'ALTER SYSTEM SET ssl = on' -c "ALTER SYSTEM SET ssl_ca_file = 'server.crt'" -c 'SELECT pg_reload_conf()' >/dev/null
eventually holds true "$SOURCE?sslmode=require"
SCRAM="user=by_scram password='hush hush'" CERT=$POSTGRES_DIR/server
while IFS='|' read -r wanted options; do
    check "login with $options" "$wanted" "$(sub "BEGIN; CREATE SUBSCRIPTION s CONNECTION \$\$$ADDRESS $options\$\$
        PUBLICATION main WITH (create_slot = false); SELECT 'works'" | sed "s/.*$wanted.*/$wanted/; q")"
done <<END
works|$SCRAM sslmode=verify-full sslrootcert=$CERT.crt channel_binding=require
works|$SCRAM sslmode=allow channel_binding=disable
works|$SCRAM sslmode=verify-ca sslrootcert=$CERT.crt hostaddr=127.0.0.1 host=localhost
works|user=by_md5 password=hush
works|user=by_text password=hush host=127.0.0.1,127.0.0.1 port=$(free_port 2),$(free_port 1)
works|user=by_cert sslcert=$CERT.crt sslkey=$CERT.key
mismatch|$SCRAM sslmode=verify-full sslrootcert=$CERT.crt hostaddr=127.0.0.1 host=localhost
certificate|$SCRAM sslmode=require sslrootcert=$POSTGRES_DIR/other.crt
sslrootcert is required|$SCRAM sslmode=verify-ca
no pg_hba.conf entry|$SCRAM sslmode=disable
no pg_hba.conf entry|user=by_md5 password=hush sslmode=require
password authentication failed|user=by_scram password=hush
no password supplied|user=by_scram
channel binding is required|user=by_text password=hush channel_binding=require
missing "="|password=hush hush
not supported|sslcrl=list
END

# ---- statements ----
CREATE="CREATE SUBSCRIPTION off CONNECTION '$ADDRESS user=postgres' PUBLICATION"
while read -r statement; do
    check "$statement" "$(state "$TWIN" "$statement")" "$(state "$CAIRN" "$statement")"
done <<END
BEGIN; $CREATE main
$CREATE a, a WITH (connect = false)
$CREATE a WITH (connect = false, copy_data)
$CREATE a WITH (slot_name = NONE, enabled = false)
$CREATE a WITH (slot_name = 'A')
$CREATE a WITH (connect = false)
ALTER SUBSCRIPTION off SET (create_slot = false)
ALTER SUBSCRIPTION off SET (synchronous_commit = maybe)
ALTER SUBSCRIPTION off SET (synchronous_commit = local, disable_on_error)
ALTER SUBSCRIPTION off REFRESH PUBLICATION
ALTER SUBSCRIPTION off ADD PUBLICATION a WITH (refresh = false)
ALTER SUBSCRIPTION off DROP PUBLICATION a WITH (refresh = false)
ALTER SUBSCRIPTION off DROP PUBLICATION b WITH (refresh = false)
ALTER SUBSCRIPTION off SET PUBLICATION b, "1:c" WITH (refresh = false)
ALTER SUBSCRIPTION off SKIP (lsn = '0/0')
ALTER SUBSCRIPTION off SKIP (lsn = '1/2')
BEGIN; ALTER SUBSCRIPTION off ENABLE; SELECT subenabled FROM pg_subscription; ALTER SUBSCRIPTION off SET (slot_name = NONE)
SELECT subskiplsn, subenabled, subdisableonerr, subconninfo, subslotname, subsynccommit, subpublications FROM pg_subscription
SET ROLE pg_monitor; SELECT subname FROM pg_subscription
SET ROLE pg_monitor; SELECT count(*) FROM pg_subscription WHERE subconninfo LIKE 'h%'
SET ROLE pg_monitor; SELECT to_json(s) FROM pg_subscription s
BEGIN; DROP SUBSCRIPTION off
DROP SUBSCRIPTION off
ALTER SUBSCRIPTION off SET (slot_name = NONE)
ALTER SUBSCRIPTION off ENABLE
DROP SUBSCRIPTION off
SET ROLE pg_monitor; $CREATE a WITH (connect = false)
END
check 'streaming is stored' 't p f' "$(sub "BEGIN; $CREATE a WITH (connect = false, streaming = parallel);
    SELECT substream FROM pg_subscription; SET postgresql_version = 18; SELECT substream FROM pg_subscription;
    ALTER SUBSCRIPTION off SET (streaming = off); SELECT substream FROM pg_subscription" | xargs)"
for option in two_phase failover; do
    check "$option" 'ERROR:  0A000' "$(state "$CAIRN" "$CREATE main WITH ($option)")"
done

# ---- rows ----
pub "SELECT pg_create_logical_replication_slot('twin', 'pgoutput')" >/dev/null
sql "$TWIN" -c "CREATE SUBSCRIPTION twin CONNECTION '$SOURCE' PUBLICATION main, \"o'ther\" WITH (create_slot = false)"
sub "CREATE SUBSCRIPTION s CONNECTION 'postgresql://by_scram:hush%20hush@${SOURCE#*@}?sslmode=require'
    PUBLICATION main, \"o'ther\" WITH (origin = none)" || exit 1
compare 'the initial copy'
both "UPDATE plain SET own = 'kept'; UPDATE \"Odd \"\"one\" SET own = 'kept'; DELETE FROM plain WHERE id > 6"
sql "$SOURCE" <<'END'
UPDATE plain SET m = 'sad', c = 'xyz' WHERE id IN (1, 7);
UPDATE plain SET id = id + 20 WHERE id IN (2, 8);
DELETE FROM plain WHERE id IN (3, 9);
BEGIN; UPDATE plain SET u = 0 WHERE id = 4; UPDATE plain SET u = 4 WHERE id = 5; UPDATE plain SET u = 5 WHERE id = 4; END;
INSERT INTO plain (id, big, b) VALUES (3, E'"\\\'', '01'), (30, 'NULL', NULL); DELETE FROM plain WHERE id = 30;
INSERT INTO plain (id, big) VALUES (31, repeat('''', 300000)); UPDATE plain SET big = repeat('é', 200000) WHERE id = 6;
DELETE FROM keyless WHERE ctid = '(0,1)'; UPDATE keyless SET a = 2 WHERE ctid = '(0,2)' OR a IS NULL;
UPDATE "Odd ""one" SET v = 1; UPDATE "Odd ""one" SET n = DEFAULT WHERE n = 1;
UPDATE filtered SET id = 0 WHERE id = 5; UPDATE filtered SET id = 5 WHERE id = 9;
UPDATE filtered SET id = 16 WHERE id = 6; UPDATE narrow SET v = 'b';
UPDATE parted SET id = 12 WHERE id = 1; UPDATE parted SET v = 'z'; DELETE FROM parted WHERE id = 11;
UPDATE divided SET v = 'z' WHERE zone = 0; DELETE FROM divided WHERE id = zone; UPDATE divided SET zone = 1 WHERE id = 1;
INSERT INTO watched VALUES (2, 2), (3, 3); UPDATE watched SET v = 0; UPDATE watched SET id = 4 WHERE id = 3;
DELETE FROM watched WHERE id = 2; INSERT INTO child VALUES (1); INSERT INTO nothing DEFAULT VALUES;
END
compare 'changes'
both 'ALTER TABLE keyless ADD added int'
pub "ALTER TABLE keyless ADD added int; INSERT INTO keyless VALUES (5, '5', 5); TRUNCATE watched, parted CASCADE; INSERT INTO parted VALUES (3)"
compare 'TRUNCATE and a new column'
check 'the missing rows are counted' 0 "$(eventually sql "$CAIRN" -c 'SET postgresql_version = 18' \
    -c 'SELECT 1 / ((confl_update_missing, confl_delete_missing) = (2, 1))::int FROM pg_stat_subscription_stats'; echo $?)"
pub 'INSERT INTO guarded (v) VALUES (2); UPDATE guarded SET v = 3 WHERE id = 1'
compare 'a deferrable trigger, and one that refuses a change'
sql "$TWIN" -c 'DROP SUBSCRIPTION twin'

sub "CREATE ROLE keeper; ALTER TABLE watched OWNER TO keeper; GRANT ALL ON fired, fired_n_seq TO keeper;
    TRUNCATE fired; ALTER TABLE fired ADD who name DEFAULT current_user"
pub 'INSERT INTO watched VALUES (1); TRUNCATE watched CASCADE'
pub "SELECT pg_replication_origin_create('o'); SELECT pg_replication_origin_session_setup('o'); INSERT INTO mark VALUES (-1)" >/dev/null
catch_up "$CAIRN"
check "triggers run as the table's owner" '{keeper,keeper}' "$(sub 'SELECT array_agg(who) FROM fired')"
check 'origin = none' 1 "$(sub 'SELECT min(n) FROM mark')"

# ---- conflicts ----
sub 'ALTER SUBSCRIPTION s DISABLE; ALTER SUBSCRIPTION s SET (disable_on_error); INSERT INTO plain VALUES (42)'
for rows in '(40)' '(41), (42)' '(43)'; do pub "INSERT INTO plain VALUES $rows"; done
pub "INSERT INTO filtered VALUES (20, 'too long')"
sub 'ALTER SUBSCRIPTION s ENABLE'
eventually holds 'NOT subenabled FROM pg_subscription'
check 'a conflict stops at its transaction' '23505|1|{40,42}' "$(sub 'SELECT sqlstate, apply_error_count,
    ARRAY(SELECT id FROM plain WHERE id >= 40 ORDER BY 1) FROM cairn_stat_subscriptions, pg_stat_subscription_stats')"
check 'other roles see no row' '23505||' "$(sub 'SET ROLE keeper; SELECT sqlstate, error, detail FROM cairn_stat_subscriptions')"
lsn=$(sub "SELECT substring(context FROM 'finished at (\S+)') FROM cairn_stat_subscriptions")
sub "ALTER SUBSCRIPTION s SKIP (lsn = '$lsn'); ALTER SUBSCRIPTION s SET (disable_on_error = off); ALTER SUBSCRIPTION s ENABLE"
eventually holds "sqlstate = '22001' FROM cairn_stat_subscriptions"
sub 'ALTER TABLE filtered ALTER shown TYPE text'
catch_up "$CAIRN"
check 'SKIP' '0/0|{40,42,43}' "$(sub 'SELECT subskiplsn, ARRAY(SELECT id FROM plain WHERE id >= 40 ORDER BY 1) FROM pg_subscription')"
pub "SELECT pg_replication_origin_session_setup('o'); INSERT INTO narrow VALUES ('éééé')" >/dev/null
pub "DELETE FROM narrow WHERE k = 'éééé'"
eventually holds "sqlstate = '22001' AND context !~ 'filtered' FROM cairn_stat_subscriptions"
sub 'ALTER TABLE narrow ALTER k TYPE text'
catch_up "$CAIRN"
check 'a key that is too long finds no other row' 'ééé|b' "$(sub 'TABLE narrow')"
check 'the reset' 0 "$(sub 'SELECT pg_stat_reset_subscription_stats(NULL); SELECT apply_error_count FROM pg_stat_subscription_stats' | tail -n 1)"

# ---- a copy during which the stream moves on ----
sub "CREATE TABLE gate (); CREATE FUNCTION stall() RETURNS trigger LANGUAGE plpgsql AS \$\$ BEGIN
    WHILE NOT EXISTS (TABLE public.gate) LOOP PERFORM pg_sleep(0.05); END LOOP; RETURN NULL; END \$\$;
    CREATE TRIGGER stall AFTER INSERT ON late EXECUTE FUNCTION stall(); ALTER TABLE late ENABLE REPLICA TRIGGER stall"
pub 'INSERT INTO late VALUES (1)'
sub 'ALTER SUBSCRIPTION s ADD PUBLICATION late'
eventually holds "count(*) = 1 FROM pg_stat_activity WHERE query LIKE 'COPY%'"
pub 'INSERT INTO late VALUES (2); INSERT INTO keyless VALUES (77)'
eventually holds 'max(a) = 77 FROM keyless'
# The stream is then read again, with one name that is gone and one that means another table.
pub 'INSERT INTO nothing DEFAULT VALUES'
eventually holds 'count(*) = 3 FROM nothing'
for side in pub sub; do $side 'ALTER TABLE nothing RENAME TO naught; ALTER TABLE keyless RENAME TO former'; done
sub 'ALTER TABLE late RENAME TO keyless' &
eventually holds "count(*) > 0 FROM pg_locks WHERE NOT granted"
sub 'INSERT INTO gate DEFAULT VALUES'
wait $!
catch_up "$CAIRN"
sub 'ALTER TABLE keyless RENAME TO late'
check 'each change arrives once' '3|1' "$(sub 'SELECT sum(n), (SELECT count(*) FROM former WHERE a = 77) FROM late')"

# ---- from Cairn ----
SECOND=${CAIRN%/*}/second
sub 'CREATE DATABASE second'
sub "ALTER DATABASE second SET postgresql_version = 18; ALTER DATABASE second SET TimeZone = 'Asia/Tokyo'"
sub 'SET postgresql_version = 18; CREATE PUBLICATION onward FOR TABLE plain (id, twice)'
sql "$SECOND" -c "CREATE TABLE plain (id int PRIMARY KEY, twice int,
    settings text DEFAULT current_setting('postgresql_version') || current_setting('TimeZone'))" \
    -c "CREATE SUBSCRIPTION onward CONNECTION '$CAIRN' PUBLICATION onward WITH (origin = none)"
eventually holds "$READY" "$SECOND"
pub 'INSERT INTO plain VALUES (50)'
catch_up "$CAIRN"
sub 'INSERT INTO plain VALUES (51)'
eventually holds 'max(id) = 51 FROM plain' "$SECOND"
check "the database's settings apply" 18Asia/Tokyo "$(sql "$SECOND" -c 'SELECT DISTINCT settings FROM plain')"
check 'applied changes have an origin' '{86,102}' \
    "$(sql "$SECOND" -c 'SELECT array_agg(twice ORDER BY id) FROM plain WHERE id > 42' -c 'DROP SUBSCRIPTION onward')"

# ---- binary values ----
TYPED="CREATE DOMAIN small AS int CHECK (VALUE < 9); CREATE TYPE shade AS ENUM ('dark'); CREATE TYPE pair AS (s small, t shade);
    CREATE TABLE typed (id int PRIMARY KEY, f float8, n numeric(5, 2), t text, b bytea, at timestamptz, i interval,
        j jsonb, r tstzrange, d small, e shade[], p pair, ds small[])"
ROW="0.1::float8 + 0.2, 1.5, 'é''', '\\x00ff', '2020-03-04 05:06+07', '-1 day 02:00', '{\"a\": [1]}', '[2020-03-04 0:00Z,)',
    1, '{dark,NULL}', '(2,dark)', '{3}'"
sql "$TWIN" -c "$TYPED; INSERT INTO typed VALUES (1, $ROW); CREATE PUBLICATION typed FOR TABLE typed"
sql "$SECOND" -c "$TYPED; ALTER DATABASE second SET DateStyle = 'SQL, DMY'; ALTER DATABASE second SET IntervalStyle = sql_standard" \
    -c "CREATE SUBSCRIPTION typed CONNECTION '$ADDRESS dbname=twin user=postgres' PUBLICATION typed WITH (binary)"
eventually holds "$READY" "$SECOND"
sql "$TWIN" -c "INSERT INTO typed VALUES (2, $ROW), (3, $ROW); INSERT INTO typed (id, t) VALUES (4, '');
    DELETE FROM typed WHERE id = 2; UPDATE typed SET id = 5 WHERE id = 3"
eventually holds 'max(id) = 5 AND (SELECT bool_or(subbinary) FROM pg_subscription) FROM typed' "$SECOND"
typed() { sql "$1" -c 'SET TimeZone = UTC; SET IntervalStyle = postgres; TABLE typed ORDER BY 1'; }
check 'binary values' "$(typed "$TWIN")" "$(typed "$SECOND")"
sql "$SECOND" -c 'ALTER TABLE typed ALTER id TYPE bigint'
sql "$TWIN" -c 'INSERT INTO typed VALUES (6)'
eventually holds "bool_or(detail ~ 'column .id. .* binary value') FROM cairn_stat_subscriptions" "$SECOND"
sql "$SECOND" -c 'ALTER SUBSCRIPTION typed SET (binary = off)'
eventually holds 'max(id) = 6 FROM typed' "$SECOND"
sql "$SECOND" -c 'DROP SUBSCRIPTION typed'

# ---- dumps, backups and secrets ----
check '\dRs' "s|cairn|t|{main,o'ther,late}" "$(sub '\dRs')"
check 'pg_dump' 1 "$(pg_dump -s "$CAIRN" | grep -c "^CREATE SUBSCRIPTION s .*hush.*connect = false, slot_name = 's'")"
ends 0 'as of' backup create "$DIR/backup"
ends 0 'without a slot: subscription s' restore "$DIR/backup" --database cairn --as restored
check 'a restored subscription is detached' '{"(f,)","(t,s)"}' "$(sub 'SELECT array_agg((subenabled, subslotname) ORDER BY subenabled) FROM pg_subscription')"
check 'DROP DATABASE' 'ERROR:  55006' "$(state "$CAIRN" 'DROP DATABASE restored')"
sql "${CAIRN%/*}/restored" -c 'DROP SUBSCRIPTION s'
check 'no log or statistic has the password' '' "$({ cat "$DIR"/nodes/*.log
    sub 'TABLE cairn_node_stat_statements; TABLE cairn_history_events; TABLE pg_stat_activity'; } | grep -a 'hush\|^ERROR')"

# ---- the loss of the worker's node ----
eventually holds 'pid > 0 FROM pg_stat_subscription'
node=$(sub 'SELECT cairn_backend_node(pid) FROM pg_stat_subscription')
CAIRN=$(node_url $((node % 3 + 1)))
pub 'DO $$ BEGIN FOR i IN 3..500 LOOP INSERT INTO late VALUES (i); COMMIT; PERFORM pg_sleep(0.001); END LOOP; END $$' &
eventually holds 'count(*) > 2 FROM late'
kill_node "$node"
wait $!
catch_up "$CAIRN"
check 'another node continues' '500|125250' "$(sub 'SELECT count(*), sum(n) FROM late')"
sub 'ALTER SUBSCRIPTION s DROP PUBLICATION main'
check 'a refresh removes tables' 2 "$(sub 'SELECT count(*) FROM pg_subscription_rel')"
eventually holds 'pid > 0 FROM pg_stat_subscription'
check 'DROP removes the slot' '' "$(sub 'DROP SUBSCRIPTION s'; pub 'TABLE pg_replication_slots')"
end_rounds
