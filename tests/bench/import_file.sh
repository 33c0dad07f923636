#!/bin/bash
# import_file.sh BUILD_DIR [--size MB] [--port PORT] compares "cairnctl import" with psql's \copy.
# Each loads the same CSV file into a new node, which listens on PORT and the next two ports.
# $TMPDIR holds the file and one store of about the same size. The script needs GNU time.
# Elapsed times are comparable only on an idle machine, so it also compares the CPU times.
set -euo pipefail
usage='usage: import_file.sh BUILD_DIR [--size MB] [--port PORT]'
build=${1:?$usage} size_mb=100 port=7950 node=
shift
while [ $# -gt 0 ]; do
    case $1 in
    --size) size_mb=${2:?$usage} ;;
    --port) port=${2:?$usage} ;;
    *) echo "$usage" >&2 && exit 2 ;;
    esac
    shift 2
done
work=$(mktemp -d)
url=127.0.0.1:$((port + 2))
psql=(psql -XqAt -v ON_ERROR_STOP=1 -h 127.0.0.1 -p "$port" -U cairn cairn)

stop_node() {
    [ -z "$node" ] || { kill -KILL "$node" && wait "$node"; } 2>/dev/null || true
    node=
    rm -rf "$work/store"
}
trap 'stop_node; rm -rf "$work"' EXIT

measure() { # NAME COMMAND...
    "$build/cairnd" start --insecure --store "$work/store" --sql "127.0.0.1:$port" \
        --rpc "127.0.0.1:$((port + 1))" --http "$url" >"$work/log" 2>&1 &
    node=$!
    "$build/cairnctl" status --url "$url" --wait --timeout 60 >/dev/null 2>&1 || { cat "$work/log" && exit 1; }
    "${psql[@]}" -c 'CREATE TABLE orders (id bigint PRIMARY KEY, customer text, zip text, day date, amount numeric, note text)'
    # Neither load may pay for writing the file or for deleting the previous store.
    sync --file-system "$work"
    command time -o "$work/$1" -f '%e %U %S %M' "${@:2}" >/dev/null
    awk -v name="$1" -v times="$work/times" -v tick="$(getconf CLK_TCK)" 'NR == 1 { server = ($14 + $15) / tick; next }
        { print $1, server + $2 + $3 >>times }
        { printf "%s: %.2f s, server CPU %.2f s, client CPU %.2f s, client peak %.0f MB\n", name, $1, server, $2 + $3, $4 / 1024 }' \
        "/proc/$node/stat" "$work/$1"
    "${psql[@]}" -c 'SELECT count(*), sum(amount), max(day) FROM orders' >"$work/$1.sums"
    stop_node
}

awk -v left="$((size_mb * 1000000))" 'BEGIN {
    print "id,customer,zip,day,amount,note"
    for (i = 0; i < 50021; i++)
        rest[i] = sprintf(",Customer %d,%05d,2024-%02d-%02d,%.2f,\"Parcel %d, to be left at door %d of the building\"",
            rand() * 1e6, rand() * 1e5, i % 12 + 1, i % 28 + 1, rand() * 1e4, rand() * 1e9, i)
    for (id = 1; left > 0; id++) {
        row = id rest[id % 50021]
        print row
        left -= length(row) + 1
    }
}' >"$work/orders.csv"
measure copy "${psql[@]}" -c "\\copy orders FROM '$work/orders.csv' (FORMAT csv, HEADER)"
measure import "$build/cairnctl" import "$work/orders.csv" --url "$url"
cmp "$work/copy.sums" "$work/import.sums"
awk 'NR == 1 { elapsed = $1; cpu = $2; next }
    { printf "import takes %.2f times as long as COPY, and %.2f times its CPU time\n", $1 / elapsed, $2 / cpu }' "$work/times"
