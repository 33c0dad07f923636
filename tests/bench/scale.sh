#!/bin/sh
# scale.sh runs TPC-C on clusters of several sizes, with small co-located warehouses in proportion.
# Each node's clients use the warehouses that it leads. It reports the servers' CPU time and messages
# for each transaction, and each node's share of the work. Then it checks consistency.
#
#   scale.sh [-n "NODES"] [-W WAREHOUSES] [-c CLIENTS] [-T SECONDS] [-w SECONDS] [-R RATE] [-p PORT]
#            [-o DIR]
#
#   -n  numbers of nodes (3 6 9)       -W  warehouses for each node (3)
#   -c  clients for each node (2)      -T  seconds of measured load (15)
#   -w  seconds of unmeasured load before it (3)
#   -R  transactions per second for each node (as many as possible). On a machine with few cores, a
#       fixed rate gives each node the same load at every cluster size.
#   -p  the servers use ports from PORT to PORT+210 (7632)
#   -o  output directory for the measurements, report.txt and the logs (BENCH_DIR)
#
# CAIRND names the server (build/cairnd), with cairnctl beside it. SETTINGS holds lines for the
# nodes' settings file. The exit status is 1 if a transaction or a consistency check failed.
set -u
. "$(dirname "$0")/lib.sh"
TPCC=$HERE/tpcc
. "$TPCC/lib.sh"
SIZES="3 6 9" EACH=3 CLIENTS=2 SECS=15 WARMUP=3 RATE='' BASE=7632 OUT=$BENCH_DIR
export WAREHOUSES ITEMS=1000 CUSTOMERS=30
while getopts n:W:c:T:w:R:p:o: o; do case $o in
    n) SIZES=$OPTARG ;; W) EACH=$OPTARG ;; c) CLIENTS=$OPTARG ;; T) SECS=$OPTARG ;; w) WARMUP=$OPTARG ;;
    R) RATE=$OPTARG ;; p) BASE=$OPTARG ;; o) OUT=$OPTARG ;;
    *) sed -n '2,18p' "$0"; exit 2 ;;
esac; done
CAIRND=${CAIRND:-$HERE/../../build/cairnd} cairn_pid='' bad=0

node_url() { echo "postgresql://cairn@127.0.0.1:$((BASE + $1 - 1))/cairn"; }
ctl() { "$(dirname "$CAIRND")/cairnctl" "$@" --url "127.0.0.1:$((BASE + 200))"; }

# ---- servers ----

stop_cluster() {
    [ -n "$cairn_pid" ] && kill "$cairn_pid" && wait "$cairn_pid"
    cairn_pid=''
    rm -rf "${RUN:?}/cairn"
}

# Leaders are evened out quickly, and then stay where they are.
start_cluster() {
    printf '%s\n' 'rebalance_delay = 500' 'leader_follows_workload = off' 'tablet_size_max = 0' "${SETTINGS:-}" >"$RUN/settings"
    LOG=$OUT/cairn$NODES.log
    : >"$LOG"
    "$CAIRND" demo --nodes "$NODES" --cores 1 --dir "$RUN/cairn" --sql-port "$BASE" --no-shell --insecure \
        --settings "$RUN/settings" >"$LOG" 2>&1 &
    cairn_pid=$!
    for _ in $(seq 600); do
        kill -0 "$cairn_pid" 2>/dev/null || { cairn_pid=''; break; }
        grep -qs '^ready' "$LOG" && return
        sleep 0.1
    done
    fail "Cairn does not start: $LOG"
}

wait_balanced() { ctl rebalance status --wait --timeout 60 >"$RUN/balance" 2>&1 || fail "the cluster is not balanced: $(cat "$RUN/balance")"; }

# Prints a line for each node: its number, its CPU time in milliseconds, and the messages that it has
# sent. A request and its answer count as one message.
read_counters() {
    for n in $(seq "$NODES"); do
        pid=$(sed -n "s/^node $n .*pid=\([0-9]*\).*/\1/p" "$LOG")
        cpu=$(awk -v hz="$(getconf CLK_TCK)" '{ print ($14 + $15) * 1000 / hz }' "/proc/$pid/stat")
        curl -sf --noproxy '*' "http://127.0.0.1:$((BASE + 199 + n))/metrics" |
            awk -v n="$n" -v cpu="$cpu" '/^[a-z_]*rpc_(requests|oneway)_sent/ { sum += $NF; found = 1 }
                END { print n, cpu, sum; exit !found }' || fail "node $n reports no messages"
    done
}

# ---- the workload ----

load() {
    WAREHOUSES=$((NODES * EACH))
    TABLETS=$(sed -n 's/.*(of \([0-9]*\) data groups).*/\1/p' "$RUN/balance" | tail -n 1)
    tpcc_load "$(node_url 1)" || fail "TPC-C was not loaded"
    psql -X -q -v ON_ERROR_STOP=1 -v tablets="$TABLETS" -f "$TPCC/colocate.sql" "$(node_url 1)" ||
        fail "the tables were not co-located"
}

# Prints each warehouse and the node that leads it. The shard is computed as in base/encoding/key_bucket.c.
list_leaders() {
    ctl tablet ls warehouse --plain >"$RUN/tablets" || fail "the tablets are unknown"
    psql -X -q -A -t -F ' ' -c "SELECT w_id, div(w_id * 11400714819323198485 % 18446744073709551616, 18014398509481984)::int
        * $TABLETS / 1024 FROM warehouse ORDER BY 1" "$(node_url 1)" |
        awk 'NR == FNR { split($0, field, "\t"); leader[field[3]] = field[5]; next } { print $1, leader[$2] }' "$RUN/tablets" -
}

