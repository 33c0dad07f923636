#!/bin/bash
# run.sh BUILD runs mixed work on three nodes whose data is larger than their memory, and judges the
# outcome. README.md describes the work, the schedule and the variables.
HERE=$(dirname "$0")
. "$HERE/../../cluster/support/common.sh"
BUILD=$1
: "${MEMORY_MB:=256}" "${DATA_MB:=$((10 * MEMORY_MB))}" "${DURATION:=2700}" "${CLIENTS:=12}"
: "${SETTLE:=$((DURATION / 9))}" "${COUNTS_ONLY:=}"
FIRST_PORT=${PORT:-$FIRST_PORT}
DIR=$(mktemp -d)
if [ -n "$COUNTS_ONLY" ]; then : "${OUT:=$DIR}"; else : "${OUT:=$BUILD/soak}"; fi
CLIENT=$BUILD/tests/bench/soak/client
# An order has 1,008 bytes, and 8 in its index. Its share of the accounts and documents is 52.
ORDER_BYTES=1016 OTHER_BYTES=52
ORDERS=$(((DATA_MB << 20) / (ORDER_BYTES + OTHER_BYTES)))
INTERVAL=$((DURATION >= 200 ? 10 : 1))
RECORD=$OUT/record
HELPERS=
if [ -e /sys/fs/cgroup/memory/memory.limit_in_bytes ]; then
    GROUP=/sys/fs/cgroup/memory/cairn-soak-$$ LIMIT=memory.limit_in_bytes
else
    GROUP=/sys/fs/cgroup/cairn-soak-$$ LIMIT=memory.max
fi

clean_up() {
    local code=$?
    STARTED="$HELPERS $STARTED"
    stop_cluster
    [ "$MEMORY_MB" = 0 ] || rmdir "$GROUP"-[123]
    cp "$DIR"/nodes/*.log "$OUT"
    (exit "$code")
    finish
}
trap clean_up EXIT

say() { printf '%3d:%02d  %s\n' $((SECONDS / 60)) $((SECONDS % 60)) "$*"; }
event() { echo "event $EPOCHSECONDS $*" >>"$RECORD" && say "$*"; }
sleep_until() { while [ "$EPOCHSECONDS" -lt "$1" ]; do sleep 0.5; done; }
# The schedule is given in the minutes of a full run, and shrinks with DURATION.
time_of_minute() { echo $((began + $1 * DURATION / 45)); }

start_limited_node() {
    local address
    address=$(node_url "$1" | sed 's#.*@\([^/]*\)/.*#\1#')
    (
        [ "$MEMORY_MB" = 0 ] || echo $BASHPID >"$GROUP-$1/cgroup.procs" || exit
        exec "$BUILD/cairnd" start --insecure --store "$(node_store "$1")" --sql "$address" \
            --rpc "$(of_node "$1" rpc)" --http "$(node_http "$1")" --settings "$DIR/settings" \
            --join "$(of_node '[123]' rpc | paste -sd,)"
    ) >>"$(node_store "$1").log" 2>&1 &
    STARTED="$STARTED $!"
    sed -i "s/^node $1 pid=[0-9]*/node $1 pid=$!/" "$DIR/demo.log"
}

# A node that has ended by itself fails the run. It is restarted, so that the other figures exist.
restart_lost_nodes() {
    for n in 1 2 3; do
        kill -0 "$(node_pid $n)" 2>/dev/null && continue
        event "lost node $n"
        start_limited_node $n
    done
}

wait_for_minute() {
    while restart_lost_nodes; [ "$EPOCHSECONDS" -lt "$(time_of_minute "$1")" ]; do sleep 1; done
}

restart() { # MINUTE stop|kill NODE
    wait_for_minute "$1"
    event "$2 node $3"
    { "$2_node" "$3" && wait "$(node_pid "$3")"; } 2>/dev/null
    sleep $((DURATION / 45))
    start_limited_node "$3"
    eventually status status
    event "healthy node $3"
}

# Records "node TIME NODE RESIDENT_MB PEAK_MB STORE_MB CPU_MS" for each node.
sample_nodes() {
    for n in 1 2 3; do
        echo "node $EPOCHSECONDS $n $(grep -s ^Vm "/proc/$(node_pid $n)/status" |
            awk '{ mb[$1] = int($2 / 1024) } END { print mb["VmRSS:"] + 0, mb["VmHWM:"] + 0 }')" \
            "$(du -sm "$(node_store $n)" 2>/dev/null | cut -f 1)" \
            "$(awk -v hz="$(getconf CLK_TCK)" '{ print int(($14 + $15) * 1000 / hz) }' "/proc/$(node_pid $n)/stat" 2>/dev/null)"
    done >>"$RECORD"
}

show_progress() {
    for ((i = 1; ; i++)); do
        sample_nodes
        ((i % 3)) || say "$(awk '
            $1 == "sample" { work = sprintf("%d a second, median %.1f ms, p99 %d ms; ", $3, $4, $5) }
            $1 == "total" { work = "" }
            $1 == "error" { errors++ }
            $1 == "node" { memory[$3] = $4; disk[$3] = $6 }
            END { printf "%smemory %d %d %d MB; disk %d %d %d MB; %d errors", work,
                  memory[1], memory[2], memory[3], disk[1], disk[2], disk[3], errors }' "$RECORD")"
        sleep_until $((EPOCHSECONDS + INTERVAL))
    done
}

