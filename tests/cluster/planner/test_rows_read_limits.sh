#!/bin/sh
# Checks the number of rows read by statements that need only their first rows, and by conditions
# that reach an index in another form than they are written.
# shellcheck disable=SC2154 # rows_read.sh sets url and sharded.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/rows_read.sh"

sql "$url" <<SQL || exit 1
CREATE TABLE post (id int PRIMARY KEY, topic int, rank int, state varchar(9), tags int[]) $sharded;
INSERT INTO post SELECT g, g / 4, nullif(g * 7919 % 20000, 5), 's' || g % 2,
    CASE WHEN g % 3 > 0 THEN ARRAY[g, -g] END FROM generate_series(0, 19999) g;
CREATE INDEX ON post (topic);
CREATE INDEX ON post (rank);
CREATE TABLE log (n int PRIMARY KEY, team int, post int) PARTITION BY RANGE (n);
CREATE TABLE log_a PARTITION OF log FOR VALUES FROM (0) TO (15000);
CREATE TABLE log_b PARTITION OF log FOR VALUES FROM (15000) TO (40000);
CREATE TABLE log_c PARTITION OF log FOR VALUES FROM (40000) TO (50000);
INSERT INTO log SELECT g, g % 3 + g / 20000, g FROM generate_series(1, 30000) g;
CREATE INDEX ON log (team);
CREATE INDEX ON log (post);
CREATE VIEW feed AS SELECT rank, topic FROM post UNION ALL SELECT n, team FROM log;
CREATE TABLE doc (id int PRIMARY KEY, a jsonb, b jsonb) $sharded;
INSERT INTO doc SELECT g, j, j FROM generate_series(10, 5000) g, jsonb_build_object('k', g) j;
INSERT INTO doc SELECT n, j, j FROM jsonb_array_elements('[{"k": 1.0}, {"k": [2, 1]}, [{"k": 1}], {"k": null},
    {"o": [{"k": 1, "s": "x"}, {"k": 2}]}, 1, {"k": -1, "": true}, {}]') WITH ORDINALITY e (j, n);
CREATE INDEX ON doc USING gin (a);
CREATE INDEX ON doc USING gin (b jsonb_path_ops);
ANALYZE;
SQL

# ---- LIMIT without ORDER BY ----

reads 500 '4 4' 'SELECT count(*) FROM post GROUP BY topic LIMIT 2 OFFSET 1'
reads 500 '2 2 2' 'SELECT count(*) FROM post GROUP BY state, topic LIMIT 3'
reads 500 '4' 'SELECT count(*) FROM post GROUP BY topic HAVING count(*) > 1 LIMIT 1'
reads 500 't' 'SELECT EXISTS (SELECT FROM post GROUP BY topic HAVING count(*) > 1)'
reads 500 '4' 'SELECT count(b.id) FROM post a LEFT JOIN post b ON b.topic = a.id GROUP BY a.id HAVING count(b.state) > 0 LIMIT 1'
reads $ALL '4999' 'SELECT topic FROM post GROUP BY topic HAVING max(id) = 19999 LIMIT 5'
reads 500 '4 7' '(SELECT count(*) FROM post GROUP BY topic LIMIT 1) UNION ALL SELECT 7'
reads 500 '4' 'SELECT n FROM (SELECT count(*) n FROM post GROUP BY topic) g LIMIT 1'
reads 500 '3|1 2|2' 'SELECT id, row_number() OVER (ORDER BY topic, id DESC) FROM post LIMIT 2'
reads 500 '4 8' 'SELECT count(*) OVER (ORDER BY topic) FROM post LIMIT 2 OFFSET 3'
reads $ALL '1 2' 'SELECT lead(id) OVER (ORDER BY id) FROM post LIMIT 2'
reads $ALL '20000' 'SELECT count(*) OVER () FROM post LIMIT 1'

# ---- Sorted subqueries, fixed sort keys, sets and unions ----

