#!/bin/sh
# The options of a membership limit admin rights, the client is told when an event trigger prevents
# a job, and a domain cannot check itself without end.
. "$(dirname "$0")/../support/common.sh"
: "${OPTIMIZATIONS:=online_rewrite_bytes=0}"
NODES=1 start_cluster "$1"
play() { printf '%s;\n' "$@" | PGOPTIONS='-c client_min_messages=notice' psql -X -A -t -q -v VERBOSITY=terse "$(node_url 1)" 2>&1; }

check 'the roles' '' "$(play 'CREATE ROLE top' 'CREATE ROLE middle' 'CREATE ROLE low' \
    'GRANT top TO middle WITH ADMIN OPTION')"
grant_with() { play "GRANT middle TO low WITH $1" BEGIN 'SET ROLE low' 'GRANT top TO low' ROLLBACK; }
check 'the default options' '' "$(grant_with 'INHERIT TRUE, SET TRUE')"
check 'an inherited admin option' '' "$(grant_with 'INHERIT TRUE, SET FALSE')"
check 'that of a role that can be set' '' "$(grant_with 'INHERIT FALSE, SET TRUE')"
check 'one that is out of reach' 'ERROR:  must have admin option on role "top"' "$(grant_with 'INHERIT FALSE, SET FALSE')"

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
