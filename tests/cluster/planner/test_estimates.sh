#!/bin/sh
# Compares estimated and true row counts for columns with many NULLs and for skewed keys.
. "$(dirname "$0")/../support/common.sh"
export NODES=1 CORES=1
FIXED_PLANS=1 start_cluster "$1"
url=$(node_url 1)

sql "$url" <<'SQL' || exit 1
CREATE TABLE member (id int PRIMARY KEY);
INSERT INTO member SELECT generate_series(1, 1000);
CREATE TABLE click (id int PRIMARY KEY, member int, page int, price numeric);
INSERT INTO click SELECT i, CASE WHEN i % 41 = 0 THEN 1 + i % 199 END,
    CASE WHEN i % 41 = 0 THEN 1 + i % 199 ELSE 0 END, round(i % 7 / 3.0, i % 3)
    FROM generate_series(1, 20000) i;

-- Customers with low numbers have most of the purchases, tickets and visits.
CREATE TABLE customer (id int PRIMARY KEY, rank int, joined timestamptz, token uuid UNIQUE);
INSERT INTO customer SELECT i, i, now() - (3000 - i) * interval '1 day', md5(i::text)::uuid
    FROM generate_series(1, 3000) i;
CREATE TABLE purchase (id int PRIMARY KEY, customer int, token uuid);
INSERT INTO purchase SELECT i, n, md5(n::text)::uuid FROM generate_series(1, 6000) i,
    LATERAL (SELECT (1 + 2999 * (i * 7919 % 6000 / 6000.0::float8) ^ 4)::int) c(n);
CREATE TABLE ticket (LIKE purchase INCLUDING INDEXES);
INSERT INTO ticket TABLE purchase;
CREATE TABLE visit (LIKE purchase INCLUDING INDEXES);
INSERT INTO visit TABLE purchase;
CREATE TABLE login (id int PRIMARY KEY, customer int);
INSERT INTO login SELECT i, 1 + CASE WHEN i % 10 = 0 THEN i / 10 ELSE i / 10 % 200 END FROM generate_series(1, 27000) i;
CREATE ROLE clerk;
GRANT SELECT ON purchase, ticket TO clerk;
GRANT SELECT ON customer TO clerk;
ALTER TABLE customer ENABLE ROW LEVEL SECURITY;
CREATE POLICY low ON customer USING (rank > 1000);
ANALYZE;
SQL

# estimate QUERY [ROLE]: the estimated number of rows.
estimate() {
    sql "$url" -c "SET ROLE ${2:-NONE}; SET cost_model = analytic; EXPLAIN $1" | sed -n 's/.* rows=\([0-9]*\) .*/\1/p' | head -n 1
}
# check_estimate NAME QUERY [ROWS]: the estimate must be within a factor of two of the true count.
check_estimate() {
    estimated=$(estimate "$2")
    rows=${3:-$(sql "$url" -c "SELECT count(*) FROM ($2) counted")}
    is_near=$((estimated * 2 >= rows && estimated <= rows * 2))
    check "$1 ($estimated for $rows)" 1 $is_near
}

clicks="FROM click c JOIN member m ON m.id = c.member"
check_estimate "NULLs are removed once" "SELECT 1 $clicks WHERE c.member IS NOT NULL"
check_estimate "a range removes them too" "SELECT 1 $clicks WHERE c.member > 0"
check_estimate "NULL is not a value" \
    "SELECT c.member FROM click c, member m WHERE c.member IS NOT NULL AND m.id <= 5 GROUP BY 1"
check_estimate "a common value counts once" \
    "SELECT c.page FROM click c, member m WHERE c.page <> 0 AND m.id <= 5 GROUP BY 1"
check_estimate "all NULLs form one group" \
    "SELECT n FROM (SELECT member, count(*) n FROM click GROUP BY 1) g JOIN member m ON m.id = g.member"
check_estimate "NULLs do not shrink a semi-join" \
    "SELECT 1 FROM member m WHERE EXISTS (SELECT FROM click c WHERE c.member = m.id)"
check_estimate "a condition is evaluated on numerics of several scales" \
    "SELECT 1 FROM click WHERE price * price > 1"
check_estimate "a value that raises an error does not hide the others" \
    "SELECT 1 FROM click WHERE 1000 / page > 0" 487

both="FROM customer c JOIN purchase p ON p.customer = c.id JOIN ticket t ON t.customer = c.id"
outer="FROM customer c LEFT JOIN purchase p ON p.customer = c.id LEFT JOIN ticket t ON t.customer = c.id"
check_estimate "two children share their frequent keys" "SELECT 1 $both"
check_estimate "under LEFT JOINs" "SELECT 1 $outer"
check_estimate "with UUID keys" "SELECT 1 FROM customer c JOIN purchase p USING (token)
    JOIN ticket t USING (token) WHERE c.rank <= 10"
for condition in "c.rank <= 10" "c.rank > 100" "c.id > 100" "c.rank % 2 = 0" \
    "c.joined > now() - interval '2900 days'"; do
    check_estimate "only the parents with $condition count" "SELECT 1 $both WHERE $condition"
    check_estimate "under LEFT JOINs with $condition" "SELECT 1 $outer WHERE $condition"
done
check_estimate "a child excludes the most frequent keys" "SELECT 1 $both WHERE p.customer NOT IN (1, 2)"
check_estimate "one child under a LEFT JOIN" \
    "SELECT 1 FROM customer c LEFT JOIN purchase p ON p.customer = c.id WHERE c.rank <= 10"
check_estimate "three children" "SELECT 1 $both JOIN visit v ON v.customer = c.id" \
    "$(sql "$url" -c "SELECT sum(n * n * n) FROM (SELECT count(*) n FROM visit GROUP BY customer) g")"
check_estimate "a large join gets lists with all of its 200 frequent keys" "SELECT 1 FROM customer c
    JOIN login a ON a.customer = c.id JOIN login b ON b.customer = c.id WHERE c.rank <= 200"
sql "$url" -c 'CREATE TABLE site (id int PRIMARY KEY); INSERT INTO site VALUES (0);
    CREATE TABLE closed (site int NOT NULL); INSERT INTO closed VALUES (0), (0);
    CREATE TABLE page AS SELECT id, 0 AS site FROM member; ANALYZE site, closed, page; UPDATE closed SET site = 1'
check_estimate "an anti-join keeps the only row of its table" \
    "SELECT 1 FROM page JOIN site ON site.id = page.site WHERE site.id NOT IN (SELECT site FROM closed)"
check "an estimate does not tell which hidden parent has the frequent key" \
    "$(estimate "SELECT 1 $both WHERE c.rank = 1" clerk)" "$(estimate "SELECT 1 $both WHERE c.rank = 500" clerk)"
end_rounds
