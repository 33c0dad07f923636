/* cairnctl_advise.c: collects index advice for a workload, and measures the advised indexes. */
#include "client/cairnctl/cairnctl_advise.h"

#include <libpq-fe.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/config/tool_session.h"
#include "client/backup/backup_text.h"
#include "client/cairnctl/cairnctl_cost.h"
#include "client/cairnsql/cairnsql_split.h"

enum { RUNS = 3 };

/* The time to add or remove one index entry. It equals WRITE in planner/cost/cost.def. */
#define INDEX_WRITE_MS 0.004

static const char recorded_statements[] =
    "SELECT" BUILTIN_NAMES "min(query), sum(total_exec_time) FROM pg_catalog.pg_stat_statements "
    "WHERE dbid = (SELECT oid FROM pg_catalog.pg_database WHERE datname = current_database()) "
    "AND queryid IS NOT NULL AND rows_read > calls AND plan_count > 0 "
    "GROUP BY queryid ORDER BY 2 DESC LIMIT 500";

/* $1 is a CREATE INDEX statement. An update is assumed to replace the row's index entry. */
static const char written_entries[] =
    "SELECT" BUILTIN_NAMES "coalesce(sum(n_tup_ins + 2 * n_tup_upd + n_tup_del), 0) "
    "FROM pg_catalog.pg_stat_user_tables "
    "WHERE starts_with($1, pg_catalog.format('CREATE INDEX ON %I.%I (', schemaname, relname))";

struct helped {
    struct helped *next;
    const char *sql;
};

struct advised {
    struct advised *next;
    const char *create;
    struct helped *statements;
    unsigned n_statements;
    /* The total times without the index ([0]) and with it ([1]). */
    double predicted_ms[2], measured_ms[2];
    double write_ms; /* What it would have added to the recorded writes. */
};

struct advisor {
    PGconn *conn;
    bool json;
    bool is_recorded; /* The statements come from pg_stat_statements. */
    enum ctl_exit status;
    struct arena arena;
    struct advised *indexes;
};

/* Runs `head` followed by `sql`, using the extended protocol so that at most one statement runs.
 * Returns NULL if this statement or an earlier one failed. */
static PGresult *ask(struct advisor *a, const char *head, const char *sql)
{
    if (a->status != CTL_DONE)
        return NULL;
    PGresult *r = PQexecParams(a->conn, arena_printf(&a->arena, "%s%s", head, sql), 0, NULL, NULL,
                               NULL, NULL, 0);
    if (PQresultStatus(r) == PGRES_TUPLES_OK || PQresultStatus(r) == PGRES_COMMAND_OK)
        return r;
    a->status = ctl_report_failure(a->conn, r, a->json);
    PQclear(r);
    return NULL;
}

/* For a recorded statement, the predictions are scaled to its total time, `recorded_ms`. */
static void note_advice(struct advisor *a, const char *sql, const char *line, double recorded_ms)
{
    const char *create = strstr(line, "CREATE INDEX"), *arrow = strstr(line, "-> ");
    struct advised **at = &a->indexes;
    if (strncmp(line, "Advice: ", 8) != 0 || !create || !arrow)
        return;
    while (*at && strcmp((*at)->create, create) != 0)
        at = &(*at)->next;
    if (!*at) {
        *at = arena_new(&a->arena, struct advised);
        (*at)->create = arena_strdup(&a->arena, create);
    }
    struct advised *x = *at;
    double before_ms = strtod(line + 8, NULL);
    double scale = a->is_recorded && before_ms > 0 ? recorded_ms / before_ms : 1;
    x->predicted_ms[0] += scale * before_ms;
    x->predicted_ms[1] += scale * strtod(arrow + 2, NULL);
    x->statements =
        arena_memdup(&a->arena, &(struct helped){x->statements, sql}, sizeof *x->statements);
    x->n_statements++;
}

