#!/bin/sh
# Aggregates over several one-to-many joins do not enumerate the product of their inputs, at the
# default thresholds. The answers are PostgreSQL's, or follow from the sizes of the tables.
. "$(dirname "$0")/../support/common.sh"
export NODES=1 CORES=1
start_cluster "$1"
url=$(node_url 1)

# Customer 1 has 1,000 of the 3,000 rows of each child table, and 200 others have 10 each.
sql "$url" -c "CREATE TABLE customer (id int PRIMARY KEY, region int, settings jsonb DEFAULT '{}');
    INSERT INTO customer SELECT i, i % 2 FROM generate_series(1, 300) i" || exit 1
for table in purchase ticket visit; do
    sql "$url" -c "CREATE TABLE $table (id int PRIMARY KEY, customer int, amount int, price numeric(7, 2),
            fee numeric GENERATED ALWAYS AS (amount % 3) STORED);
        INSERT INTO $table SELECT i, CASE WHEN i <= 1000 THEN 1 ELSE 2 + i % 200 END, i % 50, i % 7
        FROM generate_series(1, 3000) i" || exit 1
done
sql "$url" -c "CREATE ROLE clerk;
    GRANT SELECT ON customer, purchase, ticket, visit TO clerk;
    ALTER TABLE purchase ENABLE ROW LEVEL SECURITY;
    ALTER TABLE ticket ENABLE ROW LEVEL SECURITY;
    CREATE POLICY paid ON purchase USING (amount > 0);
    CREATE POLICY regional ON ticket USING (customer IN (SELECT id FROM customer WHERE region = 1))" || exit 1
sql "$url" -c "ANALYZE" || exit 1

# is_linear NAME ANSWER QUERY: no operator returns more rows than a parent and a child table have,
# or than $rows_max.
is_linear() {
    check "$1" "$2" "$(sql "$url" -c "SET ROLE ${role:-NONE}; $3" 2>&1 | paste -sd ' ')"
    [ -z "${OPTIMIZATIONS:-}" ] || return 0
    rows=$(sql "$url" -c "SET ROLE ${role:-NONE}; EXPLAIN ANALYZE $3" |
        sed -n 's/.*(actual .*rows=\([0-9]*\) .*/\1/p' | sort -n | tail -n 1)
    check "$1: an operator returns $rows rows" 1 $((${rows:-999999} <= ${rows_max:-3300}))
}
inner="FROM customer c JOIN purchase p ON p.customer = c.id JOIN ticket t ON t.customer = c.id"
outer="FROM customer c LEFT JOIN purchase p ON p.customer = c.id LEFT JOIN ticket t ON t.customer = c.id"

is_linear "a count over a class of equal columns" 1000200000 \
    "SELECT count(*) FROM purchase JOIN ticket USING (customer) JOIN visit USING (customer)"
is_linear "sums and averages of two inputs" "24990000|3062950.00|24.5000000000000000|0.00|3000" \
    "SELECT sum(p.amount), sum(t.price), avg(t.amount), min(p.price), max(t.id) $inner"
is_linear "a row without a partner counts as one row of NULLs" "1020099|1020000|99|24990495" \
    "SELECT count(*), count(p.id), count(*) FILTER (WHERE t.id IS NULL), sum(coalesce(p.amount, 5)) $outer"
is_linear "a FILTER on the parent" "240000|3032980.00" \
    "SELECT sum(p.amount) FILTER (WHERE region = 0), sum(CASE WHEN region = 1 THEN t.price END) $inner"
is_linear "distinct children of each parent" "1|1000|50 2|10|1" \
    "SELECT c.id, count(DISTINCT p.id), count(DISTINCT t.amount) $outer GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 2"
is_linear "distinct children of several parents" "0|1000|1000|10050 1|2000|2000|1010049" \
    "SELECT region, count(DISTINCT p.id), count(DISTINCT t.id), count(*) $outer GROUP BY 1 ORDER BY 1"
