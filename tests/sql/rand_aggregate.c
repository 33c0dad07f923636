/* rand_aggregate.c: random aggregates over one-to-many joins, for planner/opt/eager_aggregation.h.
 *
 * The inputs are always named a, b, c and d. The column r refers to the key k of any table. It is
 * skewed, and sometimes NULL or without a partner.
 */
#include "tests/sql/rand_grammar.h"

#define COLUMNS                                                                                    \
    "(k int PRIMARY KEY, r int, v int, s smallint, w bigint, n numeric(7, 2), u numeric, "         \
    "t varchar(9), f float8)"
#define FILL(table)                                                                                \
    "INSERT INTO " table " SELECT g, nullif(g * g * {1-9} % 23 * (g % {2-4}) / 2, {1-6}), "        \
    "nullif(g * {1-9} % 7, {0-6}), nullif(g % 5 - 2, {0-2}), g % {4-9}, "                          \
    "nullif(g % 6, 1) * 1.25, round(g % 4 / 2.0, 1 + g % 3), nullif('x' || g % {3-5}, 'x1'), "     \
    "g % 3 FROM generate_series(1, {8-30}) g"

/* NOLINTBEGIN(bugprone-suspicious-missing-comma): long statements span several literals. */
static const struct rand_rule rules[] = {
    {"table", ANY("t1", "t2", "t1", "t2", "t3", "t4")},
    {"input", ANY("{table}", "{table}", "{table}", "{table}", "{table}", "{table}", "{derived}")},
    {"derived",
     ANY("(SELECT * FROM {table} WHERE v < {0-6})",
         "(SELECT * FROM {table} ORDER BY k LIMIT {0-20})",
         "(SELECT * FROM t1 UNION ALL SELECT * FROM t2 WHERE k < 9)",
         "(SELECT k, r, coalesce(v, 3) v, 1::smallint s, w, n, u, t, f FROM {table})",
         "(SELECT x.k, y.r, x.v, y.s, x.w, y.n, x.u, y.t, x.f FROM t1 x {kind} JOIN t2 y ON y.r = "
         "x.k)",
         "(SELECT r k, min(v) r, v, min(s) s, count(*) w, sum(n) n, sum(u) u, min(t) t, min(f) f "
         "FROM {table} x GROUP BY x.r, x.v)")},
    {"policy", ANY("k % 3 <> 0", "v IN (SELECT v FROM t1 WHERE k < 6)")},
    {"x", ANY("a", "b", "c", "d")},
    {"ab", ANY("a", "a", "b")},
    {"abc", ANY("a", "a", "b", "c")},
    {"key", ANY("k", "k", "r", "r", "r", "v", "w")},
    {"join", ANY("JOIN", "JOIN", "LEFT JOIN", "LEFT JOIN")},
    {"kind", ANY("INNER", "LEFT", "LEFT", "RIGHT", "FULL")},
    {"more_b", ANY("", "", "", "", "", " AND b.v < {2-6}", " AND a.v <> {0-6}", " AND b.t = a.t",
                   " AND b.v <= a.v")},
    {"more_c", ANY("", "", "", "", "", " AND c.v < {2-6}", " AND {ab}.v IS NULL",
                   " AND c.v = {ab}.v", " AND c.u = {ab}.u", " AND (c.v = 1 OR {ab}.s = 1)")},
    {"more_d", ANY("", "", "", "", "", " AND d.s > 0", " AND d.r = {abc}.r", " AND d.n > {abc}.n",
                   " AND d.v = coalesce({abc}.v, 1)")},
    {"a_b", ANY("{input} a {join} {input} b ON b.r = a.{key}{more_b}",
                "{input} a {join} {input} b ON b.{key} = a.{key}{more_b}",
                "{input} a {kind} JOIN {input} b ON b.r = a.{key}")},
    {"from",
     ANY("{a_b} {join} {input} c ON c.{key} = {ab}.{key}{more_c} "
         "{join} {input} d ON d.{key} = {abc}.{key}{more_d}",
         "{a_b} {join} {input} c ON c.r = {ab}.{key}{more_c} {join} {input} d ON d.r = {abc}.k",
         "{table} a {join} {input} b ON b.r = a.k {join} {table} c ON c.r = {ab}.k "
         "{join} {table} d ON d.r = {abc}.k",
         "{input} a JOIN {input} b ON b.r = a.{key} JOIN {input} c ON c.r = b.r "
         "JOIN {input} d ON d.{key} = {abc}.r",
         "{a_b} {join} ({input} c {join} {input} d ON d.r = c.{key}) ON c.r = {ab}.{key}{more_c}",
         "{a_b} {join} {input} c ON c.r = {ab}.k {join} {input} d ON d.k < 3")},
    {"test", ANY("{x}.v > {0-5}", "{x}.k IS NULL", "{x}.t = 'x{0-2}'", "{x}.v < {x}.v",
                 "{x}.v IS DISTINCT FROM {0-6}", "({x}.s = 1 OR {x}.v = 2)", "{x}.f > 0")},
    {"condition",
     ANY("{test}", "{test}", "{x}.r = {x}.r", "{x}.r IN (SELECT {key} FROM {input} e)",
         "{not} EXISTS (SELECT FROM {input} e WHERE e.r = {x}.k AND e.v <> {x}.v)",
         "{x}.v NOT IN (SELECT k FROM t1 WHERE k < 3)", "(SELECT max(v) FROM t2) > {4-7}",
         "{x}.v < (SELECT count(*) FROM t1 e WHERE e.r = {x}.k)")},
    {"not", ANY("", "NOT")},
    {"where", ANY("", "", "", "WHERE {condition}", "WHERE {condition} AND {condition}")},
    {"number", ANY("{x}.v", "{x}.v", "{x}.s", "{x}.w", "{x}.n", "{x}.u", "{1-3}",
                   "coalesce({x}.v, 7)", "{x}.n * {x}.n", "{x}.v + {x}.s", "2147483647 - {x}.v",
                   "CASE WHEN {test} THEN {x}.v ELSE {0-1} END", "CASE WHEN {test} THEN {x}.n END",
                   "CASE WHEN {test} THEN b.w WHEN {test} THEN NULL ELSE coalesce(b.v, 2) END",
                   "CASE WHEN {test} THEN 1 ELSE 0 END")},
    {"ordered", ANY("{x}.v", "{x}.n", "{x}.t", "coalesce({x}.s, 9)", "{x}.v - {x}.k",
                    "CASE WHEN {test} THEN {x}.w ELSE 4 END")},
    {"filter", ANY("", "", "", " FILTER (WHERE {test})")},
    {"distinct",
     ANY("count(DISTINCT {x}.k){filter}", "count(DISTINCT {x}.k)", "count(DISTINCT {x}.{key})",
         "count(DISTINCT {x}.t){filter}", "count(DISTINCT {x}.u)",
         "array_agg(DISTINCT {ordered}){filter}", "string_agg(DISTINCT {x}.u::text, ','){filter}",
         "jsonb_agg(DISTINCT {x}.f){filter}")},
    {"extreme", ANY("min({ordered}){filter}", "max({ordered}){filter}", "bool_or({test})",
                    "(max({x}.u){filter})::float8", "min({x}.f)", "bit_or({x}.v){filter}")},
    {"call",
     ANY("count(*)", "count(*){filter}", "count({number}){filter}", "sum({number}){filter}",
         "sum({number}){filter}", "avg({number}){filter}", "{extreme}", "{distinct}",
         "sum(DISTINCT {x}.v)", "avg(DISTINCT {x}.n)", "sum(60 / b.v) FILTER (WHERE b.v <> 0)")},
    {"calls", ANY("{call}", "{call}, {call}", "{call}, {call}, {call}, {call}", "{extreme}",
                  "{distinct}, {distinct}", "count(DISTINCT b.k), count(DISTINCT c.k), {call}")},
    {"column", ANY("a.k", "a.k", "a.v", "{x}.{key}", "{x}.t", "{x}.n", "{x}.v % 2", "{x}.f")},
    {"page", ANY("ORDER BY 1 LIMIT {1-5}", "ORDER BY 1 DESC LIMIT {1-3} OFFSET {0-2}")},
    {"select",
     ANY("SELECT {calls} FROM {from} {where}", "SELECT {calls} FROM {from} {where}",
         "SELECT {column}, {calls} FROM {from} {where} GROUP BY 1",
         "SELECT {column}, {calls} FROM {from} {where} GROUP BY 1",
         "SELECT {column}, {column}, {calls} FROM {from} {where} GROUP BY 1, 2 HAVING count(*) > 1",
         "SELECT a.k, {calls} FROM {from} {where} GROUP BY 1 ORDER BY 1 LIMIT {1-9}",
         "SELECT a.{key}, {calls} FROM {from} {where} GROUP BY 1 HAVING count(*) > {0-9} {page}",
         "SELECT r, sum(v) FROM t2 GROUP BY 1 HAVING sum(v) > {0-9} {page}",
         "SELECT DISTINCT a.k, {column}, scale({x}.u) FROM {from} {where} ORDER BY 1, 2, 3 LIMIT "
         "{1-9}",
         "SELECT DISTINCT ON (a.k) a.k, {column} FROM {from} {where} ORDER BY 1, 2 LIMIT {1-9}",
         "SELECT a.k, c.v, {calls} FROM {from} {where} GROUP BY ROLLUP (a.k, c.v)",
         "SELECT DISTINCT {x}.{key}, {x}.t FROM {from} {where}",
         "SELECT {x}.r FROM {from} {where} EXCEPT SELECT k FROM t1 WHERE v = 1",
         /* Only the rows that a join keeps may divide by zero or overflow. */
         "SELECT sum(60 / b.v), sum(c.w) FROM t1 a JOIN t2 b ON b.v = a.k JOIN t3 c ON c.r = a.k",
         "SELECT sum(b.w * 1000000000000000000), count(*) FROM {from}")},
    {"query", ANY("{select}", "SET LOCAL ROLE rand_user; {select}")},
    {NULL},
};

