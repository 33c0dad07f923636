#!/bin/sh
# queries.sh loads the data of a workload folder into any engine and times its queries.
#
#   queries.sh everyday|archive [-h HOST] [-p PORT] [-U USER] [-d DB] [-n ROWS] [-r REPS] [-a ANSWERS]
#
# The folder contains make_data (`make_data DIR ROWS` writes TABLE.csv), schema.sql, index.sql and
# queries.sql (in the format of engine.sh). It may also contain ENGINE.sql, which runs after the
# load, and siblings.sql, which has further queries for psql only. ENGINE=duckdb|sqlite with
# DB_FILE=FILE selects another engine. DuckDB gets no indexes.
set -u
. "$(dirname "$0")/lib.sh"
. "$HERE/engine.sh"
NAME=${1:-}
[ -n "$NAME" ] && [ -f "$HERE/$NAME/queries.sql" ] || { sed -n '2,9p' "$0"; exit 2; }
shift
ROWS=500000 REPS=3 A=$BENCH_DIR/answers/$NAME-$TARGET
# shellcheck disable=SC2034 # run_psql reads them
while getopts h:p:U:d:n:r:a: o; do case $o in
    h) HOST=$OPTARG ;; p) PORT=$OPTARG ;; U) DBUSER=$OPTARG ;; d) DB=$OPTARG ;; n) ROWS=$OPTARG ;;
    r) REPS=$OPTARG ;; a) A=$OPTARG ;; *) exit 2 ;;
esac; done
FROM=$HERE/$NAME DATA=$BENCH_DIR/$NAME-$ROWS

if [ ! -f "$DATA/done" ]; then
    mkdir -p "$DATA"
    for maker in "$FROM"/make_data.*; do "$maker" "$DATA" "$ROWS" || fail "$NAME: no data"; done
    : >"$DATA/done"
fi
{
    echo "--: -"
    for file in "$DATA"/*.csv; do echo "drop table if exists $(basename "$file" .csv);"; done
    cat "$FROM/schema.sql"
    for file in "$DATA"/*.csv; do echo "--: load $(basename "$file" .csv) csv $file"; done
    [ -f "$FROM/$ENGINE.sql" ] && cat "$FROM/$ENGINE.sql"
    [ "$ENGINE" = duckdb ] || cat "$FROM/index.sql"
    [ "$ENGINE" = psql ] && echo "vacuum;"
    echo "analyze;"
} | measure "bench=$NAME" 0 "$A" || exit 1
dialect=
# SQLite has neither = ANY (array) nor timestamp literals.
[ "$ENGINE" = sqlite ] && dialect='s/= any (array\[\(.*\)\])/in (\1)/; s/(timestamp /(/'
ask() { # FILE BENCHMARK_NAME
    {
        # PostgreSQL needs minutes for some of these queries, so they get a timeout.
        [ "$TARGET" = pg ] && printf '%s\n' '--: -' "set statement_timeout = '${PG_SECONDS:-5}s';"
        sed "$dialect" "$FROM/$1"
    } | measure_all "bench=$2" "$REPS" "$A"
}
ask queries.sql "$NAME"
status=$?
if [ "$ENGINE" = psql ] && [ -f "$FROM/siblings.sql" ]; then
    ask siblings.sql siblings || status=1
fi
exit $status
