#!/bin/sh
# queries.sh: a folder's queries on its data, in any engine.
#
#   queries.sh everyday|archive [-h HOST] [-p PORT] [-U USER] [-d DB] [-n ROWS] [-r REPS] [-a ANSWERS]
#
# The folder has make_data (DIR ROWS: writes TABLE.csv), schema.sql, index.sql, queries.sql (engine.sh), and perhaps
# ENGINE.sql for after the load and siblings.sql, more queries for psql alone.
# DuckDB is given no indexes. ENGINE=duckdb|sqlite DB_FILE=FILE: in these.
set -u
. "$(dirname "$0")/lib.sh"
. "$HERE/engine.sh"
NAME=${1:-}
[ -n "$NAME" ] && [ -f "$HERE/$NAME/queries.sql" ] || { sed -n '2,8p' "$0"; exit 2; }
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
[ "$ENGINE" = sqlite ] && dialect='s/= any (array\[\(.*\)\])/in (\1)/; s/(timestamp /(/' # it has neither
ask() { # file, name of its figures
    {
        [ "$TARGET" = pg ] && printf '%s\n' '--: -' "set statement_timeout = '${PG_SECONDS:-5}s';" # some take it minutes
        sed "$dialect" "$FROM/$1"
    } | measure_all "bench=$2" "$REPS" "$A"
}
ask queries.sql "$NAME"
status=$?
if [ "$ENGINE" = psql ] && [ -f "$FROM/siblings.sql" ]; then
    ask siblings.sql siblings || status=1
fi
exit $status
