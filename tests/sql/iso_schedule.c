/* iso_schedule.c: interleaves the random transactions of two sessions, and compares who waits.
 *
 * A schedule is generated while it runs on PostgreSQL, so that only idle sessions get a statement.
 * It ends before a step that deadlocks there. The tested server then gets the same steps. It must
 * give the same answers and wait in the same steps, so any deadlock is a difference. The rows that
 * remain are compared too.
 *
 * Every statement locks its rows in an order that does not depend on the plan.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sql/iso.h"
#include "tests/sql/iso_grammar.h"

enum { OBSERVER = 2, STATEMENT_COUNT = 12, STEPS_MAX = 2 * (STATEMENT_COUNT + 2) + 1 };
/* A lock can outlast the answer of its transaction, so only a longer wait counts as unexpected. */
enum { UNEXPECTED_WAIT_MS = 3000 };

static const char schema[] =
    "CREATE TABLE account (id int PRIMARY KEY, code text UNIQUE, balance int);"
    "CREATE TABLE entry (id int, account int REFERENCES account INITIALLY DEFERRED,"
    "    payee text REFERENCES account (code) INITIALLY DEFERRED);"
    "CREATE TABLE note (id int, account int REFERENCES account ON DELETE CASCADE DEFERRABLE);"
    "CREATE TABLE card (id int, account int REFERENCES account);"
    "CREATE TABLE sale (id int PRIMARY KEY, cents int);"
    "CREATE MATERIALIZED VIEW total AS SELECT id % 2 AS shop, sum(cents) FROM sale GROUP BY 1;"
    "CREATE UNIQUE INDEX ON total (shop);"
    "CREATE FUNCTION revenue(int) RETURNS bigint STABLE LANGUAGE plpgsql"
    "    AS 'BEGIN RETURN (SELECT sum FROM total WHERE shop = $1); END';"
    "CREATE TABLE stock (id int PRIMARY KEY, label int UNIQUE, n int)";

#define RESET_ACCOUNTS                                                                             \
    "DELETE FROM entry; DELETE FROM card; DELETE FROM account;"                                    \
    "INSERT INTO account SELECT i, i, 0 FROM generate_series(1, 4) i"
#define SHOW_ACCOUNTS "TABLE account; TABLE entry; TABLE note; TABLE card"

#define RESET_SALES                                                                                \
    "DELETE FROM sale; INSERT INTO sale VALUES (1, 10), (2, 20); REFRESH MATERIALIZED VIEW total"
#define RESET_STOCK                                                                                \
    "DELETE FROM stock; INSERT INTO stock SELECT i, i, 0 FROM generate_series(1, 6) i"

/* The statements of a schedule come from one theme, so that they often conflict. */
static const struct theme {
    const char *statements[2]; /* The template for each session. */
    const char *reset, *result;
    /* PostgreSQL's foreign key checks also fail with 40001 after some updates that keep the
     * referenced key (transactions.md, U2). Such a theme ends before that error. */
    bool has_foreign_keys;
} themes[] = {
    {{"$D", "$D"}, RESET_ACCOUNTS, SHOW_ACCOUNTS, true},
    {{"$K", "$K"}, RESET_ACCOUNTS, SHOW_ACCOUNTS, true},
    {{"$F", "$f"}, RESET_ACCOUNTS, SHOW_ACCOUNTS, true},
    {{"$V", "$v"}, RESET_SALES, "TABLE sale; TABLE total"},
    {{"$S", "$S"}, RESET_STOCK, "TABLE stock"},
    {{"$I", "$i"}, RESET_STOCK, "TABLE stock"},
    {{"$O", "$o"}, RESET_STOCK, "TABLE stock"},
};

