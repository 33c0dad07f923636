#!/bin/sh
# train.sh BUILD_DIR runs a fixed amount of work on the instrumented cairnd, whose nodes add their
# counts to BUILD_DIR/release/profile when they exit. The file branches.txt in that directory is written
# last, and gives the branches that the transactions took in each source file.
#
# The nodes are secure and listen only on loopback. TRAIN_PORT is the first SQL port that they try.
set -eu
B=$1
PROFILE=$B/release/profile
WORKLOADS=tools/release/workloads
TPCH=tests/bench/tpch
ATTEMPTS=5
STEP_SECONDS=1800
port=${TRAIN_PORT:-$((10000 + $$ % 5000))}

# These variables would redirect the clients or the profile.
for name in $(env | sed -n 's/^\(PG[A-Z_]*\|GCOV_PREFIX[A-Z_]*\)=.*/\1/p'); do
    unset "$name"
done

DIR=$(mktemp -d)
demo=
exited_count=0
finish() {
    [ -z "$demo" ] || { kill "$demo" 2>/dev/null && wait "$demo"; } || true
    rm -rf "$DIR"
}
trap finish EXIT
trap 'exit 1' INT TERM HUP

progress() { echo "  TRAIN $layout: $1"; }
fail() {
    tail -n 15 "$DIR/demo.log" "$DIR"/nodes/*.log >&2 || true
    echo "train.sh: $1. Run \"make release\" again to continue with the training." >&2
    exit 1
}

# ---- Nodes ----

# Fails if the demo exits before it is ready.
wait_until_ready() {
    for _ in $(seq "$STEP_SECONDS"); do
        ! grep -q '^ready' "$DIR/demo.log" || return 0
        kill -0 "$demo" 2>/dev/null || return 1
        sleep 1
    done
    fail 'the nodes did not become ready'
}

# start_cluster TITLE NODES CORES TABLETS starts an empty cluster.
start_cluster() {
    layout=$1 nodes=$2 tablets=$4
    for _ in $(seq "$ATTEMPTS"); do
        rm -rf "$DIR/nodes"
        : >"$DIR/demo.log"
        "$B/release/instrumented/cairnd" demo --nodes "$nodes" --cores "$3" --dir "$DIR/nodes" \
            --sql-port "$port" --no-shell >>"$DIR/demo.log" 2>&1 &
        demo=$!
        ! wait_until_ready || return 0

        demo=
        progress "the nodes did not start on port $port"
        port=$((port + 17))
    done
    fail 'the nodes did not start'
}
start_one_node() { start_cluster 'one node' 1 2 1; }
start_three_nodes() { start_cluster 'three nodes' 3 1 6; }

# Each process that exits normally counts as one run in the profile, and so does the demo itself.
stop_cluster() {
    kill "$demo"
    wait "$demo" || fail 'the nodes did not stop normally'
    demo=
    exited_count=$((exited_count + nodes + 1))

    sample=$(find "$PROFILE" -name '*.gcda' | sed -n 1p)
    [ -n "$sample" ] || fail "the nodes wrote no profile. If the source tree has moved, remove $B/release"
    run_count=$("$GCOV_DUMP" "$sample" | sed -n 's/.*runs=\([0-9]*\).*/\1/p')
    [ "$run_count" -ge "$exited_count" ] || fail 'a node ended without writing its profile'
}

# A Unix socket identifies the user even in a container that cannot look up the owner of a TCP socket.
url_of() { echo "postgresql://cairn@/cairn?host=$DIR/nodes/n$1&port=$((port + $1 - 1))"; }

# ---- Workloads ----

# run_file FILE repeats the file after a failure, because a busy machine can cost a leader its lease.
run_file() {
    for _ in $(seq "$ATTEMPTS"); do
        timeout --foreground "$STEP_SECONDS" "$B/cairnsql" -X -q -A -t -v ON_ERROR_STOP=1 -v tablets="$tablets" \
            -v fraction=0.01 -f "$1" "$(url_of 1)" >/dev/null 2>"$DIR/errors" && return
        grep -v NOTICE "$DIR/errors" >&2 || true
        sleep 3
    done
    fail "$1 failed $ATTEMPTS times"
}

# run_clients WORKLOAD PROTOCOL CLIENTS TRANSACTIONS_OF_EACH
run_clients() {
    workload=$WORKLOADS/$1.sql
    shift
    for node in $(seq "$nodes"); do
        set -- "$@" "$(url_of "$node")"
    done
    timeout --foreground "$STEP_SECONDS" "$B/tools/train_client" "$workload" "$@" || fail "$workload failed"
}

# run_workload WORKLOAD WEIGHT
run_workload() {
    progress "$1"
    run_clients "$1" prepared 12 $((2 * $2))
    run_clients "$1" prepared 1 $((6 * $2))
    run_clients "$1" simple 3 $((2 * $2))
    run_clients "$1" extended 3 "$2"
}

run_transactions() {
    progress 'creating the tables'
    run_file "$WORKLOADS/tables.sql"
    run_workload select 300
    run_workload transfer 60
    run_workload read_write 12
    run_workload forum 15
}

# run_analytics SCALE
run_analytics() {
    progress 'loading'
    "$B/tests/bench/tpch_gen" -s "$1" -o "$DIR"
    {
        cat "$TPCH/drop.sql"
        sed 's/^);/) with (tablets = :tablets);/' "$TPCH/schema.sql"
        for file in "$DIR"/*.tbl; do
            printf "\\\\copy %s from '%s' with (delimiter '|')\\n" "$(basename "$file" .tbl)" "$file"
        done
        cat "$TPCH/keys.sql"
        echo 'vacuum analyze;'
    } >"$DIR/load.sql"
    run_file "$DIR/load.sql"

    progress 'analytics'
    for file in "$TPCH"/q*.sql "$WORKLOADS/reports.sql"; do
        run_file "$file"
    done
}

# A line of counters has the form "FILE.gcda: INDEX: COUNT...".
count_branches() {
    (cd "$PROFILE" && find . -name '*.gcda' -exec "$GCOV_DUMP" -l {} +) | awk '
        $2 ~ /^[0-9]+:$/ && !/[A-Z] / { for (i = 3; i <= NF; i++) sum[$1] += $i }
        END { for (file in sum) printf "%.0f %s.c\n", sum[file], substr(file, 3, length(file) - 8) }' | sort -rn
}

rm -rf "$PROFILE"
mkdir -p "$PROFILE"

for start in start_one_node start_three_nodes; do
    $start
    run_transactions
    stop_cluster
done
count_branches >"$DIR/branches.txt"
[ -s "$DIR/branches.txt" ] || fail "$GCOV_DUMP found no counts in the profile"

start_one_node
run_analytics 0.02
stop_cluster

start_three_nodes
run_analytics 0.01
stop_cluster

cp "$DIR/branches.txt" "$PROFILE"
