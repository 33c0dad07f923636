#!/bin/sh
# Imports a running PostgreSQL: the report, every kind of change, a kill in each step, failed and
# successful cutovers, and the clean-up.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/postgres_source.sh"
NODES=1 start_cluster "$1"
start_postgres 'fsync = off' "DateStyle = 'German'" "TimeZone = 'Asia/Tokyo'"
old() { sql "$SOURCE" -c "$1" 2>&1; }
new() { sql "$(node_url 1)" -c "$1" 2>&1; }
change() { old 'CALL change()' || exit 1; }
kill_in() { # STEP OPTION...
    step=$1
    shift
    start_import "$@"
    await_step "$step"
    kill_import
    check "no error before the kill in $step" '' "$(grep -A 3 '^cairnctl' "$DIR/said")"
}
traces() { old 'SELECT slot_name FROM pg_replication_slots UNION ALL SELECT pubname FROM pg_publication'; }
has_caught_up() { [ "$(old 'SELECT count(*) FROM entry')" = "$(new 'SELECT count(*) FROM entry')" ]; }
PGCLIENTENCODING=UTF8 sql "$SOURCE" -f tests/cluster/client/import_postgres.sql || exit 1

imports 2 'cannot be combined' --cutover --abandon
imports 2 'a URL with a login' "$SOURCE"
for password in 'hidden%' 'x@hidden'; do
    "$BUILD/cairnctl" import "postgresql://app:$password@${SOURCE#*@}?hostaddr=127.0.0.1" --url "$(node_http 1)" 2>"$DIR/said"
    check 'a malformed URL is not printed' '2 0' "$? $(grep -c hidden "$DIR/said")"
done
cat >"$DIR/pg_dump" <<END
#!/bin/sh
cat /proc/\$PPID/cmdline /proc/\$\$/cmdline >"$DIR/arguments"
exec "$PGBIN/pg_dump" "\$@"
END
chmod +x "$DIR/pg_dump"
PATH=$DIR:$PATH "$BUILD/cairnctl" import "$SOURCE?password=hidden&sslpassword=hidden" --url "$(node_http 1)" --dry-run >"$DIR/said" 2>&1
check 'the list of processes has no password' 0 "$(grep -ac hidden "$DIR/arguments")"
check 'the time zone is reported' 1 "$(grep -c 'time zone Asia/Tokyo' "$DIR/said")"
cat >"$DIR/pg_dump" <<END
#!/bin/sh
psql -Xq '$SOURCE' -c "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE application_name = 'cairnctl import'" >&2
exit 1
END
PATH=$DIR:$PATH "$BUILD/cairnctl" import "$SOURCE" --url "$(node_http 1)" --dry-run >"$DIR/said" 2>&1
check 'the source goes away during pg_dump' 1 $?
imports 5 'ALTER TABLE public.keyless REPLICA IDENTITY FULL' --dry-run
check 'only the root cause is reported' 'in EXTENSION seg' "$(grep -o 'in [A-Z ]* [a-z._]*' "$DIR/said")"
old 'ALTER TABLE keyless REPLICA IDENTITY FULL'
old 'CREATE DOMAIN positive AS int; ALTER DOMAIN positive ADD CHECK (VALUE > 0) NOT VALID'
imports 5 'of the domain public.positive is NOT VALID' --dry-run
old 'DROP DOMAIN positive'
# The word "begin" must not hide the rest of the schema, and the import must not fire the trigger.
old 'CREATE TABLE audit (id serial PRIMARY KEY, begin date);
    CREATE FUNCTION first_day() RETURNS date LANGUAGE sql BEGIN ATOMIC SELECT audit.begin FROM audit; END;
    CREATE FUNCTION log_ddl() RETURNS event_trigger LANGUAGE plpgsql
        AS $$ BEGIN INSERT INTO public.audit DEFAULT VALUES; END $$;
    CREATE EVENT TRIGGER log_ddl ON ddl_command_end EXECUTE FUNCTION log_ddl()'
imports 5 'needed by TABLE public.measure' --once
check 'the report changes nothing' '|' "$(traces)$(new "SELECT to_regclass('account'), to_regrole('app')")"