static void advise(struct advisor *a, struct buf *text)
{
    const char *sql = arena_strdup(&a->arena, buf_text(text));
    bool was_fine = a->status == CTL_DONE;
    PGresult *r = *sql && *sql != ';' ? ask(a, "EXPLAIN (ADVISE) ", sql) : NULL;
    if (was_fine && a->status != CTL_DONE && !a->json)
        fprintf(
            stderr,
            "The input may contain only statements that EXPLAIN accepts. This one failed:\n%s\n",
            sql);
    for (int i = 0; i < PQntuples(r); i++)
        note_advice(a, sql, PQgetvalue(r, i, 0), 0);
    PQclear(r);
    buf_reset(text);
}

/* Splits standard input into statements as cairnsql does, and gets advice for each. Backslash
 * commands are passed to the server, which rejects them. */
static void read_statements(struct advisor *a)
{
    const struct cairnsql_vars no_vars = {0};
    struct cairnsql_split split = {0};
    struct buf text = {0};
    char *line = NULL;
    size_t room = 0;
    while (a->status == CTL_DONE && getline(&line, &room, stdin) >= 0) {
        for (size_t at = 0; line[at];) {
            enum cairnsql_split_end end = cairnsql_split_line(&split, &no_vars, line, &at, &text);
            if (end == SPLIT_BACKSLASH)
                buf_put_u8(&text, '\\');
            if (end == SPLIT_SEMICOLON) {
                advise(a, &text);
                cairnsql_split_reset(&split);
            }
        }
    }
    advise(a, &text);
    free(line);
    buf_done(&text);
}

/* A terminal and /dev/null are character devices, unlike a file or a pipe. */
static bool has_input(void)
{
    struct stat input;
    return fstat(STDIN_FILENO, &input) == 0 && !S_ISCHR(input.st_mode);
}

/* Returns false if the statement cannot be planned with parameters in place of its constants. */
static bool advise_recorded(struct advisor *a, const char *sql, double total_ms)
{
    PGresult *r = PQprepare(a->conn, "recorded", sql, 0, NULL);
    bool is_planned = PQresultStatus(r) == PGRES_COMMAND_OK;
    PQclear(r);
    if (!is_planned)
        return false;
    struct buf explain = {0};
    r = PQdescribePrepared(a->conn, "recorded");
    buf_put_text(&explain, "EXPLAIN (ADVISE) EXECUTE recorded");
    for (int i = 0; i < PQnparams(r); i++)
        buf_printf(&explain, "%sNULL%s", i ? "," : "(", i + 1 < PQnparams(r) ? "" : ")");
    PQclear(r);
    r = PQexec(a->conn, buf_text(&explain));
    is_planned = PQresultStatus(r) == PGRES_TUPLES_OK;
    for (int i = 0; i < PQntuples(r); i++)
        note_advice(a, NULL, PQgetvalue(r, i, 0), total_ms);
    PQclear(r);
    buf_done(&explain);
    PQclear(ask(a, "DEALLOCATE recorded", ""));
    return is_planned;
}

static void read_recorded_workload(struct advisor *a)
{
    PQclear(ask(a, "SET " TOOL_SESSION_PLANS_ONLY " = on", ""));
    PGresult *r = ask(a, recorded_statements, "");
    int skipped = 0;
    for (int i = 0; i < PQntuples(r); i++)
        skipped += !advise_recorded(a, PQgetvalue(r, i, 0), strtod(PQgetvalue(r, i, 1), NULL));
    if (skipped && PQstatus(a->conn) != CONNECTION_OK)
        a->status = ctl_report_failure(a->conn, NULL, a->json);
    else if (skipped)
        (void)fprintf(stderr,
                      "cairnctl: %d of %d recorded statements could not be planned; give them "
                      "with their constants in a file\n",
                      skipped, PQntuples(r));
    PQclear(r);
    for (struct advised *x = a->indexes; x && a->status == CTL_DONE; x = x->next) {
        r = PQexecParams(a->conn, written_entries, 1, NULL, &x->create, NULL, NULL, 0);
        if (PQresultStatus(r) == PGRES_TUPLES_OK)
            x->write_ms = INDEX_WRITE_MS * strtod(PQgetvalue(r, 0, 0), NULL);
        else
            a->status = ctl_report_failure(a->conn, r, a->json);
        PQclear(r);
    }
}

