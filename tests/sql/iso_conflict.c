/* iso_conflict.c: runs random locking queries and writes beside a conflicting transaction, on two
 * servers that must agree.
 *
 * The blocker changes some rows. The subject then runs its statement until that ends or waits, and
 * the blocker commits or rolls back. The comparison covers whether the statement waited, its
 * answer, the rows that it keeps locked, and the rows of the table afterwards.
 *
 * No statement depends on the plan: a LIMIT has a total order, and a write uses only those columns
 * of a join partner that all its partners share.
 */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sql/iso.h"
#include "tests/sql/iso_grammar.h"

enum { BLOCKER, SUBJECT, OBSERVER };
enum { CASES_PER_SEED = 25, POLL_MS = 5 };

static const char schema[] =
    "CREATE ROLE conflict_user;"
    "CREATE TABLE other (id int PRIMARY KEY, k bigint, w int, label text COLLATE \"en-US-x-icu\");"
    "INSERT INTO other VALUES (1, 1, 2, 'a'), (2, 1, 4, 'b'), (3, 2, 6, 'm'), (5, 4, NULL, 'z');"
    "CREATE TABLE plain (id int PRIMARY KEY, k int, v int, n numeric,"
    "    s text COLLATE \"en-US-x-icu\");"
    "CREATE TABLE keyless (LIKE plain);"
    "CREATE TABLE indexed (LIKE plain INCLUDING ALL);"
    "CREATE INDEX ON indexed ((v - k)); CREATE INDEX ON indexed (s);"
    "CREATE INDEX ON indexed (k) WHERE v < 5;"
    "CREATE TABLE parted (LIKE plain INCLUDING ALL) PARTITION BY LIST (id);"
    "CREATE TABLE parted_odd PARTITION OF parted FOR VALUES IN (1, 3, 5, 11, 13, 15);"
    "CREATE TABLE parted_rest PARTITION OF parted DEFAULT;"
    "CREATE TABLE guarded (LIKE plain INCLUDING ALL);"
    "CREATE POLICY p ON guarded USING (v - k < 4) WITH CHECK (true);"
    "CREATE TABLE members (LIKE plain INCLUDING ALL);"
    "CREATE POLICY p ON members USING (k IN (SELECT id FROM other)"
    "    AND NOT EXISTS (SELECT FROM other WHERE w = v)) WITH CHECK (true);"
    "ALTER TABLE guarded ENABLE ROW LEVEL SECURITY; ALTER TABLE members ENABLE ROW LEVEL SECURITY;"
    "CREATE VIEW computed AS SELECT id, k, v - k AS v, n, s FROM plain WHERE v + k < 10;"
    "CREATE VIEW listed AS SELECT * FROM parted WHERE k IN (SELECT id FROM other);"
    "CREATE VIEW unlisted AS SELECT * FROM plain WHERE k NOT IN (SELECT k FROM other WHERE w > 4);"
    "CREATE VIEW counted AS SELECT id, k, (SELECT count(*)::int * 2 FROM other WHERE w <= v) AS v,"
    "    n, s FROM indexed;"
    "CREATE VIEW barrier WITH (security_barrier) AS SELECT * FROM plain"
    "    WHERE EXISTS (SELECT FROM other WHERE other.id = plain.k);"
    "CREATE FUNCTION others_above(least_w int) RETURNS TABLE (id int, w int) STABLE LANGUAGE sql"
    "    AS 'SELECT id, w - least_w FROM other WHERE w > least_w';"
    "GRANT ALL ON ALL TABLES IN SCHEMA public TO conflict_user";

/* What the subject names, the table behind it, and the rules for the statements that it allows. */
static const struct source {
    const char *name, *table, *statements;
} sources[] = {
    {"plain", "plain", "QQQWWMC"},
    {"plain", "plain", "Q"},
    {"keyless", "keyless", "QQWMC"},
    {"indexed", "indexed", "QQQQWWMI"},
    {"parted", "parted", "QQQWWM"},
    {"guarded", "guarded", "QQW"},
    {"members", "members", "QQQWWC"},
    {"computed", "plain", "QQW"},
    {"listed", "parted", "QQW"},
    {"unlisted", "plain", "QW"},
    {"counted", "indexed", "QQW"},
    {"barrier", "plain", "W"},
    {"(SELECT p.id, p.k, x.v, n, s FROM parted p, LATERAL (SELECT v + 1 AS v) x)", "parted", "Q"},
};

