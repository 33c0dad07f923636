#!/bin/sh
# sitting.sh performs a complete benchmark run. It starts Cairn and each installed peer database,
# measures them in turn, and produces ratios and a chart.
#
#   sitting.sh [-p PORT] [-P "PARTS"] [-e "PEERS"] [-n NODES] [-s SCALE] [-r REPS] [-T SECONDS] [-c "CLIENTS"]
#              [-g "ROWS"] [-N ROWS] [-b SCALE] [-x] [-Q] [-o DIR]
#
#   -p  Cairn uses ports from PORT, PORT+100 and PORT+200, PostgreSQL from PORT+300 (7632)
#   -P  any of: tpch beside pgbench growth everyday archive; `beside` needs tpch (all)
#   -e  any of: pg duckdb sqlite (those installed); DUCKDB_HOME is the directory in which
#       `npm install @duckdb/node-api` was run
#   -n  Cairn nodes (1); with 3, pgbench also runs on PostgreSQL with two synchronous standbys
#   -s  TPC-H scale (1)         -g  sizes for growth (10000 100000 1000000)
#   -b  pgbench scale (10)      -N  rows for everyday and archive (500000)
#   -r  repetitions (3)         -T  seconds per pgbench run (15)      -c  pgbench clients (1 8 32)
#   -x  skip TPC-H queries on PostgreSQL      -Q  quick: -r 1 -T 5, and no run is repeated
#   -o  output directory for measurements, report.txt, chart.svg and query results (BENCH_DIR)
#
# CAIRND names the server (build/cairnd). The exit status is 1 if a workload had errors, or if
# balances or query results differed.
set -u
. "$(dirname "$0")/lib.sh"
. "$HERE/engine.sh"
BASE=7632 PARTS="tpch beside pgbench growth everyday archive" PEERS=installed NODES=1 SCALE=1 REPS=3 SECS=15
CLIENTS="1 8 32" SIZES="10000 100000 1000000" ROWS=500000 BANK=10 PG_QUERIES=1 OUT=$BENCH_DIR
while getopts p:P:e:n:s:r:T:c:g:N:b:o:xQ o; do case $o in
    p) BASE=$OPTARG ;; P) PARTS=$OPTARG ;; e) PEERS=$OPTARG ;; n) NODES=$OPTARG ;; s) SCALE=$OPTARG ;;
    r) REPS=$OPTARG ;; T) SECS=$OPTARG ;; c) CLIENTS=$OPTARG ;; g) SIZES=$OPTARG ;; N) ROWS=$OPTARG ;;
    b) BANK=$OPTARG ;; o) OUT=$OPTARG ;; x) PG_QUERIES=0 ;;
    Q) REPS=1 SECS=5 TRIES=1 QUIET_MAX=$((QUIET_MAX < 3 ? QUIET_MAX : 3)) ;;
    *) sed -n '2,20p' "$0"; exit 2 ;;
esac; done
CAIRND=${CAIRND:-$BIN/../../cairnd} PEER_PORT=$((BASE + 300)) cairn_pid='' bad=0

has() { case " $1 " in *" $2 "*) return 0 ;; *) return 1 ;; esac; }
among() { for one in "$@"; do has "cairn $PEERS" "$one" && echo "$one"; done; }

find_peers() {
    [ -x "$(pg_bin)/postgres" ] && printf 'pg '
    [ -d "${DUCKDB_HOME:-.}/node_modules/@duckdb/node-api" ] && printf 'duckdb '
    command -v sqlite3 >/dev/null && printf 'sqlite '
}

# ---- servers: each part has new stores ----