sorted='SELECT rank, state FROM (SELECT * FROM post ORDER BY rank) s'
reads 500 '1|s1 2|s0' "$sorted LIMIT 2 OFFSET 1"
reads 500 '1|s1 3|s1' "$sorted WHERE state = 's1' ORDER BY rank LIMIT 2"
reads 500 '3 7' "SELECT rank FROM ($sorted WHERE state = 's1') v WHERE rank > 1 LIMIT 2"
reads $ALL '|s1 19999|s1' "$sorted ORDER BY rank DESC LIMIT 2"
reads $ALL '9' 'SELECT n FROM (SELECT row_number() OVER (ORDER BY id) n FROM post ORDER BY id) s WHERE n > 8 LIMIT 1'
reads 500 '1 3 7' "SELECT rank FROM post WHERE state = 's1' ORDER BY state, rank LIMIT 3"
reads 500 '-19999 19997 -19997' 'SELECT unnest(tags) FROM post ORDER BY id DESC LIMIT 3 OFFSET 1'
reads 500 '4 4 5' 'SELECT generate_series(n, 5 * (n / 4), 1) * 0 + n FROM log ORDER BY n LIMIT 3'
reads $ALL '-19999' 'SELECT unnest(tags) FROM post ORDER BY 1 LIMIT 1'
reads 500 '30000 1' 'SELECT max(rank) FROM feed' 'SELECT min(rank) + 1 FROM feed'
reads $ALL '0|30000 -1' 'SELECT min(rank), max(rank) FROM feed' 'SELECT coalesce(max(rank), -1) FROM feed WHERE topic < 0'

# ---- Parents without an index for the order, of which only the first are joined ----

page='SELECT d.id, count(p.state) FROM doc d LEFT JOIN post p ON p.topic = d.id'
reads 5500 '4000|4 3999|4' "$page WHERE d.id <= 4000 GROUP BY d.id, d.id % 9999 ORDER BY d.id % 9999 DESC LIMIT 2"
reads 5500 '1000|4 2000|4' "$page GROUP BY d.id, d.id % 1000 ORDER BY d.id % 1000, 2 DESC, 1 LIMIT 2"
reads 5500 '0|16 1|20' 'SELECT d.id % 1000, count(p.state) FROM doc d LEFT JOIN post p ON p.topic = d.id GROUP BY 1 ORDER BY 1 LIMIT 2'
reads 5500 '4999|4 4998|4' 'SELECT d.id, count(p.state) FROM doc d JOIN post p ON p.topic = d.id GROUP BY d.id, d.id::float8
    ORDER BY d.id::float8 DESC LIMIT 2'
reads 500 '4' 'SELECT count(b.state) FROM post a JOIN post b ON b.topic = a.id GROUP BY a.id HAVING count(*) > 1 LIMIT 1'
reads 5500 '4000|4 3999|4' "PREPARE page (int) AS $page WHERE d.id <= 4000 GROUP BY d.id, d.id % 9999
    ORDER BY d.id % 9999 DESC LIMIT 2 OFFSET \$1" 'EXECUTE page (NULL)'

# ---- Plans that stop early only if they are lucky ----

# plans COUNT OPERATOR QUERY checks how often the query's plan has the operator.
plans() {
    [ -n "${OPTIMIZATIONS:-}${REFERENCE:-}" ] ||
        check "$2 in $3" "$1" "$(sql "$url" -c "EXPLAIN $3" | grep -c "$2")"
}
sql "$url" <<SQL || exit 1
CREATE TABLE shop (id int PRIMARY KEY, opened int);
INSERT INTO shop SELECT g, g * 7919 % 2000 FROM generate_series(0, 1999) g;
CREATE TABLE sale (id int PRIMARY KEY, shop int, even_shop int, amount int);
INSERT INTO sale SELECT g, CASE WHEN g % 2 = 0 THEN g / 2 % 3 ELSE g / 2 % 2000 END, g % 2000, g % 7
    FROM generate_series(0, 39999) g;
