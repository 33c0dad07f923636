#!/bin/sh
# tpch.sh generates and loads TPC-H data, runs the 22 queries and compares their results.
#
#   tpch.sh load [options]      generates the data (once), loads it with COPY, creates keys and indexes
#   tpch.sh run [options]       runs the queries REPS times after a warm-up; saves results in -a DIR
#   tpch.sh live [options]      acts as run, and repeats it with 1% of the rows updated and beside a writer
#   tpch.sh answers [options]   runs each query once and saves its result
#   tpch.sh compare -a DIR -b DIR   compares two result directories; exits with 1 if they differ
#   tpch.sh verify [options]    checks the data against the specification (consistency.sql)
#   options: [-h HOST] [-p PORT] [-U USER] [-d DB] [-s SCALE] [-q "01 03 ..."] [-r REPS] [-a DIR]
#   -K  create no keys and indexes          ENGINE=duckdb DB_FILE=FILE loads and runs in DuckDB
set -u
. "$(dirname "$0")/lib.sh"
. "$HERE/engine.sh"
COMMAND=${1:-}
[ $# -gt 0 ] && shift
SCALE=1 REPS=3 A=$BENCH_DIR/answers/tpch-$TARGET B= KEYS=1
QUERIES="01 02 03 04 05 06 07 08 09 10 11 12 13 14 15 16 17 18 19 20 21 22"
while getopts h:p:U:d:s:q:r:a:b:K o; do case $o in
    h) HOST=$OPTARG ;; p) PORT=$OPTARG ;; U) DBUSER=$OPTARG ;; d) DB=$OPTARG ;; s) SCALE=$OPTARG ;;
    q) QUERIES=$OPTARG ;; r) REPS=$OPTARG ;; a) A=$OPTARG ;; b) B=$OPTARG ;; K) KEYS=0 ;;
    *) exit 2 ;;
esac; done
DATA=$BENCH_DIR/tpch-$SCALE
TAGS="bench=tpch scale=$SCALE"
W=$(mktemp -d)
trap 'rm -rf "$W"' EXIT

generate() {
    [ -f "$DATA/done" ] && return
    [ -x "$BIN/tpch_gen" ] || fail "$BIN/tpch_gen is not built: make bench-tools"
    mkdir -p "$DATA"
    t=$(now)
    "$BIN/tpch_gen" -s "$SCALE" -o "$DATA" || exit 1
    sync "$DATA"/*.tbl
    : >"$DATA/done"
    note "generated scale $SCALE in $(since "$t") s"
}

# Generates and loads the data. DuckDB gets no indexes, because it would not use them here.
load() {
    generate
    {
        echo "--: -"
        cat "$HERE/tpch/drop.sql" "$HERE/tpch/schema.sql"
        echo "--: copy"
        for table in region nation supplier customer part partsupp orders lineitem; do
            echo "--: load $table tbl $DATA/$table.tbl"
        done
        [ "$ENGINE" = duckdb ] && echo "checkpoint;"
        [ "$ENGINE" = psql ] && [ $KEYS = 1 ] && echo "--: keys" && cat "$HERE/tpch/keys.sql"
        printf '%s\n' "--: analyze" "$([ "$ENGINE" = psql ] && echo vacuum) analyze;"
    } | measure "$TAGS" 0 "$W"
}

queries() {
    fraction=$(awk -v s="$SCALE" 'BEGIN { printf "%.10f", 0.0001 / s }')
    for q in $QUERIES; do
        echo "--: q$q"
        sed "s/:fraction/$fraction/" "$HERE/tpch/q$q.sql"
    done
}

run() { queries | measure_all "$TAGS" "$REPS" "$A"; }
answers() { queries | measure "$TAGS" 0 "$A" >/dev/null; }

# Prints the transactions of a file again and again, at most 100 per second, while the file exists.
pace() {
    while [ -s "$1" ]; do
        while read -r transaction && [ -f "$1" ]; do
            printf '%s\n' "$transaction"
            sleep 0.01
        done <"$1"
    done
}

live() {
    [ "$ENGINE" = psql ] || fail "live needs ENGINE=psql"
    run || exit 1
    for file in first later; do
        run_psql -f "$HERE/analytics/changes.sql" >"$W/$file" || exit 1
    done
    run_psql -f "$W/first" || exit 1
    QUIET_MAX=0 # Waiting would give the server time to compact, and the writer is never quiet.
    queries | measure_all "bench=tpch_updated scale=$SCALE" 0 "$W/updated" || exit 1
    pace "$W/later" | run_psql &
    queries | measure_all "bench=tpch_beside_writer scale=$SCALE" "$REPS" "$W/beside_writer" || exit 1
    rm "$W/later"
    wait $! || fail "the writer failed"
    compare_answers "$A" "$W/updated" cmp >&2 && compare_answers "$A" "$W/beside_writer" cmp >&2
}

compare() {
    [ -d "$A" ] && [ -d "$B" ] || fail "compare needs -a DIRECTORY -b DIRECTORY"
    compare_answers "$A" "$B" cmp
}

verify() {
    found=$(run_psql -F ': ' -f "$HERE/tpch/consistency.sql") || exit 1
    printf '%s\n' "$found"
    printf '%s\n' "$found" | awk -F ': ' '$2 != 0 { bad = 1 } END { exit bad || NR < 9 }'
}

case $COMMAND in
load | run | live | answers | compare | verify) $COMMAND ;;
*) sed -n '2,11p' "$0"; exit 2 ;;
esac
