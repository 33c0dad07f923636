#!/bin/sh
# A group splits although overlapping transactions always hold locks in all of its tablets.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
SETTINGS='rebalance_delay = 100
tablet_size_max = 0' start_cluster "$1"
A=$(node_url 1)
is_true() { [ "$(sql "$A" -c "$1")" = t ]; }

sql "$A" -c 'CREATE TABLE item (id int PRIMARY KEY, n int, v bytea)' \
    -c 'INSERT INTO item SELECT i, 0, sha512(i::text::bytea) FROM generate_series(1, 20000) i' \
    -c VACUUM || exit 1

# Each client has its own rows in every tablet, and its transactions have their own length.
printf '%s\n' 'BEGIN;' 'UPDATE item SET n = n + 1 WHERE id % 100 = :client_id;' \
    '\set pause 100 + 13 * :client_id' '\sleep :pause ms' 'END;' >"$DIR/script"
pgbench -n -c 8 -T 600 -f "$DIR/script" "$A" >"$DIR/client" 2>&1 &
LOAD_PID=$!
eventually is_true 'SELECT n > 5 FROM item WHERE id = 1'
sql "$A" -c "ALTER SYSTEM SET tablet_size_max = '64kB'" >/dev/null
eventually is_true 'SELECT count(DISTINCT group_id) > 1 FROM cairn_tablets'

kill -ALRM "$LOAD_PID" && wait "$LOAD_PID" # This ends pgbench as its time limit would.
round_is 'no client was aborted' $?
LOAD_PID=
check 'every commit has all its rows' "$(sed -n 's/.*actually processed: //p' "$DIR/client")" \
    "$(sql "$A" -c 'SELECT sum(n) / 200 FROM item')"
end_rounds