for step in check schema publish copy follow index verify; do
    change
    kill_in "$step" --once --skip-unsupported
done

# A table whose copy is repeated must skip the changes that its newer snapshot has.
new "DELETE FROM cairn_import.copied WHERE relation = $(old "SELECT 'keyless'::regclass::oid")"
old 'TRUNCATE emptied; INSERT INTO entry (account) SELECT 9 FROM generate_series(1, 10500)'
change
start_import
await_step follow
yes 'CALL change(); SELECT pg_sleep(0.005);' | head -n 40 | sql "$SOURCE" >/dev/null
await_step ready
check 'checksums agree under load' 'are equal' "$(grep -o 'are equal' "$DIR/said" || cat "$DIR/said")"
check 'the lines that scripts wait for' 3 "$(grep -c 'import into "cairn"\|Catching up with the source\|Following the source' "$DIR/said")"
change
eventually has_caught_up
check 'the copy refuses writes while the command follows' 1 "$(new 'DELETE FROM entry' | grep -c read-only)"
kill_import
eventually sql "$(node_url 1)" -c 'DELETE FROM entry WHERE false'

new 'UPDATE account SET code = -1 WHERE id = 100'
# Running these statements twice restores the rows.
damage="UPDATE rows_swapped SET id = 3 - id; UPDATE columns_swapped SET a = b, b = a;
    UPDATE halves_swapped SET a = a # 4294967297; UPDATE nulled SET b = nullif(0, b) WHERE id = 2;
    UPDATE spaced SET p = CASE octet_length(p) WHEN 1 THEN 'a ' WHEN 2 THEN 'a' END"
new "$damage"
imports 3 'checksum of public.account differs' --cutover
check 'the checksums find every difference' 'account columns_swapped halves_swapped nulled rows_swapped spaced' \
    "$(sed -n 's/.*checksum of public.\([a-z_]*\) differs.*/\1/p' "$DIR/said" | sort | paste -sd ' ' -)"
new "$damage"
new 'UPDATE account SET code = 100 WHERE id = 100; DELETE FROM account WHERE id = 200'
change
imports 3 'row of public.account that is missing' --once
new 'INSERT INTO account (id, code) VALUES (200, 200)'
old 'ALTER TABLE hashed ALTER a SET DEFAULT 1'
imports 5 'schema has changed' --cutover
old 'ALTER TABLE hashed ALTER a DROP DEFAULT; CREATE TABLE added ()'
imports 5 'new table public.added has no usable key' --cutover
old 'DROP TABLE added'

# A stopped backend cannot exit, so the pause lasts until the kill or the deadline.
sql "$SOURCE?application_name=stuck" -c 'SELECT pg_sleep(600)' 2>/dev/null &
find_stuck() { old "SELECT pid FROM pg_stat_activity WHERE application_name = 'stuck' AND wait_event = 'PgSleep'" | grep .; }
eventually find_stuck
stuck=$(find_stuck)
kill -STOP "$stuck"
kill_in pause --cutover --max-pause 600
check 'a killed cutover leaves the source closed' on "$(old 'SHOW transaction_read_only')"
"$BUILD/cairnctl" import "$SOURCE" --url "127.0.0.1:$(free_port 2)" --cutover >"$DIR/said" 2>&1
check 'it is reopened even without Cairn' '1 off' "$? $(old 'SHOW transaction_read_only')"
kill_in pause --cutover --max-pause 600
imports 6 'accepts writes again' --cutover --max-pause 0.2
check 'a late cutover leaves the source open' off "$(old 'SHOW transaction_read_only')"
kill -CONT "$stuck"
change

