/* rand_collation.c: random tables whose keys and indexes have ICU collations.
 *
 * Between statements, the command of --reopen moves Cairn's data to another version of ICU
 * (test_generated_icu.sh). The statements compare texts only for equality, so their
 * answers are the same under every version.
 */
#include "tests/sql/rand_grammar.h"

#define COLUMNS                                                                                    \
    "k int NOT NULL, s {text#a} COLLATE {collation#b} NOT NULL, u text COLLATE {collation#c}, v "  \
    "int"
#define ROW_OF_G "g, word(g), word(g * {1-5} % 50), g % 7"
#define FILL(table)                                                                                \
    "INSERT INTO " table " SELECT " ROW_OF_G                                                       \
    " FROM generate_series(1, {10-60}) g ON CONFLICT DO NOTHING"

static const struct rand_rule rules[] = {
    {"text", ANY("text", "varchar(20)")},
    {"collation", ANY("own", "\"en-x-icu\"", "\"sv-x-icu\"", "\"und-x-icu\"")},
    {"key", ANY("PRIMARY KEY (s)", "PRIMARY KEY (s, k)", "PRIMARY KEY (k, s)", "UNIQUE (s)",
                "PRIMARY KEY (k), UNIQUE (s)")},
    {"storage", ANY("", " WITH (tablets = 3)")},
    {"word", ANY("word({1-60})")},
    {"where", ANY("s = {word}", "s = {word}", "s IN ({word}, {word}, {word})", "u = {word}",
                  "(k, s) = (7, word(7))", "s = {word} OR u = {word}", "lower(u) = lower({word})",
                  "s IN (SELECT word(n) FROM t4)")},
    {"index", ANY("(u)", "(u DESC, v)", "(v, s)", "(lower(u))", "(u) WHERE v > 2", "(v)")},
    {"write",
     ANY(FILL("$1"), "INSERT INTO $1 SELECT " ROW_OF_G " FROM (VALUES ({1-90})) x (g)",
         "UPDATE $1 SET v = v + 1, u = {word} WHERE {where}", "DELETE FROM $1 WHERE {where}",
         "UPDATE $1 SET s = {word} WHERE k = {1-60}", "CREATE INDEX ON $1 {index}")},
    {"query", ANY("SELECT * FROM $1 WHERE {where}", "SELECT * FROM $1 WHERE {where}",
                  "SELECT x.k, y.k FROM $1 x JOIN $2 y ON y.s = x.s WHERE x.v = {0-6}",
                  "SELECT count(*), count(DISTINCT s), count(DISTINCT u) FROM $1")},
    {NULL},
};

static const char *const schema[] = {
    "DROP TABLE IF EXISTS t1, t2, t3, t4 CASCADE; DROP FUNCTION IF EXISTS word; DROP COLLATION IF "
    "EXISTS own; CREATE COLLATION own (provider = icu, locale = 'de')",
    "CREATE FUNCTION word(i int) RETURNS text IMMUTABLE RETURN chr(65 + i % 2 * 32 + i % 26) || "
    "left(md5(i::text), 4 + i % 9)",
    "CREATE TABLE t1 (" COLUMNS ", {key}){storage}",
    "CREATE TABLE t2 (" COLUMNS ", {key}){storage}",
    "CREATE TABLE t3 (" COLUMNS ", PRIMARY KEY (s)) PARTITION BY LIST (s); CREATE TABLE t3_a "
    "PARTITION OF t3 FOR VALUES IN ('bc4ca4', 'Cc81e72'); CREATE TABLE t3_b PARTITION OF t3 "
    "DEFAULT",
    "CREATE TABLE t4 AS SELECT generate_series(1, 60, {5-20}) AS n",
    "CREATE INDEX ON $1 {index}",
    FILL("t1"),
    FILL("t2"),
    FILL("t3"),
    NULL,
};

static const char *choose(struct rand_gen *g)
{
    unsigned dice = rand_draw(g, 100);
    if (dice < 5)
        return "\\reopen";
    return dice < 45 ? "{write}" : NULL;
}

const struct rand_grammar rand_collations = {"--collations", rules, schema, choose};
