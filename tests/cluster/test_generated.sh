#!/bin/sh
# Random statements (tests/sql/rand.c) get the same answers from three nodes with every fast path
# and retry forced as from one node with every fast path switched off. SEEDS selects other seeds.
. "$(dirname "$0")/common.sh"
export OPTIMIZATIONS=eager,retry CORES=2
start_cluster "$1"

port=$(free_port 1)
plain=postgresql://cairn@127.0.0.1:$port/cairn
echo "debug_optimizations = 'off'" >"$DIR/plain.conf"
"$1/cairnd" start --store "$DIR/nodes/plain" --sql "127.0.0.1:$port" --rpc "127.0.0.1:$((port + 100))" \
    --http "127.0.0.1:$((port + 200))" --cores 1 --settings "$DIR/plain.conf" --insecure \
    >"$DIR/nodes/plain.log" 2>&1 &
STARTED="$STARTED $!"
for url in "$plain" "$(node_url 1)"; do
    eventually sql "$url" -c "ALTER SYSTEM SET privileges = enforce"
done

# The differences are printed last, because tests/run.sh shows only the end of a failed test.
compare() {
    "$rand" "$@" --no-reduce --url "$URLS" --against "$plain" >"$DIR/rand.out" 2>&1
    status=$?
    round_is "rand $*" "$status"
    [ "$status" -eq 0 ] || cat "$DIR/rand.out" >>"$DIR/differences"
}

rand=$1/tests/sql/rand
for generator in "" --prepared --features; do
    compare --seeds "${SEEDS:-1..6}" $generator
done
for generator in --sessions --templates; do
    compare --seeds "${SEEDS:-1..2}" --statements 25 $generator
done
[ ! -f "$DIR/differences" ] || cat "$DIR/differences"
end_rounds
