#!/bin/sh
# A busy table with ranges is not copied. Its hot tablet splits by load, and a part moves to another
# group. Reference tables stay whole, and the status says what cannot split.
OPTIMIZATIONS=${OPTIMIZATIONS:-normal},group_full_tablets=normal
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
FIXED_LEADERS=1 SETTINGS='rebalance_delay = 100
tablet_size_max = 0' start_cluster "$1"
A=$(node_url 1)
set_cluster() { sql "$A" -c "ALTER SYSTEM SET $1" -c 'SELECT pg_reload_conf()' >/dev/null; }
is_logged() { grep -q "$1" "$DIR"/nodes/*.log; }
reports() { status status | grep "$1"; }

sql "$A" -c 'CREATE TABLE item (id int PRIMARY KEY, v bytea)' \
    -c 'INSERT INTO item SELECT i, sha512(i::text::bytea) FROM generate_series(1, 20000) i' \
    -c 'CREATE TABLE kind (id int PRIMARY KEY, v bytea) WITH (reference = true)' \
    -c 'INSERT INTO kind TABLE item' -c VACUUM || exit 1
set_cluster "tablet_size_max = '1MB'"
eventually is_logged 'table_spread.* table=item '
eventually reports 'public.kind (.* in 1 tablet): reference tables are not split'

set_cluster 'tablet_load_max = 20'
printf '%s\n' '\set id random(1, 500)' "UPDATE item SET v = '' WHERE id = :id;" >"$DIR/script"
pgbench -n -R 200 -T 600 -f "$DIR/script" "$A" >"$DIR/client" 2>&1 &
LOAD_PID=$!
eventually is_logged 'tablets_moved.*requests per second'
kill -ALRM "$LOAD_PID" && wait "$LOAD_PID" # This ends pgbench as its time limit would.
round_is 'the client was not aborted' $?
LOAD_PID=
check 'no table was copied' 0 "$(sql "$A" -c 'SELECT count(*) FROM cairn_jobs')"
check 'the rows' 20000 "$(sql "$A" -c 'SELECT count(*) FROM item')"

sql "$A" -c 'DROP TABLE kind'
set_cluster 'rebalance_delay = -1'
set_cluster "tablet_size_max = '64kB'"
eventually reports 'public.item .*: its group is too large, but rebalancing is disabled'

sql "$A" -c 'ALTER TABLE item SET (tablets = 1)'
has_one_tablet() { [ "$(status tablet ls item --plain | wc -l)" = 1 ]; }
eventually has_one_tablet
end_rounds
