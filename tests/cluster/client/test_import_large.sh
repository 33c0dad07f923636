#!/bin/sh
# An import does not hash a large table, which can therefore split into ranges as its rows arrive.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/postgres_source.sh"
use_ram_disk
NODES=1 start_cluster "$1"
start_postgres 'fsync = off' 'autovacuum = off'

# A hole in the file makes the table large, because PostgreSQL reads it as empty pages.
sql "$SOURCE" -c 'CREATE TABLE large (id int PRIMARY KEY, n int UNIQUE)' -c 'INSERT INTO large VALUES (1, 1)' || exit 1
truncate -s 520M "$POSTGRES_DIR/$(sql "$SOURCE" -c "SELECT pg_relation_filepath('large')")"
imports 0 'are equal' --once
check 'the shards' 1 "$(status tablet ls large --plain | cut -f 3 | sort -u | wc -l)"
check_silent 'no option remains' sql "$(node_url 1)" -c "SELECT reloptions FROM pg_class WHERE relname = 'large'"
end_rounds