# Runs psql like `sql`, and records an error in the format of the client.
recorded_sql() { # KIND ARGUMENT...
    sql -v VERBOSITY=verbose "${@:2}" 2>"$DIR/$1.error" && return
    echo "error $EPOCHSECONDS $1 $(sed -En 's/.*(ERROR|FATAL):  (\w{5}):/\2/p' "$DIR/$1.error" | grep -m 1 . ||
        echo "08006 $(head -n 1 "$DIR/$1.error")")" >>"$RECORD"
    return 1
}

run_reports() {
    for ((minute = 0; minute < 45; minute += DURATION >= 900 ? 1 : 5)); do
        sleep_until "$(time_of_minute $minute)"
        total=$(recorded_sql report "$(node_url $((minute % 3 + 1)))" -c 'SELECT sum(balance) FROM accounts' \
            -c '\o /dev/null' -c 'SELECT account % 100, count(*), max(id) FROM orders GROUP BY 1') &&
            echo "report $EPOCHSECONDS $total" >>"$RECORD"
    done
}

hold_snapshot() {
    local digest='SELECT (SELECT sum(balance::bigint * id) FROM accounts), (SELECT sum(id) FROM orders),
        (SELECT counter FROM hot), (SELECT sum(counter) FROM documents);'
    event "snapshot opens"
    {
        echo "BEGIN ISOLATION LEVEL REPEATABLE READ; $digest"
        sleep_until "$(time_of_minute 27)"
        echo "$digest COMMIT;"
    } | recorded_sql snapshot "$(node_url 1)" >"$DIR/digests"
    event "snapshot closes"
}

set_up() {
    mkdir -p "$OUT" "$DIR/nodes"
    : >"$RECORD"
    printf '%s\n' "${SETTINGS:-}" >"$DIR/settings"
    for n in 1 2 3; do
        machine $n
        [ "$MEMORY_MB" = 0 ] || { mkdir "$GROUP-$n" && echo $((MEMORY_MB << 20)) >"$GROUP-$n/$LIMIT"; } || exit 1
    done
    for n in 1 2 3; do start_limited_node $n; done
    eventually status status
    sql "$(node_url 1)" <<'SQL' || exit 1
CREATE TABLE orders (id int PRIMARY KEY, account int NOT NULL, payload bytea) WITH (tablets = 12);
CREATE INDEX ON orders (account);
CREATE TABLE accounts (id int PRIMARY KEY, balance int NOT NULL, token bytea) WITH (tablets = 3);
CREATE TABLE documents (id int PRIMARY KEY, counter int NOT NULL, body bytea) WITH (tablets = 3);
CREATE TABLE hot (id int PRIMARY KEY, counter int NOT NULL);
INSERT INTO hot VALUES (0, 0);
SQL
    show_progress &
    HELPERS=$!
    say "loading $DATA_MB MB with $ORDERS orders"
    "$CLIENT" load "$ORDERS" "$(node_url 1)" && sql "$(node_url 1)" -c ANALYZE || exit 1
}

run_work() {
    local urls=() reports snapshot
    for ((i = 0; i < CLIENTS; i++)); do urls+=("$(node_url $((i % 3 + 1)))"); done
    began=$EPOCHSECONDS
    event "work begins"
    "$CLIENT" run "$ORDERS" "$INTERVAL" "${urls[@]}" >>"$RECORD" &
    # shellcheck disable=SC2034 # common.sh reads it
    LOAD_PID=$!
    run_reports &
    reports=$! HELPERS="$HELPERS $!"
    restart 12 stop 1
    wait_for_minute 17
    hold_snapshot &
    snapshot=$! HELPERS="$HELPERS $!"
    restart 21 kill 2
    restart 30 kill 3
    wait_for_minute 45
    event "work ends"
    ended=$EPOCHSECONDS
    stop_load
    wait "$reports" "$snapshot"
}

# The checks run while the files settle.
run_checks() {
    echo "final $(recorded_sql final "$(node_url 3)" -F ' ' -c 'SELECT (SELECT sum(balance) FROM accounts),
        (SELECT count(*) FROM orders), (SELECT counter FROM hot), (SELECT sum(counter) FROM documents)')" >>"$RECORD"
    sed 's/^/digest /' "$DIR/digests" >>"$RECORD"
    status check --quiet
    echo "check $?" >>"$RECORD"
    say "the checks have ended"
    sleep_until $((ended + SETTLE))
    restart_lost_nodes
    sample_nodes
}

set_up
run_work
run_checks
awk -v title="Three nodes with $MEMORY_MB MB of memory and $DATA_MB MB of data each" \
    -f "$HERE/chart.awk" "$RECORD" >"$OUT/soak.svg" || exit 1
say "the chart is $OUT/soak.svg"
awk -v orders="$ORDERS" -v order_bytes=$ORDER_BYTES -v other_bytes=$OTHER_BYTES -v settle="$SETTLE" \
    -v counts_only="$COUNTS_ONLY" -f "$HERE/judge.awk" "$RECORD"
