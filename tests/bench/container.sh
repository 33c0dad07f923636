#!/bin/bash
# container.sh BUILD PORT [SHAPE...]: many clients against one node in a small container.
#
# The node runs with default settings in a memory control group that this script creates and
# removes, so the script needs root and cgroup v1, or cgroup v2 with the memory controller enabled.
# For each shape it prints the failed clients, the time, and the peak resident memory of the node.
# It fails if a statement fails or the node ends.
#
#   MEMORY_MB=256   the limit of the container
#   CLIENTS=200     concurrent clients
#   ROWS=300000     rows of the table
#   CORES=0         core_count of the node; 0 is the default
#   SHAPE           point, distinct, sort, join, group, window, result, value, copy, insert;
#                   the default is "point distinct"
set -eu
BUILD=$1 PORT=$2
shift 2
: "${MEMORY_MB:=256}" "${CLIENTS:=200}" "${ROWS:=300000}" "${CORES:=0}"
export PGHOST=127.0.0.1 PGPORT=$PORT PGUSER=cairn PGDATABASE=cairn
DIR=$(mktemp -d)
pid=
if [ -e /sys/fs/cgroup/memory/memory.limit_in_bytes ]; then
    GROUP=/sys/fs/cgroup/memory/cairn-bench-$$ LIMIT=memory.limit_in_bytes
else
    GROUP=/sys/fs/cgroup/cairn-bench-$$ LIMIT=memory.max
fi

finish() {
    if [ -n "$pid" ]; then
        kill -KILL "$pid" 2>/dev/null || true
        wait "$pid" 2>/dev/null || true
    fi
    rmdir "$GROUP"
    rm -rf "$DIR"
}
mkdir "$GROUP"
trap finish EXIT
trap 'exit 1' INT TERM
echo $((MEMORY_MB << 20)) >"$GROUP/$LIMIT"

echo "core_count = $CORES" >"$DIR/settings"
(
    echo $BASHPID >"$GROUP/cgroup.procs"
    exec "$BUILD/cairnd" start --store "$DIR/store" --sql "127.0.0.1:$PORT" --insecure \
        --rpc "127.0.0.1:$((PORT + 1))" --http "127.0.0.1:$((PORT + 2))" --settings "$DIR/settings"
) >"$DIR/log" 2>&1 &
pid=$!
until psql -Xc 'SELECT 1' &>/dev/null; do
    kill -0 "$pid" || { cat "$DIR/log"; exit 1; }
    sleep 0.2
done
psql -Xq -v ON_ERROR_STOP=1 -c 'CREATE TABLE t (id bigint PRIMARY KEY, a int, h text, s text)' \
    -c "INSERT INTO t SELECT g, g, md5(g::text), repeat('x', 60) || g FROM generate_series(1, $ROWS) g" \
    -c 'CREATE TABLE loaded (id bigint, a int, h text, s text)'

statement() {
    case $1 in
    point) printf '\\set i random(1, %s)\nSELECT * FROM t WHERE id = :i;\n' "$ROWS" ;;
    distinct) echo 'SELECT count(DISTINCT h) FROM t' ;;
    sort) echo "SELECT h, s FROM t ORDER BY h OFFSET $((ROWS - 1))" ;;
    join) echo 'SELECT count(*), max(y.s) FROM t x JOIN t y ON x.h = y.h' ;;
    group) echo 'SELECT count(*) FROM (SELECT h, max(s) FROM t GROUP BY h) g' ;;
    window) echo 'SELECT max(n) FROM (SELECT sum(a) OVER (ORDER BY h) n FROM t) w' ;;
    result) echo 'COPY (SELECT * FROM t) TO STDOUT' ;;
    value) echo "SELECT length(repeat(h, 500000)) FROM t WHERE id = 1" ;;
    copy) printf '\\copy loaded FROM %s\n' "$DIR/rows" ;;
    insert) echo "INSERT INTO loaded SELECT * FROM t WHERE id <= $((ROWS / 15))" ;;
    *) echo "unknown shape $1" >&2; exit 2 ;;
    esac
}

# pgbench cannot run COPY, so those shapes get one psql for each client.
run_clients() {
    case $1 in
    point) pgbench -n -c "$CLIENTS" -t 50 -f "$DIR/statement" >/dev/null ;;
    copy | result)
        seq "$CLIENTS" | xargs -P "$CLIENTS" -I{} psql -Xq -v ON_ERROR_STOP=1 -o /dev/null -f "$DIR/statement" ;;
    *) pgbench -n -c "$CLIENTS" -t 1 -f "$DIR/statement" >/dev/null ;;
    esac
}

[ $# -gt 0 ] || set -- point distinct
status=0
for shape; do
    statement "$shape" >"$DIR/statement"
    [ "$shape" != copy ] || psql -Xqc "COPY (SELECT * FROM t WHERE id <= $((ROWS / 15))) TO STDOUT" >"$DIR/rows"
    echo 5 >"/proc/$pid/clear_refs" # resets the peak
    began=$SECONDS
    run_clients "$shape" 2>"$DIR/errors" || status=1
    if ! psql -Xc 'SELECT 1' &>/dev/null; then
        echo "$shape: the node has ended"
        tail -n 5 "$DIR/log"
        exit 1
    fi
    printf '%-9s %3d of %d clients failed, %4d s, peak %d MB of %d MB\n' "$shape" \
        "$(grep -c ERROR "$DIR/errors")" "$CLIENTS" $((SECONDS - began)) \
        "$(awk '/VmHWM/ { print int($2 / 1024) }' "/proc/$pid/status")" "$MEMORY_MB"
    head -n 3 "$DIR/errors"
done
exit $status
