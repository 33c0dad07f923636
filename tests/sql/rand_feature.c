/* rand_feature.c: random statements that cross features with each other.
 *
 * The schema has a parent t1, its child t2, a table t3 without a key, and a log t4 that triggers
 * write. The seed decides their partitions, indexes, foreign key actions and triggers. Statements
 * read the tables that they write, fire triggers and cascades, run under row security policies,
 * use casts that change the order of values, and refer to whole rows.
 *
 * Every statement has one right answer. SQL does not define the order in which UPDATE and DELETE
 * visit rows, so triggers record what depends on that order only when the statement has set
 * rand.ordered, which it does if it inserts rows in a given order or changes a single row.
 */
#include "tests/sql/rand_grammar.h"

#define ORDERED_WRITE "SET LOCAL rand.ordered = on; "
#define UNORDERED_WRITE "SET LOCAL rand.ordered = off; "
#define COLUMNS "p int, v int, s {text_type}, o int, a int[], n numeric(8, 2)"
#define ROW_OF_G                                                                                   \
    "nullif(g % {3-9}, 0), g * {1-9} % {5-40}, word(g * {1-7}), g % 11 - {2-7}, "                  \
    "ARRAY[g % 3, g % 5], nullif(g % 4, 0) / 4.0"

static const struct rand_rule rules[] = {
    {"text_type", ANY("text", "citext", "varchar(10)")},
    {"text_cast", ANY("::text", "::citext", "::varchar", "::bpchar", "")},
    {"word", ANY("'a'", "'A'", "'b'", "'B'", "'m1'", "'zoe'", "'Zoe'", "'D'", "'c'")},
    {"op", ANY("=", "=", "<", "<=", ">", ">=", "<>")},
    {"key", ANY("{1-12}", "{1-12}", "{1-40}")},
    {"size", ANY("{0-6}", "{6-30}", "{6-30}", "{6-30}", "{257-290}")},
    {"action", ANY("CASCADE", "CASCADE", "CASCADE", "SET NULL", "NO ACTION", "RESTRICT")},
    {"deferral", ANY("", "", "", " DEFERRABLE INITIALLY DEFERRED")},
    {"event", ANY("INSERT", "UPDATE", "DELETE", "INSERT OR UPDATE OR DELETE", "UPDATE OF v")},
    /* Triggers fire by name, and those of foreign keys are named RI_ConstraintTrigger_... */
    {"trigger_name", ANY("\"A{1-999}\"", "z{1-999}")},
    {"direction", ANY("", " DESC", " NULLS FIRST", " DESC NULLS LAST")},
    {"join", ANY("JOIN", "LEFT JOIN", "LEFT JOIN", "RIGHT JOIN", "FULL JOIN")},
    {"ordering_cast",
     ANY("x.o::oid", "x.s::citext", "x.s::text", "x.o", "x.v", "x.o::int8", "x.s")},

    {"t1", ANY("CREATE TABLE t1 (k int PRIMARY KEY, " COLUMNS ")",
               "CREATE TABLE t1 (k int PRIMARY KEY, " COLUMNS ") WITH (tablets = 3)",
               "CREATE TABLE t1 (k int PRIMARY KEY, " COLUMNS ") PARTITION BY HASH (k); "
               "CREATE TABLE t1_a PARTITION OF t1 FOR VALUES WITH (MODULUS 2, REMAINDER 0); "
               "CREATE TABLE t1_b PARTITION OF t1 FOR VALUES WITH (MODULUS 2, REMAINDER 1)",
               "CREATE TABLE t1 (k int PRIMARY KEY, " COLUMNS ") PARTITION BY RANGE (k); "
               "CREATE TABLE t1_a PARTITION OF t1 FOR VALUES FROM (MINVALUE) TO ({5-40}); "
               "CREATE TABLE t1_b PARTITION OF t1 DEFAULT")},
    {"t2", ANY("CREATE TABLE t2 (k int PRIMARY KEY, " COLUMNS ")",
               "CREATE TABLE t2 (k int PRIMARY KEY, " COLUMNS ") WITH (tablets = 4)",
               "CREATE TABLE t2 (k int PRIMARY KEY, " COLUMNS ") PARTITION BY LIST (k); "
               "CREATE TABLE t2_a PARTITION OF t2 FOR VALUES IN (1, 3, 5, 8, 13, 21); "
               "CREATE TABLE t2_b PARTITION OF t2 DEFAULT")},
    {"t3", ANY("CREATE TABLE t3 (k int, " COLUMNS ")",
               "CREATE TABLE t3 (k int, " COLUMNS ") PARTITION BY LIST (s); "
               "CREATE TABLE t3_a PARTITION OF t3 FOR VALUES IN ('A', 'zoe'); "
               "CREATE TABLE t3_b PARTITION OF t3 FOR VALUES IN ('b', 'c'); "
               "CREATE TABLE t3_c PARTITION OF t3 DEFAULT",
               "CREATE TABLE t3 (k int, " COLUMNS ") PARTITION BY RANGE (o); "
               "CREATE TABLE t3_a PARTITION OF t3 FOR VALUES FROM (MINVALUE) TO (0); "
               "CREATE TABLE t3_b PARTITION OF t3 FOR VALUES FROM (0) TO (3); "
               "CREATE TABLE t3_c PARTITION OF t3 DEFAULT")},
    {"foreign_key",
     ANY("ALTER TABLE t2 ADD FOREIGN KEY (p) REFERENCES t1 ON DELETE {action} ON UPDATE "
         "{action}{deferral}",
         "ALTER TABLE t2 ADD FOREIGN KEY (p) REFERENCES t1 ON DELETE CASCADE ON UPDATE CASCADE",
         "SELECT 1")},
    {"index", ANY("CREATE INDEX ON $1 (s)", "CREATE INDEX ON $1 (o)", "CREATE INDEX ON $1 (p, v)",
                  "CREATE INDEX ON $1 (v DESC) WHERE o > 0", "CREATE INDEX ON $1 USING gin (a)",
                  "CREATE INDEX ON $1 ((v % 5))", "ANALYZE $1")},
    {"trigger",
     ANY("CREATE TRIGGER {trigger_name} AFTER {event} ON $1 FOR EACH ROW EXECUTE FUNCTION "
         "log_row()",
         "CREATE TRIGGER {trigger_name} AFTER {event} ON $k FOR EACH ROW EXECUTE FUNCTION "
         "log_row()",
         "CREATE TRIGGER {trigger_name} AFTER UPDATE ON $1 FOR EACH ROW WHEN (OLD.* IS DISTINCT "
         "FROM NEW.*) EXECUTE FUNCTION log_row()",
         "CREATE TRIGGER {trigger_name} BEFORE INSERT OR UPDATE ON $1 FOR EACH ROW EXECUTE "
         "FUNCTION change_row()",
         "CREATE TRIGGER {trigger_name} AFTER DELETE ON $1 REFERENCING OLD TABLE AS changed "
         "EXECUTE FUNCTION log_table()",
         "CREATE TRIGGER {trigger_name} AFTER INSERT ON $1 REFERENCING NEW TABLE AS changed "
         "EXECUTE FUNCTION log_table()",
         "CREATE TRIGGER {trigger_name} BEFORE {event} ON $1 EXECUTE FUNCTION log_statement()",
         "CREATE TRIGGER {trigger_name} AFTER {event} ON $1 EXECUTE FUNCTION log_statement()",
         "SELECT 1", "SELECT 1")},

    /* Conditions on the row x. */
    {"term",
     ANY("x.k {op} {key}", "x.k % {2-4} = 0", "x.v {op} {0-20}", "x.p IN ({key}, {key}, NULL)",
         "x.s{text_cast} {op} {word}{text_cast}", "x.s{text_cast} = {word}{text_cast}",
         "x.o::oid {op} {0-4}", "x.o {op} -{0-4}", "x.a @> ARRAY[{0-4}]", "x IS NOT NULL",
         "x.p IN (SELECT y.k FROM $2 y WHERE y.v > {0-9})",
         "EXISTS (SELECT FROM $2 y WHERE y.p = x.k)",
         "NOT EXISTS (SELECT FROM $1 y WHERE y.k = x.k + {1-3})",
         "x.v > ALL (SELECT y.o FROM $2 y)", "x.v >= (SELECT avg(y.v) FROM $1 y WHERE y.p = x.p)",
         "x.k = (SELECT max(y.k) FROM $2 y WHERE y.p = x.p)")},
    {"cast_term", ANY("x.s{text_cast} = {word}{text_cast}", "x.s{text_cast} IN ({word}, {word})",
                      "x.s{text_cast} {op} {word}{text_cast}", "x.o::oid {op} {0-4}::oid",
                      "x.o::int8 {op} {0-4}")},
    {"cast_counts", ANY("(SELECT count(*) FROM t3 x WHERE {cast_term})",
                        "(SELECT count(*) FROM t3 x WHERE {cast_term}), {cast_counts}",
                        "(SELECT count(*) FROM $1 x WHERE {cast_term}), {cast_counts}")},
    {"where", ANY("{term}", "{term}", "{term} AND {term}", "({term} OR {term})", "true")},
    {"value", ANY("x.v + 1", "{0-20}", "(SELECT count(*) FROM $1 y WHERE y.k < x.k)",
                  "(SELECT max(y.v) FROM $2 y WHERE y.p = x.p)", "count_stable('$1')", "x.o")},
    {"returning", ANY("", "", " RETURNING x.k, x.v", " RETURNING x", " RETURNING to_jsonb(x)",
                      " RETURNING x.k, x.tableoid::regclass, (SELECT count(*) FROM $1)")},
    {"conflict", ANY("ON CONFLICT DO NOTHING", "ON CONFLICT DO NOTHING",
                     "ON CONFLICT (k) DO UPDATE SET v = x.v + excluded.v",
                     "ON CONFLICT (k) DO UPDATE SET o = excluded.o WHERE x.v > {0-9}")},

    {"insert",
     ANY("INSERT INTO $1 AS x SELECT g + {0-900}, " ROW_OF_G
         " FROM generate_series(1, {size}) g{returning}",
         "INSERT INTO $k AS x SELECT g + {0-20}, " ROW_OF_G
         " FROM generate_series(1, {size}) g {conflict}",
         "INSERT INTO $1 (k, p, v, s, o) SELECT g + {300-900}, 1, next_v('$1'), word(g), g % 5 - 2 "
         "FROM generate_series(1, {2-9}) g",
         "INSERT INTO $1 AS x VALUES ({key}, {key}, {0-9}, {word}, -{0-3}), ({13-900}, NULL, 1, "
         "{word}, {0-5}){returning}")},
    {"single_row", ANY("DELETE FROM t1 x WHERE k = {key}{returning}",
                       "DELETE FROM t1 x WHERE k = (SELECT min(p) FROM t2)",
                       "UPDATE t1 x SET k = {41-90} WHERE k = (SELECT max(p) FROM t2)",
                       "UPDATE t1 x SET k = {41-90} WHERE k = {key}",
                       "UPDATE t1 x SET v = {value} WHERE k = {key}{returning}")},
    {"change",
     ANY("INSERT INTO $1 SELECT x.k + 1000, x.p, {value}, x.s, x.o, x.a FROM $1 x WHERE x.k < 3000 "
         "AND x.k % 1000 < 40 AND {where}",
         "INSERT INTO t3 SELECT (x).* FROM t3 x WHERE x.k < {5-30}",
         "INSERT INTO $1 (k, v) SELECT g, (SELECT count(*) FROM $1 y WHERE y.k < g) FROM "
         "generate_series(100, 100 + {size}) g WHERE NOT EXISTS (SELECT FROM $1 y WHERE y.k = g)",
         "WITH i AS (INSERT INTO t3 (k) SELECT generate_series(1, {size}) RETURNING k) SELECT "
         "(SELECT count(*) FROM i), (SELECT count(*) FROM t3)",
         "WITH d AS (DELETE FROM t3 x WHERE {where} RETURNING *) INSERT INTO t3 SELECT k + 1, p, "
         "v, "
         "s, -o FROM d",
         "UPDATE $1 x SET v = {value} WHERE {where}{returning}",
         "UPDATE $1 x SET o = -o, s = {word} WHERE {where}{returning}",
         "UPDATE t2 x SET p = {key} WHERE {where}",
         "UPDATE $k x SET k = k + 5000 WHERE k < 5000 AND {where}",
         "UPDATE $1 x SET v = y.v FROM t1 y WHERE y.k = x.p AND {where}",
         "DELETE FROM $1 x WHERE {term}{returning}", "DELETE FROM t1 x WHERE {term} AND {term}",
         "MERGE INTO $k x USING (SELECT k + {0-3} AS k, v FROM t1 WHERE k < 50) y ON x.k = y.k "
         "WHEN "
         "MATCHED AND y.v % 3 = 0 THEN DELETE WHEN MATCHED THEN UPDATE SET v = y.v WHEN NOT "
         "MATCHED "
         "THEN INSERT (k, v) VALUES (y.k, y.v)",
         "DO $$ BEGIN INSERT INTO t3 (k) SELECT generate_series(1, {size}); BEGIN DELETE FROM $1 x "
         "WHERE {term}; INSERT INTO t3 (k, v) SELECT g, 1 / ({1-40} - g) FROM generate_series(1, "
         "20) "
         "g; EXCEPTION WHEN division_by_zero THEN NULL; END; END $$")},
    /* After these, no other transaction can see the table's storage until the commit. */
    {"rewrite", ANY("TRUNCATE t3", "TRUNCATE t2", "TRUNCATE t2, t3",
                    "ALTER TABLE t3 ALTER n TYPE numeric(9, {2-3})",
                    "ALTER TABLE t2 ALTER n TYPE numeric(9, {2-3})")},
    /* A table that its own transaction has created, and that has no triggers, is loaded in bulk. */
    {"load", ANY("INSERT INTO t5 SELECT g, g % 7 FROM generate_series(1, {size}) g",
                 "INSERT INTO t5 SELECT generate_series(1, {256-3000}), {0-9}",
                 "INSERT INTO t5 SELECT k + 1, v FROM t5 WHERE k < {100-3000}",
                 "INSERT INTO t5 SELECT k, count_stable('t5') FROM $1 WHERE k < 20",
                 "DELETE FROM t5 WHERE v = {0-9}")},
    {"new_table", ANY("CREATE TABLE t5 (k int, v int)", "CREATE TABLE t5 AS SELECT k, v FROM $1",
                      "CREATE TABLE t5 (k int, v int); CREATE INDEX ON t5 (v)")},
    {"write", ANY(ORDERED_WRITE "{insert}", ORDERED_WRITE "{single_row}",
                  UNORDERED_WRITE "{change}", UNORDERED_WRITE "{change}")},

    {"query",
     ANY("SELECT * FROM $1 x WHERE {where}",
         "SELECT x, x.tableoid::regclass FROM $1 x WHERE {where}",
         "SELECT lower(min(x.s{text_cast})), lower(max(x.s{text_cast})) FROM $1 x",
         "SELECT min(x.o::oid), max(x.o::oid) FROM $1 x WHERE {where}",
         "SELECT lower(({ordering_cast})::text) FROM $1 x WHERE x.k = (SELECT min(k) FROM $k) AND "
         "{where}",
         "SELECT x.k, x.p FROM $1 x WHERE {where} ORDER BY {ordering_cast}{direction}, 1, 2 LIMIT "
         "{1-6} OFFSET {0-2}",
         "SELECT x.k, y, to_jsonb(y), y IS NULL, coalesce(y.n, 0) FROM $1 x {join} $2 y ON y.k = "
         "x.p "
         "WHERE {where}",
         "SELECT x.k, to_json(y) FROM $1 x LEFT JOIN LATERAL (SELECT sum(n) AS n FROM $2 WHERE p = "
         "x.k) y ON true WHERE {where}",
         "SELECT x.k, count(y) FROM $1 x LEFT JOIN (SELECT p, n FROM $2) y ON y.p = x.k GROUP BY 1",
         "SELECT x.k, y.k FROM $1 x JOIN $2 y ON x.s{text_cast} = y.s{text_cast} AND y.k < 20 "
         "WHERE "
         "x.k < 20",
         "SELECT x.k, y.k FROM $1 x JOIN $2 y ON x.o::oid {op} y.o::oid AND y.k < 9 WHERE x.k < 9",
         "SELECT x.p, count(*), sum({value}) FROM $1 x WHERE {where} GROUP BY 1 HAVING count(*) > "
         "{0-2} ORDER BY 1 LIMIT {1-5}",
         "SELECT x.k, (SELECT y.v FROM $2 y WHERE y.p = x.p ORDER BY y.v DESC LIMIT 1) FROM $1 x",
         "SELECT {cast_counts}", "SELECT {cast_counts}",
         "SELECT (SELECT max(x.o::oid) FROM t1 x), (SELECT min(x.o::oid) FROM t2 x), (SELECT "
         "lower(min(x.s{text_cast})) FROM $1 x)",
         "SELECT count(DISTINCT x) FROM (SELECT p, v FROM $1) x",
         "SET LOCAL ROLE rand_user; {hidden}", "SET LOCAL ROLE rand_user; {hidden}")},
    /* The policy hides the rows for which these conditions would fail. */
    {"leak",
     ANY("100 / (x.v % 5) > {0-60}", "x.a @> ARRAY[{0-2}] AND 100 / (x.v % 5) > {0-60}",
         "(x.a @> ARRAY[{0-2}] OR x.o = {0-2}) AND is_visible(x.v)", "is_visible(x.v)",
         "x.o = {0-2} AND is_visible(x.v)", "x.k IN (SELECT y.k FROM $2 y WHERE is_visible(y.v))")},
    {"hidden", ANY("SELECT x.k, x.v FROM $1 x WHERE {leak}",
                   "SELECT min(x.o), max(x.o) FROM $1 x WHERE {leak}",
                   "SELECT x.k, y.k FROM $2 y LEFT JOIN $1 x ON x.k = y.p AND {leak}",
                   "SELECT x.k FROM $1 x WHERE {where}")},
    {"hidden_write",
     ANY("UPDATE $1 x SET o = o + 1 WHERE {leak}{returning}", "DELETE FROM t3 x WHERE {leak}",
         "UPDATE t3 x SET v = v + {1-5} WHERE {leak}")},
    {"end",
     ANY("COMMIT", "COMMIT", "ROLLBACK", "SAVEPOINT s", "SAVEPOINT s; {write}; ROLLBACK TO s")},
    {NULL},
};

