#!/bin/sh
# cluster.sh compares transactions on three Cairn nodes with PostgreSQL and two standbys, one of
# which must confirm each commit. It reports the medians through the node that leads the data,
# through a node that did not lead it at first, and with the clients spread over all nodes.
# Then it checks consistency.
#
#   cluster.sh [-k "WORKLOADS"] [-t "TARGETS"] [-c "CLIENTS"] [-T SECONDS] [-r RUNS] [-w SECONDS]
#              [-d MICROSECONDS] [-m MODE] [-b SCALE] [-W WAREHOUSES] [-S] [-s TABLETS] [-1] [-p PORT] [-o DIR]
#
#   -k  any of: tpcb select serial tpcc sysbench bank (the first four); sysbench is its test
#       oltp_read_write, and bank is TPC-B with 1,000 branches and 20,000 accounts (costs/bank.sql)
#   -t  any of: pg-sync leader other all (all four); `all` needs at least three clients
#   -c  numbers of clients (1 8 32)    -T  seconds for each run (10)    -r  runs (5)
#   -w  seconds of unmeasured load before each run of `other`, so leaders can move (10)
#   -d  delay in each direction between the nodes, and between PostgreSQL and its standbys (0)
#   -m  pgbench's query mode (simple for tpcc, and prepared for the others)
#   -b  pgbench scale (10); the four sysbench tables have 10,000 rows for each unit
#   -W  TPC-C warehouses (4)
#   -S  small warehouses: 2,000 items and 60 customers in a district, instead of 100,000 and 3,000
#   -s  reshards each of Cairn's tables into this many tablets after the load
#   -1  compares one node with PostgreSQL without standbys; use it with -t "pg-sync leader"
#   -p  the servers use ports from PORT to PORT+310 (7632)
#   -o  output directory for the measurements, report.txt and the log (BENCH_DIR)
#
# CAIRND names the server (build/cairnd), with cairnctl beside it. SETTINGS holds lines for the
# nodes' settings file. The exit status is 1 if a transaction or a consistency check failed.
set -u
. "$(dirname "$0")/lib.sh"
TPCC=$HERE/tpcc
. "$TPCC/lib.sh"
KINDS="tpcb select serial tpcc" TARGETS="pg-sync leader other all" CLIENTS="1 8 32" SECS=10 RUNS=5 WARMUP=10
NODES=3 TABLETS='' DELAY=0 MODE='' BANK=10 WAREHOUSES=4 ITEMS=100000 CUSTOMERS=3000 BASE=7632 OUT=$BENCH_DIR
export WAREHOUSES ITEMS CUSTOMERS
while getopts k:t:c:T:r:w:d:m:b:W:Ss:1p:o: o; do case $o in
    k) KINDS=$OPTARG ;; t) TARGETS=$OPTARG ;; c) CLIENTS=$OPTARG ;; T) SECS=$OPTARG ;; r) RUNS=$OPTARG ;;
    w) WARMUP=$OPTARG ;; d) DELAY=$OPTARG ;; m) MODE=$OPTARG ;; b) BANK=$OPTARG ;; W) WAREHOUSES=$OPTARG ;;
    S) ITEMS=2000 CUSTOMERS=60 ;; p) BASE=$OPTARG ;; o) OUT=$OPTARG ;;
    s) TABLETS=$OPTARG ;; 1) NODES=1 ;;
    *) sed -n '2,26p' "$0"; exit 2 ;;
esac; done
CAIRND=${CAIRND:-$BIN/../../cairnd} PEER_PORT=$((BASE + 300)) cairn_pid='' relay_pid='' bad=0
PG_URL="postgresql://postgres@127.0.0.1:$PEER_PORT/postgres"

has() { case " $1 " in *" $2 "*) return 0 ;; *) return 1 ;; esac; }
node_url() { echo "postgresql://cairn@127.0.0.1:$((BASE + $1 - 1))/cairn"; }
ask() { psql -X -q -t -A -v ON_ERROR_STOP=1 -c "$2" "$1"; }

# ---- servers ----

stop_servers() {
    [ -n "$cairn_pid" ] && kill "$cairn_pid" && wait "$cairn_pid"
    has "$TARGETS" pg-sync && "$HERE/pg_peer.sh" destroy
    [ -n "$relay_pid" ] && kill "$relay_pid"
    rm -rf "${RUN:?}"
}

# The relay of a port listens 10 above it.
start_relay() {
    "$BIN/relay" "$DELAY" 10 $((BASE + 100)) $((BASE + 101)) $((BASE + 102)) "$PEER_PORT" &
    relay_pid=$!
    export PEER_REPLICATION_PORT=$((PEER_PORT + 10))
}

nodes_listen() { [ "$(ss -Hltn "sport >= :$((BASE + 100)) and sport <= :$((BASE + 102))" | wc -l)" -eq 3 ]; }

