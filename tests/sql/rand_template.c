/* rand_template.c: random schemas of user-defined objects, in a database that is copied again and
 * again with CREATE DATABASE ... TEMPLATE.
 *
 * A copy gives every object a new OID, and its template is dropped. The statements use the objects
 * in all the places that store an OID: values, defaults, constraints, indexes, views, routines,
 * casts and dependencies.
 */
#include "tests/sql/rand_grammar.h"

#define FUNCTION(name, type, body)                                                                 \
    "CREATE FUNCTION " name "(i int) RETURNS " type " LANGUAGE sql IMMUTABLE AS $$ SELECT (" body  \
    ")::" type " $$"
#define RANGE(name, letter)                                                                        \
    FUNCTION(name "_bound", "{subtype#" letter "}", "{bound#" letter "}")                          \
    "; CREATE TYPE " name " AS RANGE (subtype = {subtype#" letter "})"
#define COLUMNS "(k int PRIMARY KEY, x {type#c} DEFAULT x_of({0-9}), y {type#d}, r span)"
#define ROW_OF_G "g, x_of(g % {3-9}), y_of(nullif(g % {3-9}, 2)), span_of(g % {3-9})"

/* NOLINTBEGIN(bugprone-suspicious-missing-comma): long statements span several literals. */
static const struct rand_rule rules[] = {
    /* The subtypes of ranges, and for each an expression that grows with i. */
    {"subtype", ANY("int", "int8", "numeric", "float8", "date", "timestamp", "time", "text",
                    "interval", "int2")},
    {"bound",
     ANY("i", "i * 10000000000", "i * 0.25", "i * 0.5", "date '2024-01-01' + i",
         "timestamp '2024-01-01' + i * interval '5 hours'",
         "time '01:00' + i * interval '7 minutes'", "chr(97 + i)", "i * interval '1 hour'", "i")},
    /* The types of columns, and for each its value for i. */
    {"type", ANY("mood", "mood[]", "span", "period", "period[]", "span_multirange", "small",
                 "other.full_span", "pair", "pair[]", "other.nest")},
    {"value",
     ANY("mood_of(i)", "ARRAY[mood_of(i), mood_of(i + 1)]", "span_of(i)", "period_of(i)",
         "ARRAY[period_of(i), NULL]", "span_multirange(span_of(i), span_of(i + 5))", "i",
         "span_of(i)", "pair_of(i)", "ARRAY[pair_of(i)]", "ROW(pair_of(i), ARRAY[i::small])")},
    {"op", ANY("=", "=", "<", ">=", "<>")},
    {"where", ANY("x {op} x_of({0-9})", "y {op} y_of({0-9})", "r && span_of({0-9})",
                  "k % {2-5} = 0", "r @> span_bound({0-9})", "mood_of(k)::int = {1-3}",
                  "x IN (SELECT x FROM $2 WHERE k < 4)")},
    {"write",
     ANY("INSERT INTO $1 SELECT " ROW_OF_G
         " FROM generate_series(1, {5-40}) g ON CONFLICT DO NOTHING",
         "INSERT INTO $1 (k) VALUES ({41-999}) RETURNING *",
         "UPDATE $1 SET x = x_of({0-9}), r = r * span_of({0-9}) WHERE {where}",
         "UPDATE $1 SET y = y::text::{type#d}, r = r::text::span WHERE {where} RETURNING *",
         "DELETE FROM $1 WHERE {where} AND k > {3-20}", "REFRESH MATERIALIZED VIEW other.stored",
         "SELECT nextval('other.counter') > 0, {0-150}::small")},
    {"ddl",
     ANY("CREATE INDEX ON $1 (x)", "CREATE INDEX ON $1 (y, k)", "CREATE INDEX ON $1 (r)",
         "CREATE INDEX ON $1 (lower(r)) WHERE x <> x_of({0-9})", "ANALYZE $1",
         "ALTER TYPE mood ADD VALUE IF NOT EXISTS 'm{1-9}' BEFORE 'happy'",
         "ALTER TABLE $1 ADD CHECK (x <> x_of({10-12}) OR k < {500-999})",
         "CREATE TYPE range{1-999} AS RANGE (subtype = {subtype})",
         "CREATE TRIGGER log{1-999} AFTER UPDATE ON $1 FOR EACH ROW WHEN (NEW.x <> x_of({0-9})) "
         "EXECUTE FUNCTION log_row()")},
    {"dropped", ANY("TYPE mood", "TYPE span", "TYPE period", "DOMAIN small", "TYPE pair",
                    "FUNCTION mood_number")},
    {"query",
     ANY("SELECT * FROM $1 WHERE {where}", "SELECT to_jsonb(t) FROM $1 t WHERE {where}",
         "SELECT k, lower(r), upper(r), pg_typeof(lower(r))::text, pg_typeof(x)::text FROM $1",
         "SELECT k FROM $1 ORDER BY x, y DESC, r, k LIMIT {1-9}",
         "SELECT y, count(*), range_agg(r) FROM $1 GROUP BY y",
         "SELECT a.k, b.k FROM $1 a JOIN $2 b ON a.x = b.x AND a.r && b.r WHERE a.k < 6",
         "SELECT * FROM shown", "SELECT * FROM other.stored", "SELECT enum_range(NULL::mood)",
         "SELECT x_of({0-9}), y_of({0-9}), pair_of({0-9}), period_of({0-9})",
         "SELECT rngtypid::regtype::text, rngsubtype::regtype::text, rngmultitypid::regtype::text "
         "FROM pg_range WHERE rngtypid > 16000",
         "SELECT attname, format_type(atttypid, atttypmod) FROM pg_attribute WHERE attrelid = "
         "'$1'::regclass AND attnum > 0 AND NOT attisdropped")},
    {"partitions",
     ANY("HASH (k); CREATE TABLE t3_a PARTITION OF t3 FOR VALUES WITH (MODULUS 1, REMAINDER 0)",
         "RANGE (k); CREATE TABLE t3_a PARTITION OF t3 FOR VALUES FROM (0) TO ({2-20}); CREATE "
         "TABLE other.t3_b PARTITION OF t3 DEFAULT")},
    {NULL},
};
/* NOLINTEND(bugprone-suspicious-missing-comma) */