/* $T is the source, and $B is its table. */
static const struct iso_rule rules[] = {
    {'r', "$5, $8, $9.$9, $s"},
    {'r', "$4, nullif($8, 1), $9, $s"},
    {'s', "(ARRAY['a', 'B', 'b', 'M', 'm', 'z'])[$6]"},
    /* The blocker's statements */
    {'U', "UPDATE $B SET $a"},
    {'U', "UPDATE $B SET $a WHERE id <= $6"},
    {'U', "UPDATE $B SET k = $5, v = $8, s = $s WHERE id % 3 <> $2"},
    {'U', "DELETE FROM $B WHERE id = $6; $U"},
    {'U', "UPDATE $B SET id = id + 10 WHERE id = $6; $U"},
    {'U', "SELECT FROM $B WHERE id = $6 FOR NO KEY UPDATE; $U"},
    {'a', "k = k % 5 + 1"},
    {'a', "v = 9 - v"},
    {'a', "v = nullif(v + 1, $8), k = $5"},
    {'a', "s = $s, n = n * 1.25"},
    /* Expressions and conditions */
    {'e', "t.k"},
    {'e', "t.v"},
    {'e', "(t.v - t.k)"},
    {'e', "coalesce(t.v, t.k)"},
    {'e', "(t.n * 0.5)"},
    {'e', "(SELECT max(z.w) FROM other z WHERE z.id <= t.k)"},
    {'c', "true"},
    {'c', "@e < $6"},
    {'c', "@e >= $4"},
    {'c', "t.s < 'm'"},
    {'c', "t.id = $6 AND @e > $3"},
    {'c', "(@e > $6 OR t.k IN (SELECT k FROM other))"},
    {'c', "t.k IN (SELECT k FROM other)"},
    {'c', "lower(t.s) IN (SELECT label FROM other)"},
    {'c', "EXISTS (SELECT FROM other y WHERE y.id = t.k AND y.w > t.v - 3)"},
    {'c', "NOT EXISTS (SELECT FROM other y WHERE y.w = t.v)"},
    {'c', "t.k NOT IN (SELECT k FROM other)"},
    {'c', "EXISTS (SELECT FROM other y WHERE t.v BETWEEN y.w AND y.w + 1)"},
    {'c', "EXISTS (SELECT FROM other y JOIN other x ON x.id = y.k AND y.id = t.k)"},
    {'c', "t.k IN (SELECT y.id FROM other y WHERE y.w <= t.v)"},
    {'c', "lower(t.s) LIKE ANY (SELECT label FROM other)"},
    {'j', "o.id = t.k"},
    {'j', "o.k = t.k"},
    {'j', "o.id = @e"},
    {'j', "o.label = lower(t.s)"},
    {'j', "o.w > t.v"},
    {'j', "o.id = t.id AND t.v > $5"},
    /* Joins that give o.id and o.w */
    {'J', "JOIN other o ON $j"},
    {'J', "JOIN other o ON $j AND $c"},
    {'J', "LEFT JOIN other o ON $j"},
    {'J', "LEFT JOIN other f ON f.id = t.k LEFT JOIN other o ON o.id = coalesce(f.k, 1)"},
    {'J', "LEFT JOIN (other o JOIN other f ON f.id = o.k) ON $j"},
    {'J', "LEFT JOIN (SELECT id, k, coalesce(w, 0) AS w, label FROM other) o ON $j"},
    {'J', "$k (SELECT k AS id, sum(w) AS w FROM other GROUP BY k) o ON o.id = t.k"},
    {'J', "$k LATERAL (SELECT t.k AS id, @e + 1 AS w) o ON o.w > $4"},
    {'J', "$k LATERAL (SELECT 1 AS id, t.v - t.k AS w WHERE t.k <> 2) o ON true"},
    {'J', "$k LATERAL (VALUES (t.k, t.v * 2)) o (id, w) ON o.id < $6"},
    {'J', "$k LATERAL (SELECT o.id, coalesce(o.w, 0) + t.v AS w FROM other o WHERE $j) o ON true"},
    {'J', "$k LATERAL (SELECT o.id, x.w FROM other o, LATERAL (SELECT o.k + t.v AS w) x"
          " WHERE $j) o ON o.w < 9"},
    {'J', "$k LATERAL (SELECT o.id, o.w FROM other o WHERE $j ORDER BY 1 LIMIT 1) o ON t.v > $3"},
    {'J', "LEFT JOIN other f ON f.id = t.k, LATERAL (SELECT f.id, coalesce(f.w, t.v) AS w) o"},
    {'J', "$k generate_series(t.k, 3) WITH ORDINALITY o (w, id) ON o.w <= t.v"},
    {'J', "$k LATERAL (SELECT id, w + 1 AS w FROM other WHERE id = t.k"
          " AND EXISTS (SELECT FROM other z WHERE z.w > t.v)) o ON true"},
    {'J', "$k LATERAL (SELECT f.id, coalesce(o.w, 0) AS w FROM other f LEFT JOIN other o ON $j"
          " WHERE f.id = t.id) o ON true"},
    {'J', "$k others_above(t.v) o ON o.id <> t.k"},
    {'k', "JOIN"},
    {'k', "LEFT JOIN"},
    /* Locking queries */
    {'l', "FOR UPDATE"},
    {'l', "FOR UPDATE"},
    {'l', "FOR NO KEY UPDATE"},
    {'l', "FOR SHARE"},
    {'o', "@e"},
    {'o', "@e DESC"},
    {'o', "t.s"},
    {'Q', "SELECT t.*, @e FROM $T t WHERE $c ORDER BY $o $l"},
    {'Q', "SELECT t.*, @e FROM $T t WHERE $c ORDER BY $o, t.id LIMIT $3 OFFSET $2 - 1 $l"},
    {'Q', "SELECT t.id, @e FROM $T t WHERE $c ORDER BY $o, t.id FETCH FIRST $3 ROWS WITH TIES $l"},
    {'Q', "SELECT t.* FROM $T t WHERE $c ORDER BY $o, t.id LIMIT 2 $l SKIP LOCKED"},
    {'Q', "SELECT t.id % 10 FROM $T t WHERE t.id = $6 $l NOWAIT"},
    {'Q', "SELECT t.*, o.id, o.w FROM $T t $J WHERE $c $l OF t"},
    {'Q', "SELECT t.id, @e, o FROM $T t $J $l OF t"},
    {'Q',
     "SELECT t.id, o.id, o.w + t.v FROM $T t $J WHERE coalesce(o.w, 3) > $4 ORDER BY 3 $l OF t"},
    {'Q', "SELECT t.*, o.w FROM $T t $J ORDER BY $o, t.id, o.id LIMIT $4 $l OF t"},
    {'Q', "SELECT t.*, o.* FROM $T t JOIN other o ON $j WHERE $c ORDER BY $o $l"},
    {'Q', "SELECT * FROM (SELECT * FROM $T t WHERE $c $l) q WHERE k < $6"},
    {'Q', "SELECT ARRAY(SELECT v FROM (SELECT v FROM $T t ORDER BY v $l) q ORDER BY v)"},
    {'Q', "SELECT o.id, (SELECT @e FROM $T t WHERE t.id = o.id AND $c ORDER BY 1 $l) FROM other o"},
    {'Q', "SELECT t.*, u.v FROM $T t JOIN $T u ON u.id = t.id AND u.v >= @e ORDER BY $o $l"},
    {'Q', "SELECT t.*, u.v FROM $T u RIGHT JOIN $T t ON u.k = t.k WHERE $c $l OF t"},
    {'Q', "SELECT o.id, x.* FROM other o, LATERAL (SELECT t.id, @e + o.w FROM $T t WHERE $j) x $l"},
    {'Q', "SELECT o.id, x.* FROM other o,"
          " LATERAL (SELECT t.* FROM $T t WHERE $j ORDER BY $o, t.id LIMIT 1 $l) x"},
    {'Q', "SELECT * FROM (SELECT t.id, @e AS e, o.w FROM $T t JOIN other o ON $j) q"
          " WHERE e < $7 ORDER BY e $l"},
    {'Q', "WITH o AS MATERIALIZED (TABLE other) SELECT t.*, o.w FROM $T t $k o ON $j $l OF t"},
    {'Q', "SELECT t.*, o.w FROM $T t, others_above(t.v) o $l"},
    {'Q', "SELECT t.*, @e FROM $T t WHERE $c ORDER BY $o FOR KEY SHARE"},
    /* Writes */
    {'W', "UPDATE $T t SET n = @e WHERE $c RETURNING t.*"},
    {'W', "UPDATE $T t SET id = t.id + 20 WHERE $c RETURNING t.*"},
    {'W', "UPDATE $T t SET n = t.n + 1 FROM other o WHERE $j AND $c RETURNING t.*"},
    {'W', "UPDATE $T t SET n = t.v + f.w FROM other o LEFT JOIN other f ON f.id = o.k"
          " WHERE o.id = @e RETURNING t.*, o.id"},
    {'W', "UPDATE $T u SET n = u.v WHERE id = ANY (ARRAY"
          "(SELECT id FROM $B t WHERE $c ORDER BY $o, id LIMIT $3 $l)) RETURNING u.*"},
    {'W', "DELETE FROM $T t WHERE $c RETURNING t.*, @e"},
    {'W', "DELETE FROM $T t USING other o WHERE $j AND $c"},
    {'W', "WITH gone AS (DELETE FROM $T t USING other o WHERE $j RETURNING t.*) TABLE gone"},
    {'I', "INSERT INTO $T AS t VALUES ($7, $r) ON CONFLICT (id) DO UPDATE SET n = @e + excluded.k"
          " WHERE $c RETURNING t.*"},
    {'M', "MERGE INTO $T t USING other o ON o.id = @e WHEN MATCHED AND $c THEN DELETE"
          " WHEN MATCHED THEN UPDATE SET n = @e + o.w"},
    {'M', "MERGE INTO $T t USING other o ON o.id = t.id AND @e < $8 WHEN MATCHED AND $c"
          " THEN UPDATE SET n = @e WHEN NOT MATCHED THEN INSERT VALUES (o.id + 30, o.w)"},
    /* Statements by ctid */
    {'C', "DELETE FROM $T WHERE ctid IN (SELECT ctid FROM $T t WHERE $c ORDER BY id LIMIT $6)"},
    {'C', "UPDATE $T SET n = 0 WHERE ctid = ANY (ARRAY(SELECT ctid FROM $T t WHERE $c))"},
    {'C', "SELECT * FROM $T WHERE ctid = (SELECT ctid FROM $T WHERE id = $6) $l"},
    {'C', "SELECT t.* FROM $T t, other o WHERE o.ctid = (SELECT ctid FROM other WHERE id = 1) $l"},
};