imports 5 'on-switch command failed' --cutover --max-pause 600 --on-switch false
check 'the source is read-only' 1 "$(old 'DELETE FROM entry' | grep -c read-only)"
check 'the application cannot connect' 1 "$(sql "$SOURCE?user=app" -c '' 2>&1 | grep -c 'too many connections')"
# shellcheck disable=SC2016
imports 137 resume --cutover --on-switch 'kill -KILL $PPID' 2>/dev/null
imports 0 switched --cutover --on-switch 'echo switched'
check 'nothing of the import remains' '' "$(traces)$(new "SELECT to_regnamespace('cairn_import')")"
for query in 'TABLE account' 'TABLE entry' 'TABLE keyless' 'TABLE part' 'TABLE emptied' 'TABLE total' \
    'SELECT last_value FROM entry_id_seq' 'SELECT last_value, is_called FROM unused' \
    "SELECT conname FROM pg_constraint WHERE contype = 'f'" "SELECT pg_has_role('app', 'staff', 'USAGE')" \
    "SELECT tableowner FROM pg_tables WHERE tablename = 'account'"; do
    check "$query" "$(old "$query" | sort | cksum)" "$(new "$query" | sort | cksum)"
done
imports 5 'is not empty' --once

# A second database has another encoding, an owner who is no superuser, and a late writer.
sql "$SOURCE" -c 'SET default_transaction_read_only = off' -c 'ALTER ROLE app REPLICATION' \
    -c 'GRANT pg_signal_backend TO app' -c "CREATE DATABASE second OWNER app ENCODING LATIN1 TEMPLATE template0"
SOURCE="${SOURCE%/*}/second?user=app"
old 'CREATE TABLE t (v text PRIMARY KEY); INSERT INTO t VALUES (chr(252))'
new 'CREATE DATABASE second'
connect_superuser() {
    sql "$SOURCE&user=postgres&application_name=stuck" -c 'SELECT pg_sleep(600)' >/dev/null 2>&1 &
    eventually has_superusers 1
}
has_superusers() { [ "$(old "SELECT count(*) FROM pg_stat_activity WHERE datname = 'second' AND usename = 'postgres'")" = "$1" ]; }
connect_superuser
imports 5 'superuser "postgres" is connected' --database second --no-owner --cutover --max-pause 600
kill "$(old "SELECT pid FROM pg_stat_activity WHERE datname = 'second' AND usename = 'postgres'")"
eventually has_superusers 0
old 'SELECT lo_create(1)' >/dev/null
imports 5 'large objects cannot' --database second --cutover --max-pause 600
old 'SELECT lo_unlink(1)' >/dev/null
imports 3 'on the source after the switch' --database second --no-owner --cutover --max-pause 600 \
    --on-switch "psql -X '$SOURCE' -c 'BEGIN READ WRITE; ALTER TABLE t DISABLE TRIGGER USER; DELETE FROM t; COMMIT'"
connect_superuser
imports 0 'accepts writes again' --database second --abandon
check 'an abandoned source is as before' '' "$(traces; old 'DELETE FROM t')"

kill "$(old "SELECT pid FROM pg_stat_activity WHERE datname = 'second' AND usename = 'postgres'")"
eventually has_superusers 0
new 'CREATE DATABASE replaced'
imports 0 'are equal' --database replaced --once
check 'the copy is usable after --once' 0 "$(sql "$(node_url 1)" -c '\c replaced' \
    -c 'UPDATE t SET v = v; SELECT count(*) FROM pg_trigger' 2>&1)"
# The table is replaced after the cutover has read the schema.
cat >"$DIR/pg_dump" <<END
#!/bin/sh
"$PGBIN/pg_dump" "\$@" || exit
! grep -q '^cutover' "$DIR/said" || psql -Xq '$SOURCE' -c 'DROP TABLE t; CREATE TABLE t (v text PRIMARY KEY)' >&2
END
PATH=$DIR:$PATH
imports 6 'public.t was created during the cutover' --database replaced --cutover --max-pause 600
rm "$DIR/pg_dump"
check 'the source stays open' off "$(old 'SHOW transaction_read_only')"
imports 0 'CONSTRAINT public.t t_pkey' --database replaced --once
imports 0 'no slot or publication' --database replaced --abandon

new 'CREATE DATABASE third'
start_import --database third
await_step ready
old "ALTER TABLE t ADD n int; INSERT INTO t VALUES ('a')"
wait "$IMPORT_PID"
check 'a changed table stops the import' '5 1' "$? $(grep -c 'public.t has changed' "$DIR/said")"
IMPORT_PID=
stop_cluster
imports 1 'no slot or publication' --database third --abandon
check_silent 'the source can be cleaned while Cairn is down' traces
end_rounds
