#!/bin/bash
# large.sh BUILD PORT GB: everyday statements on a table of GB gigabytes, beside PostgreSQL.
#
# Each server gets a memory control group with a tenth of the table's size, and at least 256 MB, so
# the script needs root. Cairn has default settings. One client for each server runs each workload,
# both at the same time. The script prints the server's CPU time and the bytes that it read from
# the disk for one statement, including background work. It uses the ports PORT to PORT + 3.
#
#   DURATION=30   the seconds for each workload
#   WORKLOADS     any of "sum point first index page update insert"; the default is all of them
#   DATA_DIR      keeps the loaded stores in this directory for the next run
#   RATIO         models a larger machine whose data is this many times its memory. After the load,
#                 each server restarts with the cache of that memory, and may use that much more
#                 memory than it does when idle.
set -euo pipefail
[ $# -eq 3 ] || { sed -n '2,14s/^# \?//p' "$0"; exit 2; }
BUILD=$1 GB=$3
declare -A port=([cairn]=$2 [postgres]=$(($2 + 3))) pid=()
: "${DURATION:=30}" "${WORKLOADS:=sum point first index page update insert}"
: "${PGBIN:=$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1)}"
ROWS=$((GB * 1900000)) MEMORY_MB=$((GB * 102 > 256 ? GB * 102 : 256))
DIR=${DATA_DIR:-$(mktemp -d)}
GROUP=/sys/fs/cgroup/cairn-large-$$ LIMIT=memory.max
[ ! -d /sys/fs/cgroup/memory ] || GROUP=/sys/fs/cgroup/memory/cairn-large-$$ LIMIT=memory.limit_in_bytes

stop_both() {
    for server in "${!pid[@]}"; do
        kill -INT "${pid[$server]}" && wait "${pid[$server]}" || true
        rmdir "$GROUP-$server"
    done
    pid=()
}

finish() {
    stop_both
    [ -n "${DATA_DIR:-}" ] || rm -rf "$DIR"
}
trap finish EXIT
trap 'exit 1' INT TERM

url() { echo "postgresql://$1@127.0.0.1:${port[$1]}/$1"; }
sql() { psql -XqAt -v ON_ERROR_STOP=1 "$(url "$1")" -c "$2"; }

start() { # SERVER COMMAND...
    mkdir "$GROUP-$1"
    echo $((MEMORY_MB << 20)) >"$GROUP-$1/$LIMIT"
    # Pages that an earlier run has cached would not count against the limit.
    [ ! -d "$DIR/$1" ] || find "$DIR/$1" -type f -size +1M -exec dd if={} iflag=nocache count=0 status=none \;
    (echo $BASHPID >"$GROUP-$1/cgroup.procs" && exec "${@:2}") >"$DIR/$1.log" 2>&1 &
    pid[$1]=$!
    until sql "$1" 'SELECT 1' &>/dev/null; do
        kill -0 "${pid[$1]}" || { cat "$DIR/$1.log"; exit 1; }
        sleep 0.2
    done
}

# The keys are UUIDs that consist of two 16-digit numbers, so that pgbench can compute them.
print_rows() { # FIRST COUNT
    head -c $(($2 * 372)) /dev/zero | openssl enc -aes-128-ctr -K "$(printf %032d "$1")" -iv "$(printf %032d 0)" |
        base64 -w 496 | awk -v first="$1" -v customers=$((ROWS / 20)) 'BEGIN { srand(first) } {
            i = first + NR
            printf "%.0f%.0f\t%d\t2026-%02d-%02d %02d:%02d\t%s\t%d.%02d\t%s@example.com\t%s\t{\"token\": \"%s\"}\n",
                1e15 + i * 1e6, 1e15 + i * 38742049 % 1e15, rand() * customers, 1 + rand() * 12, 1 + rand() * 28,
                i % 24, i % 59, i % 4 ? "paid" : "new", rand() * 1000, i % 100,
                substr($0, 1, 16), substr($0, 17, 320), substr($0, 337) }'
}

# Prints the server's CPU ticks, bytes read and bytes written, including its ended processes.
counters() {
    for process in "${pid[$1]}" $(pgrep -P "${pid[$1]}"); do
        cat "/proc/$process/stat" "/proc/$process/io" 2>/dev/null || true
    done | awk '/^read_bytes/ { r += $2 } /^wchar/ { w += $2 } NF > 17 { c += $14 + $15 + $16 + $17 }
        END { printf "%.0f %.0f %.0f\n", c, r, w }'
}

await_background_writes() {
    local before=-1000000 written
    while read -r _ _ written < <(counters "$1") && [ $((written - before)) -gt 500000 ]; do
        before=$written
        sleep 2
    done
}

