#!/bin/sh
# A group splits although transactions of two seconds always hold random keys in all its tablets.
# The keys that stay behind follow later, even if their plan has ended.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
SETTINGS='rebalance_delay = 100
tablet_size_max = 0' start_cluster "$1"
A=$(node_url 1)
is_true() { [ "$(sql "$A" -c "$1")" = t ]; }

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
END;
END
pgbench -n -c 6 -T 600 -f "$DIR/script" "$A" >"$DIR/client" 2>&1 &
LOAD_PID=$!
eventually is_true 'SELECT sum(n) > 0 FROM item'
sql "$A" -c "INSERT INTO item VALUES (-1, 0, ''); SELECT pg_sleep(600)" >/dev/null 2>&1 &
SLEEPER="FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
eventually is_true "SELECT count(*) = 1 $SLEEPER"
sql "$A" -c "ALTER SYSTEM SET tablet_size_max = '64kB'" >/dev/null
eventually is_true 'SELECT count(DISTINCT group_id) > 1 FROM cairn_tablets'

# The plan ends while the inserted key is still locked.
sql "$A" -c 'ALTER SYSTEM SET tablet_size_max = 0' >/dev/null
kill -ALRM "$LOAD_PID" && wait "$LOAD_PID" # This ends pgbench as its time limit would.
round_is 'no client was aborted' $?
LOAD_PID=
sql "$A" -c "SELECT pg_cancel_backend(pid) $SLEEPER" >/dev/null
sql "$A" -c "ALTER SYSTEM SET tablet_size_max = '1MB'" >/dev/null
eventually is_true 'SELECT count(*) = 0 FROM cairn_tablets a JOIN cairn_tablets b
    ON b.range_number = a.range_number + 1 WHERE a.start_key = a.end_key AND a.group_id <> b.group_id'
check 'no update was lost' "$((40 * $(sed -n 's/.*actually processed: //p' "$DIR/client")))" \
    "$(sql "$A" -c 'SELECT sum(n) FROM item')"
end_rounds
