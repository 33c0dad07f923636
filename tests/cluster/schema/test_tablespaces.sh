#!/bin/sh
# The statements for tablespaces give PostgreSQL's answers, and a database that uses tablespaces can
# be imported. test_tablespace_regions.sh checks where the rows go.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/postgres_source.sh"
use_ram_disk
NODES=1 start_cluster "$1"
require_postgres_15
start_postgres 'fsync = off' 'allow_in_place_tablespaces = on'
URL=$(node_url 1)

play() { PGOPTIONS='-c client_min_messages=error' psql -X -A -t -e "$1" <"$(dirname "$0")/tablespaces.sql" 2>&1 | sed '/^You are now/d'; }
play "$SOURCE" >"$DIR/expected"
check 'the script' '' "$(play "$URL" | diff -U 1 "$DIR/expected" -)"

said() { psql -X -q -A -t -v VERBOSITY=terse "$URL" -c "$1" 2>&1; }
check 'options of disks' 'WARNING:  LOCATION, seq_page_cost have no effect here' \
    "$(said "CREATE TABLESPACE disk LOCATION '/mnt/disk' WITH (seq_page_cost = 2)")"
check 'an index' 'WARNING:  the index is stored in tablespace "two", not in "disk"' "$(said 'CREATE INDEX ON item (n) TABLESPACE disk')"
check 'a temporary table' 'WARNING:  TABLESPACE has no effect on temporary table "t"' "$(said 'CREATE TEMP TABLE t () TABLESPACE disk')"
check 'temp_tablespaces' 1 "$(said 'SET temp_tablespaces = disk' | grep -c '^WARNING: .* has no effect here')"
check 'a policy without regions' 1 "$(said "ALTER TABLESPACE disk SET (regions = 'fra')" | grep -c '^ERROR:  cannot place tablespace "disk"')"
check '\db' 'disk|cairn| pg_default|cairn| pg_global|cairn| two|cairn|' "$(said '\db' | xargs)"

sql "$URL" -c 'CREATE DATABASE imported'
imports 0 '' --database imported
check 'an import' '0|4095' "$(sql "${URL%/*}/imported" -c 'SELECT count(tablespace), (SELECT sum(n) FROM item) FROM pg_tables')"
end_rounds