static const struct iso_rule rules[] = {
    {'b', "BEGIN; SAVEPOINT s"},
    {'b', "BEGIN; SAVEPOINT s"},
    {'b', "BEGIN ISOLATION LEVEL REPEATABLE READ; SAVEPOINT s; SELECT FROM sale WHERE id = 0"},
    {'t', "COMMIT"},
    {'t', "COMMIT"},
    {'t', "COMMIT"},
    {'t', "SAVEPOINT s"},
    {'t', "ROLLBACK TO s"},
    {'l', "FOR UPDATE"},
    {'l', "FOR UPDATE"},
    {'l', "FOR NO KEY UPDATE"},
    {'l', "FOR SHARE"},
    /* Deferred foreign keys */
    {'D', "$e"},
    {'D', "$a"},
    {'e', "INSERT INTO entry VALUES ($9, $3)"},
    {'e', "INSERT INTO entry VALUES ($9, $5, $4)"},
    {'e', "INSERT INTO entry VALUES (1, $4), (2, $4), (3, $4), (4, $4), (5, $4)"},
    {'a', "SELECT * FROM account WHERE id = $3 $l"},
    {'a', "SELECT * FROM account WHERE id = $4 FOR UPDATE"},
    {'a', "SELECT * FROM account $l SKIP LOCKED"},
    {'a', "SELECT * FROM account WHERE id = $3 $l NOWAIT"},
    {'a', "UPDATE account SET balance = balance + $9 WHERE id = $3"},
    {'a', "UPDATE account SET code = code || 'x' WHERE id = $4"},
    {'a', "DELETE FROM account WHERE id = $4"},
    {'a', "INSERT INTO account VALUES (5, '5', 0)"},
    {'D', "$e"},
    {'D', "$a"},
    {'D', "LOCK account IN EXCLUSIVE MODE"},
    /* Foreign keys in all modes */
    {'K', "$e"},
    {'K', "$a"},
    {'K', "$a"},
    {'K', "$a"},
    {'K', "INSERT INTO @c VALUES ($9, $5)"},
    {'K', "INSERT INTO @c VALUES (1, $4), (2, $4), (3, $4), (4, $4), (5, $4)"},
    {'K', "SET CONSTRAINTS $m"},
    {'c', "note"},
    {'c', "card"},
    {'m', "ALL DEFERRED"},
    {'m', "ALL IMMEDIATE"},
    {'m', "entry_payee_fkey IMMEDIATE"},
    /* A check of several rows, beside a session that locks them one by one */
    {'F', "INSERT INTO @c VALUES (1, $4), (2, $4), (3, $4), (4, $4), (5, $4)"},
    {'F', "$e"},
    {'f', "SELECT * FROM account WHERE id = $4 FOR UPDATE"},
    /* Materialized views. Only one session writes, because a REFRESH that has waited for its lock
     * reads newer rows than in PostgreSQL. It keeps to one kind, because a plain REFRESH also
     * freezes the later changes of its transaction. */
    {'r', "total"},
    {'r', "total"},
    {'r', "CONCURRENTLY total"},
    {'V', "REFRESH MATERIALIZED VIEW @r"},
    {'V', "REFRESH MATERIALIZED VIEW @r"},
    {'V', "UPDATE sale SET cents = revenue(1) + $9 WHERE id = $2"},
    {'v', "SELECT revenue($2 - 1)"},
    {'v', "TABLE total"},
    {'v', "TABLE sale"},
    /* Several rows of a sharded table, and single ones */
    {'S', "$I"},
    {'S', "$i"},
    {'S', "$O"},
    {'S', "$o"},
    {'S', "INSERT INTO stock VALUES (2$9, $9, 0)"},
    {'I', "INSERT INTO stock SELECT i, i, 0 FROM generate_series(1$2, 15 + $3) i $u"},
    {'i', "INSERT INTO stock VALUES (1$8, NULL, 0) $u"},
    {'i', "INSERT INTO stock VALUES (3$9, 1$8, 0)"},
    {'O', "SELECT * FROM stock WHERE id >= $3 ORDER BY id $l"},
    {'O', "INSERT INTO stock SELECT i, i, 0 FROM generate_series($3, 4 + $4) i $u"},
    {'o', "SELECT * FROM stock WHERE id = $6 $l"},
    {'o', "UPDATE stock SET n = n + $9 WHERE id = $6"},
    {'u', ""},
    {'u', "ON CONFLICT DO NOTHING"},
    {'u', "ON CONFLICT (id) DO UPDATE SET n = stock.n + 1"},
};

struct step {
    int session;
    char *sql;    /* NULL if the step looks at a statement that was waiting. */
    char *answer; /* NULL if the statement waits. */
};

struct schedule {
    const struct theme *theme;
    struct step steps[STEPS_MAX];
    int step_count;
};

static void begin_schedule(struct iso_server *s, const struct theme *theme)
{
    if (s->busy[0] || s->busy[1])
        iso_server_close(s);
    for (int session = 0; session < OBSERVER; session++)
        free(iso_ask(s, session, "ROLLBACK"));
    free(iso_ask(s, OBSERVER, theme->reset));
}

/* Returns the answer of a step, or NULL if its statement waits. */
static char *play_step(struct iso_server *s, const struct step *step, int blocked_ms)
{
    if (step->session == OBSERVER)
        return iso_ask(s, OBSERVER, step->sql);
    if (step->sql)
        iso_send(s, step->session, step->sql);
    return iso_await(s, step->session, blocked_ms);
}

static void cut_schedule(struct schedule *schedule, int step_count)
{
    while (schedule->step_count > step_count) {
        struct step *step = &schedule->steps[--schedule->step_count];
        free(step->sql);
        free(step->answer);
    }
}

