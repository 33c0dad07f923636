#!/bin/sh
# round_trips.sh confirms the round trips of the transactions in round_trips/ on three real nodes.
#
#   round_trips.sh [-d MICROSECONDS] [-r RUNS] [-p PORT]
#
#   -d  delay in each direction between the nodes (1000)    -r  runs of each transaction (21)
#   -p  the nodes use ports from PORT to PORT+202 (7632)
#
# It runs each transaction through the leader's node and another node, without and with the delay.
# `counted` is the median of the metric sql_round_trips. `timed` is the difference of the median
# latencies, divided by twice the delay, less the Raft rounds. The exit status is 1 if a count
# exceeds its limit in round_trips/limits.txt, or if the time does so by more than a quarter and
# one round trip. `ms` is the latency without the delay, and `added` what the delay adds. The relay
# needs time of its own, so run this on an idle machine.
# CAIRND names the server (build/cairnd).
set -u
. "$(dirname "$0")/lib.sh"
TPCC=$HERE/tpcc CASES=$HERE/round_trips
. "$TPCC/lib.sh"
DELAY=1000 RUNS=21 BASE=7632 WAREHOUSES=1 ITEMS=100 CUSTOMERS=10
export WAREHOUSES ITEMS CUSTOMERS
while getopts d:r:p: o; do case $o in
    d) DELAY=$OPTARG ;; r) RUNS=$OPTARG ;; p) BASE=$OPTARG ;;
    *) sed -n '2,15p' "$0"; exit 2 ;;
esac; done
CAIRND=${CAIRND:-$BIN/../../cairnd} cairn_pid='' relay_pid=''

node_url() { echo "postgresql://cairn@127.0.0.1:$((BASE + $1 - 1))/cairn"; }
nodes_listen() { [ "$(ss -Hltn "sport >= :$((BASE + 100)) and sport <= :$((BASE + 102))" | wc -l)" -eq 3 ]; }
case_names() { awk '!/^#/ { print $1 }' "$CASES/limits.txt"; }

stop_cluster() {
    [ -n "$cairn_pid" ] && kill "$cairn_pid" && wait "$cairn_pid"
    [ -n "$relay_pid" ] && kill "$relay_pid" && wait "$relay_pid" 2>/dev/null
    cairn_pid='' relay_pid=''
}

start_cluster() { # DELAY
    printf '%s\n' 'leader_follows_workload = off' 'rebalance_delay = -1' >"$RUN/settings"
    : >"$RUN/log$1"
    env LD_PRELOAD="$BIN/relay_connect.so" RELAY_PORTS="$((BASE + 100)) $((BASE + 102)) 10" \
        "$CAIRND" demo --nodes 3 --cores 1 --dir "$RUN/cairn$1" --sql-port "$BASE" --no-shell --insecure \
        --settings "$RUN/settings" >"$RUN/log$1" 2>&1 &
    cairn_pid=$!
    for _ in $(seq 600); do
        # A node first checks that nothing answers on its ports, so the relay starts after the nodes.
        if [ -z "$relay_pid" ] && nodes_listen; then
            "$BIN/relay" "$1" 10 $((BASE + 100)) $((BASE + 101)) $((BASE + 102)) &
            relay_pid=$!
        fi
        grep -qs '^ready' "$RUN/log$1" && return
        sleep 0.1
    done
    fail "Cairn does not start: $(cat "$RUN/log$1")"
}

# Prints the leaders of the system group and of the three data groups, in this order.
list_leaders() {
    for node in 1 2 3; do
        curl -s --noproxy '*' "http://127.0.0.1:$((BASE + 199 + node))/metrics" |
            sed -n "s/^cairn_group_leads{group=\"\(.\)\"} 1/\1 $node/p"
    done | sort | cut -d ' ' -f 2 | paste -sd ' ' -
}

# Prints a psql script that runs a transaction repeatedly, and prints the metric after each run.
write_script() { # NAME NODE FIRST_RUN
    printf '%s\n' '\o /dev/null'
    for run in $(seq "$(awk -v name="$1" '$1 == name { print $6 }' "$CASES/limits.txt")"); do
        printf '\\set i %d\n' $(($3 + RUNS + run))
        expand_repeats "$CASES/${1#colocated_}.sql"
        printf '%s\n' '\! sleep 0.15'
    done
    printf '%s\n' '\timing on'
    for run in $(seq 0 "$RUNS"); do
        printf '\\set i %d\n' $(($3 + run))
        expand_repeats "$CASES/${1#colocated_}.sql"
        printf '\\! curl -s --noproxy "*" http://127.0.0.1:%d/metrics | grep ^cairn_sql_round_trips\n' $((BASE + 199 + $2))
    done
}

