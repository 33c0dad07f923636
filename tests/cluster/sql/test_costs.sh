#!/bin/sh
# test_costs.sh BUILD_DIR fails if a typical transaction costs more than costs.txt allows.
#
# The transactions are those of tests/bench/costs. `cluster_sim --costs` counts their messages and
# syncs on three nodes. Callgrind counts their instructions and system calls in all threads of one
# real node, where steady.c removes the influence of the machine's speed.
#
# UPDATE=1 rewrites the table. KEEP=1 keeps the profiles, for callgrind_annotate.
. tests/cluster/support/common.sh
BUILD=$(cd "$1" && pwd)
TABLE=tests/cluster/sql/costs.txt
DIR=$(mktemp -d)
: "${PORT:=$(free_port)}"
URL="postgresql://cairn@127.0.0.1:$PORT/cairn?sslmode=disable"
mkdir "$DIR/nodes"

must() { # COMMAND...
    "$@" >"$DIR/said" 2>&1 && return
    cat "$DIR/said"
    round_is "$*" 1
    end_rounds
}

# The node gets one CPU, because with a spare one it would poll instead of sleeping.
start_alone() { # [WRAPPER...]
    taskset -c "$(cut -d ' ' -f 39 /proc/self/stat)" "$@" "$BUILD/cairnd" start --insecure --cores 1 \
        --store "$DIR/nodes/n1" --sql "127.0.0.1:$PORT" --rpc "127.0.0.1:$((PORT + 100))" \
        --http "127.0.0.1:$((PORT + 200))" >>"$DIR/nodes/n1.log" 2>&1 &
    STARTED=$!
    until sql "$URL" -c SELECT >/dev/null 2>&1; do
        must kill -0 "$STARTED"
        sleep 0.5
    done
}

# Callgrind would count each byte of a REP instruction, so glibc is told to use none.
start_under_callgrind() {
    mkfifo "$DIR/window"
    start_alone env LD_PRELOAD="$BUILD/tests/cluster/steady.so" STEADY_FIFO="$DIR/window" \
        GLIBC_TUNABLES=glibc.cpu.x86_rep_movsb_threshold=0xfffffff:glibc.cpu.x86_rep_stosb_threshold=0xfffffff \
        valgrind --tool=callgrind --instr-atstart=no --collect-systime=yes --fair-sched=yes --vgdb=no \
        --callgrind-out-file="$DIR/profile"
    trap 'kill -KILL "$STARTED"; exit 1' INT TERM # A clean shutdown would wait for the slow clock.
}

# count_on_node WORKLOAD SIZE runs seven windows of SIZE transactions in one session. The first two
# fill the caches. The median of the others leaves out what happens only now and then.
count_on_node() {
    cat "tests/bench/costs/$1.pgbench" - >"$DIR/script" <<END
\\set done :done + 1
\\if :done % $2 = 0
\\shell cat $DIR/window
\\endif
END
    must pgbench -n -M prepared --random-seed 1 -D done=0 -t $((7 * $2)) -f "$DIR/script" "$URL"

    mkdir "$DIR/$1"
    mv "$DIR"/profile.* "$DIR/$1"
    printf '%s\n' "$DIR/$1"/* | sort -V | tail -n 5 | xargs grep -h '^totals:' >"$DIR/totals"
    {
        sort -n -k 2 "$DIR/totals" | awk -v name="$1" -v n="$2" 'NR == 3 { printf "%s instructions %d\n", name, $2 / n }'
        sort -n -k 3 "$DIR/totals" | awk -v name="$1" -v n="$2" 'NR == 3 { printf "%s system_calls %.2f\n", name, $3 / n }'
    } >>"$DIR/counts"
}

# Prints the reason if the instructions of this build cannot be compared with the table. Callgrind
# presents all processors with AVX2 as the same model.
find_obstacle() {
    if ! grep -qw avx2 /proc/cpuinfo; then
        echo 'an x86-64 processor with AVX2'
    elif ! readelf -p .comment "$BUILD/cairnd" | grep -q 'GCC: (.*) 16\.'; then
        echo 'GCC 16'
    elif nm "$BUILD/cairnd" | grep -Eq '__(asan|tsan|gcov)_init'; then
        echo 'a build without instrumentation'
    fi
}

# Prints "ok", "rose", "fell" or "missing" for a count, and then the count in the table. The absolute
# margin is for small counts that consist mostly of heartbeats.
judge() { # WORKLOAD KIND COUNT
    awk -v workload="$1" -v kind="$2" -v count="$3" '
        $1 == workload && $2 == kind { recorded = $3 }
        END {
            margin = 0.1 + recorded * (kind == "instructions" ? 0.03 : kind == "requests" ? 0.05 : 0.1)
            verdict = count > recorded + margin ? "rose" : count < recorded - margin ? "fell" : "ok"
            print (recorded == "" || (count == 0 && verdict == "fell") ? "missing" : verdict), recorded
        }' "$TABLE"
}

must "$BUILD/tests/sim/cluster_sim" --costs
grep -v ' passed, ' "$DIR/said" >"$DIR/counts"

obstacle=$(find_obstacle)
if [ -z "$obstacle" ]; then
    start_alone
    must sql "$URL" -v tablets=1 -f tests/bench/costs/bank.sql
    stop_cluster

    start_under_callgrind
    count_on_node select 80
    count_on_node tpcb 16
    kill -KILL "$STARTED"

    if [ -n "${UPDATE:-}" ]; then
        echo '# The costs of one transaction in the default build. UPDATE=1 test_costs.sh rewrites this file.' >"$TABLE"
        awk '{ printf "%-17s %-13s %8s\n", $1, $2, $3 }' "$DIR/counts" >>"$TABLE"
    fi
    check 'the number of counts' "$(grep -vc '^#' "$TABLE")" "$(wc -l <"$DIR/counts")"
fi

while read -r workload kind count; do
    result=$(judge "$workload" "$kind" "$count")
    echo "$workload $kind: $count (the table has ${result#* })"
    case $result in
    fell*) echo "    This count has fallen. To keep the gain, run: UPDATE=1 $0 build" ;;
    *) check "$workload $kind (if this is intended, run: UPDATE=1 $0 build)" ok "${result% *}" ;;
    esac
done <"$DIR/counts"

[ -z "$obstacle" ] || skip "counting instructions needs $obstacle"
end_rounds
