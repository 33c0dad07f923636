#!/bin/sh
# Statements that lock many rows of a sharded table through different nodes do not deadlock.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
export FIXED_LEADERS=1 SETTINGS="rebalance_delay = 100
cost_model = analytic"
OPTIMIZATIONS=normal start_cluster "$1"
URL=$(node_url 1)
sql "$URL" -c 'CREATE TABLE t (id int PRIMARY KEY, kind int, v int) WITH (tablets = 6)' \
    -c 'INSERT INTO t SELECT n, n % 12, 0 FROM generate_series(1, 12000) n' -c 'ANALYZE t' || exit 1
wait_healthy || exit 1
is_spread() { [ "$(status tablet ls t --plain | cut -f 5 | sort -u | xargs)" = '1 2 3' ]; }
eventually is_spread

# contend STATEMENT... runs each statement in eight transactions on every node.
contend() {
    clients=
    : >"$DIR/errors"
    for n in 1 2 3; do
        for _ in $(seq 8); do printf 'BEGIN; %s; SELECT pg_sleep(0.01); COMMIT;\n' "$@"; done |
            sql "$(node_url $n)" >/dev/null 2>>"$DIR/errors" &
        clients="$clients $!"
    done
    # shellcheck disable=SC2086 # there are several process ids
    wait $clients
    check "$*" '' "$(grep -i error "$DIR/errors")"
}
contend 'UPDATE t SET v = v + 1 WHERE id <= 1500' 'UPDATE t SET v = v + 1 WHERE id <= 30'
contend 'UPDATE t SET v = v + 1 WHERE kind = 1'
contend 'SELECT FROM t WHERE id <= 1500 FOR UPDATE'
contend 'SELECT FROM t WHERE id <= 600 ORDER BY id FOR UPDATE'
contend 'SELECT FROM t WHERE id <= 12 ORDER BY id FOR UPDATE' \
    "$(seq -f 'SELECT FROM t WHERE id = %g FOR UPDATE;' 12 | xargs)"
check 'every update counts' $((24 * 2530)) "$(sql "$URL" -c 'SELECT sum(v) FROM t')"

# Only a statement that cannot be repeated unnoticed locks its rows before it writes them.
count_trips() { sql "$URL" -c "EXPLAIN ANALYZE UPDATE t SET v = $1" | sed -n 's/^Round Trips: //p'; }
ahead=$(count_trips 'v + random()') plain=$(count_trips 'v + 1')
[ $((plain + 2)) -le "$ahead" ]
round_is "an UPDATE takes $plain round trips, and $ahead if it locks ahead" $?
end_rounds