static const char *const schema[] = {
    "\\new_database",
    "CREATE SCHEMA other; CREATE SEQUENCE other.counter; CREATE TYPE mood AS ENUM ('sad', 'ok', "
    "'happy'); CREATE DOMAIN small AS int CHECK (VALUE < 100)",
    RANGE("span", "a"),
    RANGE("period", "b"),
    "CREATE TYPE pair AS (m mood, p period); CREATE TYPE other.nest AS (p pair, a small[])",
    "CREATE DOMAIN other.full_span AS span CHECK (NOT isempty(VALUE))",
    FUNCTION("mood_of", "mood", "(ARRAY['sad', 'ok', 'happy'])[i % 3 + 1]"),
    FUNCTION("span_of", "span", "span(span_bound(i), span_bound(i + {1-3}))"),
    FUNCTION("period_of", "period", "period(period_bound(i), period_bound(i + {1-3}), '[]')"),
    FUNCTION("pair_of", "pair", "ROW(mood_of(i), period_of(i))"),
    FUNCTION("x_of", "{type#c}", "{value#c}"),
    FUNCTION("y_of", "{type#d}", "{value#d}"),
    "CREATE FUNCTION mood_number(m mood) RETURNS int IMMUTABLE RETURN CASE m WHEN 'sad' THEN 1 "
    "WHEN 'ok' THEN 2 ELSE 3 END; CREATE CAST (mood AS int) WITH FUNCTION mood_number(mood)",
    "CREATE TABLE t1 " COLUMNS,
    "CREATE TABLE t2 " COLUMNS " WITH (tablets = 2)",
    "CREATE TABLE t3 " COLUMNS " PARTITION BY {partitions}",
    "CREATE TABLE t4 (source regclass, x {type#c}, detail text)",
    "CREATE FUNCTION log_row() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO t4 VALUES "
    "(TG_RELID, NEW.x, OLD::text); RETURN NULL; END $$",
    "INSERT INTO $1 SELECT " ROW_OF_G " FROM generate_series(1, {5-30}) g",
    "INSERT INTO $1 SELECT " ROW_OF_G " FROM generate_series(31, {35-50}) g",
    "CREATE VIEW shown AS SELECT k, x, r, 'ok'::mood AS m FROM $1 WHERE {where}",
    "CREATE MATERIALIZED VIEW other.stored AS SELECT y, r FROM $1 WHERE {where}",
    NULL,
};

static const char *choose(struct rand_gen *g)
{
    unsigned dice = rand_draw(g, 100);
    if (g->block)
        return dice < 50 ? "ROLLBACK" : NULL;
    if (dice < 8)
        return "\\copy_database";
    /* Cairn rewrites a table when a composite type loses an attribute, which would evaluate the
     * predicates of its indexes after the objects that x_of uses are gone. */
    if (dice < 11)
        return "BEGIN; DROP FUNCTION x_of CASCADE; DROP {dropped} CASCADE";
    if (dice < 25)
        return "{ddl}";
    return dice < 50 ? "{write}" : NULL;
}

const struct rand_grammar rand_templates = {"--templates", rules, schema, choose};