stop_servers() {
    [ -n "$cairn_pid" ] && kill "$cairn_pid" && wait "$cairn_pid"
    cairn_pid=
    has "$PEERS" pg && "$HERE/pg_peer.sh" destroy
    rm -rf "${RUN:?}"/*
}

start_servers() {
    stop_servers
    if [ "$NODES" = 1 ]; then
        set -- start --store "$RUN/cairn" --sql "127.0.0.1:$BASE" --rpc "127.0.0.1:$((BASE + 100))" --http "127.0.0.1:$((BASE + 200))"
    else
        set -- demo --nodes "$NODES" --dir "$RUN/cairn" --sql-port "$BASE" --no-shell
    fi
    # The node runs without TLS, like the PostgreSQL server that it is compared with.
    "$CAIRND" "$@" --insecure >>"$OUT/cairn.log" 2>&1 &
    cairn_pid=$!
    ! has "$PEERS" pg || "$HERE/pg_peer.sh" start || fail "PostgreSQL does not start"
    for _ in $(seq 300); do
        kill -0 "$cairn_pid" 2>/dev/null || { cairn_pid=''; break; }
        ask cairn "select 1" >/dev/null 2>&1 && return
        sleep 0.1
    done
    fail "Cairn does not start: $OUT/cairn.log"
}

address() {
    case $1 in
    cairn) echo "-h 127.0.0.1 -p $BASE -U cairn -d cairn" ;;
    pg*) echo "-h 127.0.0.1 -p $PEER_PORT -U postgres -d postgres" ;;
    esac
}

# shellcheck disable=SC2046 # an address is several words
ask() { psql -X -q -t -A $(address "$1") -c "$2"; }

on() { # target script arguments...
    target=$1 script=$2 engine=psql
    shift 2
    has "duckdb sqlite" "$target" && engine=$target
    note "$target: $script $*"
    # shellcheck disable=SC2046
    TARGET=$target ENGINE=$engine DB_FILE=$RUN/$target.db "$HERE/$script" "$@" $(address "$target") \
        >>"$OUT/figures" || { note "$target: $script failed"; bad=1; }
}

check_answers() { # part
    for peer in $PEERS; do
        [ -d "$OUT/answers/$1-$peer" ] || continue
        compare_answers "$OUT/answers/$1-cairn" "$OUT/answers/$1-$peer" "$([ "$peer" = pg ] && echo cmp || echo alike)" \
            >>"$OUT/checked" || bad=1
    done
}

# ---- parts ----

put_size() { # TARGET METRIC: reads the size in bytes from stdin
    awk -v tags="bench=tpch scale=$SCALE target=$1 case=size metric=$2" \
        '{ sum += $1 } END { printf "FIG %s value=%.1f unit=MB rep=1\n", tags, sum / 1e6 }' >>"$OUT/figures"
}

# Reports one node's disk usage, for tables and indexes alone and including the WAL.
put_sizes() {
    files=$(find "$RUN/cairn" -type d -name sst | sort | head -1)
    du -sB1 "$files" | put_size cairn tables
    du -sB1 "$(dirname "$files")" | put_size cairn with_log
    has "$PEERS" pg && ask pg "select pg_database_size('postgres')" | put_size pg tables
    has "$PEERS" pg && du -sB1 "$PEER_DIR/primary" | put_size pg with_log
    has "$PEERS" duckdb && du -sB1 "$RUN/duckdb.db" | put_size duckdb tables
}

part_tpch() {
    for t in $(among cairn pg duckdb); do
        on "$t" tpch.sh load -s "$SCALE"
        [ "$t" = pg ] && ask pg checkpoint
    done
    put_sizes
    for t in $(among cairn "$([ $PG_QUERIES = 1 ] && echo pg)" duckdb); do
        on "$t" tpch.sh run -s "$SCALE" -r "$REPS" -a "$OUT/answers/tpch-$t"
    done
    check_answers tpch
    has "$PARTS" beside || return
    for t in $(among cairn pg); do on "$t" beside.sh -s "$SCALE" -T $((2 * SECS)); done
}

# The servers alternate within each repetition, so that other load affects them equally.
part_pgbench() {
    for t in $(among cairn pg); do on "$t" pgbench.sh -s "$BANK" -r 0; done
    for _ in $(seq "$REPS"); do
        for t in $(among cairn pg); do on "$t" pgbench.sh -n -v -s "$BANK" -c "$CLIENTS" -T "$SECS" -r 1; done
        [ "$NODES" -gt 1 ] && has "$PEERS" pg || continue
        "$HERE/pg_peer.sh" start 2 && "$HERE/pg_peer.sh" sync on || fail "the standbys do not start"
        on pg-sync pgbench.sh -n -v -s "$BANK" -c "$CLIENTS" -T "$SECS" -r 1
        "$HERE/pg_peer.sh" alone
    done
}

part_growth() {
    for t in $(among cairn pg); do on "$t" growth.sh -n "$SIZES" -a "$OUT/answers/growth-$t"; done
    check_answers growth
}

part_queries() {
    for t in cairn $PEERS; do on "$t" queries.sh "$1" -n "$ROWS" -r "$REPS" -a "$OUT/answers/$1-$t"; done
    check_answers "$1"
}

[ "$PEERS" = installed ] && PEERS=$(find_peers)
for peer in $PEERS; do has "$(find_peers)" "$peer" || fail "the peer $peer is not installed"; done
for part in $PARTS; do has "tpch beside pgbench growth everyday archive" "$part" || fail "there is no part $part"; done
has "$PARTS" beside && ! has "$PARTS" tpch && fail "the part beside needs tpch"
[ -x "$CAIRND" ] || fail "$CAIRND is not built: make all bench-tools"
mkdir -p "$OUT" "$BENCH_DIR"
RUN=$(mktemp -d "$BENCH_DIR/run.XXXXXX") && chmod 755 "$RUN" || exit 1
PEER_DIR=$RUN/pg
export PEER_DIR PEER_PORT BENCH_DIR QUIET_MAX TRIES
trap 'stop_servers; rmdir "$RUN"' EXIT
trap 'exit 1' INT TERM
rm -rf "$OUT/answers"
for file in figures checked cairn.log; do : >"$OUT/$file"; done

for part in $PARTS; do
    [ "$part" = beside ] && continue
    start_servers
    case $part in
    everyday | archive) part_queries "$part" ;;
    *) "part_$part" ;;
    esac
done
[ "$NODES" -gt 1 ] && has "$PEERS" pg && has "$PARTS" pgbench && shown="$PEERS pg-sync" || shown=$PEERS
"$HERE/report.sh" -t cairn -p "$shown" -s "$OUT/chart.svg" "$OUT/figures" | cat - "$OUT/checked" | tee "$OUT/report.txt"
note "figures, report.txt and chart.svg are in $OUT"
exit $bad
