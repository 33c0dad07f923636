/* rand_subquery.c: random statements that show when and how often their subqueries run.
 *
 * A trap is a subquery that fails or leaves a trace. It stands where PostgreSQL never evaluates it,
 * whatever the plan. A counted subquery calls tick(), and stands where the number of its runs does
 * not depend on the plan. The view t4 shows the traces, and is compared after every statement.
 */
#include "tests/sql/rand_grammar.h"

#define COLUMNS "(k int PRIMARY KEY, v int, w int)"
#define TABLETS " WITH (tablets = {2-6})"
#define FILL(table)                                                                                \
    "INSERT INTO " table " SELECT g, g * {1-9} % 40, g % {5-9} FROM generate_series(1, {60-300}) " \
    "g"
#define SCATTER(table) "UPDATE " table " SET v = (v + {1-9}) % 40 WHERE k % {3-11} = {0-2}"
#define FUNCTION(head, body) "CREATE OR REPLACE FUNCTION " head " LANGUAGE plpgsql AS '" body "'"

/* NOLINTBEGIN(bugprone-suspicious-missing-comma): long statements span several literals. */
static const struct rand_rule rules[] = {
    /* A volatile routine here would keep all subqueries of the statement out of fragments. */
    {"with", ANY("WITH numbered AS (SELECT nextval('unused')::int AS n), "
                 "broken AS MATERIALIZED (SELECT 1 / (k - k) AS n FROM $2)")},
    {"failure",
     ANY("(SELECT k FROM $2)", "(SELECT 1 / min(k - k) FROM $2)", "(SELECT max(n) FROM broken)",
         "(SELECT min(-k)::positive FROM $2)", "(SELECT fail(max(k)) FROM $2)")},
    {"trap", ANY("{failure}", "{failure}", "(SELECT n FROM numbered)", "(SELECT tick(0))",
                 "cardinality(ARRAY(SELECT {trap} FROM $2))",
                 "(EXISTS (SELECT FROM $2 WHERE w < {trap}))::int")},
    /* These call no routine themselves, so the operator that has them can run on other nodes. */
    {"remote_trap", ANY("(SELECT n FROM numbered)", "(SELECT min(-k)::positive FROM $2)")},
    {"plain", ANY("(SELECT max(w) FROM $2)", "(SELECT v FROM $2 WHERE k = {1-50})",
                  "(SELECT count(*)::int FROM $2 x WHERE v < {plain})",
                  "(ARRAY(SELECT w FROM $2 ORDER BY k))[x.k]")},
    {"counted", ANY("(SELECT tick({1-9}))", "(SELECT tick(max(w)) FROM $2)",
                    "(SELECT n FROM tick({1-9}) n)", "(ARRAY(SELECT tick({1-9})))[1]")},
    {"never", ANY("x.k < 0", "x.v > 99", "md5(x.k::text) = ''", "x.w IS NULL")},
    {"sometimes", ANY("x.k = {1-50}", "x.w = {0-4}", "x.v > {0-60}")},
    {"value", ANY("CASE WHEN {never} THEN {trap} ELSE x.v END", "coalesce(x.w, {trap})",
                  "CASE WHEN NOT {never} THEN {value} ELSE {trap} END",
                  "({never} AND x.v < {trap})::int", "(NOT {never} OR x.v IN (SELECT {trap}))::int",
                  "CASE WHEN {sometimes} THEN {plain} ELSE {value} END", "x.v + {plain}")},
    {"output", ANY("{value}", "{value}", "{value}", "{value} + {counted}",
                   "CASE WHEN {sometimes} THEN {counted} ELSE {value} END")},
    {"from", ANY("$1 x", "$1 x", "$1 x JOIN $2 y ON y.k = x.k", "$1 x JOIN $2 y ON y.v = x.v",
                 "$1 x LEFT JOIN $2 y ON y.k = x.v")},
    {"dead_branch",
     ANY("SELECT sum({output}) FROM {from}", "SELECT x.k, {output} FROM $1 x",
         "SELECT x.w, sum({output}), max({value}) FROM {from} GROUP BY 1",
         "SELECT count(*), sum(x.k) FROM {from} WHERE {value} < {1-30}",
         "SELECT x.k FROM $1 x WHERE {value} < {1-30} ORDER BY x.k LIMIT {1-9}",
         "SELECT sum({trap}) FILTER (WHERE {never}), count(*) FROM {from}",
         "SELECT sum(coalesce(v, n)) FROM (SELECT v, {failure} AS n FROM $1) q",
         "SELECT sum(length(k || (SELECT repeat('x', {1-3} * 10000 * {0-9}))) + {value}) FROM $1 x "
         "WHERE w = 0",
         "SELECT max(x.v + {trap}) FROM {from} WHERE {never}",
         "SELECT sum(CASE WHEN {sometimes} THEN {failure} END) FROM {from}",
         "SELECT k, (SELECT sum(y.v + (SELECT tick(x.k))) FROM $2 y) FROM $1 x WHERE k < 4",
         "UPDATE $1 x SET v = ({output}) % 40 WHERE k % 9 = {0-8}")},

    {"false",
     ANY("EXISTS (SELECT FROM $2 WHERE v < 0)", "NOT EXISTS (SELECT FROM $2)", "same({1-9}) = 0",
         "(SELECT min(k) FROM $2) < 0", "{counted} < 0", "-1 IN (SELECT v FROM $2)",
         "same({1-9}) > ALL (SELECT k FROM $2)", "(SELECT v > 0 FROM $2 WHERE k = 0)")},
    {"row_trap", ANY("1 / (x.k - x.k)", "tick(x.k)", "fail(x.k)", "x.v + {trap}")},
    {"one_time",
     ANY("SELECT count(*) FROM {from} WHERE {row_trap} > 0 AND {false}",
         "SELECT count(*) FROM {from} WHERE {false} AND tick(0) = 0",
         "SELECT sum(x.v) FROM {from} WHERE ({false}) IS NOT TRUE",
         "SELECT count(*) FROM $1 x JOIN $2 y ON y.v = x.v AND {false} WHERE {row_trap} > 0",
         "SELECT count(*) FROM $2 y JOIN (SELECT {row_trap} AS n FROM $1 x LIMIT 5) q ON n = y.v "
         "WHERE {false}",
         "SELECT count(n) FROM $2 y LEFT JOIN (SELECT k AS n FROM $1 x WHERE {row_trap} > 0 AND "
         "{false}) q ON n = y.v",
         "SELECT count(*) FROM $1 x WHERE {row_trap} > 0 AND v IN (SELECT w FROM $2) AND {false}",
         "SELECT count(n) FROM (SELECT * FROM $2 WHERE {false}) y LEFT JOIN (SELECT {row_trap} AS "
         "n FROM $1 x OFFSET 0) q ON n = y.v JOIN $1 z ON z.k = y.w",
         "SELECT min(k) FROM $1 x WHERE {row_trap} > 0 AND {false}",
         "SELECT min(k), max(k) FROM $1 WHERE same({0-1}) = 0",
         "SELECT x.k FROM {from} WHERE {row_trap} > 0 AND {false} ORDER BY x.k LIMIT 3",
         "SELECT w, sum({row_trap}) FROM $1 x GROUP BY w HAVING (SELECT min(k) FROM $2) < 0",
         "DELETE FROM $1 x WHERE {row_trap} > 0 AND {false}")},

    {"previous",
     ANY("(SELECT max(n) FROM w)", "(SELECT tick(min(n)) FROM w)",
         "(ARRAY(SELECT n FROM w ORDER BY n))[1]", "(EXISTS (SELECT FROM w WHERE n = {1-4}))::int",
         "({1-4} IN (SELECT n FROM w))::int", "(SELECT v FROM $1 WHERE k = {previous})",
         "(SELECT sum(v)::int FROM $1 WHERE v > {previous})",
         "(SELECT sum(v)::int FROM $1 WHERE k IN (SELECT n FROM w))",
         "(SELECT count(*)::int FROM $1 WHERE v > ALL (SELECT n FROM w))",
         "(SELECT count(*)::int FROM generate_series(1, {previous} % 9))",
         "(SELECT t FROM tick({previous}) t)",
         "(WITH u AS MATERIALIZED (SELECT {previous} AS n) "
         "SELECT (SELECT n FROM u))",
         "{previous} + {counted}")},
    {"step", ANY("SELECT n + 1, {previous} FROM w WHERE n < {3-6}",
                 "SELECT n + 1, m FROM w WHERE n < 6 AND {previous} <> {1-4}",
                 "SELECT n + 1, {previous} + v FROM w JOIN $2 ON k = n WHERE n < 5")},
    {"recursion",
     ANY("WITH RECURSIVE r (n, m) AS (SELECT k, 0 FROM $1 WHERE k <= {1-2} UNION ALL (WITH w AS "
         "(SELECT * FROM r) {step})) SELECT * FROM r",
         "SELECT o, (WITH RECURSIVE r (n, m) AS (SELECT o, 0 UNION (WITH w AS (SELECT * FROM r) "
         "{step})) SELECT sum(n * m) FROM r) FROM generate_series(1, 3) o")},

    {"claimed", ANY("x.k = {counted}", "x.k IN (SELECT tick(g) FROM generate_series(1, {1-4}) g)",
                    "x.k <= {counted}", "x.k + 0 = {counted}", "x.k = ANY (ARRAY(SELECT tick(2)))",
                    "x.k = {1-9} AND {counted} > 0",
                    "x.k IN (SELECT k FROM $1 ORDER BY k LIMIT {1-3} FOR UPDATE)")},
    {"claim", ANY("UPDATE $1 x SET v = (v + {counted}) % 40 WHERE {claimed} RETURNING *",
                  "SELECT * FROM $1 x WHERE {claimed} FOR UPDATE",
                  "UPDATE $1 x SET v = g FROM generate_series(1, 9) g WHERE k = g AND {claimed}")},
    {"statement",
     ANY("{with} SELECT sum(CASE WHEN {never} THEN {remote_trap} ELSE x.v END) FROM {from}",
         "{with} {dead_branch}", "{with} {dead_branch}", "{with} {dead_branch}",
         "{with} {one_time}", "{with} {one_time}", "{recursion}", "{recursion}",
         "\\schedule\na> BEGIN; UPDATE $1 SET v = (v + 1) % 40 WHERE k < 10\n"
         "b& {claim}\na> COMMIT\nb<")},
    {NULL},
};

