#!/bin/sh
# An owner who is not a superuser moves a database to Cairn and back, with its roles and its locale,
# and with partitions and indexes that are added on the way.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/postgres_source.sh"
use_ram_disk
NODES=1 start_cluster "$1"
start_postgres 'fsync = off' 'autovacuum = off'
SERVER=$SOURCE SOURCE="${SOURCE%/*}/shop?user=keeper"
server() { sql "$SERVER" -c "$1" 2>&1; }
old() { sql "$SOURCE&user=${2:-keeper}" -c "$1" 2>&1; }
new() { sql "$(node_url 1)" -c "\\c shop ${2:-keeper}" -c "$1" 2>&1; }
imports() { # STATUS TEXT OPTION...
    expected=$1 text=$2
    shift 2
    "$BUILD/cairnctl" import "$SOURCE" --url "$(node_http 1)" --database shop "$@" >"$DIR/said" 2>&1
    check "import $*" "$expected $text" "$? $(grep -o -m 1 -F -e "$text" "$DIR/said" || cat "$DIR/said")"
}
refuses() { check "$1 refuses $2" 1 "$($1 "BEGIN READ WRITE; DELETE FROM $2; COMMIT" "${3:-}" | grep -c read-only)"; }
agrees() { check "$1" "$(old "$1" "${2:-}")" "$(new "$1" "${3:-${2:-}}")"; }
add_partition() { $1 "CREATE TABLE event_$2 PARTITION OF event FOR VALUES IN ($2); INSERT INTO event VALUES ($2, 1)"; }
has_events() { [ "$($1 'SELECT count(*) FROM event')" = "$2" ]; }

server "CREATE ROLE keeper LOGIN REPLICATION IN ROLE pg_signal_backend; CREATE ROLE writers;
    CREATE ROLE web LOGIN CONNECTION LIMIT 9 IN ROLE writers; GRANT writers TO keeper WITH ADMIN OPTION;
    ALTER ROLE web SET search_path = \"a, b\", public; CREATE ROLE stranger LOGIN"
server "CREATE DATABASE shop OWNER keeper TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'en-US'"
old "REVOKE ALL ON DATABASE shop FROM PUBLIC; GRANT CONNECT ON DATABASE shop TO writers;
    ALTER DATABASE shop SET lock_timeout = '77s';
    CREATE TABLE plan (id serial PRIMARY KEY, code int UNIQUE, name text CHECK (name < 'Pear'));
    INSERT INTO plan (code, name) VALUES (1, 'apple'), (2, 'Fig'), (3, NULL); GRANT ALL ON plan TO writers;
    CREATE FUNCTION has_plan(int) RETURNS boolean LANGUAGE sql AS 'SELECT EXISTS (SELECT FROM plan WHERE id = \$1)';
    CREATE TABLE member (id int NOT NULL UNIQUE CHECK (has_plan(id))); INSERT INTO member VALUES (3);
    DELETE FROM plan WHERE id = 3; CREATE INDEX dropped ON plan (name);
    CREATE TABLE event (day int PRIMARY KEY, plan int REFERENCES plan ON DELETE CASCADE) PARTITION BY LIST (day);
    CREATE EXTENSION unaccent; CREATE FUNCTION plain(text) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT unaccent(\$1)';
    CREATE INDEX ON plan (plain(name));
    CREATE INDEX ON event (plan); CREATE MATERIALIZED VIEW total AS SELECT count(*) FROM event" || exit 1
# Without quotation marks, these tables can be mistaken for others when they are dropped.
old 'CREATE TABLE "plan;old" (id int PRIMARY KEY); CREATE SCHEMA "public.a";
    CREATE TABLE "public.a".b (id int PRIMARY KEY); CREATE TABLE "a.b" (id int PRIMARY KEY)'
old 'CREATE TABLE passing (id int PRIMARY KEY); INSERT INTO passing VALUES (1)'
add_partition old 0
add_partition old 1

imports 5 'REPLICA IDENTITY USING INDEX member_id_key' --once
check 'a failed report leaves no database' 1 "$(new '' cairn | grep -c 'does not exist')"
old "CREATE TABLE word (w text PRIMARY KEY) PARTITION BY RANGE (w);
    CREATE TABLE early PARTITION OF word FOR VALUES FROM ('a') TO ('n'); INSERT INTO word VALUES ('fig')"