CREATE INDEX ON sale (shop);
CREATE INDEX ON sale (even_shop);
ANALYZE shop, sale;
SQL
sales() { echo "SELECT s.id, sum(amount) FROM shop s JOIN sale ON $1 = s.id GROUP BY s.id $2 ORDER BY opened, s.id LIMIT $3"; }
for common in 'count(*) > 1' '20 < sum(amount)' 'avg(amount) > 2 AND max(amount) > 5'; do
    plans 1 GroupAggregate "$(sales even_shop "HAVING $common" 2)"
done
for rare in 'count(*) > 400' 'sum(amount) > 900' 'max(amount) > 6' 'min(amount) > 3'; do
    plans 0 GroupAggregate "$(sales even_shop "HAVING $rare" 2)"
done
# The index lacks the amount. It is followed only as long as enough groups pass.
sql "$url" <<SQL || exit 1
CREATE TABLE payment (id int PRIMARY KEY, shop int, amount int);
INSERT INTO payment SELECT g, g * 7919 % 20000, g % 7 FROM generate_series(0, 99999) g;
CREATE INDEX ON payment (shop);
ANALYZE payment;
SQL
reads 500 '0 1 2' 'SELECT shop FROM payment GROUP BY shop HAVING sum(amount) > 1 ORDER BY shop LIMIT 3'
reads 110000 '12081' 'SELECT shop FROM payment GROUP BY shop HAVING max(id + amount) = 100003 ORDER BY shop LIMIT 3'
plans 1 'Lookup Join using sale' "$(sales even_shop '' 20)"
plans 0 'Lookup Join using sale' "$(sales shop '' 20)"
totals='SELECT * FROM shop s JOIN (SELECT a.shop, sum(b.amount) FROM sale a JOIN sale b USING (id) GROUP BY 1) t ON t.shop = s.id'
plans 1 Apply "$totals WHERE s.id IN (100, 200)"
plans 0 Apply "$totals WHERE s.id IN (1, 2)"
first_totals() { echo "SELECT * FROM (SELECT id FROM shop ORDER BY opened LIMIT 10) s JOIN
    (SELECT a.$1 id, sum(b.amount) FROM sale a JOIN sale b USING (id) GROUP BY 1) t USING (id)"; }
plans 1 Apply "$(first_totals even_shop)"
plans 0 Apply "$(first_totals shop)"

# ---- Joins with subqueries ----

reads 500 '3|4 2|4' 'SELECT id, n FROM post p, LATERAL (SELECT count(*) n FROM post WHERE topic = p.id) c ORDER BY topic, id DESC LIMIT 2'
reads 500 '2|{11,10} 1|{7,6}' 'SELECT id, a FROM post p, LATERAL (SELECT array_agg(id) a, sum(id + 1) s FROM (SELECT id FROM post
    WHERE topic = p.id ORDER BY id DESC LIMIT 2) x) c WHERE s <> 31 ORDER BY topic, id DESC LIMIT 2'
reads 500 '0|0 1|1 1|4419' 'SELECT f.* FROM feed f JOIN post p ON p.id = f.topic ORDER BY 1, 2 LIMIT 3'
reads 500 '0 1' 'SELECT s.rank FROM (SELECT * FROM post ORDER BY rank) s JOIN post p ON p.id = s.topic ORDER BY 1 LIMIT 2'
reads 500 '4' 'SELECT count(*) FROM post a JOIN post b ON b.id = a.topic AND a.id IN (SELECT id FROM post WHERE topic = 9)'
reads $ALL '20000' 'SELECT count(*) FROM post a JOIN post b ON b.id = a.id AND a.id IN (SELECT id FROM doc) RIGHT JOIN post c ON c.id = a.id'
reads $ALL '2' 'SELECT count(*) FROM post a LEFT JOIN doc d ON d.id = a.id JOIN post b ON b.id = a.id AND EXISTS (SELECT FROM post
    WHERE id = a.id AND d.id IS NULL) WHERE a.id < 20'