struct conflict {
    char *rows, *blocker, *subject, *probe, *table;
    const char *begin, *end;
};

static void conflict_init(struct conflict *c, struct iso_grammar *g)
{
    const struct source *source = &sources[iso_grammar_draw(g, sizeof sources / sizeof *sources)];
    g->source = source->name;
    g->table = source->table;
    g->case_state = g->state;
    c->rows = iso_grammar_expand(
        g, "DELETE FROM $B; INSERT INTO $B VALUES (1, $r), (2, $r), (3, $r), (4, $r),"
           " (5, $r), (6, $r)");
    c->blocker = iso_grammar_expand(g, "BEGIN; $U");
    bool is_repeatable = iso_grammar_draw(g, 20) == 0;
    char kind = source->statements[iso_grammar_draw(g, strlen(source->statements))];
    /* PostgreSQL's old snapshot would show both the deleted and the inserted row of one key. */
    c->begin = is_repeatable && kind != 'I' ? "BEGIN ISOLATION LEVEL REPEATABLE READ" : "BEGIN";
    c->subject = iso_grammar_expand(g, iso_grammar_choose(g, kind));
    c->end = iso_grammar_draw(g, 20) ? "COMMIT" : "ROLLBACK";
    c->probe = iso_grammar_expand(g, "SELECT 'unlocked', id FROM $B FOR UPDATE SKIP LOCKED");
    c->table = iso_grammar_expand(g, "RESET ROLE; SELECT 'stored', * FROM $B");
}