start_cairn() {
    echo "${SETTINGS:-}" >"$RUN/settings"
    set -- "$CAIRND" demo --nodes "$NODES" --dir "$RUN/cairn" --sql-port "$BASE" --no-shell --insecure --settings "$RUN/settings"
    [ "$DELAY" = 0 ] || set -- env LD_PRELOAD="$BIN/relay_connect.so" RELAY_PORTS="$((BASE + 100)) $((BASE + 102)) 10" "$@"
    "$@" >"$OUT/cairn.log" 2>&1 &
    cairn_pid=$!
    for _ in $(seq 600); do
        kill -0 "$cairn_pid" 2>/dev/null || { cairn_pid=''; break; }
        # A node first checks that nothing answers on its ports, so the relay starts after the nodes.
        [ "$DELAY" != 0 ] && [ -z "$relay_pid" ] && nodes_listen && start_relay
        grep -qs '^ready' "$OUT/cairn.log" && return
        sleep 0.1
    done
    fail "Cairn does not start: $OUT/cairn.log"
}

# ---- workloads ----

run_sysbench() { # URL ARGUMENT...
    login=${1#*://} address=${1##*:}
    shift
    sysbench oltp_read_write --db-driver=pgsql --pgsql-host=127.0.0.1 --pgsql-port="${address%/*}" \
        --pgsql-user="${login%@*}" --pgsql-db="${address#*/}" --tables=4 --table-size=$((BANK * 10000)) "$@"
}

load() { # URL
    if has "$KINDS" tpcb || has "$KINDS" select; then
        pgbench -i -q -s "$BANK" "$1" >"$RUN/init" 2>&1 || fail "pgbench -i failed: $(cat "$RUN/init")"
    fi
    ! has "$KINDS" serial || ask "$1" "CREATE TABLE serial_rows (id bigserial PRIMARY KEY, client int, note text)" ||
        fail "the table serial_rows was not created"
    ! has "$KINDS" bank || sed 's/WITH (tablets = :tablets)//' "$HERE/costs/bank.sql" |
        psql -X -q -v ON_ERROR_STOP=1 "$1" || fail "the bank was not loaded"
    ! has "$KINDS" tpcc || tpcc_load "$1" || fail "TPC-C was not loaded"
    ! has "$KINDS" sysbench || run_sysbench "$1" prepare >"$RUN/init" 2>&1 ||
        fail "sysbench prepare failed: $(cat "$RUN/init")"
}

run_pgbench() { # KIND ARGUMENT...
    case $1 in
    tpcb) shift; pgbench -n -M "${MODE:-prepared}" "$@" ;;
    select) shift; pgbench -n -S -M "${MODE:-prepared}" "$@" ;;
    serial) shift; pgbench -n -f "$RUN/serial.sql" -M "${MODE:-prepared}" "$@" ;;
    bank) shift; pgbench -n -f "$HERE/costs/tpcb.pgbench" -M "${MODE:-prepared}" "$@" ;;
    tpcc) shift; tpcc_pgbench -M "${MODE:-simple}" "$@" ;;
    esac
}

run_clients() { # KIND CLIENTS SECONDS URL
    if [ "$1" = sysbench ]; then
        # Processes that start in the same second would otherwise choose the same rows.
        run_sysbench "$4" --threads="$2" --time="$3" --rand-seed="$(shuf -i 1-1000000 -n 1)" run
    else
        run_pgbench "$1" -c "$2" -j $(($2 < $(nproc) ? $2 : $(nproc))) -T "$3" "$4"
    fi
}

leader_of() { # KIND: prints the node that now leads the workload's main table
    case $1 in
    tpcc) table=district ;; serial) table=serial_rows ;; sysbench) table=sbtest1 ;; bank) table=accounts ;;
    *) table=pgbench_accounts ;;
    esac
    "$(dirname "$CAIRND")/cairnctl" tablet ls "$table" --plain --url "127.0.0.1:$((BASE + 200))" |
        awk -F '\t' 'NR == 1 { print $5 }' | grep -x '[123]'
}

