#!/bin/sh
# Runs the 22 TPC-H queries at scale 0.01, with one and with three tablets per table and on
# alternating nodes. The results must be identical to PostgreSQL 15's in tests/bench/tpch/answers.
# After changing the generator or a query, record them again from PostgreSQL:
#
#   tests/cluster/sql/test_tpch.sh --record BUILD_DIR PGPORT [DATABASE]
. "$(dirname "$0")/../support/common.sh"
HERE=tests/bench/tpch
TABLES="region nation supplier customer part partsupp orders lineitem"

run_sql() { PGOPTIONS="-c statement_timeout=60s" psql -X -q -A -t -v ON_ERROR_STOP=1 -v fraction=0.01 "$@"; }

load() { # URL CLAUSE: CLAUSE is appended to each CREATE TABLE
    {
        sed "s/^);/)$2;/" "$HERE/schema.sql"
        for table in $TABLES; do
            printf "\\\\copy %s from '%s' with (format text, delimiter '|')\\n" $table "$DIR/data/$table.tbl"
        done
        cat "$HERE/keys.sql"
    } >"$DIR/load.sql"
    run_sql -f "$DIR/load.sql" "$1"
}

if [ "$1" = --record ]; then
    DIR=$(mktemp -d)
    mkdir "$DIR/data"
    "$2/tests/bench/tpch_gen" -s 0.01 -o "$DIR/data" || exit 1
    url="postgresql://postgres@127.0.0.1:$3/${4:-postgres}"
    run_sql -c "drop table if exists $(echo "$TABLES" | tr ' ' ,)" "$url" 2>/dev/null
    load "$url" "" || exit 1
    mkdir -p "$HERE/answers"
    for file in "$HERE"/q*.sql; do
        run_sql -f "$file" "$url" >"$HERE/answers/$(basename "$file" .sql).out" || exit 1
    done
    exit 0
fi

start_cluster "$1"
mkdir "$DIR/data"
"$1/tests/bench/tpch_gen" -s 0.01 -o "$DIR/data" 2>"$DIR/err" || { cat "$DIR/err"; exit 1; }
passed=0 failed=0 node=1
for clause in "" " with (tablets = 3)"; do
    run_sql -f "$HERE/drop.sql" "$(node_url 1)" 2>/dev/null
    load "$(node_url 1)" "$clause" >"$DIR/err" 2>&1 || { cat "$DIR/err"; exit 1; }
    for file in "$HERE"/q*.sql; do
        query=$(basename "$file" .sql)
        node=$((node % 3 + 1))
        if run_sql -f "$file" "$(node_url $node)" >"$DIR/out" 2>&1 &&
            diff "$HERE/answers/$query.out" "$DIR/out" >"$DIR/diff"; then
            passed=$((passed + 1))
        else
            failed=$((failed + 1))
            echo "$query${clause:+$clause} through node $node:"
            head -5 "$DIR/out"
            head -10 "$DIR/diff"
        fi
    done
done
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
