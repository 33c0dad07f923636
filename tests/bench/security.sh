#!/bin/bash
# security.sh [BUILD_DIR]: what TLS and strangers cost. Starts a secure and an insecure cluster of three nodes and measures
# them in turns: the start, TPC-B, point SELECT, connections a second, and point SELECT beside 5,000 connections that
# never log in. Clients of the secure one verify its certificate and log in by SCRAM with channel binding. Under three minutes.
#
#   PORT (7700; also + 10, + 100, + 200)   SCALE (4)   TIME (seconds a run: 5)   ROUNDS (3)   CLIENTS (8)   STRANGERS (5000)
set -eu
BUILD=${1:-build}
: "${PORT:=7700}" "${TIME:=5}" "${ROUNDS:=3}" "${CLIENTS:=8}" "${STRANGERS:=5000}" "${SCALE:=4}"
DIR=$(mktemp -d)
declare -A url
demos=()
trap 'kill "${demos[@]}"; wait; rm -rf "$DIR"' EXIT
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
}
run() { # METRIC TARGET URL PGBENCH_OPTION...
    record "$1" "$2" "$(pgbench -n -M prepared -c "$CLIENTS" -T "$TIME" "${@:4}" "$3" | sed -n 's/^tps = \([0-9]*\).*/\1/p')" 1/s
}
crowd() { # holds them until it is ended
    # shellcheck disable=SC2034 # the descriptor is only kept
    for ((i = 0; i < STRANGERS; i++)); do exec {fd}<>"/dev/tcp/127.0.0.1/$PORT"; done
    echo there >"$DIR/crowd"
    exec sleep 60
}

start insecure $((PORT + 10)) --insecure
start secure "$PORT"
url[insecure]="postgresql://cairn@127.0.0.1:$((PORT + 10))/cairn?sslmode=disable"
url[secure]="$("$BUILD/cairnctl" user add bench --url "127.0.0.1:$((PORT + 200))" --out "$DIR" 2>/dev/null)&channel_binding=require&hostaddr=127.0.0.1"
for target in insecure secure; do pgbench -i -q -I dtGp -s "$SCALE" "${url[$target]}" 2>/dev/null; done
# Both at the node that leads the tables: a hop more would cost as much as all the rest.
leader_port() { # FIRST_PORT
    echo $(($1 - 1 + $("$BUILD/cairnctl" tablet ls pgbench_accounts --plain --url "127.0.0.1:$(($1 + 200))" | head -n 1 | cut -f 5)))
}
url[insecure]=${url[insecure]/:$((PORT + 10))/:$(leader_port $((PORT + 10)))}
url[secure]=${url[secure]/:$PORT/:$(leader_port "$PORT")}
PORT=$(leader_port "$PORT")

for ((round = 1; round <= ROUNDS; round++)); do
    for target in insecure secure; do run tpcb $target "${url[$target]}"; done
    for target in insecure secure; do run select $target "${url[$target]}" -S; done
    rm -f "$DIR/crowd"
    crowd &
    until [ -s "$DIR/crowd" ]; do kill -0 $! && sleep 0.05; done
    run select beside_strangers "${url[secure]}" -S
    kill $!
    wait $! || true
    for target in insecure secure; do run connections $target "${url[$target]}" -S -C -M simple -j 2 -T 2; done
done
for metric in start_ms tpcb select connections; do compare $metric secure insecure; done
compare select beside_strangers secure
