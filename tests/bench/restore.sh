#!/bin/sh
# restore.sh BUILD_DIR compares the CPU time of `cairnctl restore` into one node with that of
# pg_restore. Both figures include the client and the server. Cairn's figure runs until its flushes
# and compactions have ended and the node has stopped, and PostgreSQL's until a checkpoint has ended.
#
# ROWS lists the numbers of orders (default: "300000 3000000"). Each order has two items. PEER_PORT
# is PostgreSQL's port. PROFILE names a file into which perf records the node.
# shellcheck source=tests/cluster/support/common.sh
. "$(dirname "$0")/../cluster/support/common.sh"
PATH=$PATH:/usr/lib/postgresql/15/bin
DIR=$(mktemp -d)
chmod 755 "$DIR"
export PEER_DIR="$DIR/pg" PEER_PORT="${PEER_PORT:-$(free_port 1)}" PEER_CONF='autovacuum = off
shared_buffers = 256MB'
peer() { "$(dirname "$0")/pg_peer.sh" "$@"; }
code=0
trap 'code=$?; peer destroy; (exit $code); finish' EXIT

fill() { # URL ORDERS
    sql "$1" <<SQL || exit 1
CREATE TABLE orders (id bigint PRIMARY KEY, customer int NOT NULL, placed timestamptz, total numeric(12, 2), reference text, note text);
CREATE TABLE item (order_id bigint, line int, product int, quantity int, price numeric(10, 2), PRIMARY KEY (order_id, line));
INSERT INTO orders SELECT i, i * 7919 % 100003, timestamptz '2026-01-01 00:00+00' + i * interval '3 s', i % 99991 / 100.0,
    md5(i::text), 'deliver to door ' || i % 977 || ' of the building at ' || md5((i % 5003)::text) FROM generate_series(1::bigint, $2) i;
INSERT INTO item SELECT i / 2 + 1, i % 2, i * 104729 % 50021, i % 9 + 1, i % 9973 / 100.0 FROM generate_series(0::bigint, 2 * $2 - 1) i;
CREATE INDEX ON orders (customer);
CREATE UNIQUE INDEX ON orders (reference);
CREATE INDEX ON item (product);
SQL
}
digest() { sql "$1" -c 'SELECT count(*), sum(total), max(reference) FROM orders' -c 'SELECT count(*), sum(price) FROM item WHERE product < 99'; }
# Prints the clock ticks of a process, of its children, and of the children that it has waited for.
ticks_of() {
    cat /proc/[0-9]*/stat 2>/dev/null | sed 's/(.*)/name/' |
        awk -v pid="$1" '$1 == pid || $4 == pid { n += $14 + $15 + $16 + $17 } END { print n + 0 }'
}
# Runs a command, and prints its clock ticks.
ticks_for() { sh -c '"$@" >&2 && cat /proc/$$/stat' sh "$@" | awk '{ print $16 + $17 }'; }
await_idle() {
    until busy=$(ticks_of "$1"); sleep 2; [ $(($(ticks_of "$1") - busy)) -le 2 ]; do :; done
}

measure_postgres() {
    peer start || exit 1
    pg=$(peer conninfo)
    fill "$pg" "$1"
    pg_dump -Fc -f "$DIR/dump" "$pg"
    sql "$pg" -c 'DROP TABLE orders, item' -c CHECKPOINT
    before=$(ticks_of "$(peer pid)")
    pg_client=$(ticks_for pg_restore -d "$pg" "$DIR/dump")
    sql "$pg" -c CHECKPOINT
    pg_server=$(($(ticks_of "$(peer pid)") - before))
    wanted=$(digest "$pg")
    peer destroy
}

measure_cairn() {
    rm -rf "$DIR/nodes" "$DIR/backup"
    NODES=1 start_cluster "$2"
    fill "$(node_url 1)" "$1"
    "$2/cairnctl" backup create "$DIR/backup" --pace 100 --url "$(node_http 1)" >/dev/null
    stop_cluster
    rm -r "$DIR/nodes"
    NODES=1 start_cluster "$2"
    [ -z "${PROFILE:-}" ] || perf record -q -o "$PROFILE" -p "$(node_pid 1)" &
    before=$(ticks_of "$(node_pid 1)")
    client=$(ticks_for "$2/cairnctl" restore "$DIR/backup" --url "$(node_http 1)")
    [ -n "$client" ] || exit 1
    await_idle "$(node_pid 1)"
    # The node's figures stay readable while its parent cannot collect its exit status.
    kill -STOP "$DEMO_PID"
    stop_node 1
    server=$(($(ticks_of "$(node_pid 1)") - before))
    kill -CONT "$DEMO_PID"
    stop_cluster
    NODES=1 start_cluster "$2"
    check "the rows of $1 orders" "$wanted" "$(digest "$(node_url 1)")"
    stop_cluster
}

for rows in ${ROWS:-300000 3000000}; do
    measure_postgres "$rows"
    measure_cairn "$rows" "$1"
    echo "$rows $client $server $pg_client $pg_server $(getconf CLK_TCK)" | awk '{
        printf "%d orders: cairnctl %.2f s + node %.2f s, pg_restore %.2f s + server %.2f s, ratio %.2f\n",
            $1, $2 / $6, $3 / $6, $4 / $6, $5 / $6, ($2 + $3) / ($4 + $5) }'
done
end_rounds
