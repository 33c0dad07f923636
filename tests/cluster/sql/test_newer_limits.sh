#!/bin/sh
# The client is told when a dump loses the options of a membership, and when an event trigger
# prevents a job. Those options limit admin rights, and a domain cannot check itself without end.
. "$(dirname "$0")/../support/common.sh"
: "${OPTIMIZATIONS:=online_rewrite_bytes=0}"
NODES=1 start_cluster "$1"
play() { printf '%s;\n' "$@" | PGOPTIONS='-c client_min_messages=notice' psql -X -A -t -q -v VERBOSITY=terse "$(node_url 1)" 2>&1; }

check 'the roles' '' "$(play 'ALTER SYSTEM SET privileges = enforce' 'CREATE ROLE top' 'CREATE ROLE middle' 'CREATE ROLE low' \
    'GRANT top TO middle WITH ADMIN OPTION')"
grant_with() { play "GRANT middle TO low WITH $1" BEGIN 'SET ROLE low' 'GRANT top TO low' ROLLBACK; }
dump_warnings() { pg_dumpall --roles-only -l cairn -d "$(node_url 1)" -f "$DIR/roles" 2>&1; }
check 'the default options' '' "$(grant_with 'INHERIT TRUE, SET TRUE' && dump_warnings)"
check 'an inherited admin option' '' "$(grant_with 'INHERIT TRUE, SET FALSE')"
check 'that of a role that can be set' '' "$(grant_with 'INHERIT FALSE, SET TRUE')"
check 'one that is out of reach' 'ERROR:  must have admin option on role "top"' "$(grant_with 'INHERIT FALSE, SET FALSE')"
check 'a dump' 'WARNING:  the dump omits INHERIT FALSE and SET FALSE from the grant of role "middle" to "low"' "$(dump_warnings)"
check 'the setting is only for the dump' 0 "$(play 'SELECT count(*) FROM pg_db_role_setting' 'DROP ROLE low')"
check 'the options return' 't|f|f|0' "$(play "$(grep -w low "$DIR/roles")" "SELECT pg_has_role('low', 'middle', 'MEMBER'),
    pg_has_role('low', 'middle', 'USAGE'), pg_has_role('low', 'middle', 'SET'), count(*) FROM pg_db_role_setting")"
check 'other readers' 1 "$(play "SELECT count(*) FROM pg_auth_members WHERE member = 'low'::regrole")"

check 'the trigger' '' "$(play 'CREATE TABLE t (k int PRIMARY KEY, v int)' \
    "CREATE FUNCTION idle() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END'" \
    'CREATE EVENT TRIGGER idle ON ddl_command_end EXECUTE FUNCTION idle()')"
reason='because an event trigger must be able to roll the statement back'
for statement in 'CREATE INDEX CONCURRENTLY ON t (v)' 'ALTER TABLE t SET (tablets = 5)' 'ALTER TABLE t ALTER v TYPE text'; do
    check "$statement" "WARNING:  detach_jobs is ignored, $reason" "$(play 'SET detach_jobs = on' "$statement" | grep -v '^NOTICE')"
done
check 'an attached statement' "NOTICE:  no job is created, $reason" "$(play 'CREATE INDEX CONCURRENTLY ON t (v)')"
check 'statements that are never jobs' '' "$(play 'SET detach_jobs = on' 'ALTER TABLE t ADD w int' 'CREATE INDEX ON t (w)')"

check 'a domain that checks itself' 'ERROR:  stack depth limit exceeded' \
    "$(play 'CREATE DOMAIN endless AS text' "ALTER DOMAIN endless ADD CHECK (pg_input_is_valid(VALUE, 'endless'))" "SELECT 'a'::endless")"
end_rounds
