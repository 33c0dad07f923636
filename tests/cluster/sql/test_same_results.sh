#!/bin/sh
# The expressions of the SQL tests give the same results in a query, IMMUTABLE functions, a generated
# column and an index. EVERY=N takes only every Nth expression.
. "$(dirname "$0")/../support/common.sh"
here=$(dirname "$0")
use_ram_disk
NODES=1 start_cluster "$1"
q 'CREATE DATABASE comparing'
sql "$(database_url comparing)" -f "$here/same_results.sql" || exit 1

for file in tests/sql/pg/*/*.slt tests/sql/locale/*.slt; do
    awk -v every="${EVERY:-1}" -f "$here/same_results.awk" "$file" >"$DIR/script"
    grep -q '^SELECT same.compare' "$DIR/script" || continue
    q 'CREATE DATABASE copy TEMPLATE comparing'
    # A definition fails if it needs a table of the file.
    psql -XqAt "$(database_url copy)" -f "$DIR/script" 2>/dev/null | sed "s|^differs|$file|" >>"$DIR/results"
    q 'DROP DATABASE copy' || exit 1
done

check 'differences' '' "$(grep '^tests/sql/' "$DIR/results")"
same=$(grep -cx same "$DIR/results")
round_is "$same expressions agree, and $(grep -cx skipped "$DIR/results") cannot be stored" $((same * ${EVERY:-1} < 2000))
end_rounds
