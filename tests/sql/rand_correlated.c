/* rand_correlated.c: random correlated subqueries for many outer rows, and joins of a few rows with
 * grouped subqueries.
 *
 * The keys repeat, are NULL, have no partner, or have far more rows than the others. Expressions
 * that fail do so only for rows that PostgreSQL evaluates under every plan, or under none.
 */
#include "tests/sql/rand_grammar.h"

#define COLUMNS "(k int PRIMARY KEY, p int, b bigint, v int, n numeric, s varchar(40))"
#define TABLETS " WITH (tablets = {1-4})"
#define FILL(table)                                                                                \
    "INSERT INTO " table                                                                           \
    " SELECT g, CASE WHEN g % {7-11} = 0 THEN NULL WHEN g % {5-9} = 1 THEN 3 "                     \
    "ELSE g * {1-9} % {20-90} END, g % {30-60}, nullif(g * {1-9} % 23, 5), "                       \
    "round(g % 17 / 2.0, g % 3), nullif(repeat('text ', g % 4) || g % {9-40}, '4') "               \
    "FROM generate_series(1, {60-250}) g"

/* NOLINTBEGIN(bugprone-suspicious-missing-comma): long statements span several literals. */
static const struct rand_rule rules[] = {
    {"key", ANY("y.p = x.k", "y.p = x.k", "y.p = x.p", "y.b = x.k", "y.p = x.b", "y.s = x.s",
                "y.n = x.n", "y.p = x.k + 1", "y.p = x.p AND y.b = x.b", "y.k = x.v")},
    {"rest", ANY("", "", "", " AND y.v >= x.v", " AND y.k <> x.k", " AND y.v < {3-20}",
                 " AND x.v > {3-20}", " AND (y.v IS NULL OR y.s > x.s)", " AND y.v + x.k < {9-99}",
                 " AND y.v > {0-9} AND x.b < {9-50}",
                 " AND y.b > current_setting('extra_float_digits')::int")},
    {"inner", ANY("$2 y", "$2 y", "$2 y", "$2 y JOIN $k z ON z.k = y.v",
                  "$2 y LEFT JOIN $k z ON z.k = y.b AND z.v > 5")},
    {"rows", ANY("FROM {inner} WHERE {key}{rest}")},
    {"number", ANY("count(*)", "count(y.v)", "sum(y.v * 5)", "sum(y.v + x.v)", "min(y.v)",
                   "count(DISTINCT y.v)", "count(*) FILTER (WHERE y.v > x.v)", "max(y.k) - x.k",
                   "coalesce(sum(y.b), -1)", "count(*) + count(y.s) + x.k", "regr_count(y.v, y.k)",
                   "sum(coalesce(y.v, 7))", "sum(100 / (y.v - 5))")},
    {"call", ANY("{number}", "{number}", "{number}", "avg(y.n)", "sum(y.n * x.n)", "max(y.s)",
                 "string_agg(y.s, x.s ORDER BY y.k)", "array_agg(y.v ORDER BY y.k DESC)",
                 "bool_or(y.v > x.v)", "jsonb_agg(y.s ORDER BY y.k)",
                 "percentile_disc(0.5) WITHIN GROUP (ORDER BY y.v)")},
    {"value",
     ANY("y.k", "y.v", "y.s", "y.n", "y.v - x.v", "y.s || x.s", "x.k", "coalesce(y.v, 0)")},
    {"order",
     ANY("y.k", "y.v, y.k", "y.v DESC, y.k", "y.s NULLS FIRST, y.k DESC", "abs(y.v - x.v), y.k")},
    {"limit", ANY("LIMIT 1", "LIMIT 1", "LIMIT {0-4}", "LIMIT {1-3} OFFSET {0-2}", "OFFSET 1",
                  "LIMIT x.k % 3", "LIMIT NULL")},
    {"having",
     ANY("", "", "", " HAVING count(*) > 1", " HAVING count(*) < x.v", " HAVING x.v > 9")},
    {"scalar",
     ANY("(SELECT {call} {rows}{having})", "(SELECT {call} {rows}{having})",
         "(SELECT {value} {rows} ORDER BY {order} LIMIT 1 OFFSET {0-1})",
         "ARRAY(SELECT {value} {rows} ORDER BY {order} {limit})", "EXISTS (SELECT {rows})",
         "EXISTS (SELECT {rows} GROUP BY y.v % 2 HAVING count(*) > 1)",
         "(SELECT count(*) || ' ' || max(c) FROM (SELECT {value} AS c {rows} ORDER BY {order} "
         "{limit}) q)",
         "(SELECT max(c) FROM (SELECT {number} AS c {rows} GROUP BY y.v % 3) q)",
         "(SELECT y.v FROM $2 y WHERE y.k + 0 = x.p)",
         "CASE WHEN x.k % {2-5} = 0 THEN (SELECT {call} {rows}) END",
         "CASE WHEN x.k <> 30 THEN (SELECT sum(9 / (y.p - 30)) FROM $2 y WHERE y.p = x.k) END")},
    {"lateral", ANY("SELECT {value} AS c, y.k {rows} ORDER BY {order} {limit}",
                    "SELECT {value} AS c, y.k {rows} ORDER BY {order} {limit}",
                    "SELECT {call} AS c, count(*) AS k {rows}{having}",
                    "SELECT {call} AS c, y.v % 3 AS k {rows} GROUP BY 2{having}",
                    "SELECT {number} AS c, y.v AS k {rows} GROUP BY 2 ORDER BY 1, 2 {limit}")},
    {"join", ANY("JOIN", "LEFT JOIN", "LEFT JOIN")},
    {"on", ANY("true", "true", "true", "q.k > {0-20}", "q.k < x.k")},
    {"correlated",
     ANY("SELECT x.k, {scalar} FROM $1 x",
         "SELECT x.k, {scalar}, {scalar} FROM $1 x WHERE x.v <> 7",
         "SELECT x.k FROM $1 x WHERE x.v < (SELECT {number} {rows})",
         "SELECT x.k, q.* FROM $1 x {join} LATERAL ({lateral}) q ON {on}",
         "SELECT x.k, q.* FROM $1 x {join} LATERAL ({lateral}) q ON {on}",
         "SELECT x.k, {scalar} FROM $1 x ORDER BY x.k LIMIT {9-70}",
         "SELECT o, (SELECT count(c) + sum(q.k) FROM $1 x, LATERAL ({lateral}) q WHERE x.v > o) "
         "FROM generate_series(1, 3) o",
         "SELECT o, (SELECT sum((SELECT count(*) {rows} AND y.v > o)) FROM $1 x) "
         "FROM generate_series(1, 3) o",
         "SELECT x.k, (SELECT y.k FROM $2 y WHERE y.p = x.k) FROM $1 x",
         "SELECT x.k, (SELECT sum(9 / (y.k - {30-60})) FROM $2 y WHERE y.b = x.k) FROM $1 x",
         "UPDATE $1 x SET v = nullif((SELECT count(*) {rows}) % 23, 5) WHERE k % 3 = {0-2}")},

    {"few", ANY("x.k < 0", "x.k < {1-9}", "x.k = {1-50}", "x.k + 0 = x.k", "x.p IS NULL",
                "x.v = {0-9}", "x.k IN (3, {1-50}, {1-50})")},
    {"grouped", ANY("SELECT y.p AS g, count(*) AS c FROM {inner} GROUP BY 1",
                    "SELECT y.b AS g, sum(y.v) AS c FROM {inner} GROUP BY 1 HAVING count(*) > 1",
                    "SELECT y.p AS g, max(z.v) AS c FROM $2 y JOIN $1 z ON z.p = y.p GROUP BY 1",
                    "SELECT z.p AS g, count(DISTINCT y.s) AS c FROM $2 y LEFT JOIN $1 z ON z.k = "
                    "y.v GROUP BY 1",
                    "SELECT DISTINCT y.p AS g, y.v % 3 AS c FROM {inner}",
                    "SELECT y.p AS g, count(*) AS c FROM {inner} GROUP BY ROLLUP (1)",
                    "SELECT y.p AS g, rank() OVER (PARTITION BY y.p ORDER BY y.v) AS c FROM $2 y",
                    "SELECT y.p AS g, y.v AS c FROM {inner} ORDER BY y.k, 2 LIMIT 30")},
    {"match", ANY("q.g = x.k", "q.g = x.p", "q.g = x.b", "q.g = x.p AND q.c < x.v",
                  "q.g = x.k AND q.c = x.v", "q.g < x.k")},
    {"keyed",
     ANY("SELECT x.k, q.* FROM $1 x {join} ({grouped}) q ON {match} WHERE {few}",
         "SELECT x.k, q.* FROM $1 x {join} ({grouped}) q ON {match} WHERE {few}",
         "SELECT x.k FROM $1 x WHERE {few} AND NOT EXISTS (SELECT FROM ({grouped}) q WHERE "
         "{match})",
         "SELECT x.k FROM $1 x WHERE {few} AND EXISTS (SELECT FROM ({grouped}) q WHERE {match})",
         "SELECT x.k FROM $1 x WHERE {few} AND x.p NOT IN (SELECT g FROM ({grouped}) q)",
         "WITH x AS MATERIALIZED (SELECT * FROM $1 x WHERE {few}) SELECT x.k, q.* FROM x {join} "
         "({grouped}) q ON {match} ORDER BY 1, 2, 3 LIMIT {1-30}",
         "SELECT o, (SELECT sum(q.c + x.k) FROM $1 x {join} ({grouped}) q ON {match} "
         "WHERE x.k < o * {1-4}) FROM generate_series(0, 4) o",
         "SELECT o, (SELECT sum(c) FROM $1 x JOIN (SELECT p, count(*) AS c FROM $2 WHERE v > o "
         "GROUP BY 1) q ON q.p = x.k WHERE {few}) FROM generate_series(0, 4) o")},
    {"statement", ANY("{correlated}", "{correlated}", "{keyed}")},
    {NULL},
};

static const char *const schema[] = {
    "DROP TABLE IF EXISTS t1, t2, t3, t4 CASCADE",
    "CREATE TABLE t1 " COLUMNS TABLETS,
    "CREATE TABLE t2 " COLUMNS TABLETS,
    "CREATE TABLE t3 " COLUMNS " PARTITION BY RANGE (k); CREATE TABLE t3_a PARTITION OF t3 FOR "
    "VALUES FROM (0) TO ({3-50}); CREATE TABLE t3_b PARTITION OF t3 DEFAULT",
    "CREATE TABLE t4 (k int)",
    FILL("t1") "; " FILL("t2") "; " FILL("t3"),
    "CREATE INDEX ON t1 (p); CREATE INDEX ON t2 (b, v); CREATE INDEX ON t3 (p)",
    "ANALYZE t1, t2, t3",
    NULL,
};
/* NOLINTEND(bugprone-suspicious-missing-comma) */

static const char *choose(struct rand_gen *g)
{
    return "{statement}";
}

const struct rand_grammar rand_correlated = {"--correlated", rules, schema, choose};
