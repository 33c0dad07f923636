/* rand.c: random statements to Cairn and to PostgreSQL, whose answers must be the same.
 *
 *   rand --seeds A..B --url URL[,URL...] --against URL
 *       [--statements N]    a seed (60)
 *       [--calls]           asks about single functions, operators and casts more than queries
 *       [--prepared]        constants as parameters, results in binary
 *       [--changes]         changes tables in transactions (rand_change.c) instead of asking
 *       [--features]        crosses writes with triggers, partitions and policies (rand_feature.c)
 *       [--sessions]        runs schedules of two sessions (rand_session.c)
 *       [--templates]       copies databases with user-defined types (rand_template.c)
 *       [--collations]      uses collated keys, and runs --reopen in between (rand_collation.c)
 *       [--subqueries]      counts the runs of subqueries, also in dead branches (rand_subquery.c)
 *       [--correlated]      runs correlated and grouped subqueries (rand_correlated.c)
 *       [--aggregates]      aggregates over one-to-many joins (rand_aggregate.c)
 *       [--no-reduce]       stops at the first difference and prints its script unshortened
 *       [--reopen COMMAND]  after each seed: a command that restarts Cairn; tables must be the same
 *       [--set SQL]         sent to Cairn first, on every connection
 *       [--verbose]         prints every statement and whether the answers agree
 *   rand --seeds A..B --write --against URL     prints short statements for slt --record
 *
 * A seed makes a schema (rand_table.c), then random statements; each goes through the next URL.
 * Equal are: the columns' names and types, the rows (as a multiset, unless the statement orders
 * them), the command tag, or the SQLSTATE; after a change, the rows of every table. What Cairn
 * refuses with 0A000 is counted and listed at the end, and what takes more time or memory
 * than it is given is passed over. With --changes every index must have its table's rows, too, and
 * --against may be left out: then only what no statement may answer counts. A difference is printed
 * as the shortest script that still shows it.
 */
#include "tests/sql/rand.h"

#include <libpq-fe.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "tests/sql/rand_command.h"
#include "tests/sql/rand_grammar.h"

enum { SCRIPT_MAX = 400, REFUSALS_MAX = 64, NUMERIC = 1700 };
enum { FIRST_USER_OID = 8000 }; /* From here on, each server has its own numbers for types. */

struct answer {
    char *text;
    char state[6]; /* 00000: none */
};

struct refusal {
    char message[100];
    int count;
};

struct runner {
    struct side cairn, other;
    bool prepared, verbose;
    bool changes, no_reduce;
    const struct rand_grammar *grammar; /* NULL for the queries of rand_query.c. */
    char *script[SCRIPT_MAX];           /* what changed something since the seed's begin; marked */
    int n_script;
    int same, errors, late, different, statements, transactions;
    struct refusal refusals[REFUSALS_MAX];
    int n_refusals;
    const char *want; /* the two states of the difference that is made smaller */
    char states[16];
    struct rand_function *calls;
    int n_calls;
    bool done;  /* the last statement succeeded */
    int target; /* its statement, while those before it are made smaller */
};

/* ---- one statement on one server ---- */

static void prepare_sessions(struct side *s)
{
    for (int i = 0; i < s->n_conns; i++) {
        PQclear(PQexec(s->conns[i], "SET statement_timeout = 5000"));
        if (s->setting)
            PQclear(PQexec(s->conns[i], s->setting));
    }
}

static PGconn *next_connection(struct side *s)
{
    PGTransactionStatusType status = PQtransactionStatus(s->conns[s->at]);
    if (status != PQTRANS_INTRANS && status != PQTRANS_INERROR)
        s->at = (s->at + 1) % s->n_conns;
    return s->conns[s->at];
}

/* A node that died may come back: whoever runs it decides. */
static void reconnect(struct side *s)
{
    for (int i = 0; i < s->n_conns; i++)
        for (int tries = 0; PQstatus(s->conns[i]) != CONNECTION_OK && tries < 100; tries++) {
            nanosleep(&(struct timespec){.tv_nsec = 100000000}, NULL);
            PQreset(s->conns[i]);
        }
    prepare_sessions(s);
}

