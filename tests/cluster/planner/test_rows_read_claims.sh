#!/bin/sh
# Checks the number of rows read by locking queries and pages whose order is only partly indexed,
# by wrapped comparisons, by filters on the merged key of a FULL JOIN, and by skip scans.
# shellcheck disable=SC2154 # rows_read.sh sets url and sharded.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/rows_read.sh"

sql "$url" <<SQL || exit 1
CREATE TABLE job (id int PRIMARY KEY, due int, weight int, name varchar(9)) $sharded;
INSERT INTO job SELECT g, nullif(g / 4, 9), g % 3, 'n' || g FROM generate_series(0, 19999) g;
CREATE INDEX ON job (due);
CREATE INDEX ON job (name);
CREATE INDEX ON job ((weight = 7));
CREATE TABLE run (id int PRIMARY KEY, due int, name varchar(9)) PARTITION BY RANGE (id);
CREATE TABLE run_a PARTITION OF run FOR VALUES FROM (0) TO (20000);
CREATE TABLE run_b PARTITION OF run FOR VALUES FROM (20000) TO (40000);
INSERT INTO run SELECT g, g % 10000, 'n' || g FROM generate_series(10000, 29999) g;
CREATE INDEX ON run (due);
CREATE INDEX ON run (name);
ANALYZE;
SQL

# ---- Locking ----

claim='SELECT id FROM job ORDER BY due, weight DESC, id'
reads 500 '2 1 0 3 5' "$claim LIMIT 5 FOR UPDATE SKIP LOCKED"
reads 500 '5 4' "$claim LIMIT 2 OFFSET 4 FOR SHARE"
reads 500 '36 39 37 38 19998' 'SELECT id FROM job ORDER BY due DESC, weight, id LIMIT 5 FOR UPDATE'
reads 500 '0 0' 'SELECT weight FROM job ORDER BY due, weight FETCH FIRST ROW WITH TIES FOR UPDATE'
reads 500 '20000 10000 20001' 'SELECT id FROM run ORDER BY due, id DESC LIMIT 3 FOR UPDATE SKIP LOCKED'
reads 500 '2 1' 'SELECT a.id FROM job a JOIN job b ON b.id = a.due ORDER BY a.due, a.weight DESC LIMIT 2 FOR UPDATE OF a'
reads 500 '5 11' 'SELECT id FROM (VALUES (0), (1)) v (n), LATERAL (SELECT id FROM job WHERE due > n
    ORDER BY due, weight DESC, id DESC LIMIT 1 FOR UPDATE) j'
take="WITH u AS (UPDATE job SET due = due + 2 WHERE id IN ($claim LIMIT 3 FOR UPDATE SKIP LOCKED) RETURNING id) SELECT sum(id) FROM u"
reads 500 '3 12' "$take" "$take"
reads $ALL 't' "SELECT ARRAY($claim LIMIT 3000 FOR UPDATE) = ARRAY($claim LIMIT 3000)"
reads $ALL '2 5' 'UPDATE job SET due = 0 WHERE id < 5000' "$claim LIMIT 2 FOR UPDATE"

# ---- lead and lag ----

reads 500 '8|9 9|10' 'SELECT id, lead(id) OVER (ORDER BY id) FROM job WHERE id > 7 ORDER BY id LIMIT 2'
reads 500 '3|4 2|3' 'SELECT id, lead(id) OVER (ORDER BY due, id) FROM job ORDER BY due, id DESC LIMIT 2'
reads 500 '7|11|0' 'SELECT lead(id, 5, 0) OVER w, lag(id, -9) OVER w, lag(id, 2) OVER w FROM job
    WINDOW w AS (ORDER BY id) ORDER BY id LIMIT 1 OFFSET 2'
reads 500 '22 38' 'SELECT lead(sum(id)) OVER (ORDER BY due) FROM job GROUP BY due ORDER BY due LIMIT 2'
reads $ALL '3 4' 'SELECT lead(id) OVER (PARTITION BY weight ORDER BY id) FROM job ORDER BY id LIMIT 2'
reads $ALL '50 52' 'SELECT lead(id, id + 50) OVER (ORDER BY id) FROM job ORDER BY id LIMIT 2'

# ---- Wrapped comparisons ----

count='SELECT count(*) FROM job WHERE'
reads 500 '4 4 8 1' "$count (due = 7) = true" "$count NOT due <> 7" "$count (1 < due) = false" "$count NOT name <> 'n5'"
reads 500 '0' "$count (weight = 7) = true"
reads $ALL '19992 19992 0' "$count (due = 7) = false" "$count (due <> 7) = true" "$count (due = 7) = NULL"
optional="PREPARE o (bool, int) AS $count NOT (\$1 AND due <> \$2)"
reads 500 '4' "$optional" 'EXECUTE o (true, 7)'
reads $ALL '4 20000 4 0' "$optional" 'EXECUTE o (true, 7)' 'EXECUTE o (false, 7)' 'EXECUTE o (NULL, 7)' 'EXECUTE o (true, NULL)'

# ---- FULL JOIN ----

both='SELECT count(*), count(job.id), count(run.id) FROM job FULL JOIN run'
reads 500 '1|1|0 1|0|1' "$both USING (id) WHERE id = 5" "$both USING (name) WHERE name = 'n25000'"
reads 500 '3|2|2 3|1|3' "$both USING (id) WHERE id IN (5, 15000, 25000)" "$both USING (id) WHERE id BETWEEN 19999 AND 20001"
reads 500 '2|1|1' "$both USING (id, due) WHERE id = ANY ('{15000}')"
reads 500 '1|1|1' "$both USING (id) FULL JOIN job third USING (id) WHERE id = 15000"
reads $ALL '4|4|0' "$both USING (due) WHERE due IS NULL"
reads $ALL '1|1|1' "$both ON job.id + 1 = run.id WHERE coalesce(job.id, run.id) = 15000"

# ---- Skip scans ----

skip_scan='WITH RECURSIVE t (d) AS (SELECT 0 UNION ALL SELECT (SELECT min(due) FROM job WHERE due > d) FROM t WHERE d < 300)
    SELECT count(*), sum(d) FROM t'
reads 400 '300|45141' "$skip_scan"
reads $ALL '300|45130' 'UPDATE job SET due = 9 WHERE due = 20' "$skip_scan"
reads 500 '7 13' 'SELECT min(id) FROM job WHERE id > 4 AND id % 7 = 0' 'SELECT min(due) FROM job WHERE due >= 8 AND due % 13 = 0'

# ---- A foreign key whose only unique index has a nondeterministic collation ----

sql "$url" -c "CREATE COLLATION ci (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
    CREATE TABLE login (id int PRIMARY KEY, name text) $sharded; CREATE UNIQUE INDEX ON login (name COLLATE ci);
    CREATE TABLE visit (name text REFERENCES login (name));
    INSERT INTO login SELECT g, 'user' || g FROM generate_series(1, 3000) g" || exit 1
sql "$url" -c "INSERT INTO visit SELECT 'user' || g FROM generate_series(1, 100) g" || exit 1
[ -n "${OPTIMIZATIONS:-}${REFERENCE:-}" ] || check 'each check searches the index' '100|t' \
    "$(sql "$url" -c "SELECT idx_scan, seq_scan < 10 FROM pg_stat_user_tables WHERE relname = 'login'")"
end_rounds
