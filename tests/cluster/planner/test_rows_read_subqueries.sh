#!/bin/sh
# Checks that correlated and grouped subqueries do not repeat their work or compute unused groups.
# OPTIMIZATIONS and REFERENCE work as in test_rows_read.sh.
# shellcheck disable=SC2154 # rows_read.sh sets url.
. "$(dirname "$0")/../support/common.sh"
export NODES=1
. "$(dirname "$0")/rows_read.sh"

sql "$url" <<SQL || exit 1
CREATE TABLE mail (id int PRIMARY KEY, reply_to int, kind int, score int);
INSERT INTO mail SELECT g, CASE WHEN g % 3 > 0 THEN g - g % 3 END, g % 7, g / 3 % 80
    FROM generate_series(1, 30000) g;
CREATE INDEX ON mail (reply_to);
CREATE TABLE kind (id int PRIMARY KEY, name text);
INSERT INTO kind SELECT g, 'kind ' || g FROM generate_series(0, 6) g;
VACUUM ANALYZE;
SQL

# uses TEXT ANSWER STATEMENT checks the answer, and that an operator whose line has TEXT has run.
uses() {
    reads "$ALL" "$2" "$3"
    [ -z "${OPTIMIZATIONS:-}${REFERENCE:-}" ] || return 0
    check "$1 in $3" 1 "$(sql "$url" -c "EXPLAIN ANALYZE $3" | grep -m 1 -c "$1.*actual")"
}

# ---- A grouped subquery for far more outer rows than estimated ----

worst='(SELECT reply_to AS id FROM mail GROUP BY 1 HAVING max(score) = 0) worst'
reads 200000 '124|6696' "SELECT count(*), sum(n) FROM $worst JOIN mail m USING (id)
    JOIN (SELECT score, count(*) AS n FROM mail WHERE kind = 1 GROUP BY 1) t ON t.score = m.score"
reads 1500000 '125|374' "SELECT count(*), sum(n) FROM $worst
    LEFT JOIN (SELECT id / 3 * 3 AS id, count(*) AS n FROM mail GROUP BY 1) t USING (id)"

# ---- A few rows, or none, joined with groups ----

kinds="(SELECT reply_to AS id, string_agg(name, ',' ORDER BY name) AS names
    FROM mail JOIN kind ON kind.id = mail.kind GROUP BY 1) k"
reads 100 '1| 2| 3|kind 4,kind 5' "WITH few AS MATERIALIZED (SELECT id FROM mail WHERE id < 4)
    SELECT id, names FROM few LEFT JOIN $kinds USING (id) ORDER BY id"
reads 100 '0' "SELECT count(names) FROM (SELECT id FROM kind WHERE name || '' = '') none
    LEFT JOIN (SELECT id, max(score) AS names FROM mail GROUP BY 1 OFFSET 0) k USING (id)"

# ---- One run for many outer rows ----

uses 'Hash Left Join' 3989999 "SELECT sum((SELECT count(*) + coalesce(sum(r.score * 5), 1) FROM mail r
    WHERE r.reply_to = m.id)) FROM mail m"
uses 'Limit per Outer Row' '8570|8570' "SELECT count(*), sum(f.id - m.id) FROM mail m, LATERAL (
    SELECT id FROM mail r WHERE r.reply_to = m.id AND r.kind >= m.kind ORDER BY r.kind, id LIMIT 1) f"
# The division fails only for rows that no outer row asks for.
uses 'Hash Left Join' -577838 "SELECT sum((SELECT sum(90000 / (r.reply_to - 29997)) FROM mail r
    WHERE r.reply_to = m.id)) FROM mail m WHERE m.id <> 29997"

# ---- A condition on a setting ----

uses 'Hash Join' 300 "SELECT count(*) FROM mail m WHERE m.id <= 300 AND m.id < (SELECT sum(r.kind)
    FROM mail r WHERE r.score = m.score AND r.kind >= current_setting('extra_float_digits')::int)"

end_rounds