# drive KIND CLIENTS SECONDS URL... divides the clients among the URLs. The reports are in $RUN/out.*.
drive() {
    workload=$1 left=$2 seconds=$3 pids=''
    shift 3
    rm -f "$RUN"/out.*
    while [ $# -gt 0 ]; do
        share=$((left / $#))
        left=$((left - share))
        run_clients "$workload" "$share" "$seconds" "$1" >"$RUN/out.$#" 2>&1 &
        pids="$pids $!"
        shift
    done
    ok=1
    for pid in $pids; do wait "$pid" || ok=0; done
    grep -q '^number of failed transactions: [1-9]' "$RUN"/out.* && ok=0
    [ $ok = 1 ] || { note "$workload had errors:"; cat "$RUN"/out.* >&2; bad=1; }
}

measure() { # KIND CLIENTS TARGET RUN
    [ "$3" = all ] && [ "$2" -lt 3 ] && return
    case $3 in
    pg-sync) urls=$PG_URL ;;
    all) urls="$(node_url 1) $(node_url 2) $(node_url 3)" ;;
    *)
        leader=$(leader_of "$1") || fail "the data of $1 has no leader"
        : "${other:=$((leader % 3 + 1))}"
        if [ "$3" = leader ]; then urls=$(node_url "$leader"); else urls=$(node_url "$other"); fi
        ;;
    esac
    if [ "$WARMUP" -gt 0 ] && [ "$3" = other ]; then
        drive "$1" "$2" "$WARMUP" "$urls"
    fi
    cpu_begin
    # shellcheck disable=SC2086 # there may be several URLs
    drive "$1" "$2" "$SECS" $urls
    cpu_end
    [ $ok = 1 ] || return
    tps=$(awk '/^tps =/ { sum += $3 } /^ *transactions:/ { sum += substr($3, 2) }
        END { print sum + 0 }' "$RUN"/out.*)
    note "$1, $2 clients, $3: $tps transactions a second"
    fig "bench=cluster target=$3 load=$1 clients=$2 metric=tps value=$tps unit=tps rep=$4 foreign=$FOREIGN" >>"$OUT/figures"
}

violations() { # URL
    ! has "$KINDS" tpcb || ask "$1" "SELECT 'the TPC-B balances differ'
        FROM (SELECT coalesce(sum(delta), 0) AS total FROM pgbench_history) h
        WHERE total <> (SELECT sum(abalance) FROM pgbench_accounts) OR total <> (SELECT sum(tbalance) FROM pgbench_tellers)
           OR total <> (SELECT sum(bbalance) FROM pgbench_branches)" 2>&1
    ! has "$KINDS" serial || ask "$1" "SELECT 'a serial key was used twice' FROM serial_rows
        HAVING count(*) <> count(DISTINCT id)" 2>&1
    ! has "$KINDS" bank || ask "$1" "$(cat "$HERE/costs/bank_check.sql")" 2>&1
    ! has "$KINDS" tpcc || tpcc_violations "$1"
    ! has "$KINDS" sysbench || for n in 1 2 3 4; do
        ask "$1" "SELECT 'sbtest$n has ' || count(*) || ' rows' FROM sbtest$n HAVING count(*) <> $BANK * 10000" 2>&1
    done
}

# ---- the run ----

for kind in $KINDS; do has "tpcb select serial tpcc sysbench bank" "$kind" || fail "there is no workload $kind"; done
for target in $TARGETS; do has "pg-sync leader other all" "$target" || fail "there is no target $target"; done
[ -x "$CAIRND" ] || fail "$CAIRND is not built: make all bench-tools"
mkdir -p "$OUT" "$BENCH_DIR"
RUN=$(mktemp -d "$BENCH_DIR/run.XXXXXX") && chmod 755 "$RUN" || exit 1
PEER_DIR=$RUN/pg
export PEER_DIR PEER_PORT BENCH_DIR
trap stop_servers EXIT
trap 'exit 1' INT TERM
for file in figures report.txt cairn.log; do : >"$OUT/$file"; done
tpcc_write_scripts "$RUN"
echo "INSERT INTO serial_rows (client, note) VALUES (:client_id, 'a row with a serial key');" >"$RUN/serial.sql"

[ "$DELAY" = 0 ] || [ -f "$BIN/relay_connect.so" ] || fail "the relay is not built: make bench-tools"
start_cairn
servers=$(node_url 1)
if has "$TARGETS" pg-sync; then
    "$HERE/pg_peer.sh" start $((NODES - 1)) || fail "PostgreSQL does not start"
    [ "$NODES" = 1 ] || "$HERE/pg_peer.sh" sync on || fail "PostgreSQL's standbys do not confirm commits"
    servers="$servers $PG_URL"
fi
for url in $servers; do note "loading $url"; load "$url"; done
for table in ${TABLETS:+$(ask "$(node_url 1)" "SELECT tablename FROM pg_tables WHERE schemaname = 'public'")}; do
    ask "$(node_url 1)" "ALTER TABLE $table SET (tablets = $TABLETS)" || fail "$table was not resharded"
done

# The targets alternate within each run, so that other load affects them equally.
for kind in $KINDS; do for clients in $CLIENTS; do for run in $(seq "$RUNS"); do
    for target in $TARGETS; do measure "$kind" "$clients" "$target" "$run"; done
done; done; done

for target in $TARGETS; do
    [ "$target" = pg-sync ] || "$HERE/report.sh" -t "$target" -p pg-sync "$OUT/figures" >>"$OUT/report.txt"
done
for url in $servers; do
    found=$(violations "$url")
    [ -z "$found" ] || bad=1
    echo "consistency of $url: ${found:-ok}" >>"$OUT/report.txt"
done
cat "$OUT/report.txt"
exit $bad
