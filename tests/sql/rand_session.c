/* rand_session.c: random schedules of two sessions (rand_command.h).
 *
 * In one kind of schedule, a REPEATABLE READ transaction keeps reading while the other session
 * writes and changes the schema. In the other kind, a statement waits for the locks of a
 * transaction that has made random changes. The answers of both kinds do not depend on timing.
 */
#include "tests/sql/rand_grammar.h"

#define COLUMNS "(k int PRIMARY KEY, v int, w int, s text)"
#define ROW_OF_G "g, g * {1-9} % 40, g % {5-30}, 's' || g % 17"

/* NOLINTBEGIN(bugprone-suspicious-missing-comma): long statements span several literals. */
static const struct rand_rule rules[] = {
    {"storage", ANY("", " WITH (tablets = 3)", " WITH (tablets = 6)")},
    {"key", ANY("{1-4}")},
    {"rows", ANY("k = {key}", "k = {key}", "k <= {2-6}", "k IN ({key}, {key})",
                 "k < 9 AND v % 2 = {0-1}", "k < 9 AND w < {2-6}")},
    {"many_rows", ANY("k % {2-4} = 0", "v < {5-30}", "w % 2 = {0-1}")},
    {"assignment", ANY("v = (v + {1-9}) % 40", "w = {0-9}", "s = 's' || {0-16}", "v = w, w = v",
                       "v = (v + 1) % 40, w = (w + 1) % 30, s = 's' || k % {5-17}")},
    {"insert", ANY("INSERT INTO $1 SELECT " ROW_OF_G " FROM generate_series(1, {4-8}) g "
                   "ON CONFLICT DO NOTHING")},
    {"upsert", ANY("INSERT INTO $1 AS x VALUES ({key}, {0-39}, {0-9}, 'new') ON CONFLICT (k) DO "
                   "UPDATE SET v = (x.v + excluded.v) % 40")},
    {"write", ANY("UPDATE $1 SET {assignment} WHERE {rows}", "DELETE FROM $1 WHERE {rows}",
                  "DELETE FROM $1 WHERE {rows}", "{insert}", "{insert}", "{upsert}",
                  "UPDATE $1 SET k = (SELECT max(k) + 1 FROM $1) WHERE k = {key}",
                  "SELECT k FROM $1 WHERE {rows} FOR {strength}",
                  "SAVEPOINT s; DELETE FROM $1 WHERE {rows}; {insert}; ROLLBACK TO s")},
    {"large_write",
     ANY("UPDATE $1 SET {assignment} WHERE {many_rows}",
         "UPDATE $1 SET {assignment} WHERE {many_rows}", "DELETE FROM $1 WHERE k % 7 = {0-6}",
         "INSERT INTO $1 SELECT " ROW_OF_G
         " FROM generate_series(1, 300) g ON CONFLICT DO NOTHING")},
    {"strength", ANY("UPDATE", "NO KEY UPDATE", "SHARE")},
    {"waiter",
     ANY("UPDATE $1 SET {assignment} WHERE {rows} RETURNING *",
         "DELETE FROM $1 WHERE {rows} RETURNING *", "SELECT * FROM $1 WHERE {rows} FOR {strength}",
         "UPDATE $1 x SET w = y.n FROM t4 y WHERE x.k = y.n AND {rows} RETURNING x.*",
         "WITH d AS (DELETE FROM $1 WHERE {rows} RETURNING v) SELECT sum(v) FROM d")},
    {"isolation", ANY("READ COMMITTED", "READ COMMITTED", "READ COMMITTED", "REPEATABLE READ")},
    {"end", ANY("COMMIT", "COMMIT", "COMMIT", "ROLLBACK")},

    {"index", ANY("(v)", "(w)", "(s)", "(v, w)", "(w DESC) INCLUDE (v)", "(v) WHERE w < 9")},
    /* These statements do not wait for a transaction that has read the table. */
    {"online_ddl", ANY("CREATE INDEX $1_i ON $1 {index}", "CREATE INDEX $1_i ON $1 {index}",
                       "CREATE INDEX $1_i ON $1 {index}; {large_write}",
                       "{large_write}; CREATE INDEX $1_i ON $1 {index}", "ANALYZE $1")},
    {"ddl", ANY("SELECT 1", "SELECT 1", "ALTER TABLE $1 ADD z int DEFAULT {1-9}",
                "CREATE INDEX $1_j ON $1 {index}", "ALTER TABLE $1 ALTER s SET DEFAULT 'd'")},
    {"query",
     ANY("SELECT (SELECT sum(k) FROM $1 WHERE v = {0-39}), (SELECT sum(k) FROM $1 WHERE w = "
         "{0-9}), (SELECT sum(k) FROM $1 WHERE s = 's{0-16}')",
         "SELECT * FROM $1 WHERE v = {0-39} AND w < 9", "SELECT k FROM $1 WHERE w = {0-9}",
         "SELECT k, v FROM $1 ORDER BY v, k LIMIT {3-20}",
         "SELECT count(*), sum(x.k) FROM t4 y JOIN $1 x ON x.v = y.n")},

    {"snapshot_schedule",
     ANY("b> DROP INDEX IF EXISTS $1_i, $1_j; ALTER TABLE $1 DROP IF EXISTS z\n"
         "a> BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM t4\n"
         "b> {large_write}\nb> {ddl}\nb! {online_ddl}\na* {query}\nb<\n"
         "a> {query}\nb> {large_write}\na> {query}\na> COMMIT\na> {query}")},
    {"writes", ANY("a> {write}", "a> {write}\n{writes}", "a> {write}\n{writes}")},
    /* Under REPEATABLE READ, PostgreSQL shows a row that another transaction has deleted beside
     * the reader's own new row with the same key. So no read follows the upsert. */
    {"wait",
     ANY("b& {waiter}\na> {end}\nb<\nb> SELECT * FROM $1 WHERE k < 9", "b& {waiter}\na> {end}\nb<",
         "b& {waiter}\na> {end}\nb<", "b& {upsert}\na> {end}\nb<")},
    {"wait_schedule", ANY("a> {insert}\na> BEGIN\n{writes}\nb> BEGIN ISOLATION LEVEL "
                          "{isolation}\n{wait}\nb> {end}")},
    {NULL},
};
/* NOLINTEND(bugprone-suspicious-missing-comma) */

