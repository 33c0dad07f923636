#!/bin/sh
# ORDER BY ... FOR UPDATE does not deadlock with a client that locks rows in the same order, even if
# the table first moves while the statement waits (transactions.md, W7). The statement has returned
# rows when it meets the moved ones, so it cannot yield.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
SETTINGS='rebalance_delay = -1' NODES=1 start_cluster "$1"
url=$(node_url 1)
is_blocked_by() { [ "$(q "SELECT count(*) FROM pg_stat_activity WHERE $1 = ANY (pg_blocking_pids(pid))")" = 1 ]; }
has_answered() { [ -s "$DIR/$1" ]; }

# locks_in_order BLOCKED_KEY STATEMENT
locks_in_order() {
    sql "$url" -c 'CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, 3000)'
    feed 8 sql "$url" >"$DIR/first" 2>&1
    first=$!
    echo "BEGIN; SELECT pg_backend_pid() FROM t WHERE id = $1 FOR UPDATE;" >&8
    eventually has_answered first
    sql "$url" -c "$2" >"$DIR/all" 2>&1 8>&- &
    statement=$!
    eventually is_blocked_by "$(cat "$DIR/first")"

    # The ranges alternate between two groups, so the order of the groups is not that of the keys.
    for key in $(seq 2900 -100 2100); do
        sql "$url" -c "SELECT cairn_tablet_split('t', '{$key}')" \
            -c "SELECT cairn_tablet_move('t', '{$key}', $((2 + (key / 100 % 2) * 2)))" >/dev/null || exit 1
    done

    feed 9 sql "$url" >"$DIR/second" 2>&1 8>&-
    second=$!
    echo 'BEGIN; SELECT pg_backend_pid() FROM t WHERE id = 2150 FOR UPDATE;' >&9
    eventually has_answered second
    echo 'COMMIT; \q' >&8
    eventually is_blocked_by "$(cat "$DIR/second")"
    echo 'SELECT id FROM t WHERE id = 2250 FOR UPDATE; COMMIT; \q' >&9
    wait $first $second $statement
    exec 8>&- 9>&-

    check "the later row is free after a wait for row $1" 2250 "$(tail -n 1 "$DIR/second")"
    check "$2 returns all rows" '3000 3000' "$(grep -c . "$DIR/all") $(tail -n 1 "$DIR/all")"
    sql "$url" -c 'DROP TABLE t'
    rm "$DIR/first" "$DIR/second"
}

locks_in_order 1 'SELECT id FROM t ORDER BY id FOR UPDATE'
locks_in_order 1 'COPY (SELECT id FROM t ORDER BY id FOR UPDATE) TO STDOUT'
locks_in_order 2000 'SELECT id FROM t ORDER BY id FOR UPDATE'
locks_in_order 2000 'BEGIN; DECLARE c CURSOR FOR SELECT id FROM t ORDER BY id FOR UPDATE; FETCH 2060 c; FETCH ALL c; COMMIT'
end_rounds