/* Returns the total time of the statements that the index helps, taking the fastest of RUNS runs
 * for each. Any writes are rolled back after each run. */
static double measure_ms(struct advisor *a, const struct advised *x)
{
    double sum = 0;
    for (const struct helped *h = x->statements; h; h = h->next) {
        double least = 0;
        for (int run = 0; run < RUNS; run++) {
            PGresult *r = ask(a, "EXPLAIN (ANALYZE) ", h->sql);
            const char *time = r ? strchr(PQgetvalue(r, PQntuples(r) - 1, 0), ':') : NULL;
            double ms = time ? strtod(time + 1, NULL) : 0;
            least = run == 0 || ms < least ? ms : least;
            PQclear(r);
            PQclear(ask(a, "ROLLBACK TO trial", ""));
        }
        sum += least;
    }
    return sum;
}

static void try_index(struct advisor *a, struct advised *x)
{
    for (int with = 0; with < 2; with++) {
        PQclear(ask(a, with ? x->create : "BEGIN", ""));
        PQclear(ask(a, "SAVEPOINT trial", ""));
        x->measured_ms[with] = measure_ms(a, x);
    }
    PQclear(ask(a, "ROLLBACK", ""));
}

static double gain_ms(const struct advised *x)
{
    return x->predicted_ms[0] - x->predicted_ms[1] - x->write_ms;
}

static struct advised *take_best(struct advisor *a)
{
    struct advised **best = &a->indexes;
    for (struct advised **at = best; *at; at = &(*at)->next)
        if (gain_ms(*at) > gain_ms(*best))
            best = at;
    struct advised *x = *best;
    *best = x->next;
    return x;
}

static void print_index(const struct advised *x, bool tried, bool is_recorded, bool json)
{
    if (json) {
        print_json("{\"index\":\"%s\"", x->create);
    } else {
        printf("%s%s;", gain_ms(x) < 0 ? "-- not worth its writes: " : "", x->create);
    }
    printf(json ? ",\"statements\":%u,\"predicted_ms\":[%.3f,%.3f]"
                : " -- statements: %u, predicted: %.3f -> %.3f ms",
           x->n_statements, x->predicted_ms[0], x->predicted_ms[1]);
    if (is_recorded)
        printf(json ? ",\"write_ms\":%.3f" : ", writes: +%.3f ms", x->write_ms);
    if (is_recorded && json)
        print_json(",\"recommended\":%s", gain_ms(x) < 0 ? "false" : "true");
    if (tried)
        printf(json ? ",\"measured_ms\":[%.3f,%.3f]" : ", measured: %.3f -> %.3f ms",
               x->measured_ms[0], x->measured_ms[1]);
    printf(json ? "}" : "\n");
}

enum ctl_exit ctl_index_advise(const struct ctl_cluster *c, const struct ctl_command *order)
{
    bool tries = strcmp(order->verb, "try") == 0 && !order->dry_run;
    struct advisor a = {.json = order->json};
    uint32_t node = 0;
    for (int i = c->n_nodes; i-- > 0;)
        node = c->nodes[i].alive && *c->nodes[i].sql ? c->nodes[i].id : node;
    a.status = ctl_connect_node(c, node, TOOL_SESSION_DATA, order->json, &a.conn);
    arena_init(&a.arena, NULL);
    a.is_recorded = strcmp(order->verb, "advise") == 0 && !has_input();
    if (a.is_recorded)
        read_recorded_workload(&a);
    else
        read_statements(&a);
    for (struct advised *x = a.indexes; tries && x; x = x->next)
        try_index(&a, x);
    if (a.status == CTL_DONE) {
        printf("%s", a.json ? "[" : a.indexes ? "" : "-- no new index would help\n");
        while (a.indexes) {
            print_index(take_best(&a), tries, a.is_recorded, a.json);
            printf("%s", a.json && a.indexes ? "," : "");
        }
        printf("%s", a.json ? "]\n" : "");
    }
    arena_done(&a.arena);
    PQfinish(a.conn);
    return a.status;
}
