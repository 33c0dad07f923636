#!/bin/sh
# The copy of a table that joins an inferred family does not hold up a schema change of its root.
. "$(dirname "$0")/common.sh"
use_ram_disk
FIXED_LEADERS=1 SETTINGS='rebalance_delay = 100' start_cluster "$1"
A=$(node_url 1)
set_size_max() { sql "$A" -c "ALTER SYSTEM SET tablet_size_max = '$1'" -c 'SELECT pg_reload_conf()' >/dev/null; }
is_true() { [ "$(sql "$A" -c "SELECT $1")" = t ]; }
has_members() { is_true "count(*) = $1 FROM cairn_colocated_tables WHERE inferred"; }

# The names need quotes.
sql "$A" <<'SQL' || exit 1
CREATE SCHEMA "a.B";
CREATE TABLE "a.B"."it's ""\x" ("I'd\" int PRIMARY KEY, v text);
CREATE VIEW shop (id, v) AS TABLE "a.B"."it's ""\x";
CREATE TABLE sale (shop int REFERENCES "a.B"."it's ""\x", id int, PRIMARY KEY (shop, id));
INSERT INTO shop SELECT i, repeat(md5(i::text), 10) FROM generate_series(1, 1000) i;
SQL

# An open transaction keeps the copy of the member from ending.
mkfifo "$DIR/holder"
sql "$A" <"$DIR/holder" >/dev/null &
STARTED="$STARTED $!"
exec 8>"$DIR/holder"
echo 'BEGIN; SELECT FROM sale;' >&8
eventually is_true "count(*) = 1 FROM pg_stat_activity WHERE state = 'idle in transaction' AND query ~ 'sale'"
set_size_max 128kB
eventually is_true "count(*) > 0 FROM cairn_jobs WHERE description ~ 'sale SET' AND phase ~ 'waiting'"
check 'the root can be altered' '' "$(sql "$A" -c "SET lock_timeout = '10s'" \
    -c 'ALTER TABLE "a.B"."it'\''s ""\x" ADD note text' 2>&1)"
echo 'END;' >&8
exec 8>&-
eventually has_members 2
end_rounds