#define FUNCTION(head, body)                                                                       \
    "CREATE FUNCTION " head " LANGUAGE plpgsql SECURITY DEFINER AS $$ " body " $$"
#define IS_ORDERED "current_setting('rand.ordered', true) = 'on'"
#define COUNTS                                                                                     \
    "concat_ws(' ', (SELECT count(*) FROM t1), (SELECT count(*) FROM t2), "                        \
    "(SELECT sum(p) FROM t2), (SELECT count(*) FROM t4))"
#define POLICY(table)                                                                              \
    "ALTER TABLE " table " ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON " table                   \
    " USING (v % 5 <> 0)"

static const char *const schema[] = {
    "DROP TABLE IF EXISTS t1, t2, t3, t4 CASCADE; DROP FUNCTION IF EXISTS word, next_v, "
    "count_stable, is_visible, log_row, log_table, log_statement, change_row; CREATE EXTENSION IF "
    "NOT EXISTS citext; DO $$ BEGIN CREATE ROLE rand_user; EXCEPTION WHEN duplicate_object THEN "
    "NULL; END $$",
    "CREATE FUNCTION word(i int) RETURNS text LANGUAGE sql IMMUTABLE AS $$ SELECT (ARRAY['a', 'B', "
    "'c', 'D', 'Zoe', 'm1'])[i % 7] $$",
    FUNCTION("next_v(t text, OUT n int)",
             "BEGIN EXECUTE 'SELECT coalesce(max(v), 0) + 1 FROM ' || t INTO n; END"),
    FUNCTION("count_stable(t text, OUT n int) STABLE",
             "BEGIN EXECUTE 'SELECT count(*) FROM ' || t INTO n; END"),
    FUNCTION("is_visible(v int) RETURNS bool IMMUTABLE COST 1",
             "BEGIN ASSERT v % 5 <> 0; RETURN v > 2; END"),
    FUNCTION("log_row() RETURNS trigger",
             "BEGIN INSERT INTO t4 VALUES (TG_NAME, TG_TABLE_NAME, TG_OP, concat(OLD, NEW), CASE "
             "WHEN " IS_ORDERED " AND (TG_OP = 'INSERT' OR TG_TABLE_NAME LIKE 't1%') THEN " COUNTS
             " END); RETURN NULL; END"),
    FUNCTION("log_table() RETURNS trigger",
             "BEGIN INSERT INTO t4 SELECT TG_NAME, TG_TABLE_NAME, TG_OP, concat(count(*), ' ', "
             "sum(k)) FROM changed; RETURN NULL; END"),
    FUNCTION("log_statement() RETURNS trigger",
             "BEGIN INSERT INTO t4 VALUES (TG_NAME, TG_TABLE_NAME, TG_OP, TG_WHEN, CASE "
             "WHEN " IS_ORDERED " THEN " COUNTS " END); RETURN NULL; END"),
    /* A trigger that skips a cascade leaves orphans in PostgreSQL, which Cairn refuses. */
    FUNCTION("change_row() RETURNS trigger",
             "BEGIN IF NEW.k % 13 = 0 AND pg_trigger_depth() = 1 THEN RETURN NULL; END IF; NEW.v "
             ":= NEW.v + 1; IF TG_OP = "
             "'INSERT' AND " IS_ORDERED " THEN NEW.v := (SELECT count(*) FROM t1) + (SELECT "
             "count(*) FROM t2) + (SELECT count(*) FROM t3); END IF; RETURN NEW; END"),
    "{t1}",
    "{t2}",
    "{t3}",
    "CREATE TABLE t4 (name text, rel text, op text, detail text, seen text)",
    "INSERT INTO t1 SELECT g, " ROW_OF_G " FROM generate_series(1, {9-30}) g",
    "INSERT INTO t2 SELECT g, " ROW_OF_G " FROM generate_series(1, {6-30}) g",
    "INSERT INTO t3 SELECT g % 20, " ROW_OF_G " FROM generate_series(1, {size}) g",
    "UPDATE t1 SET v = v WHERE k % 4 = 0; UPDATE t2 SET v = v WHERE k % 3 = 0",
    "{foreign_key}",
    POLICY("t1") "; " POLICY("t2") "; " POLICY("t3") "; GRANT ALL ON t1, t2, t3, t4 TO rand_user",
    "{index}",
    "{index}",
    "{index}",
    "{index}",
    "{index}",
    "{trigger}",
    "{trigger}",
    "{trigger}",
    "{trigger}",
    "CREATE TRIGGER {trigger_name} AFTER {event} ON t1 FOR EACH ROW EXECUTE FUNCTION log_row()",
    NULL,
};

static const char *choose(struct rand_gen *g)
{
    unsigned dice = rand_draw(g, 100);
    if (dice < 10 && !g->block)
        return dice < 7 ? "BEGIN; {rewrite}; " ORDERED_WRITE "{insert}" : "BEGIN";
    if (dice < 18 && g->block)
        return "{end}";
    if (dice >= 95)
        return "{new_table}; {load}; {load}; {load}; INSERT INTO t4 (detail) SELECT "
               "concat_ws(' ', count(*), sum(k), sum(v)) FROM t5; DROP TABLE t5";
    if (dice < 22 && !g->block)
        return UNORDERED_WRITE "SET LOCAL ROLE rand_user; {hidden_write}";
    return dice < 60 || g->block ? "{write}" : NULL;
}

const struct rand_grammar rand_features = {"--features", rules, schema, choose};
