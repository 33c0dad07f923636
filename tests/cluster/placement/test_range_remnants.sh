#!/bin/sh
# A group splits although transactions of two seconds always hold random keys in all its tablets.
# The keys that stay behind follow later, even if their plan has ended.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
SETTINGS='rebalance_delay = 100
tablet_size_max = 0' start_cluster "$1"
A=$(node_url 1)
is_true() { [ "$(sql "$A" -c "$1")" = t ]; }
set_system() { sql "$A" -c "ALTER SYSTEM SET $1" >/dev/null; }

# A new size limit makes the cluster examine all groups. A merge shows that it has begun to.
examine_groups() {
    sql "$A" -c "SELECT cairn_tablet_split('marker', '{1}')" >/dev/null || exit 1
    set_system "tablet_size_max = '$1'"
    eventually is_true "SELECT count(*) = 1 FROM cairn_tablets WHERE relation = 'marker'::regclass"
}

sql "$A" -c 'CREATE TABLE item (id int PRIMARY KEY, n int, v bytea)' \
    -c 'INSERT INTO item SELECT i, 0, sha512(i::text::bytea) FROM generate_series(0, 19999) i' \
    -c VACUUM || exit 1

# Each transaction locks every 500th row. The first row keeps rivals from a deadlock.
cat >"$DIR/script" <<'END'
\set first random(0, 499)
\set pause random(1800, 2200)
BEGIN;
SELECT FROM item WHERE id = :first FOR UPDATE;
UPDATE item SET n = n + 1 WHERE id = ANY (ARRAY(SELECT generate_series(:first, 19999, 500)));
\sleep :pause ms
COMMIT;
END
pgbench -n -c 6 -T 600 -f "$DIR/script" "$A" >"$DIR/client" 2>&1 &
LOAD_PID=$!
eventually is_true 'SELECT sum(n) > 0 FROM item'
sql "$A" -c "INSERT INTO item VALUES (-1, 0, ''); SELECT pg_sleep(600)" >/dev/null 2>&1 &
SLEEPER="FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
eventually is_true "SELECT count(*) = 1 $SLEEPER"
set_system "tablet_size_max = '64kB'"
eventually is_true 'SELECT count(DISTINCT group_id) > 1 FROM cairn_tablets'

# The plan ends while the inserted key is still locked.
set_system 'rebalance_delay = -1'
kill -ALRM "$LOAD_PID" && wait "$LOAD_PID" # This ends pgbench as its time limit would.
round_is 'no client was aborted' $?
LOAD_PID=
sql "$A" -c 'CREATE TABLE marker (id int PRIMARY KEY)' || exit 1
set_system 'tablet_merge_delay = 0'
examine_groups 1MB

REMNANTS='FROM cairn_tablets a JOIN cairn_tablets b USING (relation)
    WHERE b.range_number = a.range_number + 1 AND a.start_key = a.end_key AND a.group_id <> b.group_id'
INSERTED="SELECT a.group_id $REMNANTS AND a.start_key LIKE '%-1%'"
group=$(q "$INSERTED") # It is empty if the transaction was too old for its tablet to be divided.
sql "$A" -c "SELECT pg_cancel_backend(pid) $SLEEPER" >/dev/null
examine_groups 2MB
examine_groups 3MB
[ -z "$group" ] || check 'a remnant stays while rebalancing is disabled' "$group" "$(q "$INSERTED")"

# The remnants follow although their group is idle.
set_system 'tablet_merge_delay = -1'
set_system 'rebalance_delay = 100'
eventually is_true "SELECT count(*) = 0 $REMNANTS"
check 'no update was lost' "$((40 * $(sed -n 's/.*actually processed: //p' "$DIR/client")))" \
    "$(sql "$A" -c 'SELECT sum(n) FROM item')"
end_rounds
