#!/bin/sh
# The estimates and rewrites for a star schema take effect at their default thresholds.
# tests/sql/pg/planner/star_schema.slt checks their answers.
. "$(dirname "$0")/../support/common.sh"
export NODES=1 CORES=1
FIXED_PLANS=1 start_cluster "$1"
url=$(node_url 1)

# The calendar has 100 years of 100 days, and the sales cover five of them.
sql "$url" -c "
    CREATE TABLE day (id int PRIMARY KEY, year int, name text);
    CREATE TABLE sale (id int PRIMARY KEY, day_id int, price numeric(7, 2));
    INSERT INTO day SELECT i, i / 100, md5(i::text) FROM generate_series(0, 9999) i;
    INSERT INTO sale SELECT i, 5000 + i * 7 % 500, i % 90 FROM generate_series(1, 60000) i;
    CREATE ROLE clerk;
    GRANT SELECT ON day, sale TO clerk;
    ALTER TABLE sale ENABLE ROW LEVEL SECURITY;
    CREATE POLICY cheap ON sale USING (price < 45)" || exit 1
sql "$url" -c "ANALYZE" || exit 1
joined="FROM sale JOIN day ON day.id = day_id"

# estimate YEAR [ROLE]: the estimated number of sales in a year.
estimate() {
    sql "$url" -c "SET ROLE ${2:-NONE}; EXPLAIN SELECT price $joined WHERE year = $1" |
        sed -n 's/.* rows=\([0-9]*\) .*/\1/p' | head -n 1
}
# count_lines PATTERN QUERY: the number of matching lines in the plan.
count_lines() {
    sql "$url" -c "EXPLAIN (COSTS OFF) $2" | grep -c "$1"
}

check "a long statement, which a worker thread plans, knows the table's size" rows=10000 \
    "$(sql "$url" -c "EXPLAIN SELECT * $(printf '%70000s' '') FROM day" | grep -o -m 1 'rows=[0-9]*')"

rows=$(estimate 52)
check "a year keeps about 12000 sales, estimated as $rows" 1 $((rows > 8000 && rows < 16000))
check "a year without sales keeps few" 1 $(($(estimate 72) < 2000))
rows=$(sql "$url" -c "EXPLAIN SELECT price FROM day CROSS JOIN (SELECT FROM day LIMIT 200) copies
    LEFT JOIN sale ON day.id = day_id WHERE year = 52" | sed -n '1s/.* rows=\([0-9]*\) .*/\1/p')
check "200 copies of its days keep about 2400000, estimated as $rows" 1 $((rows > 1600000 && rows < 3200000))
check "a role under a policy cannot tell these years apart" "$(estimate 52 clerk)" "$(estimate 72 clerk)"

check "sales are aggregated before the join" 2 \
    "$(count_lines Aggregate "SELECT name, md5(name), reverse(name), sum(price) $joined GROUP BY 1, 2, 3")"
body="(SELECT year, sum(price) $joined GROUP BY 1) SELECT * FROM t a, t b WHERE a.year = 51 AND b.year = 52"
check "a shared WITH query gets the conditions of its readers" 1 "$(count_lines " OR " "WITH t AS $body")"
check "a materialized one does not" 0 "$(count_lines " OR " "WITH t AS MATERIALIZED $body")"
check "a plain join is copied to its readers" 2 \
    "$(count_lines " on sale" "WITH t AS (SELECT sale.id, year $joined) SELECT * FROM t a JOIN t b USING (id)")"
correlated="SELECT id FROM day WHERE year < (SELECT 2 * avg(price) FROM sale WHERE"
check "a correlated aggregate becomes a join" 1 "$(count_lines "Group Key" "$correlated day_id = day.id)")"
check "also in a subquery in FROM" 1 \
    "$(count_lines "Group Key" "SELECT count(*) FROM ($correlated day_id = day.id)) d")"
check "unless an index serves it" 0 "$(count_lines "Group Key: sale" "$correlated id = day.id)")"

sql "$url" -c "CREATE TABLE tag (id int PRIMARY KEY)" || exit 1
check "tables that look empty form no cross product before a lateral function" 0 \
    "$(count_lines "Nested Loop$" "SELECT count(*) FROM tag a, tag b, day, unnest(ARRAY[year]) t
        WHERE a.id = t AND b.id = t + 1")"
end_rounds
