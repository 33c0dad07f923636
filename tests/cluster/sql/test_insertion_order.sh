#!/bin/sh
# Small queries on fresh rows have PostgreSQL's order wherever that is the order of insertion, with
# every kind of key and index, and also in tables that are spread over three nodes.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/postgres_source.sh"
start_cluster "$1"
start_postgres 'fsync = off' 'autovacuum = off'

generate() { awk -v part="$1" -v options="${2:-}" -f "$(dirname "$0")/insertion_order.awk"; }
play() { psql -X -q -A -t -v ON_ERROR_STOP=1 "$1" 2>&1; }
# Prints the result of each query as one line.
answer() { generate "$2" | play "$1" | awk '/^@ / { printf "%s", (NR > 1 ? "\n" : ""); next } { printf "%s;", $0 } END { print "" }'; }

check 'the tables in PostgreSQL' '' "$(generate tables | play "$SOURCE")"
answer "$SOURCE" queries >"$DIR/postgres"
answer "$SOURCE" ordered >"$DIR/inserted"
generate queries | grep -v '^\\echo' >"$DIR/queries"

for tablets in 1 3; do
    sql "$(node_url 1)" -c 'DROP SCHEMA public CASCADE; CREATE SCHEMA public' >/dev/null 2>&1
    check "the tables with $tablets tablets" '' "$(generate tables "WITH (tablets = $tablets)" | play "$(node_url 2)")"
    answer "$(node_url 3)" queries >"$DIR/cairn"
    paste -d '\t' "$DIR/postgres" "$DIR/inserted" "$DIR/cairn" "$DIR/queries" |
        awk -F '\t' '$1 == $2 { print ($3 == $1 ? "same" : "differs: " $4) }' >"$DIR/verdicts"
    total=$(wc -l <"$DIR/verdicts")
    echo "$tablets tablets: $(grep -c '^same' "$DIR/verdicts") of $total queries have PostgreSQL's order"
    check 'most queries have the order of insertion in PostgreSQL' 1 $((total > 1500))
    check "the order with $tablets tablets" '' "$(grep '^differs' "$DIR/verdicts" | head -n 40)"
done
end_rounds
