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

sql "$URL" -c 'ALTER TABLESPACE two RENAME TO "No. 2"' -c 'SET default_tablespace = "No. 2"' -c 'CREATE TABLE quoted ()' \
    -c "CREATE FUNCTION watch() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_event_trigger_ddl_commands(); END'" \
    -c 'CREATE EVENT TRIGGER watch ON ddl_command_end EXECUTE FUNCTION watch()' -c 'SET client_min_messages = warning' \
    -c 'ALTER TABLE ALL IN TABLESPACE "No. 2" SET TABLESPACE pg_default' -c 'DROP EVENT TRIGGER watch' \
    -c "SELECT FROM lo_from_bytea(77, 'x')" -c 'ALTER DATABASE cairn SET TABLESPACE disk' >/dev/null
check 'the own database moves with its large objects' 'disk|\x78' \
    "$(said "SELECT DISTINCT tablespace, lo_get(77) FROM cairn_table_placement WHERE relation::text <> 'total'")"

sql "$SOURCE" -c 'CREATE DATABASE shop TABLESPACE two' -c 'ALTER DATABASE shop SET default_tablespace = two' \
    -c 'ALTER ROLE keeper SET temp_tablespaces = two'
SOURCE=${SOURCE%/*}/shop
sql "$SOURCE" -c 'CREATE TABLE item (n int PRIMARY KEY) TABLESPACE pg_default; INSERT INTO item VALUES (7)'
sql "$URL" -c 'CREATE DATABASE imported TABLESPACE disk'
imports 0 'are equal' --database imported --once
check 'an import' 'disk|7' "$(sql "${URL%/*}/imported" -c "SELECT tablespace, (TABLE item) FROM cairn_table_placement WHERE relation = 'item'::regclass")"
end_rounds
