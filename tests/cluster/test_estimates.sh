#!/bin/sh
# Compares estimated and true row counts for columns with many NULLs and for skewed keys.
. "$(dirname "$0")/common.sh"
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
ANALYZE;
SQL

# estimate QUERY: the estimated number of rows.
estimate() {
    sql "$url" -c "EXPLAIN $1" | sed -n 's/.* rows=\([0-9]*\) .*/\1/p' | head -n 1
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
end_rounds
