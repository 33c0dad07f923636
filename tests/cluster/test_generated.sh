#!/bin/sh
# Random statements (tests/sql/rand.c) get the same answers from three nodes as from PostgreSQL.
# Every fast path and retry is forced, so that small tables get parallel and distributed plans.
# SEEDS, GENERATORS and OPTIMIZATIONS select other runs.
. "$(dirname "$0")/common.sh"
. "$(dirname "$0")/postgres_source.sh"
export OPTIMIZATIONS="${OPTIMIZATIONS-eager,retry}" CORES=2
start_cluster "$1"
start_postgres 'fsync = off' 'jit = off' "timezone = 'UTC'"
eventually sql "$(node_url 1)" -c "ALTER SYSTEM SET privileges = enforce"

# compare NAME OPTION... runs a generator in a new database of that name.
compare() {
    name=$1
    shift
    sql "$SOURCE" -c "CREATE DATABASE $name TEMPLATE template0 LOCALE 'C.UTF-8'" || exit 1
    sql "$(node_url 1)" -c "CREATE DATABASE $name" || exit 1
    urls=$(echo "$URLS" | sed -E "s#/cairn(,|\$)#/$name\\1#g")
    "$BUILD/tests/sql/rand" "$@" --no-reduce --url "$urls" --against "${SOURCE%/*}/$name" \
        >"$DIR/rand.out" 2>&1
    status=$?
    round_is "rand $*" "$status"
    [ "$status" -eq 0 ] || cat "$DIR/rand.out" >>"$DIR/differences"
}

for generator in ${GENERATORS:-queries prepared features subqueries sessions templates}; do
    case $generator in
    queries) compare queries --seeds "${SEEDS:-1..6}" ;;
    sessions | templates) compare "$generator" "--$generator" --seeds "${SEEDS:-1..2}" --statements 25 ;;
    *) compare "$generator" "--$generator" --seeds "${SEEDS:-1..6}" ;;
    esac
done
# The differences are printed last, because tests/run.sh shows only the end of a failed test.
[ ! -f "$DIR/differences" ] || cat "$DIR/differences"
end_rounds
