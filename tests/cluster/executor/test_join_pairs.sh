#!/bin/sh
# Counts the pairs that joins and cached subqueries test when one key has half of all rows, and the
# operands that joins compute.
. "$(dirname "$0")/../support/common.sh"
export FIXED_LEADERS=1 CORES=2
use_ram_disk
FIXED_PLANS=1 start_cluster "$1"
url=$(node_url 1)
sql "$url" <<'SQL' || exit 1
CREATE TABLE event (id int PRIMARY KEY, device int, at int, day date, kind text);
INSERT INTO event SELECT i, CASE WHEN i % 2 = 0 THEN 0 ELSE i % 2000 END, i * 7919 % 20011,
    date '2020-01-01' + i % 3, 'k' || i % 3 FROM generate_series(1, 20000) i;
CREATE TABLE indexed (id int PRIMARY KEY, device int, at int, day date, kind text);
INSERT INTO indexed SELECT * FROM event;
CREATE INDEX ON indexed (device, at);
ANALYZE;
SQL

# counts LABEL MAX QUERY [SETTING] checks the sum of one counter of EXPLAIN ANALYZE.
counts() {
    [ -z "${OPTIMIZATIONS:-}" ] || return 0
    sql "$url" -c "${4:-RESET ALL}" -c "EXPLAIN ANALYZE $3" >"$DIR/plan" 2>&1
    total=$(awk -v label="$1:" 'index($0, label) { n += $NF } END { print n + 0 }' "$DIR/plan")
    [ "$total" -gt 0 ] && [ "$total" -le "$2" ] && total="1 to $2"
    check "$1 of $3" "1 to $2" "$total"
}

# The large key has 100 million pairs, and the others together have 100,000. A join rejects
# 16 pairs for each row of that key before it builds the index.
tests_few() { counts 'Pairs Tested' 1000000 "$@"; }
near='b.device = a.device AND b.at BETWEEN a.at - 10 AND a.at - 1'
for type in INNER LEFT FULL; do
    tests_few "SELECT count(*) FROM event a $type JOIN event b ON $near"
done
tests_few "SELECT count(*) FROM event a LEFT JOIN indexed b ON $near"
tests_few "SELECT count(*) FROM event a JOIN event b ON $near" "SET statement_mem_limit = '4MB'"
for condition in "$near" 'b.device = a.device AND b.day > a.day' \
    'b.device = a.device AND (b.at, b.id) > (a.at, a.id)'; do
    for test in EXISTS 'NOT EXISTS' 'id % 3 = 0 AND NOT EXISTS'; do
        tests_few "SELECT count(*) FROM event a WHERE $test (SELECT FROM event b WHERE $condition)"
    done
done
tests_few "SELECT sum((SELECT count(*) FROM event b WHERE $near)) FROM event a"
tests_few "SELECT sum((SELECT count(*) FROM indexed b WHERE kind LIKE '%1' AND $near)) FROM event a"

# Each of these conditions is true for at most 40,000 of 400 million pairs.
for condition in 'a.at IN (b.id, b.at + 1)' 'b.at = ANY (ARRAY[a.id, a.at + 1])' \
    'a.at = b.id OR a.id = b.at' 'a.at = b.at + 1 OR b.at = 7919'; do
    for type in INNER LEFT; do
        counts 'Pairs Tested' 50000 "SELECT sum(a.device + b.device) FROM event a $type JOIN event b ON $condition"
    done
    counts 'Pairs Tested' 50000 "SELECT count(*) FROM event a WHERE NOT EXISTS (SELECT FROM event b WHERE $condition)"
done

# A page of 20 rows finds its partners among the first rows, and so builds no index.
page="SELECT id FROM event a WHERE EXISTS (SELECT FROM event b WHERE b.id = a.id OR b.at = a.device)
    ORDER BY id LIMIT 20"
if [ -z "${OPTIMIZATIONS:-}" ]; then
    pairs=$(sql "$url" -c "EXPLAIN ANALYZE $page" | awk '/Pairs Tested/ { print $NF }')
    check "a page tests more pairs than an index would find" 1 "$((pairs > 100))"
fi

# Each side has 500 rows and one operand.
for condition in "lower(a.kind) LIKE '%' || b.at" "a.kind ILIKE '%' || b.at" \
    "upper(a.kind) ~ (b.at || '$')" 'a.device = b.device AND md5(a.kind) < b.at::text'; do
    counts 'Operands Kept' 1000 "SELECT count(*) FROM event a LEFT JOIN event b
        ON b.id <= 500 AND $condition WHERE a.id <= 500"
done
# The first term lets only the first ten rows of each side reach their operands.
counts 'Operands Kept' 20 "SELECT count(*) FROM event a LEFT JOIN event b
    ON b.id <= 500 AND CASE WHEN (a.id + b.id) % 1000 < 11 THEN md5(a.kind) < md5(b.kind) END
    WHERE a.id < 500"
end_rounds