median() { cut -d ' ' -f "$1" "$RUN/samples" | sort -g | sed -n "$(((RUNS + 1) / 2))p"; }

measure_case() { # NAME NODE FIRST_RUN LABEL
    write_script "$1" "$2" "$3" | psql -Xq -v ON_ERROR_STOP=1 "$(node_url "$2")" >"$RUN/output" || fail "$1 failed"
    awk '/^Time:/ { ms += $2 }
         /^cairn_/ { if (runs++) print $2 - before, ms; before = $2; ms = 0 }' "$RUN/output" >"$RUN/samples"
    [ "$(wc -l <"$RUN/samples")" -eq "$RUNS" ] || fail "the metric sql_round_trips was not read"
    echo "$1 $4 $(median 1) $(median 2)"
}

measure() { # DELAY
    start_cluster "$1"
    psql -Xq -v ON_ERROR_STOP=1 -f "$CASES/setup.sql" "$(node_url 2)" && tpcc_load "$(node_url 2)" ||
        fail "the tables were not loaded"
    leaders=$(list_leaders)
    note "with a delay of $1 microseconds, the nodes $leaders lead the groups 1 to 4"
    # As in the simulator, the other node leads neither the data nor the sequences.
    leader=$(echo "$leaders" | cut -d ' ' -f 2)
    other=$(seq 3 | grep -v "[$leader${leaders%% *}]" | tail -n 1)
    for name in $(case_names | grep -v ^colocated_); do
        measure_case "$name" "$leader" 101 "leader $1"
        measure_case "$name" "$other" 301 "other $1"
    done >>"$RUN/results"
    psql -Xq -v ON_ERROR_STOP=1 -v tablets=3 -f "$TPCC/colocate.sql" -f "$CASES/gather_items.sql" "$(node_url 2)" ||
        fail "co-location failed"
    # Any node may lead the warehouse, so the best node counts as its leader.
    for name in $(case_names | grep ^colocated_); do
        for gateway in 1 2 3; do
            measure_case "$name" $gateway $((301 + 200 * gateway)) "other $1"
        done >"$RUN/nodes"
        sort -n -k 4 "$RUN/nodes" | sed '1s/ other / leader /; 2d' >>"$RUN/results"
    done
    [ "$(list_leaders)" = "$leaders" ] || fail "a leader changed during the measurement"
    stop_cluster
}

[ -x "$CAIRND" ] && [ -f "$BIN/relay_connect.so" ] || fail "the programs are not built: make all bench-tools"
[ "$DELAY" -gt 0 ] && [ "$RUNS" -gt 0 ] && [ "$RUNS" -le 150 ] || fail "-d must be above 0, and -r from 1 to 150"
mkdir -p "$BENCH_DIR"
RUN=$(mktemp -d "$BENCH_DIR/run.XXXXXX") || exit 1
trap 'stop_cluster; rm -rf "${RUN:?}"' EXIT
trap 'exit 1' INT TERM
measure 0
measure "$DELAY"

awk -v delay="$DELAY" '
    BEGIN {
        printf "%-20s %-38s %s\n", "", "  the leader'\''s node", "  another node"
        printf "%-20s", "transaction"
        for (i = 0; i < 2; i++) printf " %9s %6s %6s %7s %6s", "counted", "timed", "limit", "ms", "added"
        printf " %6s\n", "goal"
    }
    NR == FNR { counted[$1, $2, $3] = $4; ms[$1, $2, $3] = $5; next }
    !/^#/ {
        printf "%-20s", $1
        for (column = 3; column <= 4; column++) {
            role = column == 3 ? "leader" : "other"
            limit = $column
            added = ms[$1, role, delay] - ms[$1, role, 0]
            timed = added * 1000 / (2 * delay) - $2
            printf " %9d %6.1f %6d %7.2f %6.1f", counted[$1, role, 0], timed, limit, ms[$1, role, 0], added
            if (counted[$1, role, 0] > limit || timed > limit * 1.25 + 1) over = over " " $1
        }
        printf " %6d\n", $5
    }
    END { if (over) { print "above the limit:" over; exit 1 } }' "$RUN/results" "$CASES/limits.txt"
