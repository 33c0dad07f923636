#!/bin/sh
# routines.sh compares Cairn with PostgreSQL on PL/pgSQL, triggers, GIN and text search. It takes
# about a minute.
#
#   tests/bench/routines.sh                      starts one node (build/cairnd) and pg_peer.sh's server
#   tests/bench/routines.sh CAIRN_URL PG_URL     uses two running servers
#
# It prints the best of REPS runs (default 3) of each case and the ratio, and fails if the results
# differ. The node listens on CAIRN_PORT (default 7832) and on the ports 100 and 200 above it.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=tests/bench/lib.sh
. "$here/lib.sh"
REPS=${REPS:-3}
CAIRN_PORT=${CAIRN_PORT:-7832}

# Prints each case as "name | setup before each run | timed SQL". gin_insert comes last because it
# leaves background work behind.
cases() {
    cat <<'END'
loop_sum||select sum_to(3000000)
loop_collatz||select collatz(20000)
loop_float||select orbit(1500000)
loop_text||select letters(1500000)
loop_array||select sieve(300000)
loop_numeric||select interest(300000)
loop_strings||select length(shuffled(200000))
loop_rows||select sum(balances(g)) from generate_series(1, 6) g
loop_guarded||select guarded(100000)
loop_lookup||select lookups(20000)
call_recursive||select fibonacci(24)
call_sql||select sum(with_tax(g, 19)) from generate_series(1, 1000000) g
call_plpgsql||select sum(with_fee(g)) from generate_series(1, 500000) g
trigger_before|truncate item|insert into item select g, 'item ' || g, g from generate_series(1, 50000) g
trigger_audit|truncate noted, audit|insert into noted select g, 'item ' || g, g from generate_series(1, 20000) g
trigger_serial|truncate watched, history|insert into watched select g, 'item ' || g, g from generate_series(1, 20000) g
trigger_lookup|truncate payment|insert into payment select g, g from generate_series(1, 20000) g
gin_array||select search('array', 1000)
gin_jsonb||select search('jsonb', 1000)
gin_trigram||select search('trigram', 100)
text_search||select search('text', 1000)
text_parse||select sum(length(to_tsvector('english', body))) from source
gin_insert|truncate tagged|insert into tagged select id, tags from source
END
}

ask() {
    _url=$1
    shift
    PGOPTIONS='-c search_path=routines' psql -X -q -t -A -v ON_ERROR_STOP=1 "$_url" "$@" </dev/null
}

# Times one case. Sets BEST to the best time in milliseconds and ANSWER to the result.
measure() {
    BEST=
    for _ in $(seq "$REPS"); do
        _out=$(LC_ALL=C ask "$1" -c "${2:-select}" -c '\timing' -c "$3")
        ANSWER=$(echo "$_out" | grep -v '^Time:' || true)
        BEST=$(echo "$_out" | awk -v best="$BEST" '/^Time:/ { print best != "" && best < $2 ? best : $2 }')
    done
}

stop_servers() {
    kill "$node" && wait "$node" || true
    "$here/pg_peer.sh" stop >&2
    rm -rf "$BENCH_DIR/routines"
}

if [ $# -eq 0 ]; then
    mkdir -p "$BENCH_DIR"
    "$here/../../build/cairnd" demo --nodes 1 --dir "$BENCH_DIR/routines" --sql-port "$CAIRN_PORT" \
        --no-shell >"$BENCH_DIR/routines.log" 2>&1 &
    node=$!
    trap stop_servers EXIT
    "$here/pg_peer.sh" start >&2
    set -- "postgresql://cairn@127.0.0.1:$CAIRN_PORT/cairn" \
        "postgresql://postgres@127.0.0.1:${PEER_PORT:-5632}/postgres"
    for _ in $(seq 50); do ask "$1" -c select >/dev/null 2>&1 && break || sleep 0.2; done
fi
[ $# -eq 2 ] || fail "usage: routines.sh [CAIRN_URL PG_URL]"
ask "$1" -f "$here/routines.sql"
ask "$2" -f "$here/routines.sql"
wait_quiet
printf '%-16s %10s %10s %7s\n' case 'cairn ms' 'pg ms' ratio >&2
cases | while IFS='|' read -r name before timed; do
    measure "$2" "$before" "$timed"
    pg_ms=$BEST pg_answer=$ANSWER
    measure "$1" "$before" "$timed"
    [ "$ANSWER" = "$pg_answer" ] || fail "$name: $ANSWER here, $pg_answer there"
    fig "bench=routines target=cairn case=$name metric=time value=$BEST unit=ms rep=1"
    fig "bench=routines target=pg case=$name metric=time value=$pg_ms unit=ms rep=1"
    awk -v n="$name" -v a="$BEST" -v b="$pg_ms" 'BEGIN { printf "%-16s %10.1f %10.1f %7.2f\n", n, a, b, a / b }' >&2
done
