#!/bin/sh
# Every node ingests the files of a large transaction, including a node that was down. The data
# survives when all nodes are killed at once, right after the commit or, in further ROUNDS, a little
# later. Finally the leader is stopped, and the data is read from another replica.
. "$(dirname "$0")/../support/common.sh"
ROWS=${ROWS:-30000}
start_cluster "$1"
# These statements are idempotent, so they can be retried after a leader change.
fill="INSERT INTO t SELECT i, 0, repeat(md5(i::text), 6) FROM generate_series(1, $ROWS) i ON CONFLICT DO NOTHING"
raise() { eventually sql "$(node_url 1)" -c "UPDATE t SET n = $1, note = reverse(note) WHERE n < $1"; }
sums() { sql "$(node_url "$1")" -c "SELECT count(*), sum(n), count(*) FILTER (WHERE left(note, 32) IN (md5(id::text), reverse(md5(id::text)))) FROM t"; }
restart_all() {
    for node in "$@"; do kill_node "$node"; done
    for node in "$@"; do
        stop_node "$node" 2>/dev/null
        start_node "$node"
    done
    wait_healthy
}

sql "$(node_url 1)" -c 'CREATE TABLE t (id int PRIMARY KEY, n int, note text)' || exit 1
wait_healthy
kill_node 3
eventually sql "$(node_url 1)" -c "$fill"
stop_node 3 2>/dev/null
start_node 3
for n in $(seq "${ROUNDS:-1}"); do
    pause=0.0$(((n - 1) % 10))
    raise "$n"
    sleep "$pause"
    restart_all 1 2 3
    eventually sums 2
    check "killed $pause s after a commit" "$ROWS|$((n * ROWS))|$ROWS" "$(cat "$DIR/said")"
done
leader=$(leader_of t)
kill_node "$leader"
eventually sums $((leader % 3 + 1))
check "without node $leader" "$ROWS|$((n * ROWS))|$ROWS" "$(cat "$DIR/said")"
end_rounds
