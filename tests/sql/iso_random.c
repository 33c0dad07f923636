/* iso_random.c: the same random interleaving of statements on two servers.
 *
 * Three sessions work on five rows with a unique column, an index and a parent table. Who waits,
 * what each statement answers and what the table holds in the end must be the same. A deadlock ends
 * a run without a verdict: which session dies is each server's choice.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sql/iso.h"

enum { SESSIONS = 3, STEPS = 30 };

static unsigned draw(unsigned *state, unsigned below)
{
    *state = *state * 1103515245u + 12345u;
    return (*state >> 16) % below;
}

/* %1: a key of 1..6, %2: a small number, %3: another key. */
static const char *const statements[] = {
    "UPDATE iso_r SET v = v + %2 WHERE k = %1",
    "UPDATE iso_r SET v = v + %2 WHERE v > 10",
    "UPDATE iso_r SET v = v * 2 WHERE v % 2 = 0 AND k <> %1",
    "UPDATE iso_r SET u = u + 100 WHERE k = %1",
    "UPDATE iso_r SET k = k + 10 WHERE k = %1",
    "DELETE FROM iso_r WHERE k = %1",
    "DELETE FROM iso_r WHERE v < %2",
    "DELETE FROM iso_r WHERE k = %1; INSERT INTO iso_r VALUES (%1, %2, %1)",
    "INSERT INTO iso_r VALUES (%1, %2, %1)",
    "INSERT INTO iso_r VALUES (%1, %2, %1) ON CONFLICT (k) DO UPDATE SET v = iso_r.v + excluded.v",
    "INSERT INTO iso_r VALUES (%1, %2, %3) ON CONFLICT DO NOTHING",
    "SELECT * FROM iso_r ORDER BY k",
    "SELECT * FROM iso_r ORDER BY k",
    "SELECT sum(v), count(*) FROM iso_r",
    "SELECT v FROM iso_r WHERE k = %1 FOR UPDATE",
    "SELECT v FROM iso_r WHERE k = %1 FOR SHARE",
    "SELECT k, v FROM iso_r WHERE k = %1 FOR UPDATE NOWAIT",
    "SELECT k, v FROM iso_r WHERE k = %1 FOR UPDATE SKIP LOCKED",
    "SELECT k, v FROM iso_r WHERE u = %1 FOR NO KEY UPDATE",
    "INSERT INTO iso_c VALUES (%1)",
    "DELETE FROM iso_c WHERE k = %1",
    "SELECT count(*) FROM iso_c",
};

static void make_statement(unsigned *state, int block, char *out, size_t size)
{
    unsigned dice = draw(state, 12);
    if (!block && dice < 6) {
        snprintf(out, size, "BEGIN ISOLATION LEVEL %s",
                 draw(state, 3) ? "READ COMMITTED" : "REPEATABLE READ");
        return;
    }
    if (block && dice < 4) {
        static const char *const ends[] = {"COMMIT", "COMMIT", "COMMIT", "ROLLBACK",
                                           "SAVEPOINT s", "ROLLBACK TO s"};
        snprintf(out, size, "%s", ends[draw(state, 6)]);
        return;
    }
    const char *from = statements[draw(state, sizeof statements / sizeof *statements)];
    unsigned values[3] = {1 + draw(state, 6), draw(state, 20), 1 + draw(state, 6)};
    size_t n = 0;
    for (; *from && n + 12 < size; from++) {
        if (from[0] == '%' && from[1] >= '1' && from[1] <= '3')
            n += (size_t)snprintf(out + n, size - n, "%u", values[*++from - '1']);
        else
            out[n++] = *from;
    }
    out[n] = 0;
}

static const char *const setup[] = {
    "DROP TABLE IF EXISTS iso_c, iso_r",
    "CREATE TABLE iso_r (k int PRIMARY KEY, v int, u int UNIQUE)",
    "CREATE INDEX iso_r_v ON iso_r (v)",
    "CREATE TABLE iso_c (k int REFERENCES iso_r)",
    "INSERT INTO iso_r VALUES (1, 10, 1), (2, 20, 2), (3, 30, 3), (4, 40, 4), (5, 50, 5)",
};

