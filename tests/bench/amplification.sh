#!/bin/bash
# amplification.sh BUILD PORT: write and space amplification of one node with many tablets.
#
# The script loads a table, updates random rows, and prints the bytes written to table files for each
# flushed byte. It then deletes and updates rows, leaves the node alone, and compares its files with
# what VACUUM FULL leaves. It fails above 15 and 1.3, and uses the ports PORT to PORT + 2.
#
#   TABLETS=1000   the tablets of the table
#   TABLE_MB=500   the size of the table
#   NODE_MB=128    node_mem_limit, of which memtables get an eighth
#   PERCENT=60     the rows to update; every 25 make one cycle of compactions
#   REST=90        the seconds without writes; 0 skips the second part
set -euo pipefail
[ $# -eq 2 ] || { sed -n '2,12s/^# \?//p' "$0"; exit 2; }
BUILD=$1 PORT=$2 DIR=$(mktemp -d)
: "${TABLETS:=1000}" "${TABLE_MB:=500}" "${NODE_MB:=128}" "${PERCENT:=60}" "${REST:=90}"
ROWS=$((TABLE_MB * 1000))

echo "node_mem_limit = '${NODE_MB}MB'" >"$DIR/settings"
"$BUILD/cairnd" start --insecure --store "$DIR/store" --settings "$DIR/settings" --sql "127.0.0.1:$PORT" \
    --rpc "127.0.0.1:$((PORT + 1))" --http "127.0.0.1:$((PORT + 2))" >"$DIR/log" 2>&1 &
NODE=$!
trap 'kill $NODE && wait $NODE; rm -rf "$DIR"' EXIT
trap 'exit 1' INT TERM

sql() { psql -XqAt -v ON_ERROR_STOP=1 "postgresql://cairn@127.0.0.1:$PORT/cairn" "$@"; }
metric() {
    curl -s --noproxy '*' "http://127.0.0.1:$((PORT + 2))/metrics" |
        awk -v name="cairn_$1" '$1 == name { printf "%.0f\n", $2 }'
}
settle() { until [ "$(metric compaction_debt_bytes)" = 0 ]; do sleep 1; done; }
report() { # NAME BYTES BASE_BYTES LIMIT
    awk -v name="$1" -v bytes="$2" -v base="$3" -v limit="$4" 'BEGIN {
        printf "%s: %.2f (%.0f MB for %.0f MB)\n", name, bytes / base, bytes / 2^20, base / 2^20
        exit bytes > limit * base }'
}
update() { # PERCENT
    for _ in $(seq $((ROWS * $1 / 100 / 500))); do
        echo "UPDATE event SET n = n + 1 WHERE id IN ($(shuf -i "1-$ROWS" -n 500 | paste -sd,));"
    done | sql
}

until sql -c 'SELECT 1' &>/dev/null; do
    kill -0 $NODE || { cat "$DIR/log"; exit 1; }
    sleep 0.2
done
head -c $((ROWS * 900)) /dev/urandom | basenc --base16 -w 1800 | awk '{ print NR "\t0\t\\\\x" $0 }' |
    sql -1 -c "CREATE TABLE event (id int PRIMARY KEY, n int, body bytea) WITH (tablets = $TABLETS)" \
        -c 'COPY event FROM STDIN'
sql -c 'VACUUM FULL event'
echo "loaded $ROWS rows into $TABLETS tablets in $SECONDS s"

flushed=$(metric flushed_bytes_total) compacted=$(metric compaction_written_bytes_total) SECONDS=0
update "$PERCENT"
echo "updated for $SECONDS s; a tablet has at most $(metric sorted_runs_max) runs"
settle
flushed=$(($(metric flushed_bytes_total) - flushed))
compacted=$(($(metric compaction_written_bytes_total) - compacted))
report 'write amplification' $((flushed + compacted)) $flushed 15
echo "writers have waited for $(($(metric write_stall_us_total) / 1000)) ms"
[ "$REST" -gt 0 ] || exit 0

update 8
sql -c 'DELETE FROM event WHERE id % 9 = 0'
sleep "$REST"
rested=$(du -sb "$DIR/store/sst" | cut -f 1)
sql -c 'VACUUM FULL event'
report "space amplification after $REST s" "$rested" "$(metric table_file_bytes)" 1.3
