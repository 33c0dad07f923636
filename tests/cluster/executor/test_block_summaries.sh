#!/bin/sh
# Checks that count(*), min and max leave whole blocks unread, and that they still see each change,
# each snapshot and the transaction's own rows.
export NODES="${NODES:-1}" CORES=2
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
start_cluster "$1"
URL=$(node_url 1)
sql "$URL" <<'SQL' || exit 1
CREATE TYPE mood AS ENUM ('b', 'c');
ALTER TYPE mood ADD VALUE 'a' BEFORE 'b';
CREATE TABLE t (id int PRIMARY KEY, small int2, big int8, price numeric(10, 2), wide numeric(30, 2),
    day date, at timestamptz, clock time, late int, never int, ratio float8, name text, mood mood);
INSERT INTO t SELECT i, i % 601 - 300, (i * 7919::int8 % 100003) << 40,
    CASE WHEN i = 70000 THEN 'NaN' ELSE i % 9973 / 7.0 - 500 END, (i % 977 - 400) * 1e20,
    CASE WHEN i = 30000 THEN '-infinity' ELSE date '2020-01-01' + i % 1000 END,
    timestamptz '2020-01-01 UTC' + i * interval '1 minute', time '00:00' + i % 50000 * interval '1 s',
    CASE WHEN i > 90000 AND i % 3 > 0 THEN i END, NULL, i / 3.0, 'n' || i, (enum_range(NULL::mood))[1 + i % 3]
    FROM generate_series(1, 200000) i;
VACUUM ANALYZE t;
SQL

# The reference has one more aggregate, which needs every row.
pair() {
    echo "SELECT $1 FROM t $2;"
    echo "SELECT $1 FROM t $2 HAVING sum(id) IS DISTINCT FROM -1;"
}
# agrees AGGREGATES CLAUSES [STATEMENTS] compares both queries after the statements, in one session.
agrees() {
    answers=$({ echo "${3:-}" && pair "$1" "$2"; } | sql "$URL" 2>&1)
    check "$1 $2 ${3:-}" "$(echo "$answers" | sed -n 2p)" "$(echo "$answers" | sed 2d)"
}
# reads_few AGGREGATES CLAUSES checks that less than a quarter of the blocks are read.
reads_few() {
    agrees "$1" "$2"
    [ -z "${OPTIMIZATIONS:-}" ] && [ "$NODES" = 1 ] || return 0
    check "the blocks of $1 $2" few "$(sql "$URL" -c "EXPLAIN (ANALYZE, FORMAT JSON) SELECT $1 FROM t $2" | jq -r \
        '.. | objects | select(has("Blocks Read")) | if ."Blocks Read" * 3 < ."Blocks Pruned" then "few" else . end')"
}

ALL='count(*), min(small), max(small), min(big) a, max(big) b, min(price) c, max(price) d, min(wide) e,
    max(wide) f, min(day) g, max(day) h, min(at) i, max(at) j, max(clock) k, min(late) l, max(never) m'
ALL=$(echo "$ALL" | xargs)
reads_few 'count(*)' ''
reads_few "$ALL" ''
reads_few 'count(*), max(big)' 'WHERE id BETWEEN 1234 AND 187654'
reads_few 'count(*), min(day)' "WHERE at >= '2020-01-09 UTC'"
check 'the rows that EXPLAIN counts' 200000 "$(sql "$URL" -c 'EXPLAIN (ANALYZE, FORMAT JSON) SELECT count(*) FROM t' |
    jq '[.. | objects | select(has("Blocks Read")) | ."Actual Rows"] | add')"

for aggregates in 'count(late), count(*) n' 'min(mood), max(mood)' 'min(ratio), max(name)' 'max(-small)' \
    'count(DISTINCT small)' 'count(*) FILTER (WHERE small > 0)'; do
    agrees "$aggregates" ''
done
for clauses in 'WHERE late IS NULL' 'WHERE late > 0' 'WHERE small < 299' 'WHERE id % 2 = 0' 'WHERE id < 0' \
    'WHERE id < 50000 OR id > 150000' 'WHERE id IN (5, 6, 7)'; do
    agrees "$ALL" "$clauses"
done
check 'a subquery that runs again' '200000 100000 1' "$(sql "$URL" -c \
    'SELECT (SELECT count(*) FROM t WHERE id >= k) FROM unnest(ARRAY[1, 100001, 200000]) k' | xargs)"

CHANGES="DELETE FROM t WHERE id IN (30000, 70000) OR id BETWEEN 100000 AND 120000;
    UPDATE t SET small = 999 WHERE id = 150000; INSERT INTO t (id, big) VALUES (0, -1), (300000, -2);"
agrees "$ALL" '' "BEGIN; $CHANGES"
before=$(sql "$URL" -c "SELECT $ALL FROM t")
check 'an earlier snapshot' "$before" "$(sql "$URL" -c 'BEGIN ISOLATION LEVEL REPEATABLE READ' \
    -c 'SELECT FROM t WHERE id = -1' -c "\\! psql -Xq $URL -c '$(echo "$CHANGES" | xargs)' -c 'VACUUM t'" -c "SELECT $ALL FROM t")"
check 'the changes' '179999|999|-2' "$(sql "$URL" -c 'SELECT count(*), max(small), min(big) FROM t')"
agrees "$ALL" ''

sql "$URL" -c 'ALTER TABLE t ADD added int DEFAULT 7, ADD empty int' -c 'UPDATE t SET added = 8 WHERE id = 5' || exit 1
reads_few 'count(*), min(added), max(added), max(empty) e' ''
end_rounds