imports 5 'note         A constraint or the partitions of public.word' --dry-run --database cairn
check "a CHECK that fails in byte order" 1 "$(grep -c '^unsupported.* public.plan may reject' "$DIR/said")"
old "INSERT INTO word VALUES ('Lime')"
imports 5 'unsupported  A constraint or the partitions of public.word' --dry-run --database cairn
old 'DROP TABLE word; ALTER TABLE member REPLICA IDENTITY FULL'
start_import --database shop
await_step ready
check 'the copy' 'are equal' "$(grep -o 'are equal' "$DIR/said" || cat "$DIR/said")"
kill -0 "$IMPORT_PID" || exit 1
old 'DROP TABLE passing'
add_partition old 2
eventually has_events new 3
check 'a table is dropped while the command follows' '' "$(new "SELECT to_regclass('passing')")"
refuses new event_2 cairn
kill_import
add_partition old 3
old 'DROP TABLE "plan;old", "public.a".b'
old 'CREATE INDEX added ON event (plan, day); DROP INDEX dropped; UPDATE event_0 SET plan = 2; DROP TABLE event_0;
    INSERT INTO member VALUES (1); INSERT INTO plan (code) VALUES (4); INSERT INTO member VALUES (4)'

# With one job, the comparison waits at the largest table while another one is truncated.
imports 0 'are equal' --once
mkfifo "$DIR/unlock"
sql "$(node_url 1)" -c '\c shop' -c 'BEGIN; LOCK plan' -c "\\! touch '$DIR/locked'; cat '$DIR/unlock'" &
eventually test -e "$DIR/locked"
"$BUILD/cairnctl" import "$SOURCE" --url "$(node_http 1)" --database shop --once --jobs 1 >"$DIR/compared" 2>&1 &
is_waiting() { [ "$(new 'SELECT count(*) FROM pg_locks WHERE NOT granted' cairn)" = 1 ]; }
eventually is_waiting
old 'TRUNCATE member; INSERT INTO member VALUES (2)'
: >"$DIR/unlock"
wait $!
check 'a truncated table' '0 member was truncated' "$? $(grep -o 'member was truncated' "$DIR/compared" || cat "$DIR/compared")"

imports 5 'does not follow Cairn' --revert
imports 5 'GRANT SET ON PARAMETER' --cutover --follow-back
server 'GRANT SET ON PARAMETER session_replication_role TO keeper'
imports 5 'on-switch command failed' --cutover --follow-back --max-pause 600 --on-switch false
imports 5 'has switched' --abandon
agrees "SELECT current_setting('search_path'), current_setting('lock_timeout'), name FROM plan ORDER BY name" web
agrees "SELECT rolconnlimit, pg_has_role('writers', 'USAGE WITH ADMIN OPTION'),
    has_database_privilege('public', 'shop', 'CONNECT') FROM pg_roles WHERE rolname = 'web'"
indexes="SELECT indexrelid::regclass::text, indisvalid FROM pg_index JOIN pg_class c ON c.oid = indrelid
    WHERE relnamespace = 'public'::regnamespace ORDER BY 1"
agrees "$indexes"
check 'an unrelated role stays behind' '' "$(new "SELECT to_regrole('stranger')")"
check 'the CHECK is enforced' 1 "$(new 'INSERT INTO member VALUES (9)' | grep -c member_id_check)"

new 'UPDATE plan SET code = 0 WHERE id = 1; UPDATE plan SET code = 1 WHERE id = 2; UPDATE plan SET code = 2 WHERE id = 1;
    INSERT INTO plan (code) VALUES (5); TRUNCATE member'
add_partition new 4
start_import --database shop --cutover --follow-back
await_step ready
check 'PostgreSQL follows' 'are equal' "$(grep -o 'are equal' "$DIR/said" || cat "$DIR/said")"
kill_import
refuses old event_4
new 'CREATE TABLE memo (id int PRIMARY KEY); INSERT INTO memo VALUES (1)' cairn
imports 5 'OWNER TO in Cairn, and repeat the command.' --revert
new 'ALTER TABLE memo OWNER TO keeper' cairn
new 'INSERT INTO plan (code) VALUES (6); UPDATE event SET plan = 2; DROP TABLE event_1; ALTER TABLE plan SET (tablets = 4)'
imports 5 'on-switch command failed' --revert --max-pause 600 --on-switch false
imports 5 'has switched back' --abandon
refuses new plan cairn
imports 0 'has moved to PostgreSQL' --revert
for query in 'TABLE memo' 'TABLE plan ORDER BY 1' 'TABLE event ORDER BY 1' "$indexes"; do agrees "$query" keeper cairn; done
check 'sequences and views have moved back' 't|3' "$(old 'INSERT INTO plan DEFAULT VALUES RETURNING id > 6, (TABLE total)')"
traces='SELECT slot_name FROM pg_replication_slots UNION ALL SELECT pubname FROM pg_publication'
check 'nothing remains' '' "$(new "$traces" cairn; old "$traces; SELECT nspname FROM pg_namespace WHERE nspname ~ '^cairn'")"

sql "$(node_url 1)" -c 'DROP DATABASE shop'
start_import --database shop --cutover --follow-back --max-pause 600
await_step ready
kill_import
imports 0 'stays in Cairn' --abandon
refuses old plan
check 'Cairn is on its own' '' "$(new "$traces; DELETE FROM plan")"
end_rounds
