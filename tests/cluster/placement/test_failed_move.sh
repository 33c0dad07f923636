#!/bin/sh
# A table whose move has failed rests, so that it is not copied again with each plan.
OPTIMIZATIONS=${OPTIMIZATIONS:-normal},many_groups_bytes=eager,sustained_load_seconds=normal
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
SETTINGS='tablet_size_max = 0' start_cluster "$1"
A=$(node_url 1)
is_true() { [ "$(sql "$A" -c "SELECT $1")" = t ]; }
fill() { sql "$A" -c "INSERT INTO $1 SELECT i, repeat(md5(i::text), 10) FROM generate_series(1, $2) i" || exit 1; }
moves="FROM cairn_jobs WHERE description ~ 'tablet_groups'"

sql "$A" -c 'CREATE TABLE fixed (id int PRIMARY KEY, v text) WITH (tablets = 1)' \
    -c 'CREATE SCHEMA a' -c 'CREATE TABLE a.held (id int PRIMARY KEY, v text)' \
    -c 'CREATE SCHEMA b' -c 'CREATE TABLE b.later (id int PRIMARY KEY, v text)' || exit 1
fill fixed 2000
fill a.held 600

# An open transaction keeps the move from ending until it is canceled.
feed 8 sql "$A" >/dev/null
STARTED="$STARTED $!"
echo 'BEGIN; SELECT FROM a.held LIMIT 1;' >&8
eventually is_true "count(*) = 1 FROM pg_stat_activity WHERE state = 'idle in transaction' AND query ~ 'held'"
sql "$A" -c "ALTER SYSTEM SET tablet_size_max = '400kB'" -c 'SELECT pg_reload_conf()' >/dev/null
eventually is_true "count(*) = 1 $moves"
fill b.later 500
status job cancel "$(sql "$A" -c "SELECT id $moves")" >/dev/null
echo 'END;' >&8
exec 8>&-

has_moved() { grep -q 'tables_moved.*b\.later' "$DIR"/nodes/*.log; }
eventually has_moved
check 'the next plan leaves the table alone' 1 "$(sql "$A" -c "SELECT count(*) $moves AND description ~ 'held'")"
end_rounds