static int compare_lines(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* Whether an array says it may hold nulls (its second word) when it holds none. */
static bool is_idle_flag(const PGresult *res, int column, int at)
{
    return at >= 4 && at < 8 && (PQftype(res, column) == 1007 || PQftype(res, column) == 1009);
}

/* Whether the byte is part of the display scale of a numeric in binary format. */
static bool is_scale(const PGresult *res, int column, int at)
{
    return (at == 6 || at == 7) && PQftype(res, column) == NUMERIC;
}

/* Of equal values any may stand for its group: 1.0 for 1.00, 0 for -0. */
static void print_loosely(const char *v, FILE *out)
{
    size_t n = strlen(v);
    if (strchr(v, '.'))
        while (v[n - 1] == '0' || v[n - 1] == '.')
            if (v[--n] == '.')
                break;
    fprintf(out, "%.*s", (int)n, v);
}

static char *print_row(const PGresult *res, int row, bool loose)
{
    char *line = NULL;
    size_t size;
    FILE *out = open_memstream(&line, &size);
    for (int c = 0; c < PQnfields(res); c++) {
        const char *v = PQgetisnull(res, row, c) ? "NULL" : PQgetvalue(res, row, c);
        fputs(c ? "|" : "", out);
        if (PQfformat(res, c) == 1 && !PQgetisnull(res, row, c))
            for (int i = 0; i < PQgetlength(res, row, c); i++)
                fprintf(out, "%02x",
                        is_idle_flag(res, c, i) || (loose && is_scale(res, c, i))
                            ? 0u
                            : (unsigned char)v[i]);
        else if (loose && PQftype(res, c) == NUMERIC)
            print_loosely(v, out);
        else
            fputs(v, out);
    }
    fputs("\n", out);
    fclose(out);
    return line;
}

void rand_print_rows(PGresult *res, bool sort, bool loose, FILE *out)
{
    int rows = PQntuples(res);
    char **lines = calloc((size_t)rows + 1, sizeof *lines);
    for (int c = 0; c < PQnfields(res); c++)
        fprintf(out, "%s:%u%s", PQfname(res, c),
                PQftype(res, c) < FIRST_USER_OID ? PQftype(res, c) : 0,
                c + 1 < PQnfields(res) ? " " : "\n");
    for (int i = 0; i < rows; i++)
        lines[i] = print_row(res, i, loose);
    if (sort)
        qsort(lines, (size_t)rows, sizeof *lines, compare_lines);
    for (int i = 0; i < rows; i++) {
        fputs(lines[i], out);
        free(lines[i]);
    }
    free(lines);
}

/* COPY's rows follow its first line. */
static PGresult *send_copy(PGconn *c, char *text)
{
    char *rows = strchr(text, '\n');
    *rows++ = 0;
    PGresult *res = PQexec(c, text), *next;
    if (PQresultStatus(res) != PGRES_COPY_IN)
        return res;
    PQclear(res);
    if (PQputCopyData(c, rows, (int)strlen(rows)) != 1 || PQputCopyEnd(c, NULL) != 1)
        fprintf(stderr, "rand: %s", PQerrorMessage(c));
    res = PQgetResult(c);
    while ((next = PQgetResult(c)))
        PQclear(next);
    return res;
}

static PGresult *send_statement(struct runner *r, PGconn *c, const struct rand_sql *sql)
{
    if (strncmp(sql->text, "COPY", 4) == 0)
        return send_copy(c, sql->text);
    if (!r->prepared)
        return PQexec(c, sql->text);
    return PQexecParams(c, sql->text, sql->n_params, NULL, (const char *const *)sql->params, NULL,
                        NULL, 1);
}

/* PostgreSQL knows no tablets. */
static void hide_tablets(char *sql)
{
    for (char *with; (with = strstr(sql, " WITH (tablets"));) {
        const char *rest = strchr(with, ')') + 1;
        memmove(with, rest, strlen(rest) + 1);
    }
}

static bool has_groups(const char *sql)
{
    static const char *const words[] = {"DISTINCT", "GROUP", "UNION", "INTERSECT", "EXCEPT",
                                        "LIMIT",    "min(",  "max(",  "greatest(", "least("};
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (strstr(sql, words[i]))
            return true;
    return false;
}

static struct answer ask_command(struct side *s, const char *command)
{
    struct answer a = {.state = "00000"};
    size_t size;
    char *text = strdup(command);
    FILE *out = open_memstream(&a.text, &size);
    next_connection(s);
    rand_command(s, text, out);
    fclose(out);
    free(text);
    return a;
}

static struct answer ask(struct runner *r, struct side *s, const char *marked)
{
    if (*marked == '\\')
        return ask_command(s, marked);
    struct rand_sql sql;
    struct answer a = {.state = "00000"};
    size_t size;
    rand_render(marked, r->prepared, &sql);
    if (!s->cairn)
        hide_tablets(sql.text);
    PGresult *res = send_statement(r, next_connection(s), &sql);
    FILE *out = open_memstream(&a.text, &size);
    ExecStatusType status = PQresultStatus(res);
    /* ORDER BY leaves the order of 0 and 0.00 open, so the scales are compared in sorted rows. */
    if (status == PGRES_TUPLES_OK && sql.ordered)
        rand_print_rows(res, false, true, out);
    if (status == PGRES_TUPLES_OK)
        rand_print_rows(res, true, has_groups(sql.text), out);
    if (status == PGRES_TUPLES_OK || status == PGRES_COMMAND_OK) {
        fprintf(out, "%s\n", PQcmdStatus(res));
    } else {
        const char *state = PQresultErrorField(res, PG_DIAG_SQLSTATE);
        snprintf(a.state, sizeof a.state, "%s", state ? state : "08006");
        fprintf(out, "%s", PQresultErrorMessage(res));
    }
    fclose(out);
    PQclear(res);
    rand_sql_done(&sql);
    if (strcmp(a.state, "08006") == 0)
        reconnect(s);
    return a;
}

/* ---- the same on both ---- */

enum verdict { SAME, DIFFERENT, REFUSED, LATE };

static enum verdict judge(const struct answer *a, const struct answer *b)
{
    bool failed = strcmp(a->state, "00000") != 0;
    if (strcmp(a->state, "57014") == 0 || strcmp(b->state, "57014") == 0 ||
        strcmp(a->state, "53200") == 0)
        return LATE;
    if (strcmp(a->state, "0A000") == 0 && strcmp(b->state, "0A000") != 0)
        return REFUSED;
    if (strcmp(a->state, b->state) != 0)
        return DIFFERENT;
    return failed || strcmp(a->text, b->text) == 0 ? SAME : DIFFERENT;
}

/* What is wrong whatever the statement was: an internal error, a table nobody can use, a lost node.
 */
static bool is_never_right(const char *state)
{
    static const char *const states[] = {"XX000", "XX001", "55000", "40001", "40003", "08006"};
    for (size_t i = 0; i < sizeof states / sizeof *states; i++)
        if (strcmp(state, states[i]) == 0)
            return true;
    return false;
}

static void count_refusal(struct runner *r, const char *message)
{
    char line[100];
    snprintf(line, sizeof line, "%.*s", (int)strcspn(message, "\n"), message);
    for (int i = 0; i < r->n_refusals; i++)
        if (strcmp(r->refusals[i].message, line) == 0) {
            r->refusals[i].count++;
            return;
        }
    if (r->n_refusals < REFUSALS_MAX) {
        memcpy(r->refusals[r->n_refusals].message, line, sizeof line);
        r->refusals[r->n_refusals++].count = 1;
    }
}

/* The answers are left in `a` when it is given. */
static enum verdict run_both(struct runner *r, const char *marked, struct answer *a)
{
    struct answer own[2];
    struct answer *answers = a ? a : own;
    answers[0] = ask(r, &r->cairn, marked);
    answers[1] = answers[0];
    if (r->other.n_conns)
        answers[1] = ask(r, &r->other, marked);
    else
        answers[1].text = strdup(answers[0].text);
    enum verdict v = judge(&answers[0], &answers[1]);
    if (!r->other.n_conns && is_never_right(answers[0].state))
        v = DIFFERENT;
    /* Of several reasons to fail any may be found first: rows against each other, actions of one
     * ALTER TABLE. */
    bool both = strcmp(answers[0].state, "00000") != 0 && strcmp(answers[1].state, "00000") != 0;
    if ((r->changes || r->grammar == &rand_features) && both && v == DIFFERENT &&
        ((strncmp(answers[0].state, "23", 2) == 0 && strncmp(answers[1].state, "23", 2) == 0) ||
         (strncmp(marked, "ALTER", 5) == 0 && strchr(marked, ','))))
        v = SAME;
    if (r->n_calls && strcmp(answers[0].state, "42883") == 0 && v == DIFFERENT)
        v = REFUSED; /* PostgreSQL has many functions nobody calls by name */
    snprintf(r->states, sizeof r->states, "%s/%s", answers[0].state, answers[1].state);
    for (int i = 0; !a && i < 2; i++)
        free(own[i].text);
    return v;
}

static bool is_query(const char *marked)
{
    return marked[0] == CHOICE && marked[1] == 'Q';
}

static struct side *side_of_blocks(struct runner *r)
{
    return r->other.n_conns ? &r->other : &r->cairn;
}

static bool in_block(struct runner *r)
{
    const struct side *s = side_of_blocks(r);
    return PQtransactionStatus(s->conns[s->at]) != PQTRANS_IDLE;
}

/* ---- tables that were changed ---- */

static char *ask_cairn(struct runner *r, const char *sql)
{
    return ask(r, &r->cairn, sql).text;
}

/* Of an index, a line each: a query that reads it, a tab, one that reads the table for the same. */
static const char index_queries[] =
    "SELECT format(CASE amname WHEN 'gin' THEN"
    "  'SELECT %2$s FROM %1$s WHERE %2$s && ARRAY(SELECT unnest(%2$s) FROM %1$s) AND %3$s\t"
    "SELECT %2$s FROM %1$s WHERE (%2$s)[1] IS NOT NULL AND %3$s'"
    "  ELSE 'SELECT %2$s FROM %1$s WHERE %3$s ORDER BY %4$s LIMIT 100000\t"
    "SELECT %2$s FROM %1$s WHERE coalesce(%3$s, false) LIMIT 100000' END,"
    "  indrelid::regclass, string_agg(pg_get_indexdef(indexrelid, k, true), ', ' ORDER BY k),"
    "  coalesce(pg_get_expr(indpred, indrelid), 'true'),"
    "  string_agg(pg_get_indexdef(indexrelid, k, true) ||"
    "    CASE indoption[k - 1] WHEN 0 THEN '' ELSE ' DESC' END, ', ' ORDER BY k))"
    " FROM pg_index JOIN pg_class c ON c.oid = indexrelid JOIN pg_am a ON a.oid = relam,"
    "  generate_series(1, indnkeyatts) k WHERE indrelid::regclass::text ~ '^[tu][1-3]$'"
    " GROUP BY indexrelid, indrelid, amname, pg_get_expr(indpred, indrelid)";

static bool is_index_whole(struct runner *r, const char *by_index, const char *by_table,
                           struct answer *a)
{
    char *whole = ask_cairn(r, by_table), *ordered = ask_cairn(r, by_index);
    bool same = strcmp(whole, ordered) == 0 && !strstr(whole, "ERROR");
    if (!same)
        snprintf(r->states, sizeof r->states, "index");
    if (!same && a) {
        a[0] = (struct answer){.text = ordered};
        a[1] = (struct answer){.text = whole};
        return false;
    }
    free(whole);
    free(ordered);
    return same;
}

static bool are_indexes_whole(struct runner *r, struct answer *a)
{
    char *list = ask_cairn(r, index_queries), *save;
    bool whole = true;
    for (char *line = strtok_r(list, "\n", &save); line && whole;
         line = strtok_r(NULL, "\n", &save)) {
        char *by_table = strchr(line, '\t');
        if (!by_table)
            continue;
        *by_table++ = 0;
        whole = is_index_whole(r, line, by_table, a);
    }
    free(list);
    return whole;
}

/* Every table that is there, whatever it is called now. */
static enum verdict compare_changed(struct runner *r, struct answer *a)
{
    static const char names[] =
        "SELECT tablename FROM pg_tables WHERE schemaname = 'public' AND tablename ~ '^[tu][1-3]$'";
    if (run_both(r, names, a) == DIFFERENT)
        return DIFFERENT;
    if (a) {
        free(a[0].text);
        free(a[1].text);
    }
    char *list = ask_cairn(r, names), *save;
    enum verdict v = SAME;
    for (char *name = strtok_r(list, "\n", &save); name && v != DIFFERENT;
         name = strtok_r(NULL, "\n", &save)) {
        char sql[32];
        snprintf(sql, sizeof sql, "SELECT * FROM %s", name);
        if (strlen(name) != 2)
            continue;
        v = run_both(r, sql, a);
        if (a && v != DIFFERENT) {
            free(a[0].text);
            free(a[1].text);
        }
    }
    free(list);
    return v == DIFFERENT || (!in_block(r) && !are_indexes_whole(r, a)) ? DIFFERENT : SAME;
}

/* After a change: the rows of every table. */
static enum verdict compare_tables(struct runner *r, struct answer *a)
{
    if (r->changes)
        return compare_changed(r, a);
    for (int i = 1; i <= RAND_TABLES_MAX; i++) {
        char sql[32];
        snprintf(sql, sizeof sql, "SELECT * FROM t%d", i);
        if (run_both(r, sql, a) == DIFFERENT)
            return DIFFERENT;
        if (a) {
            free(a[0].text);
            free(a[1].text);
        }
    }
    return SAME;
}

/* ---- shorter scripts ---- */

static void both_plainly(struct runner *r, const char *sql)
{
    run_both(r, sql, NULL);
}

static bool differs_now(struct runner *r, const char *marked)
{
    bool differs = run_both(r, marked, NULL) == DIFFERENT && strcmp(r->states, r->want) == 0;
    if (!differs && !is_query(marked))
        differs = compare_tables(r, NULL) == DIFFERENT && strcmp(r->states, r->want) == 0;
    return differs;
}

/* Tried on the state that is there, which stays as it is. */
static bool differs_here(void *arg, const char *marked)
{
    struct runner *r = arg;
    bool block = in_block(r);
    both_plainly(r, block ? "SAVEPOINT rand" : "BEGIN");
    bool differs = differs_now(r, marked);
    both_plainly(r, block ? "ROLLBACK TO rand" : "ROLLBACK");
    return differs;
}

static void end_blocks(struct runner *r)
{
    if (in_block(r))
        both_plainly(r, "ROLLBACK");
}

/* From nothing, with `instead` in the place of the target; does the last one still differ? */
static bool differs_from_start(void *arg, const char *instead)
{
    struct runner *r = arg;
    end_blocks(r);
    for (int i = 0; i < r->n_script - 1; i++)
        if (*(i == r->target ? instead : r->script[i]))
            both_plainly(r, i == r->target ? instead : r->script[i]);
    return differs_now(r, r->script[r->n_script - 1]);
}

/* The last statement of the script differs: makes it smaller, then what comes before it. */
static void shorten(struct runner *r)
{
    int last = r->n_script - 1;
    r->target = -1;
    if (!differs_from_start(r, NULL)) {
        printf("(does not happen again)\n");
        return;
    }
    end_blocks(r);
    for (int i = 0; i < last; i++)
        both_plainly(r, r->script[i]);
    r->script[last] = rand_reduce(r->script[last], differs_here, r);
    for (r->target = last - 1; r->target > 0; r->target--) {
        if (!differs_from_start(r, ""))
            r->script[r->target] = rand_reduce(r->script[r->target], differs_from_start, r);
        else
            r->script[r->target][0] = 0;
    }
}

static void print_script(struct runner *r)
{
    for (int i = 1; i < r->n_script; i++) {
        struct rand_sql sql;
        rand_render(r->script[i], r->prepared, &sql);
        if (*sql.text)
            printf("%s;\n", sql.text);
        for (int p = 0; p < sql.n_params; p++)
            printf("%s'%s'%s", p ? ", " : "-- ", sql.params[p], p + 1 < sql.n_params ? "" : "\n");
        rand_sql_done(&sql);
    }
}

/* Long answers are printed from shortly before their first difference. */
static void print_answers(const struct answer *a)
{
    size_t same = 0;
    while (a[0].text[same] && a[0].text[same] == a[1].text[same])
        same++;
    size_t from = same > 1000 ? same - 1000 : 0;
    printf("-- Cairn:\n%.2000s\n-- PostgreSQL:\n%.2000s\n", a[0].text + from, a[1].text + from);
    fflush(stdout);
}

/* `a` holds the answers that differ, which this function frees. */
static void report(struct runner *r, unsigned seed, struct answer *a)
{
    printf("-- seed %u, %s, statement %d of the run\n", seed, r->states, r->statements);
    if (r->no_reduce)
        print_script(r);
    print_answers(a);
    free(a[0].text);
    free(a[1].text);
}

static void report_reduced(struct runner *r, unsigned seed)
{
    struct answer a[2];
    char want[sizeof r->states];
    memcpy(want, r->states, sizeof want);
    r->want = want;
    shorten(r);
    printf("-- seed %u, %s, reduced\n", seed, want);
    print_script(r);
    r->target = -1;
    differs_from_start(r, NULL);
    end_blocks(r);
    for (int i = 0; i < r->n_script - 1; i++)
        if (*r->script[i])
            both_plainly(r, r->script[i]);
    if (run_both(r, r->script[r->n_script - 1], a) == DIFFERENT ||
        compare_tables(r, a) == DIFFERENT)
        print_answers(a);
}

/* ---- seeds ---- */

/* As records of slt.c, without answers; long statements and long answers are left out. */
static void write_statement(struct runner *r, char *marked)
{
    enum { TEXT_MAX = 700, ANSWER_MAX = 600 };
    struct answer a = ask(r, &r->other, marked);
    struct rand_sql sql;
    rand_render(marked, false, &sql);
    hide_tablets(sql.text);
    if (!is_query(marked))
        printf("query%s\n%s\n----\n\n", strstr(sql.text, "RETURNING") ? " rowsort" : "", sql.text);
    else if (strlen(sql.text) < TEXT_MAX && strlen(a.text) < ANSWER_MAX)
        printf("query%s\n%s\n----\n\n", sql.ordered ? "" : " rowsort", sql.text);
    free(a.text);
    rand_sql_done(&sql);
    free(marked);
}

/* False: the servers differ, and their tables may. */
static bool run_statement(struct runner *r, unsigned seed, char *marked)
{
    if (!r->cairn.n_conns) {
        write_statement(r, marked);
        return true;
    }
    struct answer a[2];
    enum verdict v = run_both(r, marked, a);
    r->statements++;
    r->done = v == SAME && strcmp(a[0].state, "00000") == 0;
    r->errors += v == SAME && strcmp(a[0].state, "00000") != 0;
    r->late += v == LATE;
    if (v == REFUSED)
        count_refusal(r, a[0].text);
    if (r->verbose) {
        struct rand_sql sql;
        rand_render(marked, r->prepared, &sql);
        printf("%s;\n-- %s %s\n", sql.text,
               (const char *[]){"same", "DIFFERENT", "refused", "late"}[v],
               strcmp(a[1].state, "00000") ? a[1].text : "");
        rand_sql_done(&sql);
    }
    if (v != DIFFERENT) {
        free(a[0].text);
        free(a[1].text);
    }
    bool due = !r->changes || !in_block(r) || r->statements % 4 == 0;
    if (v == SAME && !is_query(marked) && !strcmp(a[0].state, "00000") && due)
        v = compare_tables(r, a);
    r->same += v == SAME;
    r->script[r->n_script++] = marked;
    if (v == DIFFERENT) {
        r->different++;
        report(r, seed, a);
        if (!r->no_reduce)
            report_reduced(r, seed);
        return false;
    }
    if (is_query(marked) && !in_block(r))
        free(r->script[--r->n_script]);
    /* One server has done it, the other has not: what follows says nothing. */
    return is_query(marked) ? !in_block(r) || v == SAME : v == SAME;
}

static void end_seed(struct runner *r)
{
    for (int i = 0; i < r->n_script; i++)
        free(r->script[i]);
    if (in_block(r) && !r->cairn.n_conns)
        write_statement(r, strdup("ROLLBACK"));
    end_blocks(r);
}

/* Restarted, Cairn must have what it had. */
static void reopen(struct runner *r, unsigned seed)
{
    struct answer a[2];
    end_blocks(r);
    if (system(r->cairn.reopen) != 0)
        fprintf(stderr, "rand: %s failed\n", r->cairn.reopen);
    for (int i = 0; i < r->cairn.n_conns; i++)
        PQclear(PQexec(r->cairn.conns[i], "SELECT 1")); /* to find out */
    reconnect(&r->cairn);
    if (compare_tables(r, a) != DIFFERENT)
        return;
    r->different++;
    printf("-- seed %u, %s after a restart\n", seed, r->states);
    print_script(r);
    printf("-- Cairn:\n%.2000s-- expected:\n%.2000s\n", a[0].text, a[1].text);
}

static void run_changes(struct runner *r, unsigned seed, int statements)
{
    struct rand_gen g = {.state = seed * 0x9e3779b97f4a7c15ull + 1};
    struct rand_changes c = {0};
    bool go = true;
    r->n_script = 0;
    end_blocks(r);
    for (int i = 0; go && i < statements && r->n_script < SCRIPT_MAX; i++) {
        const struct side *s = side_of_blocks(r);
        g.block = in_block(r);
        char *sql = rand_change(&g, &c, PQtransactionStatus(s->conns[s->at]) == PQTRANS_INERROR);
        go = run_statement(r, seed, sql);
        if (r->done)
            c.now = c.next;
        r->transactions += !in_block(r);
    }
    if (go && r->cairn.reopen)
        reopen(r, seed);
    end_seed(r);
}

static void run_seed(struct runner *r, unsigned seed, int statements)
{
    struct rand_gen g = {
        .state = seed * 0x9e3779b97f4a7c15ull + 1, .calls = r->calls, .n_calls = r->n_calls};
    char *sql;
    bool go = true;
    r->n_script = 0;
    end_blocks(r);
    for (int i = 0; go; i++) {
        sql = r->grammar ? rand_grammar_schema(r->grammar, &g, i) : rand_schema(&g, i);
        if (!sql)
            break;
        go = run_statement(r, seed, sql);
    }
    for (int i = 0; go && i < statements && r->n_script < SCRIPT_MAX; i++) {
        bool failed = PQtransactionStatus(r->other.conns[r->other.at]) == PQTRANS_INERROR;
        g.block = in_block(r) && !failed;
        sql = failed       ? strdup("ROLLBACK")
              : r->grammar ? rand_grammar_statement(r->grammar, &g)
                           : rand_statement(&g);
        go = run_statement(r, seed, sql);
    }
    end_seed(r);
}

static void connect_side(struct side *s, char *urls, const char *setting)
{
    for (char *u = strtok(urls, ","); u && s->n_conns < URLS_MAX; u = strtok(NULL, ","))
        s->urls[s->n_conns++] = u;
    s->setting = setting;
    rand_connect(s);
}

static void load_calls(struct runner *r)
{
    char *sql = NULL;
    size_t size;
    FILE *out = open_memstream(&sql, &size);
    rand_calls_query(out);
    fclose(out);
    PGresult *res = PQexec(r->other.conns[0], sql);
    if (PQresultStatus(res) != PGRES_TUPLES_OK)
        fprintf(stderr, "rand: %s", PQresultErrorMessage(res));
    r->n_calls = PQntuples(res);
    r->calls = calloc((size_t)r->n_calls + 1, sizeof *r->calls);
    for (int i = 0; i < r->n_calls; i++) {
        struct rand_function *f = &r->calls[i];
        snprintf(f->name, sizeof f->name, "%s", PQgetvalue(res, i, 0));
        f->kind = *PQgetvalue(res, i, 1);
        snprintf(f->types, sizeof f->types, "%s", PQgetvalue(res, i, 2));
    }
    PQclear(res);
    free(sql);
}

static void print_sums(const struct runner *r)
{
    for (int i = 0; i < r->n_refusals; i++)
        printf("refused %d times: %s\n", r->refusals[i].count, r->refusals[i].message);
    printf("%d statements: %d the same (%d of them errors), %d took too much\n", r->statements,
           r->same, r->errors, r->late);
    if (r->changes)
        printf("%d transactions\n", r->transactions);
    printf("%d passed, %d failed\n", r->same, r->different);
}

/* A run whose tables were never created agrees on its errors and compares nothing. */
static bool is_mostly_errors(const struct runner *r)
{
    bool is_mostly = r->errors > r->statements / 2;
    if (is_mostly)
        fprintf(stderr, "rand: most statements failed on both servers. Run with --verbose.\n");
    return is_mostly;
}

int main(int argc, char **argv)
{
    struct runner r = {.cairn.cairn = true};
    char *url = NULL, *against = NULL;
    const char *setting = NULL;
    bool write = false, calls = false;
    unsigned from = 1, to = 0;
    int statements = 60;
    for (int i = 1; i < argc; i++) {
        const char *value = i + 1 < argc ? argv[i + 1] : "";
        if (strcmp(argv[i], "--prepared") == 0)
            r.prepared = true;
        else if (strcmp(argv[i], "--verbose") == 0)
            r.verbose = true;
        else if (strcmp(argv[i], "--calls") == 0)
            calls = true;
        else if (strcmp(argv[i], "--changes") == 0)
            r.changes = true;
        else if (rand_grammar_find(argv[i]))
            r.grammar = rand_grammar_find(argv[i]);
        else if (strcmp(argv[i], "--no-reduce") == 0)
            r.no_reduce = true;
        else if (strcmp(argv[i], "--reopen") == 0)
            r.cairn.reopen = value;
        else if (strcmp(argv[i], "--write") == 0)
            write = true;
        else if (strcmp(argv[i], "--seeds") == 0 && sscanf(value, "%u..%u", &from, &to) == 1)
            to = from;
        else if (strcmp(argv[i], "--url") == 0 && i + 1 < argc)
            url = argv[i + 1];
        else if (strcmp(argv[i], "--against") == 0 && i + 1 < argc)
            against = argv[i + 1];
        else if (strcmp(argv[i], "--set") == 0)
            setting = value;
        else if (strcmp(argv[i], "--statements") == 0)
            statements = atoi(value);
    }
    if (!(url || write) || !(against || r.changes) || to < from || (r.grammar && r.prepared)) {
        fprintf(stderr, "usage: rand --seeds A..B --url URL[,URL...] --against URL [--statements N]"
                        " [--prepared | --changes | --features | --sessions | --templates |"
                        " --collations | --subqueries | --correlated | --aggregates]"
                        " [--reopen COMMAND] [--set SQL] [--no-reduce]"
                        " [--verbose]\n");
        return 2;
    }
    if (!write)
        connect_side(&r.cairn, url, setting);
    if (against)
        connect_side(&r.other, against, NULL);
    if (calls)
        load_calls(&r);
    for (unsigned seed = from; seed <= to && !(r.no_reduce && r.different); seed++)
        (r.changes ? run_changes : run_seed)(&r, seed, statements);
    rand_drop_database(&r.cairn);
    rand_drop_database(&r.other);
    if (write)
        printf("statement ok\nDROP TABLE IF EXISTS t4, t3, t2, t1\n");
    else
        print_sums(&r);
    return r.different || (!calls && is_mostly_errors(&r));
}