is_linear "a semi-join and a subquery" "1000400" \
    "SELECT count(*) $inner JOIN (SELECT customer FROM visit GROUP BY 1 HAVING count(*) > 9) v ON v.customer = c.id
    WHERE EXISTS (SELECT FROM visit WHERE customer = c.id AND amount = 1)"
is_linear "DISTINCT" "0 1" "SELECT DISTINCT region $inner ORDER BY 1"
is_linear "DISTINCT of a jsonb and a computed column" "{}|1 {}|2" \
    "SELECT DISTINCT settings, region + 1 $inner ORDER BY 2"
is_linear "DISTINCT ON" "0|3000 1|2999" \
    "SELECT DISTINCT ON (region) region, p.id $inner ORDER BY 1, 2 DESC"
is_linear "a key and extremes whose equal values can differ" "0|2|49|63 1|2|49|63 2|2|49|63" \
    "SELECT p.fee, max(t.fee), max(t.amount::float8), bit_or(t.amount) $inner GROUP BY 1 ORDER BY 1"
is_linear "lists of distinct values" "1|{0,1,2}|3.00 2|{0}|3.00" \
    "SELECT c.id, array_agg(DISTINCT p.fee), avg(DISTINCT t.price)::numeric(3, 2) $outer
    GROUP BY 1 ORDER BY count(*) DESC, 1 LIMIT 2"
is_linear "distinct values that can fail" "1|50|1000 2|1|10" \
    "SELECT c.id, json_array_length(json_agg(DISTINCT jsonb_build_object('a', p.amount))),
    length(string_agg(DISTINCT chr(1000 + t.id), '')) $outer GROUP BY 1 ORDER BY 3 DESC NULLS LAST, 1 LIMIT 2"
role=clerk
is_linear "row security" "990000|24260000" "SELECT count(*), sum(t.amount) $inner WHERE 100 / p.amount > 0"
role=

# A page first tries to join only its own customers, but gives up within the million rows of the first.
sql "$url" -c "CREATE INDEX ON purchase (customer); CREATE INDEX ON ticket (customer)" || exit 1
rows_max=50000
is_linear "a page of distinct rows" "1|1 2|0" "SELECT DISTINCT c.id, region $inner ORDER BY 1 LIMIT 2"
is_linear "a page of DISTINCT ON" "2|2800" \
    "SELECT DISTINCT ON (c.id) c.id, p.id - 200 $inner ORDER BY 1, 2 DESC LIMIT 1 OFFSET 1"
is_linear "a page of groups" "1|1000000 2|100" "SELECT c.id, count(*) $outer GROUP BY 1 ORDER BY 1 LIMIT 2"
is_linear "a page of groups with HAVING" "1|1000 2|10" \
    "SELECT c.id, count(DISTINCT p.id) $outer GROUP BY 1 HAVING count(*) > 1 ORDER BY 1 LIMIT 2"
rows_max=

# The first rows of the join suffice, so most events are not read.
sql "$url" -c "CREATE TABLE event AS SELECT i AS id, i % 2 + 1 AS customer FROM generate_series(1, 30000) i;
    ANALYZE event" || exit 1
is_linear "any few distinct rows" 3 \
    "SELECT count(*) FROM (SELECT DISTINCT e.id FROM event e JOIN ticket USING (customer) LIMIT 3) s"

# Seven tables have 10^21 combinations for customer 1.
seven="FROM purchase a"
for alias in b c d e f g; do
    seven="$seven JOIN purchase $alias USING (customer)"
done
is_linear "an average of more rows than a bigint can count" 1.00000000000000000000 \
    "SELECT avg(1)::numeric(21, 20) $seven"
check "their count overflows" 1 "$(sql "$url" -c "SELECT count(*) $seven" 2>&1 | grep -c 'bigint out of range')"
is_linear "unless a later join discards them" 2000000000 \
    "SELECT count(*) $seven LEFT JOIN customer z ON z.id = customer AND z.id = 1 WHERE coalesce(z.region, 0) = 0"
end_rounds