static const char *const schema[] = {
    "DROP TABLE IF EXISTS t1, t2, t3, t4 CASCADE",
    "CREATE TABLE t1 " COLUMNS "{storage}",
    "CREATE TABLE t2 " COLUMNS "{storage}",
    "CREATE TABLE t3 " COLUMNS " PARTITION BY RANGE (k); CREATE TABLE t3_a PARTITION OF t3 FOR "
    "VALUES FROM (0) TO ({3-200}); CREATE TABLE t3_b PARTITION OF t3 DEFAULT",
    "CREATE TABLE t4 AS SELECT generate_series(1, {3-6}) AS n",
    "INSERT INTO t1 SELECT " ROW_OF_G " FROM generate_series(1, {20-600}) g",
    "INSERT INTO t2 SELECT " ROW_OF_G " FROM generate_series(1, {20-600}) g",
    "INSERT INTO t3 SELECT " ROW_OF_G " FROM generate_series(1, {20-600}) g",
    "UPDATE t1 SET v = v WHERE k % 7 = 0; UPDATE t2 SET v = v WHERE k % 5 = 0",
    "CREATE INDEX ON $1 {index}",
    "ANALYZE t1, t2, t3, t4",
    NULL,
};

static const char *choose(struct rand_gen *g)
{
    return rand_chance(g, 40) ? "\\schedule\n{snapshot_schedule}" : "\\schedule\n{wait_schedule}";
}

const struct rand_grammar rand_sessions = {"--sessions", rules, schema, choose};
