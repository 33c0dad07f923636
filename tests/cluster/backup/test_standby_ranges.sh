#!/bin/sh
# A standby splits its groups by itself, and says what a split waits for. It keeps every commit while
# its tablets move, its nodes are killed, and it is promoted. Site 4 is the primary.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/standby.sh"
use_ram_disk
OPTIMIZATIONS=backup_round_ms=200,write_lease_ms=4000
SETTINGS='rebalance_delay = 100
tablet_size_max = 64' start_cluster "$1"
start_site 4
DEST=$DIR/archive

add_rows() {
    on 4 "INSERT INTO item SELECT i, 0, sha512(i::text::bytea) FROM generate_series($1, $2) i"
}
count_groups() { on 1 "SELECT count(DISTINCT group_id) FROM cairn_tablets WHERE relation = 'item'::regclass"; }
has_more_groups() { [ "$(count_groups)" -gt "$1" ]; }
names_missing_node() { status rebalance status | grep 'item .*: its group splits once all nodes are up$'; }
summarize() { on "$1" 'SELECT count(*), sum(n), sum(hashtext(item::text)) FROM item'; }
list_tablets() { on "$1" "SELECT group_id FROM cairn_tablets WHERE relation = 'item'::regclass"; }
has_moved() { [ "$(list_tablets "$1")" != "$2" ]; }
await_move() { eventually has_moved "$1" "$(list_tablets "$1")"; }

on 4 'CREATE TABLE ticks (at timestamptz); INSERT INTO ticks VALUES (now());
    CREATE TABLE item (id int PRIMARY KEY, n int, v bytea)'
at 4 0 'continuous=on' backup schedule "$DEST" --continuous --with-indexes --pace 100 --wait
at 1 0 'applied up to' standby follow "$DEST" --wait

# ---- a group splits once the cluster is calm ----
kill_node 3
add_rows 1 20000
await_applied 1 4
eventually names_missing_node
check 'the group waits for the node' 1 "$(count_groups)"
start_node 3
eventually has_more_groups 1
check 'the split has kept the rows' "$(summarize 4)" "$(summarize 1)"

# ---- moves, replay and kills ----
# Each statement keeps the sum, so a standby that shows a part of a commit has another one.
printf '%s\n' '\set a random(1, 10000)' '\set b random(10001, 20000)' \
    'UPDATE item SET n = n + CASE id WHEN :a THEN 1 ELSE -1 END WHERE id IN (:a, :b);' >"$DIR/script"
pgbench -n -R 50 -T 600 -f "$DIR/script" "$(node_url 4)" >"$DIR/client" 2>&1 &
LOAD_PID=$!
echo "debug_optimizations = '$OPTIMIZATIONS,shuffle_ranges=retry'" >>"$DIR/settings"
for victim in 1 2 3; do
    kill_node "$victim"
    on 4 "CREATE INDEX item_$victim ON item (n, id) WHERE id % 3 = $victim - 1"
    start_node "$victim"
    eventually holds "$victim" 'SELECT true'
    await_move "$victim"
    await_applied "$victim" 4
    check "whole commits after the kill of node $victim" '20000|0' \
        "$(on "$victim" 'SELECT count(*), sum(n) FROM item')"
done
kill -ALRM "$LOAD_PID" && wait "$LOAD_PID" # This ends pgbench as its time limit would.
round_is 'the client of the primary was not aborted' $?
LOAD_PID=

# ---- a promotion during moves ----
await_applied 1 4
expected=$(summarize 4)
stop_node 4
at 1 0 'promoted to generation 2' standby promote
check 'the promoted cluster has every commit' "$expected" "$(summarize 2)"
check 'it accepts writes' 20000 "$(on 3 'WITH u AS (UPDATE item SET n = 7 RETURNING 1) SELECT count(*) FROM u')"
await_move 1
check 'its indexes have all rows' 6666 \
    "$(on 1 'SET enable_seqscan = off; SELECT count(*) FROM item WHERE n = 7 AND id % 3 = 0')"
end_rounds
