#!/bin/bash
# security.sh [BUILD_DIR] measures the cost of TLS and of unauthenticated connections. It starts a
# secure and an insecure three-node cluster and alternates between them. It measures startup, TPC-B,
# point SELECT, connections per second, and point SELECT while 5,000 connections never log in.
# Clients of the secure cluster verify its certificate and use SCRAM with channel binding. One
# PostgreSQL server gets the same workloads with and without TLS and SCRAM. The CPU time per
# transaction separates the servers' cost from the client's. It takes four minutes.
#
#   PORT (7700; also + 10, + 20, + 100, + 200)   SCALE (4)   TIME (5 seconds per run)   ROUNDS (3)
#   CLIENTS (8)   STRANGERS (5000 unauthenticated connections)   PEER (1; 0 skips PostgreSQL)
set -eu
BUILD=${1:-build}
: "${PORT:=7700}" "${TIME:=5}" "${ROUNDS:=3}" "${CLIENTS:=8}" "${STRANGERS:=5000}" "${SCALE:=4}" "${PEER:=1}"
HERE=$(dirname "$0")
BINDING='&channel_binding=require&hostaddr=127.0.0.1'
DIR=$(mktemp -d)
declare -A url pids
demos=()
trap 'kill "${demos[@]}"; wait; [ ! -d "$DIR/pg/primary" ] || "$HERE/pg_peer.sh" stop; rm -rf "$DIR"' EXIT
ulimit -n "$(ulimit -Hn)"

record() { echo "FIG bench=security target=$2 metric=$1 value=$3 unit=$4 rep=${round:-1}" | tee -a "$DIR/figures"; }
median() { sed -n "s/.*target=$2 metric=$1 value=\([^ ]*\).*/\1/p" "$DIR/figures" | sort -g | awk '{ v[NR] = $1 } END { print v[int((NR + 1) / 2)] }'; }
compare() { # METRIC TARGET BESIDE
    awk -v a="$(median "$1" "$2")" -v b="$(median "$1" "$3")" -v what="$1: $2" -v other="$3" \
        'BEGIN { printf "%s %.0f, %s %.0f, ratio %.2f\n", what, a, other, b, a / b }'
}

