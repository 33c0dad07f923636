#!/bin/bash
# maintenance.sh BUILD PORT MB: online schema changes of a table of MB megabytes, under writes.
#
# Three nodes run the steps while READ COMMITTED clients update, insert and delete rows through all
# of them. For each step, the script prints its cost, the longest transaction and the errors of the
# writers, and checks the rows against a ledger that the writers keep in a second table. It fails if
# a check fails, or if a writer gets an error or waits over a second without an interruption.
# It uses the ports PORT to PORT + 8.
#
#   STEPS="retype index reshard"   int to bigint on the key, CREATE INDEX CONCURRENTLY, resharding
#   INTERRUPT=1     kills the node that runs a step at 25% of its work, and all nodes at 55%
#   RATE=60         the transactions per second of all writers; 0 runs none
#   READER=SECONDS  a transaction uses the table for this long from the start of each step
#   NODE_MB=256     node_mem_limit
#   GROUP_MB        also limits each node and its page cache with a control group, which needs root
#   TABLETS=6       the tablets of the table; resharding doubles them
#   ROW_BYTES=1000  the incompressible bytes in a row
#   KEEP=1          keeps the stores and the logs
set -euo pipefail
[ $# -eq 3 ] || { sed -n '2,18s/^# \?//p' "$0"; exit 2; }
BUILD=$1 PORT=$2 DIR=$(mktemp -d)
: "${STEPS:=retype index reshard}" "${INTERRUPT:=}" "${RATE:=60}" "${NODE_MB:=256}" "${GROUP_MB:=}"
: "${TABLETS:=6}" "${ROW_BYTES:=1000}"
ROWS=$(($3 * 1048576 / ROW_BYTES))
GROUP=/sys/fs/cgroup/cairn-maintenance-$$ LIMIT=memory.max
[ ! -d /sys/fs/cgroup/memory ] || GROUP=/sys/fs/cgroup/memory/cairn-maintenance-$$ LIMIT=memory.limit_in_bytes
pid=() writers=() failures=0

finish() {
    rm -f "$DIR/writing"
    kill_nodes "${!pid[@]}"
    wait
    [ -z "$GROUP_MB" ] || rmdir "$GROUP"-?
    if [ -n "${KEEP:-}" ]; then echo "kept: $DIR"; else rm -rf "$DIR"; fi
}
trap finish EXIT
trap 'exit 1' INT TERM

url() { echo "postgresql://cairn@127.0.0.1:$((PORT + $1 - 1))/cairn"; }
sql() { psql -XqAt -F ' ' -v ON_ERROR_STOP=1 "$(url "${NODE:-1}")" "$@"; }
check() { # NAME WANTED GOT
    [ -z "$2" ] || [ "$2" != "$3" ] || return 0
    echo "FAILED: $1: got '$3', expected '$2'"
    failures=$((failures + 1))
}

# ---- The nodes ----

start_nodes() {
    local n
    for n; do
        (
            if [ -n "$GROUP_MB" ]; then
                mkdir -p "$GROUP-$n"
                echo $((GROUP_MB << 20)) >"$GROUP-$n/$LIMIT"
                echo $BASHPID >"$GROUP-$n/cgroup.procs"
            fi
            exec "$BUILD/cairnd" start --insecure --cores 1 --store "$DIR/n$n" --settings "$DIR/settings" \
                --sql "127.0.0.1:$((PORT + n - 1))" --rpc "127.0.0.1:$((PORT + n + 2))" --http "127.0.0.1:$((PORT + n + 5))" \
                --join "127.0.0.1:$((PORT + 3)),127.0.0.1:$((PORT + 4)),127.0.0.1:$((PORT + 5))"
        ) >>"$DIR/n$n.log" 2>&1 &
        pid[n]=$!
    done
    for n; do
        until NODE=$n sql -c 'SELECT 1' &>/dev/null; do
            kill -0 "${pid[n]}" || { tail "$DIR/n$n.log"; exit 1; }
            sleep 0.2
        done
    done
}

kill_nodes() {
    local n
    for n; do
        cat "/proc/${pid[n]}"/{stat,io} >>"$DIR/ended" || continue
        kill -KILL "${pid[n]}"
        wait "${pid[n]}" || true
    done 2>/dev/null
}

# Prints the time, and the CPU seconds and written megabytes of all nodes so far.
counters() {
    cat "$DIR/ended" /proc/{"${pid[1]}","${pid[2]}","${pid[3]}"}/{stat,io} | awk -v now="$EPOCHREALTIME" -v hz="$(getconf CLK_TCK)" '
        /^write_bytes/ { w += $2 } NF > 17 { c += $14 + $15 } END { printf "%.2f %.2f %.1f\n", now, c / hz, w / 2^20 }'
}

# ---- The table and its writers ----

load() {
    head -c $((ROWS * ROW_BYTES)) /dev/zero | openssl enc -aes-128-ctr -K "$(printf %032d 1)" -iv "$(printf %032d 0)" |
        basenc --base16 -w $((2 * ROW_BYTES)) | sed 's/^/\\\\x/' |
        paste <(seq $ROWS | awk '{ print $1 "\t" $1 * 7919 % 1000003 }') - |
        sql -1 -c "CREATE TABLE big (id int PRIMARY KEY, n bigint, body bytea) WITH (tablets = $TABLETS)" -c 'COPY big FROM STDIN'
    sql -c 'CREATE TABLE ledger (id bigint, count int, n bigint)' -c 'ANALYZE big'
}

# The loaded rows are only updated. Rows with negative keys come and go.
write_scripts() {
    local change=(
        'UPDATE big SET n = n + :n WHERE id = :id RETURNING id, 0, :n'
        'INSERT INTO big VALUES (-1 - :id % 2000, :n) ON CONFLICT DO NOTHING RETURNING id, 1, n'
        'DELETE FROM big WHERE id = -1 - :id % 2000 RETURNING id, -1, -n') i
    for i in 0 1 2; do
        printf '%s\n' "\\set id random(1, $ROWS)" '\set n random(1, 1000)' \
            "WITH c (id, count, n) AS (${change[i]}) INSERT INTO ledger TABLE c" >"$DIR/script$i"
    done
}

# pgbench does not reconnect, so it runs for a short time again and again.
run_writer() { # NODE
    while [ -e "$DIR/writing" ]; do
        pgbench -n -c 4 -T 2 -R $(((RATE + 2) / 3)) -l --log-prefix "$DIR/latency" -f "$DIR/script0@4" \
            -f "$DIR/script1" -f "$DIR/script2" "$(url "$1")" >/dev/null 2>>"$DIR/errors" || sleep 0.5
    done
}

start_writers() {
    rm -f "$DIR"/latency* "$DIR/errors"
    touch "$DIR"/{writing,latency,errors}
    writers=()
    for n in 1 2 3; do
        [ "$RATE" = 0 ] || { run_writer $n & writers+=($!); }
    done
}

stop_writers() { # STEP
    local count longest errors
    rm "$DIR/writing"
    [ "$RATE" != 0 ] || return 0
    wait "${writers[@]}"
    # The seventh field is the time for which pgbench itself delayed the transaction.
    read -r count longest errors < <(awk -v errors="$(grep -c 'error:' "$DIR/errors")" '
        $3 !~ /^[0-9]/ { errors++; next } $3 - $7 > max { max = $3 - $7 }
        END { printf "%d %d %d\n", NR, max / 1000, errors }' "$DIR"/latency*)
    echo "$1: $count transactions of writers, the longest took $longest ms, $errors errors"
    [ -z "$INTERRUPT" ] || return 0
    head -n 3 "$DIR/errors"
    check "$1: the writers ran, within a second and without errors" '1 1 0' "$((count > 0)) $((longest <= 1000)) $errors"
}

sum_bodies() { sql -c "SELECT sum(('x' || left(md5(body), 8))::bit(32)::int # id::int) FROM big"; }

verify() { # STEP
    local wanted sums='SELECT count(*), sum(id), sum(n * (id % 9973)) FROM big'
    wanted=$(sql -c "SELECT sum(count), sum(count * id), sum(n * (id % 9973)) FROM (TABLE ledger UNION ALL
        SELECT i, 1, i * 7919 % 1000003 FROM generate_series(1::bigint, $ROWS) i) AS changes")
    check "$1: the rows" "$wanted" "$(NODE=2 sql -c "$sums")"
    check "$1: the long values" "$bodies" "$(NODE=3 sum_bodies)"
    "$BUILD/cairnctl" check big --database cairn --url "127.0.0.1:$((PORT + 6))" >"$DIR/check" 2>&1 ||
        check "$1: the index and the replicas" 'no findings' "$(cat "$DIR/check")"
    echo "$1: checksums $wanted $bodies"
}

# ---- The steps ----

job() { sql -c "SELECT $1 FROM cairn_jobs ORDER BY id DESC LIMIT 1" 2>/dev/null; }
await_job() { # CONDITION
    until [ "$(job "finished IS NOT NULL OR $1")" = t ]; do
        for n in 1 2 3; do kill -0 "${pid[n]}" || { tail "$DIR/n$n.log"; exit 1; }; done
        sleep 0.3
    done
}

run_interrupted() { # STEP STATEMENT
    local runner rate began=$EPOCHREALTIME
    sql -c 'SET detach_jobs = on' -c 'SET client_min_messages = warning' -c "$2"
    await_job 'percent_done >= 25'
    read -r runner rate < <(job "coalesce(node_id, 1), greatest(work_done / ($EPOCHREALTIME - $began), 1)")
    kill_nodes "$runner"
    sleep 5
    start_nodes "$runner"
    await_job 'percent_done >= 55 AND resumptions > 0'
    kill_nodes 1 2 3
    start_nodes 1 2 3
    await_job false
    echo "$1: $(job "format('%s resumptions repeated %s of %s %s, or %s s of work %s', resumptions, work_repeated,
        work_done, unit, round(work_repeated / $rate, 1), error)")"
    check "$1: the job was resumed twice and repeated under a minute" 'succeeded t t' \
        "$(job "state, resumptions >= 2, work_repeated / $rate < 60")"
}

run_step() { # STEP STATEMENT
    local before
    start_writers
    [ -z "${READER:-}" ] || NODE=2 sql -1 -o /dev/null -c 'SELECT FROM big LIMIT 1' -c "SELECT pg_sleep($READER)" &
    before=$(counters)
    if [ -n "$INTERRUPT" ]; then run_interrupted "$@"; else sql -c "$2"; fi
    echo "$before $(counters)" | awk -v step="$1" '{
        printf "%s: %.1f s, %.1f s of CPU time and %.0f MB written on three nodes\n", step, $4 - $1, $5 - $2, $6 - $3 }'
    stop_writers "$1"
    verify "$1"
}

printf '%s\n' "node_mem_limit = '${NODE_MB}MB'" 'tablet_size_max = 0' >"$DIR/settings"
touch "$DIR/ended"
start_nodes 1 2 3
load
write_scripts
bodies=$(sum_bodies)
echo "$ROWS rows are loaded after $SECONDS s"
for step in $STEPS; do
    case $step in
    retype) run_step retype 'ALTER TABLE big ALTER id TYPE bigint' ;;
    index) run_step index 'CREATE INDEX CONCURRENTLY big_n ON big (n)' ;;
    reshard) run_step reshard "ALTER TABLE big SET (tablets = $((TABLETS *= 2)))" ;;
    *) echo "unknown step $step" >&2; exit 2 ;;
    esac
done
echo "peak memory of the nodes: $(awk '/^VmHWM/ { printf "%d MB ", $2 / 1024 }' /proc/{"${pid[1]}","${pid[2]}","${pid[3]}"}/status)"
echo "$failures checks failed"
[ $failures = 0 ]
