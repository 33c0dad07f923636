#!/bin/sh
# Checks the number of rows read by nested joins, pages, partitions and tables with policies.
# shellcheck disable=SC2154 # rows_read.sh sets url and sharded.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/rows_read.sh"

sql "$url" <<SQL || exit 1
CREATE TABLE task (id int PRIMARY KEY, team int, owner int, rank int, state int, path int[]) $sharded;
INSERT INTO task SELECT g, CASE WHEN g % 2 = 0 THEN 0 ELSE g % 20 END, g % 4000, g * 7919 % 20000, g % 3,
    ARRAY[g, g / 3] FROM generate_series(1, 20000) g;
CREATE INDEX ON task (team, rank);
CREATE INDEX ON task (owner);
CREATE INDEX ON task USING gin (path);
UPDATE task SET state = NULL WHERE id % 47 = 0;
CREATE TABLE tag (id int PRIMARY KEY, name text);
INSERT INTO tag SELECT g, 't' || g FROM generate_series(1, 3000) g;
CREATE TABLE task_tag (task int, tag int, PRIMARY KEY (task, tag)) $sharded;
INSERT INTO task_tag SELECT g, g * k % 4001 FROM generate_series(1, 20000) g, generate_series(1, 3) k
    WHERE k <= g % 4 AND g % 4001 > 0;
CREATE TABLE log (at int, task int, n int PRIMARY KEY) PARTITION BY RANGE (n);
CREATE TABLE log_b PARTITION OF log FOR VALUES FROM (900) TO (10000);
CREATE TABLE log_d PARTITION OF log FOR VALUES FROM (20000) TO (MAXVALUE);
CREATE TABLE log_a PARTITION OF log FOR VALUES FROM (MINVALUE) TO (900);
CREATE TABLE log_c PARTITION OF log FOR VALUES FROM (10000) TO (19000);
INSERT INTO log SELECT g % 7, g, g FROM generate_series(1, 18000) g;
CREATE INDEX ON log (task);
CREATE TABLE member (team int PRIMARY KEY);
INSERT INTO member VALUES (0), (1);
CREATE FUNCTION me() RETURNS int LANGUAGE sql STABLE AS 'SELECT current_setting(''app.me'')::int';
CREATE ROLE visitor;
GRANT ALL ON ALL TABLES IN SCHEMA public TO visitor;
ALTER TABLE task ENABLE ROW LEVEL SECURITY;
CREATE POLICY mine ON task USING (team IN (SELECT team FROM member));
ANALYZE;
SQL
visitor='SET LOCAL ROLE visitor; SET LOCAL app.me = 21'

# ---- Joins inside outer joins and EXISTS, and joins through inverted indexes ----

reads 200 '4| 1003|t1003 1003|t2006' "SELECT t.id, name FROM task t LEFT JOIN (task_tag x JOIN tag g ON g.id =
    x.tag) ON x.task = t.id WHERE t.id IN (4, 1003) ORDER BY 1, 2"
reads 200 '1| 2|t4' "SELECT t.id, name FROM (SELECT id FROM task ORDER BY id LIMIT 2) t LEFT JOIN (task_tag x
    JOIN tag g ON g.id = x.tag) ON x.task = t.id AND name <> 't1' AND t.id < g.id ORDER BY 1, 2"
reads 200 '3| 1003|3009' "SELECT t.id, x.tag FROM task t LEFT JOIN (task_tag x LEFT JOIN tag g ON g.id =
    x.tag) ON x.task = t.id AND name IS NULL WHERE t.id IN (3, 1003) ORDER BY 1, 2"
reads 200 '3' "SELECT id FROM task t WHERE id IN (3, 3001) AND EXISTS (SELECT FROM task_tag x JOIN tag g ON
    g.id = x.tag WHERE x.task = t.id)"
reads 200 '3001' "SELECT id FROM task t WHERE id IN (3, 3001) AND NOT EXISTS (SELECT FROM task_tag x JOIN tag
    g ON g.id = x.tag WHERE x.task = t.id)"
reads 200 '5|4 19000|1' "SELECT a.id, count(b.id) FROM task a LEFT JOIN task b ON b.path @> ARRAY[a.id] WHERE
    a.id IN (5, 19000) GROUP BY 1 ORDER BY 1"
# The inner join removes the row for which the outer condition fails. PostgreSQL's plan decides
# whether it does too.
[ -n "${REFERENCE:-}" ] ||
    reads 200 't1003 t2006' "SELECT name FROM task t LEFT JOIN (task_tag x JOIN tag g ON g.id = x.tag) ON
        x.task = t.id + 1 AND 1 / (x.tag - 3009) < t.id WHERE t.id = 1002 ORDER BY 1"

# Each EXISTS is planned with parameters once, not for each join order.
nine=$(seq -f 'AND EXISTS (SELECT FROM log l JOIN task_tag x ON x.task = l.task JOIN tag g ON g.id = x.tag
    WHERE l.n = t.id AND g.id > %g)' 9)
[ -n "${OPTIMIZATIONS:-}${REFERENCE:-}" ] ||
    reads 600 '1003' "SET LOCAL statement_mem_limit = '48MB'" "SELECT id FROM task t WHERE id IN (4, 1003) $nine"

# ---- Range partitions in the order of their key ----