start() { # NAME PORT OPTION...
    local name=$1 port=$2 began=${EPOCHREALTIME/[.,]/}
    shift 2
    echo 'rebalance_delay = -1' >"$DIR/settings"
    "$BUILD/cairnd" demo --dir "$DIR/$name" --sql-port "$port" --settings "$DIR/settings" --no-shell "$@" >"$DIR/$name.out" &
    demos+=($!)
    until grep -qs '^ready' "$DIR/$name.out"; do kill -0 $! && sleep 0.01; done
    record start_ms "$name" $(((${EPOCHREALTIME/[.,]/} - began) / 1000)) ms
    pids[$name]=$(sed -n 's/.* pid=\([0-9]*\).*/\1/p' "$DIR/$name.out")
}
start_peer() { # PORT
    "$BUILD/cairnctl" cert create-ca --certs "$DIR/authority" >/dev/null
    "$BUILD/cairnctl" cert create-node localhost --certs "$DIR/authority" --out "$DIR/pg" >/dev/null
    chmod 755 "$DIR"
    chown -R postgres "$DIR/pg"
    export PEER_DIR=$DIR/pg PEER_PORT=$1 PEER_CONF="ssl = on
ssl_cert_file = '$DIR/pg/node.crt'
ssl_key_file = '$DIR/pg/node.key'"
    "$HERE/pg_peer.sh" start
    sed -i '1i hostssl all all all scram-sha-256' "$PEER_DIR/primary/pg_hba.conf"
    url[pg_plain]="postgresql://postgres@127.0.0.1:$1/postgres?sslmode=disable"
    url[pg_tls]="postgresql://postgres:bench@localhost:$1/postgres?sslmode=verify-full&sslrootcert=$DIR/pg/ca.crt$BINDING"
    psql -Xq "${url[pg_plain]}" -c "ALTER ROLE postgres PASSWORD 'bench'" -c 'SELECT pg_reload_conf()' >/dev/null
    pids[pg_plain]=$("$HERE/pg_peer.sh" pid)
    pids[pg_tls]=${pids[pg_plain]}
}
ticks() { # TARGET: prints the CPU ticks of its processes and of their exited children
    for pid in ${pids[$1]}; do cat "/proc/$pid/stat"; done | awk '{ n += $14 + $15 + $16 + $17 } END { print n }'
}
run() { # METRIC TARGET PGBENCH_OPTION...
    local before count user system TIMEFORMAT='%3U %3S'
    before=$(ticks "$2")
    { time pgbench -n -M prepared -c "$CLIENTS" -T "$TIME" "${@:3}" "${url[$2]}" >"$DIR/run" 2>&3; } 3>&2 2>"$DIR/time"
    sleep 0.1 # Let PostgreSQL's backends exit.
    count=$(sed -n 's/.*actually processed: \([0-9]*\).*/\1/p' "$DIR/run")
    read -r user system <"$DIR/time"
    record "$1" "$2" "$(sed -n 's/^tps = \([0-9]*\).*/\1/p' "$DIR/run")" 1/s
    record "$1_server_ns" "$2" $((($(ticks "$2") - before) * (1000000000 / $(getconf CLK_TCK)) / count)) ns
    record "$1_client_ns" "$2" $(((10#${user/[.,]/} + 10#${system/[.,]/}) * 1000000 / count)) ns
}
crowd() { # Holds unauthenticated connections open until it is killed.
    # shellcheck disable=SC2034 # the descriptor is only kept
    for ((i = 0; i < STRANGERS; i++)); do exec {fd}<>"/dev/tcp/127.0.0.1/$PORT"; done
    echo there >"$DIR/crowd"
    exec sleep 60
}

start insecure $((PORT + 10)) --insecure
start secure "$PORT"
url[insecure]="postgresql://cairn@127.0.0.1:$((PORT + 10))/cairn?sslmode=disable"
url[secure]="$("$BUILD/cairnctl" user add bench --url "127.0.0.1:$((PORT + 200))" --out "$DIR" 2>/dev/null)$BINDING"
targets=(insecure secure)
if [ "$PEER" = 1 ]; then
    start_peer $((PORT + 20))
    targets+=(pg_plain pg_tls)
fi
for target in "${targets[@]:0:3}"; do pgbench -i -q -I dtGp -s "$SCALE" "${url[$target]}" 2>/dev/null; done
# Prints the port of the node that leads the tables. An extra network hop would double the cost.
leader_port() { # FIRST_PORT
    echo $(($1 - 1 + $("$BUILD/cairnctl" tablet ls pgbench_accounts --plain --url "127.0.0.1:$(($1 + 200))" | head -n 1 | cut -f 5)))
}
url[insecure]=${url[insecure]/:$((PORT + 10))/:$(leader_port $((PORT + 10)))}
url[secure]=${url[secure]/:$PORT/:$(leader_port "$PORT")}
PORT=$(leader_port "$PORT")
url[beside_strangers]=${url[secure]}
pids[beside_strangers]=${pids[secure]}

for ((round = 1; round <= ROUNDS; round++)); do
    for target in "${targets[@]}"; do run tpcb "$target"; done
    for target in "${targets[@]}"; do run select "$target" -S; done
    rm -f "$DIR/crowd"
    crowd &
    until [ -s "$DIR/crowd" ]; do kill -0 $! && sleep 0.05; done
    run select beside_strangers -S
    kill $!
    wait $! || true
    for target in "${targets[@]}"; do run connections "$target" -S -C -M simple -j 2 -T 2; done
done
compare start_ms secure insecure
for metric in {tpcb,select,connections}{,_server_ns,_client_ns}; do
    compare "$metric" secure insecure
    [ "$PEER" != 1 ] || compare "$metric" pg_tls pg_plain
done
compare select beside_strangers secure
