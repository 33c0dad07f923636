#!/bin/sh
# Random statements (tests/sql/rand.c) get the same answers from three nodes as from PostgreSQL.
# Every fast path and retry is forced, so that small tables get parallel and distributed plans.
# SEEDS, GENERATORS and OPTIMIZATIONS select other runs.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/postgres_source.sh"
export OPTIMIZATIONS="${OPTIMIZATIONS-eager,retry}" CORES=2
start_cluster "$1"
start_postgres 'fsync = off' 'jit = off' "timezone = 'UTC'"
eventually sql "$(node_url 1)" -c "ALTER SYSTEM SET privileges = enforce"

# run_generator OPTION... runs a generator in a new database.
runs=0
run_generator() {
    runs=$((runs + 1))
    name=generated_$runs
    sql "$SOURCE" -c "CREATE DATABASE $name TEMPLATE template0 LOCALE 'C.UTF-8'" || exit 1
    sql "$(node_url 1)" -c "CREATE DATABASE $name" || exit 1
    urls=$(echo "$URLS" | sed -E "s#/cairn(,|\$)#/$name\\1#g")
    "$BUILD/tests/sql/rand" "$@" --no-reduce --url "$urls" --against "${SOURCE%/*}/$name" \
        >"$DIR/rand.out" 2>&1
}

# Prints the lines in which Cairn's last answer differs from PostgreSQL's.
differing_lines() {
    sed '1,/^-- Cairn:$/d; /^-- PostgreSQL:$/,$d' "$DIR/rand.out" >"$DIR/cairn"
    sed '1,/^-- PostgreSQL:$/d' "$DIR/rand.out" | diff "$DIR/cairn" - | grep '^[<>]'
}

# A change of leader aborts the transactions that hold locks, which PostgreSQL cannot match.
compare() {
    until note_leaders; run_generator "$@"; do
        differing_lines | grep -q '^<.*40001' && may_retry "rand $*" && continue
        round_is "rand $*: $(differing_lines | head -n 6 | cut -c 1-80 | tr '\n' ' ')" 1
        cat "$DIR/rand.out" >>"$DIR/differences"
        return
    done
    round_is "rand $*" 0
}

for generator in ${GENERATORS:-queries prepared features subqueries correlated aggregates sessions templates}; do
    case $generator in
    queries) compare --seeds "${SEEDS:-1..6}" ;;
    aggregates | correlated | sessions | templates) compare "--$generator" --seeds "${SEEDS:-1..2}" --statements 25 ;;
    *) compare "--$generator" --seeds "${SEEDS:-1..6}" ;;
    esac
done
# The differences are printed last, because tests/run.sh shows only the end of a failed test.
[ ! -f "$DIR/differences" ] || cat "$DIR/differences"
end_rounds
