#!/bin/sh
# A large table and its index split in place, and their cold parts leave for other groups, while
# small tables and the growing ends stay together. A fourth node takes over its share, and a COPY
# spreads before it commits. After a DELETE, tablets and groups merge again. No table is copied.
OPTIMIZATIONS=${OPTIMIZATIONS:-normal},group_full_tablets=eager,spread_loads=normal,direct_move_bytes=normal
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
export FIXED_LEADERS=1 # Leaders that stay with their clients would not be spread evenly.
SETTINGS='rebalance_delay = 100' start_cluster "$1"
make_tables
A=$(node_url 1)
set_cluster() { sql "$A" -c "ALTER SYSTEM SET $1" -c 'SELECT pg_reload_conf()' >/dev/null; }
of_tablets() { status tablet ls "$1" --plain | cut -f "$2" | sort -un | paste -sd ' '; }
has_groups() { [ "$(of_tablets "$1" 4 | wc -w)" -ge "$2" ]; }
count_logged() { cat "$DIR"/nodes/*.log | grep -c "$1"; }
end_groups() { status tablet ls "$1" --plain | awk -F '\t' '{ last[$2] = $4 } END { for (x in last) print last[x] }' | sort -u; }
ROWS="SELECT i / 4, string_agg(sha512(i::text::bytea), '') FROM generate_series(4, 80003) i GROUP BY 1 ORDER BY 1"

sql "$A" -c 'CREATE TABLE large (id int PRIMARY KEY, v bytea)' -c "INSERT INTO large $ROWS" \
    -c 'CREATE INDEX ON large (id, substr(v, 1, 48))' -c 'VACUUM FULL large' || exit 1
set_cluster "tablet_size_max = '400kB'"
eventually has_groups large 5
eventually status rebalance status
check 'the ends stay' 2 "$(end_groups large)"
check 'no tablet is too large' 0 "$(sql "$A" -c "SELECT count(*) FROM cairn_tablets WHERE relation = 'large'::regclass AND bytes > 500000")"
check 'the groups are added at once' 1 "$(count_logged 'add groups 5 to')"

WRITERS=2 start_load
machine 4
start_node 4
sql "$A" -c 'CREATE TABLE later (id int, v bytea)'
check 'small tables stay together' '2 2' "$(end_groups acked) $(end_groups later)"
is_led_by_all() { status rebalance status && [ "$(of_tablets large 5)" = '1 2 3 4' ]; }
eventually is_led_by_all
stop_load
grep -q 'the first of [23] moves' "$DIR"/nodes/*.log
round_is 'several replicas moved at once' $?
check 'its rows' '20000 200010000' "$(sql "$(node_url 4)" -F ' ' -c 'SELECT count(v), sum(id) FROM large')"
check_load
round_is 'what clients were told' $?

sql "$A" -c 'COPY (TABLE large LIMIT 12000) TO STDOUT' >"$DIR/rows"
sql "$A" -c BEGIN -c 'COPY later FROM STDIN' -c "PREPARE TRANSACTION 'load'" <"$DIR/rows"
eventually has_groups later 3
check 'the end of a load returns' 2 "$(end_groups later)"
check 'the loaded rows' 12000 "$(sql "$A" -c "COMMIT PREPARED 'load'" -c 'SELECT count(DISTINCT id) FROM later')"

sql "$A" -c 'DROP TABLE later' -c 'DELETE FROM large WHERE id % 1000 > 0'
set_cluster 'tablet_merge_delay = 100'
set_cluster "tablet_size_max = '64MB'"
has_merged() { [ "$(status tablet ls large --plain | cut -f 4 | paste -sd ' ')" = '2 2' ]; }
for _ in 1 2 3 4; do
    count=$(of_tablets large 4 | wc -w)
    has_fewer_groups() { has_merged || ! has_groups large "$count"; }
    eventually has_fewer_groups
done
eventually has_merged
check 'the remaining rows' '20 210000' "$(sql "$A" -F ' ' -c 'SELECT count(v), sum(id) FROM large')"
check 'no table was copied' 0 "$(sql "$A" -c "SELECT count(*) FROM cairn_jobs WHERE description ~ 'tablet'")"
end_rounds