/* ---- recording ---- */

static void record_step(struct iso_server *s, struct schedule *schedule, int session,
                        char *take_sql)
{
    struct step *step = &schedule->steps[schedule->step_count++];
    step->session = session;
    step->sql = take_sql;
    step->answer = play_step(s, step, 0);
}

/* Records a statement and its effect on the other session. Returns false, and records nothing, if
 * the schedule must end before it. */
static bool record_statement(struct iso_server *s, struct schedule *schedule, int session,
                             char *take_sql)
{
    int first = schedule->step_count;
    record_step(s, schedule, session, take_sql);
    bool must_end = s->busy[0] && s->busy[1];
    if (!must_end && s->busy[!session])
        record_step(s, schedule, !session, NULL);

    for (int i = first; i < schedule->step_count; i++) {
        const char *answer = schedule->steps[i].answer ? schedule->steps[i].answer : "";
        must_end |= strstr(answer, "ERROR 40P01") ||
                    (schedule->theme->has_foreign_keys && strstr(answer, "ERROR 40001"));
    }
    if (must_end)
        cut_schedule(schedule, first);
    return !must_end;
}

static const char *choose_statement(struct iso_grammar *g, PGconn *c, const char *statement)
{
    if (PQtransactionStatus(c) == PQTRANS_IDLE)
        return "$b";
    if (PQtransactionStatus(c) == PQTRANS_INERROR)
        return "ROLLBACK TO s";
    return iso_grammar_draw(g, 4) ? statement : "$t";
}

static void record(struct iso_server *s, struct iso_grammar *g, struct schedule *schedule)
{
    begin_schedule(s, schedule->theme);
    int session = 0;
    for (int i = 0; i < STATEMENT_COUNT + 2; i++) {
        session = i > STATEMENT_COUNT ? !session : (int)iso_grammar_draw(g, 2);
        session = s->busy[session] ? !session : session;
        const char *text =
            i < STATEMENT_COUNT
                ? choose_statement(g, s->sessions[session], schedule->theme->statements[session])
                : "COMMIT";
        if (!record_statement(s, schedule, session, iso_grammar_expand(g, text)))
            return;
    }
    record_step(s, schedule, OBSERVER, strdup(schedule->theme->result));
}

/* ---- comparing ---- */

static void print_difference(const struct schedule *schedule, int last, const char *got)
{
    printf("c> %s\n", schedule->theme->reset);
    for (const struct step *step = schedule->steps; step <= schedule->steps + last; step++)
        printf("%c%s%s\n%s", 'a' + step->session, step->sql ? "> " : "<",
               step->sql ? step->sql : "", step->answer ? step->answer : "waits\n");
    printf("  got instead:\n%s\n", got ? got : "waits\n");
}

static bool replay(struct iso_server *s, const struct schedule *schedule, unsigned seed,
                   int *waited)
{
    bool is_same = true;
    begin_schedule(s, schedule->theme);
    for (int i = 0; is_same && i < schedule->step_count; i++) {
        const char *want = schedule->steps[i].answer;
        char *got = play_step(s, &schedule->steps[i], want ? UNEXPECTED_WAIT_MS : 0);
        *waited += !want && schedule->steps[i].sql;

        /* A statement that both servers reject tests nothing. */
        is_same =
            want && got ? iso_has_same_lines(want, got) && !strstr(want, "ERROR 42") : want == got;
        if (!is_same) {
            printf("seed %u\n", seed);
            print_difference(schedule, i, got);
        }
        free(got);
    }
    return is_same;
}

void iso_schedule_set_up(struct iso_server *s, int tablet_count)
{
    char *exists = iso_ask(s, OBSERVER, "SELECT to_regclass('stock') IS NOT NULL");
    char *sql = iso_add_tablets(schema, tablet_count);
    if (*exists != 't')
        free(iso_ask(s, OBSERVER, sql));
    free(sql);
    free(exists);
}

int iso_schedule_run(struct iso_server *tested, struct iso_server *reference, unsigned seed,
                     int *passed, int *waited)
{
    struct iso_grammar g = {rules, sizeof rules / sizeof *rules,
                            seed * UINT64_C(0x9e3779b97f4a7c15)};
    int failed = 0;
    for (size_t i = 0; i < sizeof themes / sizeof *themes; i++) {
        struct schedule schedule = {.theme = &themes[i]};
        g.case_state = g.state;
        record(reference, &g, &schedule);

        bool is_same = replay(tested, &schedule, seed, waited);
        *passed += is_same;
        failed += !is_same;
        cut_schedule(&schedule, 0);
    }
    return failed;
}
