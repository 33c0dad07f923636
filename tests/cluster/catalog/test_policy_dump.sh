#!/bin/sh
# Checks that a dump restores a policy whose table was renamed to a name that its condition uses.
. "$(dirname "$0")/../support/common.sh"
NODES=1 start_cluster "$1"
URL=$(node_url 1)
sql "$URL" -c 'CREATE ROLE reader' -c 'CREATE DATABASE restored'

# Each condition admits only row 2.
cat >"$DIR/conditions" <<'SQL'
EXISTS (SELECT FROM a WHERE a.id = o.id)
EXISTS (SELECT FROM a, a other_1 WHERE a.id = o.id AND other_1.id = a.id FOR SHARE OF a)
EXISTS (WITH a AS (SELECT 2 AS id) SELECT FROM a WHERE a.id = o.id)
EXISTS (SELECT FROM generate_series(2, 2) a WHERE a = id)
EXISTS (SELECT FROM (a x JOIN a y USING (id)) a WHERE a.id = o.id)
EXISTS (SELECT FROM a WHERE a::text = o::text)
id IN (SELECT o.id FROM a o)
o::text = '(2)'
(o).id = 2
row(o.*)::text = '(2)'
id BETWEEN 2 AND 2 AND (SELECT o.id BETWEEN a.id AND a.id FROM a)
(SELECT o)::text = (SELECT a FROM a)::text
row(o, 1)::text = '("(2)",1)'
id IN (SELECT a FROM a x (a) FULL JOIN a y (a) USING (a))
id IN (SELECT id AS a FROM a GROUP BY a ORDER BY a)
id IN (SELECT DISTINCT ON (o) id + 0 AS o FROM a GROUP BY o)
id IN (SELECT o FROM a x (o))
EXISTS (SELECT FROM (SELECT o FROM a o) x WHERE o.id = 2)
EXISTS (SELECT o FROM (SELECT o.id) o WHERE o.id = 2)
EXISTS (SELECT FROM generate_series(o.id, o.id) o WHERE o = 2)
EXISTS (SELECT FROM (SELECT 2 AS k) o WHERE k = id)
EXISTS (SELECT FROM a NATURAL JOIN a w WHERE a::text = o::text ORDER BY o)
SQL
n=0
while read -r condition; do
    n=$((n + 1))
    echo "CREATE SCHEMA s$n; SET search_path = s$n;
        CREATE TABLE a AS SELECT 2 AS id; CREATE TABLE o AS SELECT generate_series(1, 3) AS id;
        GRANT USAGE ON SCHEMA s$n TO reader; GRANT ALL ON a, o TO reader;
        ALTER TABLE o ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON o USING ($condition);
        ALTER TABLE a RENAME TO b; ALTER TABLE o RENAME TO a; ALTER TABLE a RENAME id TO k;"
done <"$DIR/conditions" | sql "$URL" || exit 1

check 'the dump loads' '' "$(pg_dump "$URL" | psql -Xq "${URL%/*}/restored" 2>&1 >/dev/null)"
n=0
while read -r condition; do
    n=$((n + 1))
    check "$condition" 2 "$(sql "${URL%/*}/restored" -c "SET LOCAL ROLE reader; TABLE s$n.a")"
done <"$DIR/conditions"
end_rounds