load() {
    [ ! -e "$DIR/$1/loaded-$GB" ] || return 0
    sql "$1" 'CREATE TABLE orders (id uuid PRIMARY KEY, customer int, at timestamptz, status text,
              total numeric(10,2), email text, note text, extra jsonb)'
    for ((first = 0; first < ROWS; first += ROWS / GB)); do
        print_rows "$first" $((ROWS / GB)) | sql "$1" 'COPY orders FROM STDIN'
        echo "$1: $((first * GB / ROWS + 1)) of $GB GB are loaded after $SECONDS s" >&2
    done
    sql "$1" 'CREATE INDEX ON orders (customer, at)'
    sql "$1" 'VACUUM ANALYZE orders'
    sql "$1" 'CHECKPOINT'
    await_background_writes "$1"
    touch "$DIR/$1/loaded-$GB"
    echo "$1: the index is built after $SECONDS s" >&2
}

print_workload() {
    printf '\\set %s\n' "i random(1, $ROWS)" "customer :i / 20" 'high 1000000000000000 + :i * 1000000' \
        'low 1000000000000000 + :i * 38742049 % 1000000000000000' 'new random(2000000000000000, 9000000000000000)'
    case $1 in
    sum) echo 'SELECT sum(total) FROM orders' ;;
    point) echo "SELECT * FROM orders WHERE id = ':high:low' \\gset" ;;
    first) echo 'SELECT * FROM orders WHERE customer = :customer ORDER BY at LIMIT 1' ;;
    index) echo 'SELECT * FROM orders WHERE customer = :customer' ;;
    page) echo "SELECT * FROM orders WHERE id > ':high:low' ORDER BY id LIMIT 50" ;;
    update) echo "UPDATE orders SET total = total + 1 WHERE id = ':high:low'" ;;
    insert) echo "INSERT INTO orders VALUES (':high:new', :customer, now(), 'new', 1, ':new@example.com',
                  repeat(':new', 20), '{\"token\": \":new\"}')" ;;
    *) echo "unknown workload $1" >&2; exit 2 ;;
    esac
}

measure() { # SERVER WORKLOAD
    local before count length=--time=$DURATION
    [ "$2" != sum ] || length=--transactions=1
    before=$(counters "$1")
    count=$(pgbench -n "$length" -f "$DIR/workload" "$(url "$1")" | awk '/actually processed/ { print $6 + 0 }')
    await_background_writes "$1"
    echo "$before $(counters "$1")" | awk -v n="$count" -v hz="$(getconf CLK_TCK)" \
        '{ print ($4 - $1) * 1000 / hz / n, ($5 - $2) / 1024 / n, n }' >"$DIR/$1.result"
}

warm_up() { print_workload index | pgbench -n --transactions=500 -f - "$(url "$1")" >/dev/null; }

on_both() {
    "$1" postgres "${@:2}" &
    local peer_job=$!
    "$1" cairn "${@:2}"
    wait "$peer_job"
}

start_both() { # POSTGRES_CACHE_KB CAIRN_CACHE_KB
    start postgres "${as_postgres[@]}" "$PGBIN/postgres" -D "$DIR/postgres" -h 127.0.0.1 -p "${port[postgres]}" -k '' \
        -c "shared_buffers=$1kB" -c jit=off -c random_page_cost=1.1
    start cairn "$BUILD/cairnd" start --store "$DIR/cairn" --insecure --sql "127.0.0.1:${port[cairn]}" \
        --rpc "127.0.0.1:$((port[cairn] + 1))" --http "127.0.0.1:$((port[cairn] + 2))" --set "block_cache_size=$2"
}

# An idle server's own memory would be negligible on the larger machine, so it does not count.
restart_with_memory() { # MB
    local idle_bytes
    stop_both
    start_both $(($1 * 1024 / 4)) $(($1 * 1024 / 8))
    MEMORY_MB=$1
    for server in "${!pid[@]}"; do
        idle_bytes=$(awk '$1 == "rss" || $1 == "anon" { print $2 }' "$GROUP-$server/memory.stat")
        echo $((idle_bytes + (MEMORY_MB << 20))) >"$GROUP-$server/$LIMIT"
    done
    on_both warm_up
}

mkdir -p "$DIR"
chown postgres "$DIR"
as_postgres=(setpriv --reuid postgres --regid postgres --clear-groups env -C /)
[ -d "$DIR/postgres" ] || "${as_postgres[@]}" "$PGBIN/initdb" -A trust --locale=C "$DIR/postgres" >/dev/null
start_both $((MEMORY_MB * 1024 / 4)) 0
on_both load
[ -z "${RATIO:-}" ] || restart_with_memory $((GB * 1024 / RATIO))
echo "$ROWS rows in $MEMORY_MB MB of memory; Cairn's files have $(du -sm "$DIR/cairn/sst" | cut -f 1) MB"
for workload in $WORKLOADS; do
    print_workload "$workload" >"$DIR/workload"
    on_both measure "$workload"
    paste "$DIR/cairn.result" "$DIR/postgres.result" | awk -v name="$workload" '{
        printf "%-6s CPU ratio %.2f; Cairn %.3f ms, %.1f kB, %d runs; PostgreSQL %.3f ms, %.1f kB, %d runs\n",
            name, $1 / $4, $1, $2, $3, $4, $5, $6 }'
done