static void conflict_done(struct conflict *c)
{
    char *texts[] = {c->rows, c->blocker, c->subject, c->probe, c->table};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        free(texts[i]);
}

char *iso_ask(struct iso_server *s, int session, const char *sql)
{
    iso_send(s, session, sql);
    char *answer = iso_answer(s, session, ISO_PATIENCE_MS);
    if (answer && !strstr(answer, "ERROR "))
        return answer;
    fprintf(stderr, "iso: %s: %s\n%s", s->urls[0], sql, PQerrorMessage(s->sessions[session]));
    exit(2);
}

char *iso_await(struct iso_server *s, int session, int blocked_ms)
{
    char sql[80];
    snprintf(sql, sizeof sql, "SELECT %d = ANY (pg_blocking_pids(%d))",
             PQbackendPID(s->sessions[!session]), PQbackendPID(s->sessions[session]));

    for (int ms = POLL_MS; blocked_ms >= 0 && ms < ISO_PATIENCE_MS; ms += ms / 2) {
        char *answer = iso_answer(s, session, ms);
        if (answer)
            return answer;
        answer = iso_ask(s, OBSERVER, sql);
        blocked_ms -= *answer == 't' ? ms : 0;
        free(answer);
    }
    return NULL;
}

/* Returns all that is compared, which the caller frees. */
static char *play(struct iso_server *s, const struct conflict *c)
{
    char *outcome;
    size_t size;
    FILE *out = open_memstream(&outcome, &size);
    if (!out)
        abort();
    free(iso_ask(s, BLOCKER, c->rows));
    free(iso_ask(s, BLOCKER, c->blocker));
    free(iso_ask(s, SUBJECT, c->begin));
    iso_send(s, SUBJECT, c->subject);
    char *answer = iso_await(s, SUBJECT, 0);
    free(iso_ask(s, BLOCKER, c->end));
    if (!answer) {
        fputs("waits\n", out);
        answer = iso_answer(s, SUBJECT, ISO_PATIENCE_MS);
    }
    fputs(answer ? answer : "no answer\n", out);
    for (int i = 0; i < 2 && answer && !strstr(answer, "ERROR "); i++) {
        char *rows = i ? iso_ask(s, SUBJECT, c->table) : iso_ask(s, OBSERVER, c->probe);
        fputs(rows, out);
        free(rows);
    }
    free(answer);
    free(iso_ask(s, SUBJECT, "ROLLBACK"));
    fclose(out);
    return outcome;
}