static const char *const schema[] = {
    "DROP TABLE IF EXISTS t1, t2, t3, t4",
    "DO 'BEGIN CREATE ROLE rand_user; EXCEPTION WHEN duplicate_object THEN NULL; END'",
    "CREATE TABLE t1 " COLUMNS " WITH (tablets = {1-4})",
    "CREATE TABLE t2 " COLUMNS " WITH (tablets = {1-4}); CREATE INDEX ON t2 (r)",
    "CREATE TABLE t3 " COLUMNS " PARTITION BY RANGE (k); CREATE TABLE t3_a PARTITION OF t3 FOR "
    "VALUES FROM (0) TO ({3-15}); CREATE TABLE t3_b PARTITION OF t3 DEFAULT",
    "CREATE TABLE t4 " COLUMNS "; ALTER TABLE t4 ENABLE ROW LEVEL SECURITY",
    "CREATE POLICY visible ON t4 USING ({policy})",
    FILL("t1") "; " FILL("t2") "; " FILL("t3") "; " FILL("t4"),
    "ANALYZE t1, t2, t3, t4",
    "GRANT SELECT ON t1, t2, t3, t4 TO rand_user",
    NULL,
};
/* NOLINTEND(bugprone-suspicious-missing-comma) */

static const char *choose(struct rand_gen *g)
{
    return NULL;
}

const struct rand_grammar rand_aggregates = {"--aggregates", rules, schema, choose};
