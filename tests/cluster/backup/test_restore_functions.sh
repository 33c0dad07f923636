#!/bin/sh
# A restore and a check can evaluate functions that depend on the search path, on settings or on
# other tables. WRITER names the build directory of an earlier release that writes the backup.
# shellcheck source=tests/cluster/support/common.sh
. "$(dirname "$0")/../support/common.sh"
ask() { sql -v VERBOSITY=sqlstate "$(node_url 1 | sed "s|/cairn\$|/$1|")" -c "$2" 2>&1; }
invalid_in() { ask "$1" "SELECT string_agg(relname, ' ' ORDER BY relname) FROM pg_index JOIN pg_class c ON c.oid = indexrelid WHERE NOT indisvalid"; }
# A check that takes more than two seconds reports its progress in notices.
checked() { PGOPTIONS=--client_min_messages=warning ask "$1" "SELECT $2 FROM to_jsonb(cairn_check()) AS r"; }
problems_in() { checked "$1" "(r -> 'findings') || (r -> 'skipped')"; }

NODES=1 start_cluster "${WRITER:-$1}"
sql "$(node_url 1)" -f tests/cluster/backup/restore_functions.sql || exit 1
ends 0 'whole as of' backup create "$DIR/backup" --pace 100
stop_cluster
mv "$DIR/nodes" "$DIR/source"
start_cluster "$1"
ends 5 '  - the constraint of index "duplicated"' restore "$DIR/backup"
ends 0 'restored as of' restore "$DIR/backup" --accept-loss
check 'warnings' 5 "$(grep -c 'in database "doubtful" was restored as invalid' "$DIR/said")"
for database in cairn shop; do
    check_silent "invalid indexes in $database" invalid_in $database
    check "the check of $database" '[]' "$(problems_in $database)"
    ends 0 'findings: 0, skipped: 0' check --database $database
done
path='SET search_path = app, "Util s", extensions; SET enable_seqscan = off'
check 'a unique index' 'ERROR:  23505' "$(ask cairn "$path; INSERT INTO member VALUES (3, 'a', 'z')")"
check 'an exclusion constraint' 'ERROR:  23P01' "$(ask cairn "$path; INSERT INTO member VALUES (3, 'c', ' X')")"
check 'an index that reads tables' b "$(ask cairn "$path; SELECT name FROM visit WHERE points_of(name) = 20")"
check 'an index that reads settings' 1 "$(ask shop "SET ROLE tenant; SET shop.salt = 'it''s'; SET enable_seqscan = off;
    SELECT count(*) FROM app.sale WHERE app.day_of(at) = '2024-01-02 it''s shop'")"

check 'the indexes in doubt' 'ambiguous dropped duplicated unset untrusted' "$(invalid_in doubtful)"
check 'their table has its rows' Aa "$(ask doubtful "SET search_path = app; SELECT x FROM t WHERE two_ways(x) = 'aa'")"
check 'REINDEX with the right settings' '' "$(ask doubtful "SET search_path = app, stranger; SET app.secret = 's';
    DROP INDEX dropped; DELETE FROM t WHERE x = 'Bb'; REINDEX TABLE t")$(invalid_in doubtful)"

ends 0 ': 2 rows' restore "$DIR/backup" --table app.member --as public.before
check_silent 'the indexes of a single table' invalid_in cairn

# repair DATABASE CHANGE: the change damages one index, and the command that the check prints repairs it.
repair() {
    ask "$1" "$2"
    check "the damage in $1" '["index"]' "$(checked "$1" "jsonb_path_query_array(r, '\$.findings.kind')")"
    check "the repair in $1" '[]' "$(ask "$1" "$(checked "$1" "r #>> '{findings,0,repair}'")")$(problems_in "$1")"
}
repair cairn 'UPDATE app.bonus SET points = points + 1'
repair shop "ALTER ROLE tenant SET shop.salt = 'that''s'"
end_rounds
