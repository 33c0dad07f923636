#!/bin/sh
# Wrappers, servers, user mappings and foreign tables are defined, shown and hidden as in PostgreSQL.
# They survive dumps in both directions, a template, a backup and the standby.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/postgres_source.sh"
. "$(dirname "$0")/../support/standby.sh"
: "${OPTIMIZATIONS:=backup_round_ms=200,standby_checkpoint_ms=0}"
use_ram_disk
export NODES=1
start_cluster "$1"
require_postgres_15
SUPERUSER=cairn start_postgres 'fsync = off'
start_site 4
cairn=$(node_url 4) standby=$(node_url 1)
cairn=${cairn%/*} standby=${standby%/*} postgres=${SOURCE%/*}

cat >"$DIR/list.sql" <<'SQL'
\dew+
\des+
\det+ *.*
\d far.t
\d child
\d rest
\d+ whole
SELECT relname, relkind, relam, relfilenode, relreplident, relhasindex, pg_total_relation_size(c.oid),
    pg_describe_object('pg_class'::regclass, c.oid, 1)
FROM pg_class c JOIN pg_foreign_table ON ftrelid = c.oid ORDER BY 1;
SELECT tablename FROM pg_tables WHERE schemaname IN ('public', 'far') ORDER BY 1;
SELECT i, a, (pg_get_object_address(a.type, object_names, object_args)).objid = umid
FROM pg_user_mappings, pg_identify_object(1418, umid, 0) i, pg_identify_object_as_address(1418, umid, 0) a ORDER BY i.identity;
SELECT pg_describe_object(classid, objid, 0), pg_describe_object(refclassid, refobjid, 0), deptype
FROM pg_depend WHERE refclassid IN (1417, 2328) OR classid = 2328 ORDER BY 1, 2;
SQL
for role in cairn keeper reader stranger; do
    cat <<SQL
SET ROLE $role;
SELECT srvname, usename, umoptions FROM pg_user_mappings ORDER BY 1, 2;
SELECT count(*) FROM pg_user_mapping;
SELECT count(*) FROM information_schema._pg_user_mappings;
SELECT has_server_privilege('s', 'USAGE'), has_foreign_data_wrapper_privilege('own', 'USAGE WITH GRANT OPTION');
SELECT table_name, table_type FROM information_schema.tables WHERE table_schema = 'far';
SELECT count(*) FROM information_schema.columns WHERE table_schema = 'far';
SELECT u FROM information_schema.usage_privileges u WHERE object_type LIKE 'FOREIGN%' ORDER BY u::text;
SQL
    for view in column_options foreign_data_wrapper_options foreign_data_wrappers foreign_server_options \
        foreign_servers foreign_table_options foreign_tables user_mapping_options user_mappings; do
        echo "SELECT v FROM information_schema.$view v ORDER BY v::text;"
    done
done >>"$DIR/list.sql"

play() { PGOPTIONS='-c client_min_messages=warning' psql -X -A -e -v VERBOSITY=sqlstate "$1" <"$2" 2>&1; }
dump() { pg_dump "$1" 2>&1 | grep -v '^\\\(un\)\?restrict \|^-- Dumped'; }
# lists_alike WHAT URL: the database at URL is described like the original in PostgreSQL.
lists_alike() { check "$1" '' "$(play "$2" "$DIR/list.sql" | sed "s/\([(,]\)${2##*/},/\1origin,/g" | diff "$DIR/listed" -)"; }

for server in "$cairn" "$postgres"; do
    sql "$server/postgres" -c 'CREATE DATABASE origin' -c 'CREATE DATABASE loaded' || exit 1
done
on 4 "CREATE TABLE ticks (at timestamptz); INSERT INTO ticks VALUES (now()); CREATE EXTENSION pg_stat_statements"
on 4 "ALTER DATABASE origin SET log_statement = 'all'"
at 4 0 'continuous=on' backup schedule "$DIR/archive" --continuous --with-indexes --pace 100 --wait
at 1 0 'applied up to' standby follow "$DIR/archive" --wait

play "$postgres/origin" tests/cluster/schema/foreign_objects.sql >"$DIR/expected"
check 'the statements' '' "$(play "$cairn/origin" tests/cluster/schema/foreign_objects.sql | diff -U 2 "$DIR/expected" -)"
play "$postgres/origin" "$DIR/list.sql" >"$DIR/listed"
lists_alike 'the catalogs' "$cairn/origin"
check 'the log has the statements without their passwords' '1 0' \
    "$(grep -ac -m 1 'CREATE USER MAPPING FOR PUBLIC' "$(node_store 4).log") $(grep -ac hidden- "$(node_store 4).log")"
check 'so do the statistics' 't|f' \
    "$(on 4 "SELECT bool_or(query ~ 'MAPPING'), bool_or(query ~ 'hidden[-]') FROM pg_stat_statements")"
check 'the check finds nothing' true "$(on 4 "SELECT cairn_check()::jsonb ->> 'ok'" origin | without_progress)"

dump "$postgres/origin" >"$DIR/postgres.sql"
dump "$cairn/origin" >"$DIR/cairn.sql"
# The indexes of partitions are dumped in another order.
check 'the dumps are equal' "$(canonical_dump <"$DIR/postgres.sql")" "$(canonical_dump <"$DIR/cairn.sql")"
sql "$cairn/loaded" -f "$DIR/postgres.sql" >/dev/null 2>"$DIR/said"
check 'the dump of PostgreSQL loads' '0 ' "$? $(grep ERROR "$DIR/said")"
sql "$postgres/loaded" -f "$DIR/cairn.sql" >/dev/null 2>"$DIR/said"
check 'the dump of Cairn loads' '0 ' "$? $(grep ERROR "$DIR/said")"
check 'the loaded dumps are equal' "$(dump "$postgres/loaded" | canonical_dump)" "$(dump "$cairn/loaded" | canonical_dump)"

on 4 'CREATE DATABASE twin TEMPLATE origin'
lists_alike 'a template' "$cairn/twin"
await_applied 1 4
lists_alike 'the standby' "$standby/origin"

# The other cluster has a role of its own first, so that the mapped roles get other OIDs.
at 4 0 'as of' backup create "$DIR/backup"
start_site 5
on 5 'CREATE ROLE first; CREATE ROLE reader'
at 5 0 'restored as of' restore "$DIR/backup" --database origin --as restored
restored=$(node_url 5)
lists_alike 'a backup' "${restored%/*}/restored"
check 'a restored mapping can be changed' '' "$(on 5 'ALTER USER MAPPING FOR reader SERVER s OPTIONS (DROP password)' restored)"
on 4 'DROP FOREIGN TABLE checked' origin
at 4 0 'restored public.checked' restore "$DIR/backup" --database origin --table public.checked
lists_alike 'a restored table' "$cairn/origin"
end_rounds