reads 3 '18000 17999 17998' "SELECT n FROM log ORDER BY n DESC LIMIT 3"
reads 3 '2 3' "SELECT n FROM log ORDER BY n LIMIT 2 OFFSET 1"
reads 6 '898 899 900 901' "SELECT n FROM log WHERE n > 897 ORDER BY n LIMIT 4"
reads 200 '18000 17999 17998' "SELECT n FROM log ORDER BY n DESC, at LIMIT 3"
reads $ALL '10001 10000 9999 9998' "SELECT n FROM log WHERE n < 10002 ORDER BY n DESC, at + 1 LIMIT 4"
reads $ALL '12001 6001 1' "SELECT n FROM log WHERE n % 6000 = 1 ORDER BY n DESC LIMIT 9"
reads $ALL '901 900 899' "SELECT n FROM log WHERE n < 902 ORDER BY n DESC LIMIT 3 FOR UPDATE"
reads $ALL '20500 19500 18000' "CREATE TABLE log_rest PARTITION OF log DEFAULT; INSERT INTO log (n) VALUES
    (19500), (20500); SELECT n FROM log ORDER BY n DESC LIMIT 3"

# ---- Keys behind a policy with a subquery ----

reads 200 '5|40105' "$visitor" "SELECT count(*), sum(id) FROM task WHERE owner = me()"
reads 200 '0|' "$visitor" "SELECT count(*), sum(id) FROM task WHERE (SELECT me() + 2) = owner"
reads 200 '1 2 4' "$visitor" "SELECT id FROM task WHERE id = ANY (ARRAY(SELECT generate_series(1, 4))) ORDER
    BY id"
reads 200 '21 22 24' "$visitor" "SELECT id FROM task WHERE id BETWEEN me() AND me() + 3 ORDER BY id"
reads 200 '7' "$visitor" "UPDATE task SET state = 7 WHERE id = me() RETURNING state"
reads 200 '' "$visitor" "DELETE FROM task WHERE id = (SELECT me() + 2) RETURNING id"
reads 200 '21' "$visitor" "SELECT id FROM task WHERE id = me() FOR UPDATE"
reads $ALL '10995' "$visitor" "SELECT count(*) FROM task WHERE owner <> me()"
# The row with this rank is hidden, so a failing value must not reveal it.
[ -n "${REFERENCE:-}" ] ||
    reads $ALL '' "$visitor" 'SELECT id FROM task WHERE rank = 3757 AND owner = 1 / (me() - 21)'

# ---- Lists of integers ----

reads $ALL '3|19998|19575' "SELECT count(*) FILTER (WHERE rank - 9 = ANY ('{-4,0,7,4294967297}'::bigint[])),
    count(*) FILTER (WHERE rank::bigint <> ALL ('{1,2,-3}')), count(state = ANY ('{1,5}')) FROM task"

# ---- Pages over lateral subqueries, UNION ALL and policies ----

reads 600 '4642|2 9284|0 13926|2' "SELECT id, c.n FROM task t, LATERAL (SELECT count(*) n FROM task_tag WHERE
    task = t.id) c WHERE team = 0 ORDER BY rank DESC LIMIT 3"
reads 600 '20000| 10716| 1432|' "SELECT id, c.n FROM task t LEFT JOIN LATERAL (SELECT max(tag) n FROM task_tag
    WHERE task = t.id) c ON true WHERE team = 0 AND c.n IS NULL ORDER BY rank LIMIT 3"
reads 600 '20000 20000 15358' "SELECT id FROM task, unnest(path) WHERE team = 0 ORDER BY rank LIMIT 3"
reads 600 '15358 10716 6074' "SELECT id FROM task t WHERE team = 0 AND EXISTS (SELECT FROM log WHERE task =
    t.id) ORDER BY rank LIMIT 3"
reads 600 '18001 18000 18000 17999' "SELECT u.id FROM (SELECT id, owner FROM task UNION ALL SELECT n, at FROM
    log) u JOIN tag g ON g.id = u.owner WHERE u.id < 18002 ORDER BY u.id DESC LIMIT 4"
reads 600 '1|t1 2|t2 4|t4' "$visitor" "SELECT t.id, name FROM task t JOIN tag g ON g.id = t.owner ORDER BY
    t.id LIMIT 3"
reads 600 '1 2 4' "$visitor" "SELECT id FROM task WHERE 100 / (id - 3) <> 0 ORDER BY id LIMIT 3"

# ---- Outer joins inside other joins ----

reads 200 '1003|t1003 2006|t2006 3009|' "SELECT t.id, name FROM task t LEFT JOIN tag g ON g.id = t.owner WHERE
    t.id IN (SELECT tag FROM task_tag WHERE task = 1003) ORDER BY 1"
reads 200 '2006 3009' "SELECT t.id FROM task t LEFT JOIN tag g ON g.id = t.owner JOIN task_tag x ON x.tag =
    t.id WHERE x.task = 1003 AND coalesce(name, '') <> 't1003' ORDER BY 1"

# ---- The first match decides EXISTS ----

reads 600 't' "SELECT EXISTS (SELECT FROM task WHERE team = 0 AND state = 1)"
reads 600 '1 3' "SELECT id FROM tag g WHERE id IN (1, 2, 3) AND EXISTS (SELECT FROM task WHERE team = g.id AND
    state > 0) ORDER BY 1"
reads 600 '2' "SELECT id FROM tag g WHERE id IN (1, 2, 3) AND NOT EXISTS (SELECT FROM task WHERE team = g.id
    AND state > 0)"
reads 20 '19998' "SELECT max(rank) FROM task WHERE team = (SELECT min(team) FROM member)"

end_rounds