void iso_conflict_set_up(struct iso_server *s, int tablet_count)
{
    char *exists = iso_ask(s, BLOCKER, "SELECT to_regclass('barrier') IS NOT NULL");
    char *sql = iso_add_tablets(schema, tablet_count);
    if (*exists != 't')
        free(iso_ask(s, BLOCKER, sql));
    free(iso_ask(s, SUBJECT, "SET ROLE conflict_user"));
    free(sql);
    free(exists);
}

int iso_conflict_run(struct iso_server *one, struct iso_server *other, unsigned seed, int *passed,
                     int *waited)
{
    struct iso_grammar g = {rules, sizeof rules / sizeof *rules,
                            seed * UINT64_C(0x9e3779b97f4a7c15)};
    int failed = 0;
    /* Older minor versions of PostgreSQL do not recheck a TID scan, and a recheck can lose its row
     * when partitions are pruned by a lateral parameter. */
    free(iso_ask(other, SUBJECT,
                 "SET enable_tidscan = off; SET enable_partition_pruning = off; SET jit = off"));
    for (int i = 0; i < CASES_PER_SEED; i++) {
        struct conflict c;
        conflict_init(&c, &g);
        char *want = play(other, &c), *got = play(one, &c);
        /* A statement that both servers reject tests nothing. */
        bool is_same = iso_has_same_lines(want, got) && !strstr(want, "ERROR 42");
        if (!is_same)
            printf(
                "seed %u, case %d\na> %s\na> %s\nb> %s\nb> %s\na> %s\n  expected:\n%s  got:\n%s\n",
                seed, i, c.rows, c.blocker, c.begin, c.subject, c.end, want, got);
        *passed += is_same;
        *waited += strstr(want, "waits\n") == want;
        failed += !is_same;
        free(want);
        free(got);
        conflict_done(&c);
    }
    return failed;
}
