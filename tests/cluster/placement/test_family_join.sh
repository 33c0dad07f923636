#!/bin/sh
# A table joins an inferred family if transactions write it with the family's key. That also completes
# an interrupted sharding. Its copy does not hold up a schema change of the family's root.
OPTIMIZATIONS=${OPTIMIZATIONS:-normal},sustained_load_seconds=eager
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/hot_table.sh"
use_ram_disk
FIXED_LEADERS=1 SETTINGS='rebalance_delay = 100' start_cluster "$1"
A=$(node_url 1)
set_load_max() { sql "$A" -c "ALTER SYSTEM SET tablet_load_max = '$1'" -c 'SELECT pg_reload_conf()' >/dev/null; }
is_true() { [ "$(sql "$A" -c "SELECT $1")" = t ]; }
has_members() { is_true "count(*) = $1 FROM cairn_colocated_tables WHERE inferred"; }

# The names need quotes.
sql "$A" <<'SQL' || exit 1
CREATE SCHEMA "a.B";
CREATE TABLE "a.B"."it's ""\x" ("I'd\" int PRIMARY KEY, v text);
CREATE VIEW shop (id, v) AS TABLE "a.B"."it's ""\x";
CREATE TABLE sale (shop int REFERENCES "a.B"."it's ""\x", id int, PRIMARY KEY (shop, id));
CREATE TABLE visit ("Shop's" bigint, id uuid, PRIMARY KEY ("Shop's", id));
INSERT INTO shop SELECT i, repeat(md5(i::text), 10) FROM generate_series(1, 1000) i;
SQL

# An open transaction keeps the copy of the member from ending.
feed 8 sql "$A" >/dev/null
STARTED="$STARTED $!"
echo 'BEGIN; SELECT FROM sale;' >&8
eventually is_true "count(*) = 1 FROM pg_stat_activity WHERE state = 'idle in transaction' AND query ~ 'sale'"
set_load_max 20
has_root() { read_often shop 'id = 1' && has_members 1; }
eventually has_root
eventually is_true "count(*) > 0 FROM cairn_jobs WHERE description ~ 'sale SET' AND phase ~ 'waiting'"
check 'the root can be altered' '' "$(sql "$A" -c "SET lock_timeout = '10s'" \
    -c 'ALTER TABLE "a.B"."it'\''s ""\x" ADD note text' 2>&1)"
echo 'END;' >&8
exec 8>&-
eventually has_members 2
set_load_max 20000

printf '%s\n' '\set s random(1, 1000)' 'BEGIN;' "UPDATE shop SET v = '' WHERE id = :s;" \
    'INSERT INTO visit VALUES (:s, gen_random_uuid());' 'END;' >"$DIR/script"
pgbench -n -R 60 -T 600 -f "$DIR/script" "$A" >"$DIR/client" 2>&1 &
LOAD_PID=$!
eventually has_members 3
kill -ALRM "$LOAD_PID" && wait "$LOAD_PID" # This ends pgbench as its time limit would.
round_is 'the client was not aborted' $?
LOAD_PID=
check 'all rows are there' "$(sed -n 's/.*actually processed: //p' "$DIR/client")" "$(sql "$A" -c 'SELECT count(*) FROM visit')"
end_rounds
