#!/bin/sh
# beside.sh measures the latency of a short statement while long ones run. It sends a point SELECT
# every 10 ms, first alone and then while another client runs the TPC-H queries in a loop. Load the
# tables with tpch.sh first.
#
#   beside.sh [-h HOST] [-p PORT] [-U USER] [-d DB] [-s SCALE] [-T SECONDS]
set -u
# shellcheck source=tests/bench/lib.sh
. "$(dirname "$0")/lib.sh"
SCALE=1 SECS=15
while getopts h:p:U:d:s:T: o; do case $o in
    h) HOST=$OPTARG ;; p) PORT=$OPTARG ;; U) DBUSER=$OPTARG ;; d) DB=$OPTARG ;; s) SCALE=$OPTARG ;;
    T) SECS=$OPTARG ;; *) exit 2 ;;
esac; done
W=$(mktemp -d)
trap 'rm -rf "$W"' EXIT
fraction=$(awk -v s="$SCALE" 'BEGIN { printf "%.10f", 0.0001 / s }')
customers=$(run_psql -c "select count(*) from customer") || exit 1
printf '\\set key random(1, %s)\nselect c_name from customer where c_custkey = :key;\n' "$customers" >"$W/point.sql"

measure() { # LOAD SECONDS
    rm -f "$W"/log*
    pgbench -h "$HOST" -p "$PORT" -U "$DBUSER" -n -M prepared -f "$W/point.sql" -R 100 -T "$2" -l \
        --log-prefix="$W/log" "$DB" >"$W/out" 2>&1 || fail "pgbench failed: $(tail -n 1 "$W/out")"
    # Subtract the client's schedule lag, which leaves the latency of the statement itself.
    awk '{ print $3 - $7 }' "$W"/log* | sort -n | awk -v tag="bench=beside target=$TARGET scale=$SCALE load=$1" '
        function put(name, at) { printf "FIG %s metric=%s value=%.3f unit=ms rep=1\n", tag, name, v[at] / 1000 }
        { v[NR] = $1 }
        END { put("p50", int(NR * 0.5) + 1); put("p99", int(NR * 0.99) + 1); put("max", NR) }'
}

loop_queries() {
    while :; do
        for file in "$(dirname "$0")"/tpch/q*.sql; do
            [ -e "$W/running" ] || return 0
            run_psql -v fraction="$fraction" -f "$file" >/dev/null || return 1
        done
    done
}

measure none 3
: >"$W/running"
loop_queries &
looping=$!
measure tpch "$SECS"
rm "$W/running"
wait "$looping" || fail "a query failed"