some="PREPARE e (int) AS SELECT count(*) FROM post p WHERE EXISTS (SELECT FROM post WHERE id = p.id AND topic = 9 LIMIT \$1)"
reads 500 '4' "$some" 'EXECUTE e (1)'
reads $ALL '4 0 4' "$some" 'EXECUTE e (1)' 'EXECUTE e (0)' 'EXECUTE e (NULL)'

# ---- Partitions ----

reads 500 '30000 29999' 'SELECT n FROM log ORDER BY post DESC, team LIMIT 2'
reads 500 '12' 'SELECT count(team) FROM log WHERE post IN (SELECT rank FROM post WHERE topic IN (7, 8, 9))'
reads 2000 '3' 'SELECT v FROM (VALUES (3), (4)) t (v) WHERE EXISTS (SELECT FROM log WHERE team = v)'
reads 2000 '4' 'SELECT v FROM (VALUES (0), (4)) t (v) WHERE NOT EXISTS (SELECT FROM log WHERE team = v)'
reads 500 '4' 'WITH d AS (DELETE FROM log USING post p WHERE post = p.id AND topic = 9 RETURNING 1) SELECT count(*) FROM d'

# ---- Parameters that select a sort key or a condition ----

reads 500 '0 17679 19999 19998 0 1' "PREPARE s (text) AS SELECT id FROM post ORDER BY CASE WHEN \$1 = 'rank'
    THEN rank END, CASE WHEN \$1 = 'last' THEN id END DESC, id LIMIT 2" "EXECUTE s ('rank')" "EXECUTE s ('last')" \
    'EXECUTE s (NULL)'
reads 500 '3|bigint' "PREPARE b AS SELECT count(*) FILTER (WHERE id::bigint BETWEEN \$1 AND \$1 + 2), pg_typeof(\$1)
    FROM post WHERE id < 99" 'EXECUTE b (7)'
flags="PREPARE f (int) AS SELECT count(*) FROM post WHERE \$1 = 1 AND topic = 7 OR \$1 = 2 AND state = 's0'"
reads 500 '4 0' "$flags" 'EXECUTE f (1)' 'EXECUTE f (3)'
reads $ALL '4 10000 0' "$flags" 'EXECUTE f (1)' 'EXECUTE f (2)' 'EXECUTE f (NULL)'
named="PREPARE n (int) AS WITH a AS (SELECT \$1 v) SELECT count(*) FROM post, a WHERE v IS NULL OR topic = v"
reads 500 '4' "$named" 'EXECUTE n (7)'
reads $ALL '4 20000' "$named" 'EXECUTE n (7)' 'EXECUTE n (NULL)'
reads 500 '2 7' 'SELECT count(*) FROM post WHERE NOT rank < 19998' 'SELECT count(*) FROM post WHERE NOT 8 <= rank'

# ---- jsonpath ----

# finds ROWS_MAX IDS OPERATOR PATH searches with both operator classes.
finds() {
    reads "$1" "$2 $2" "SELECT id FROM doc WHERE a $3 '$4' ORDER BY id + 0" "SELECT id FROM doc WHERE b $3 '$4' ORDER BY id + 0"
}
finds 50 '1 2 3' @@ '$.k == 1'
finds 50 '1' @@ 'strict 1 == $.k'
finds 50 '4 6 7' @@ '$.k == null || $ == 1 || $."" == true && $.k == -1'
finds 50 '5' @? '$.o[*] ? (@.k == 1 && $.o[last].k == 2).s'
finds 50 '5' @@ 'exists($.o ? (@.s == "x"))'
finds $ALL '1 2 3 7' @@ '$.k.abs() == 1'
finds $ALL '5' @? '$.* ? (@.s == "x")'
finds $ALL '2 7' @@ '$.k == 2 || $.k < 0'
reads $ALL '4999' "SELECT count(*) FROM doc WHERE b @? '$.k == 1'"
end_rounds
