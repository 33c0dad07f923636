#!/bin/sh
# Event triggers fire, and learn about commands and dropped objects, as in PostgreSQL. They also do
# for statements that would be jobs, in extensions, and after a dump, a copy and a backup.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/postgres_source.sh"
: "${OPTIMIZATIONS:=online_rewrite_bytes=0}"
use_ram_disk
start_cluster "$1"
require_postgres_15
start_postgres 'fsync = off'

in_database() { echo "${1%/*}/$2"; }
at_node() { in_database "$(node_url "$1")" "${2:-origin}"; }
play() { PGOPTIONS='-c client_min_messages=error' psql -X -A -t -v VERBOSITY=terse "$@" 2>&1; }
# compare WHAT URL FILE: the file prints at URL what it prints in PostgreSQL.
compare() {
    play -e "$(in_database "$SOURCE" origin)" <"$3" >"$DIR/expected"
    check "$1" '' "$(play -e "$2" <"$3" | diff -U 2 "$DIR/expected" -)"
}

sql "$SOURCE" -c 'CREATE DATABASE origin' && sql "$(node_url 1)" -c 'CREATE DATABASE origin' -c 'CREATE DATABASE loaded' || exit 1
compare 'the statements' "$(at_node 2)" "$(dirname "$0")/event_triggers.sql"
check 'another database fires nothing' '' "$(play -q "$(node_url 1)" -c 'CREATE TABLE t ()')"
check 'table_rewrite is refused' 'ERROR:  an event trigger on table_rewrite is not supported' \
    "$(play "$(at_node 1)" -c 'CREATE EVENT TRIGGER x ON table_rewrite EXECUTE FUNCTION veto()')"
check "a user's function named like the type wins" x "$(play -q "$(node_url 1)" \
    -c "CREATE FUNCTION event_trigger(a text) RETURNS text RETURN a" -c "SELECT event_trigger('x')")"
check "a user's type of the same name wins" '(1)' \
    "$(play -q "$(node_url 1)" -c 'CREATE TABLE event_trigger (a int)' -c "SELECT '(1)'::event_trigger")"

sql "$(node_url 1)" -c 'CREATE DATABASE gated' -c 'CREATE USER visitor'
sql "$(at_node 1 gated)" <<'SQL'
CREATE TABLE logins (name text CHECK (name <> 'barred'));
CREATE FUNCTION note() RETURNS event_trigger SECURITY DEFINER LANGUAGE plpgsql
    AS $$BEGIN INSERT INTO logins VALUES (current_setting('application_name')); SET app.seen = yes; END$$;
CREATE EVENT TRIGGER note ON login EXECUTE FUNCTION note();
SQL
log_in() { play "$(at_node 2 gated)?application_name=$1" -c "SELECT count(*), current_setting('app.seen', true) FROM logins"; }
check 'a login trigger commits' '1|yes' "$(log_in welcome)"
check 'its error ends the session' 1 "$(log_in barred | grep -c 'FATAL.*logins_name_check')"
check 'a superuser can skip it' '1|' "$(log_in 'barred&options=-cevent_triggers%3Doff')"
check 'another role cannot' 1 "$(log_in 'barred&user=visitor&options=-cevent_triggers%3Doff' | grep -c FATAL)"

# fired STATEMENT...: prints what the triggers have committed for these statements.
fired() {
    printf '%s;\n' 'DELETE FROM seen' "$@" "SELECT string_agg(tag, ',' ORDER BY n) FROM seen" | play -q "$(at_node 3)" | grep -v '^INFO'
}
count_jobs() { sql "$(at_node 1)" -c "SELECT count(*) FROM cairn_jobs WHERE $1"; }
check 'resharding' 'ALTER TABLE,end' "$(fired 'ALTER TABLE executed SET (tablets = 5)')"
check 'an awaited statement is no job, unless it is a rewrite' 0 "$(count_jobs "kind <> 'rewrite'")"
rewrite_count=$(count_jobs true)
check 'jobs fire ddl_command_start once' 'ALTER TABLE,ALTER TABLE,CREATE INDEX' \
    "$(fired 'ALTER EVENT TRIGGER b_end DISABLE' 'ALTER TABLE selected SET (tablets = 5)' 'ALTER TABLE selected ALTER a TYPE text' \
        'CREATE INDEX CONCURRENTLY ON selected (a)' 'ALTER EVENT TRIGGER b_end ENABLE')"
check 'they are jobs, except for resharding, which must commit with the writes of the trigger' 2 $(($(count_jobs true) - rewrite_count))

sql "$(at_node 1)" >/dev/null <<'SQL'
SELECT cairn_install_extension('guard', '{guard.control,guard--1.sql}', ARRAY['default_version = ''1''',
    'CREATE TABLE member (); CREATE EVENT TRIGGER guard ON sql_drop EXECUTE FUNCTION veto();']::bytea[])
SQL
check 'an extension' 'INFO:  did (1259,0,"CREATE TABLE",table,public,public.member,t)
INFO:  did (3079,0,"CREATE EXTENSION",extension,,guard,f)' "$(play -q "$(at_node 1)" -c 'CREATE EXTENSION guard' | grep -v ddl_command_start)"
check 'its trigger fires on another node' 'ERROR:  no DROP TABLE' "$(fired 'DROP TABLE twin')"
check 'and goes with it' 'DROP EXTENSION,end' "$(fired 'DROP EXTENSION guard')"

cat >"$DIR/list.sql" <<'SQL'
SELECT evtname, evtevent, evtfoid::regproc, evtenabled, evttags, obj_description(oid, 'pg_event_trigger'),
    ARRAY(SELECT pg_describe_object(refclassid, refobjid, 0) FROM pg_depend WHERE (classid, objid) = (e.tableoid, e.oid))
FROM pg_event_trigger e ORDER BY 1;
CREATE TABLE probe (); DROP TABLE probe;
SQL
pg_dump "$(at_node 3)" | sql -b "$(at_node 1 loaded)" >/dev/null
check 'the dump loads' 0 $?
compare 'a dump' "$(at_node 2 loaded)" "$DIR/list.sql"
sql "$(node_url 1)" -c 'CREATE DATABASE twin TEMPLATE origin'
compare 'a template' "$(at_node 3 twin)" "$DIR/list.sql"
ends 0 'as of' backup create "$DIR/backup"
stop_cluster
rm -r "$DIR/nodes"
start_cluster "$1"
ends 0 'restored as of' restore "$DIR/backup"
compare 'a backup' "$(at_node 2)" "$DIR/list.sql"
end_rounds