static const char *const schema[] = {
    "DROP TABLE IF EXISTS t1, t2, t3, ticks CASCADE; DROP SEQUENCE IF EXISTS unused; "
    "DROP DOMAIN IF EXISTS positive",
    "CREATE TABLE ticks (n int); CREATE SEQUENCE unused; "
    "CREATE DOMAIN positive AS int CHECK (VALUE > 0); "
    "CREATE VIEW t4 AS SELECT count(*), sum(n), (SELECT is_called FROM unused) FROM ticks",
    FUNCTION("tick(n int) RETURNS int", "BEGIN INSERT INTO ticks VALUES (n); RETURN n; END"),
    FUNCTION("same(n int) RETURNS int STABLE", "BEGIN RETURN n; END"),
    FUNCTION("fail(n int) RETURNS int STABLE", "BEGIN RAISE ''a trap has run''; END"),
    "CREATE TABLE t1 " COLUMNS TABLETS,
    "CREATE TABLE t2 " COLUMNS TABLETS,
    "CREATE TABLE t3 " COLUMNS " PARTITION BY RANGE (k); CREATE TABLE t3_a PARTITION OF t3 FOR "
    "VALUES FROM (0) TO ({3-50}); CREATE TABLE t3_b PARTITION OF t3 DEFAULT",
    FILL("t1") "; " FILL("t2") "; " FILL("t3"),
    SCATTER("t1") "; " SCATTER("t2") "; " SCATTER("t3"),
    "ANALYZE t1, t2, t3",
    NULL,
};
/* NOLINTEND(bugprone-suspicious-missing-comma) */

static const char *choose(struct rand_gen *g)
{
    return "{statement}";
}

const struct rand_grammar rand_subqueries = {"--subqueries", rules, schema, choose};