# Writes a copy of the scripts for each node, in which the home warehouse is one that the node leads.
write_scripts() {
    list_leaders >"$RUN/leaders"
    for n in $(seq "$NODES"); do
        choice=$(awk -v n="$n" '$2 == n { cases = cases " when :home = " (++count) " then " $1 }
            END { printf "\\\\set home random(1, %d)\\n\\\\set w case%s end", count, cases; exit !count }' "$RUN/leaders") ||
            fail "node $n leads no warehouse: use a larger -W"
        mkdir -p "$RUN/scripts$n"
        tpcc_write_scripts "$RUN/scripts$n"
        sed -i "s/^\\\\set w random.*/$choice/" "$RUN/scripts$n"/*.sql
    done
}

drive() { # SECONDS: the reports are in $RUN/out.NODE
    pids='' ok=1
    rm -f "$RUN"/out.*
    for n in $(seq "$NODES"); do
        export TPCC_SCRIPTS="$RUN/scripts$n"
        tpcc_pgbench -c "$CLIENTS" -T "$1" ${RATE:+-R "$RATE"} "$(node_url "$n")" >"$RUN/out.$n" 2>&1 &
        pids="$pids $!"
    done
    for pid in $pids; do wait "$pid" || ok=0; done
    grep -q '^number of failed transactions: [1-9]' "$RUN"/out.* && ok=0
    [ $ok = 1 ] || { note "TPC-C had errors:"; cat "$RUN"/out.* >&2; bad=1; }
}

# Appends a line for each node to $OUT/nodes: the size of the cluster, the node, its warehouses, its
# transactions, and its CPU time and messages, first under load and then in as many idle seconds.
measure() {
    [ "$WARMUP" = 0 ] || drive "$WARMUP"
    read_counters >"$RUN/before"
    drive "$SECS"
    read_counters >"$RUN/after"
    sleep 1
    read_counters >"$RUN/idle_before"
    sleep 2
    read_counters >"$RUN/idle_after"
    list_leaders | cmp -s - "$RUN/leaders" || note "leaders moved during the run on $NODES nodes"
    paste -d ' ' "$RUN/before" "$RUN/after" "$RUN/idle_before" "$RUN/idle_after" |
        while read -r n cpu0 sent0 _ cpu1 sent1 _ cpu2 sent2 _ cpu3 sent3; do
            echo "$NODES $n $(grep -c " $n\$" "$RUN/leaders")" \
                "$(sed -n 's/^number of transactions actually processed: \([0-9]*\).*/\1/p' "$RUN/out.$n" | grep . || echo 0)" \
                "$((cpu1 - cpu0)) $((sent1 - sent0)) $(((cpu3 - cpu2) * SECS / 2)) $(((sent3 - sent2) * SECS / 2))"
        done >>"$OUT/nodes"
}

report() {
    awk -v seconds="$SECS" '
        function share(part, whole) { return whole ? 100 * part / whole : 0 }
        NR == FNR { if (!($1 in done)) sizes[++count] = $1
                    done[$1] += $4; cpu[$1] += $5; sent[$1] += $6; idle_cpu[$1] += $7; idle_sent[$1] += $8; next }
        FNR == 1 {
            print "nodes  txn/s  CPU ms/txn  growth  (idle)  messages/txn  growth  (idle)"
            for (i = 1; i <= count; i++) {
                s = sizes[i]; n = done[s] ? done[s] : 1
                if (i == 1) { first_cpu = cpu[s] / n; first_sent = sent[s] / n }
                printf "%5d  %5.0f  %10.2f  %+5.0f%%  %6.2f  %12.1f  %+5.0f%%  %6.1f\n", s, done[s] / seconds,
                    cpu[s] / n, share(cpu[s] / n, first_cpu) - 100, idle_cpu[s] / n,
                    sent[s] / n, share(sent[s] / n, first_sent) - 100, idle_sent[s] / n
            }
            print "(idle) is the part that the cluster also spends without clients.\n"
            print "nodes  node  warehouses  transactions    CPU  messages"
        }
        { printf "%5d  %4d  %10d  %11.1f%%  %4.1f%%  %7.1f%%\n", $1, $2, $3, share($4, done[$1]), share($5, cpu[$1]), share($6, sent[$1]) }
    ' "$OUT/nodes" "$OUT/nodes"
    echo
    cat "$RUN/consistency"
}

# ---- the run ----

[ -x "$CAIRND" ] || fail "$CAIRND is not built: make all"
mkdir -p "$OUT" "$BENCH_DIR"
RUN=$(mktemp -d "$BENCH_DIR/run.XXXXXX") || exit 1
trap 'stop_cluster; rm -rf "${RUN:?}"' EXIT
trap 'exit 1' INT TERM
: >"$OUT/nodes"
for NODES in $SIZES; do
    note "$NODES nodes: loading"
    start_cluster
    wait_balanced
    load
    wait_balanced
    write_scripts
    note "$NODES nodes: running"
    measure
    found=$(tpcc_violations "$(node_url 1)")
    [ -z "$found" ] || bad=1
    echo "consistency on $NODES nodes: ${found:-ok}" >>"$RUN/consistency"
    stop_cluster
done
report | tee "$OUT/report.txt"
exit $bad
