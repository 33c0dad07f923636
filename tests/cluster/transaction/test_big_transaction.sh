#!/bin/sh
# Runs transactions that far exceed a leader's memory for uncommitted rows, on a table with a
# secondary index. They are a COPY, a rollback, and an UPDATE and a DELETE of all rows. Small
# transactions that run during the COPY must all succeed. Their latency is printed but not checked.
. "$(dirname "$0")/../support/common.sh"
ROWS=${ROWS:-40000}
start_cluster "$1"
again() { sql_across_elections "$@" || failed=$((failed + 1)); }
expect() { # what wanted got
    [ "$2" = "$3" ] && return
    failed=$((failed + 1))
    echo "$1: wanted '$2', got '$3'"
}

sql "$(node_url 1)" -c 'CREATE TABLE big (id int PRIMARY KEY, n int, note text)' -c 'CREATE INDEX big_n ON big (n)' \
    -c 'CREATE TABLE small (id int PRIMARY KEY, n int)' -c 'INSERT INTO big VALUES (0, 0, NULL)' || exit 1
seq 1 "$ROWS" | awk '{ print $1 "\t" $1 % 1000 "\tnote " $1 }' >"$DIR/rows"

# Run small transactions on both tables until the file `going` is removed.
: >"$DIR/going"
: >"$DIR/small"
(
    i=0
    while [ -e "$DIR/going" ]; do
        i=$((i + 1))
        sql "$(node_url 2)" -c "INSERT INTO small VALUES ($i, $i)" -c "INSERT INTO big VALUES (-$i, -1, 'small')" \
            -c "SELECT count(*) FROM small WHERE id = $i" >>"$DIR/small" 2>>"$DIR/small.err" || echo "small $i failed" >>"$DIR/small.err"
    done
    echo "$i" >"$DIR/count"
) &
small=$!
start=$(date +%s%N)
again "$(node_url 1)" -c "\\copy big FROM '$DIR/rows'"
echo "COPY of $ROWS rows: $((($(date +%s%N) - start) / 1000000)) ms"
rm "$DIR/going"
wait "$small"
count=$(cat "$DIR/count")
echo "$count small transactions beside it"
expect "errors of small transactions" "" "$(cat "$DIR/small.err")"
expect "rows of the COPY" "$ROWS" "$(sql "$(node_url 3)" -c 'SELECT count(*) FROM big WHERE id > 0')"
expect "rows of small transactions" "$count" "$(sql "$(node_url 3)" -c 'SELECT count(*) FROM big WHERE n = -1')"

sum='SELECT count(*), sum(n), max(id) FROM big WHERE id > 0'
before=$(sql "$(node_url 2)" -c "$sum")
again "$(node_url 3)" -c 'BEGIN' -c 'UPDATE big SET n = n + 1' -c 'DELETE FROM big WHERE id % 2 = 0' -c 'ROLLBACK'
expect "after a rollback" "$before" "$(sql "$(node_url 2)" -c "$sum")"
again "$(node_url 2)" -c 'UPDATE big SET n = n + 1000 WHERE id > 0'
expect "by the index after an UPDATE" "$((ROWS / 1000))" "$(sql "$(node_url 1)" -c 'SELECT count(*) FROM big WHERE n = 1007')"
again "$(node_url 1)" -c 'DELETE FROM big'
expect "after a DELETE" "0" "$(sql "$(node_url 3)" -c 'SELECT count(*) FROM big')"
echo "$((failed == 0)) passed, $failed failed"
[ "$failed" -eq 0 ]