static char *ask(struct iso_server *s, const char *sql)
{
    iso_send(s, 0, sql);
    char *answer = iso_answer(s, 0, ISO_PATIENCE_MS);
    return answer ? answer : strdup("no answer\n");
}

/* Both answers, or both NULL: then both wait. Who is alone has time to follow. */
static void take_answers(struct iso_server *s[2], int session, char *answers[2])
{
    answers[0] = iso_answer(s[0], session, ISO_WAITS_MS);
    answers[1] = iso_answer(s[1], session, answers[0] ? ISO_PATIENCE_MS / 3 : 1);
    if (answers[1] && !answers[0])
        answers[0] = iso_answer(s[0], session, ISO_PATIENCE_MS / 3);
}

enum verdict { SAME, DIFFERENT, DEADLOCK };

static enum verdict check_answers(struct iso_server *s[2], int session, const char *sql, bool say)
{
    char *answers[2];
    take_answers(s, session, answers);
    const char *one = answers[0] ? answers[0] : "waits\n",
               *other = answers[1] ? answers[1] : "waits\n";
    enum verdict verdict = strcmp(one, other) == 0 ? SAME : DIFFERENT;
    if (strstr(one, "40P01") || strstr(other, "40P01"))
        verdict = DEADLOCK;
    if (say)
        printf("%c%s%s\n%s", 'a' + session, *sql ? "> " : "<", sql, one);
    if (verdict == DIFFERENT)
        printf("%c%s%s\n  one:\n%s  the other:\n%s", 'a' + session, *sql ? "> " : "<", sql, one,
               other);
    free(answers[0]);
    free(answers[1]);
    return verdict;
}

/* Whoever waited may have been let through by the last step, one after another. */
static enum verdict check_waiting(struct iso_server *s[2], int but, bool say)
{
    enum verdict verdict = SAME;
    for (int i = 0; i < SESSIONS && verdict == SAME; i++)
        if (i != but && s[0]->busy[i] && s[1]->busy[i])
            verdict = check_answers(s, i, "", say);
    return verdict;
}

/* Rolled back with everything it had, so that nobody waits any more. */
static void end_all(struct iso_server *s[2])
{
    iso_server_close(s[0]);
    iso_server_close(s[1]);
}

static bool same_rows(struct iso_server *s[2])
{
    char *rows[2];
    for (int i = 0; i < 2; i++)
        rows[i] = ask(s[i], "SELECT * FROM iso_r ORDER BY k");
    bool same = strcmp(rows[0], rows[1]) == 0;
    if (!same)
        printf("rows in the end\n  one:\n%s  the other:\n%s", rows[0], rows[1]);
    free(rows[0]);
    free(rows[1]);
    return same;
}

bool iso_random(struct iso_server *one, struct iso_server *other, unsigned seed, bool verbose)
{
    struct iso_server *s[2] = {one, other};
    unsigned state = seed * 2654435761u + 1;
    int block[SESSIONS] = {0};
    enum verdict verdict = SAME;
    for (size_t i = 0; i < sizeof setup / sizeof *setup; i++)
        for (int k = 0; k < 2; k++)
            free(ask(s[k], setup[i]));
    for (int step = 0; step < STEPS && verdict == SAME; step++) {
        int session = (int)draw(&state, SESSIONS);
        char sql[200];
        make_statement(&state, block[session], sql, sizeof sql);
        if (one->busy[session] || other->busy[session])
            continue;
        if (strncmp(sql, "BEGIN", 5) == 0)
            block[session] = 1;
        else if (strcmp(sql, "COMMIT") == 0 || strcmp(sql, "ROLLBACK") == 0)
            block[session] = 0;
        iso_send(one, session, sql);
        iso_send(other, session, sql);
        verdict = check_answers(s, session, sql, verbose);
        if (verdict == SAME)
            verdict = check_waiting(s, one->busy[session] ? session : -1, verbose);
    }
    end_all(s);
    bool same = verdict != DIFFERENT && (verdict == DEADLOCK || same_rows(s));
    end_all(s);
    if (!same)
        printf("seed %u: the servers differ\n\n", seed);
    return same;
}
