/* advice_workload.c: reads a workload, and asks the server for its candidates and times. */
#include "client/cairnctl/advice_workload.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/config/tool_session.h"
#include "client/cairnctl/cairnctl_cost.h"
#include "client/cairnsql/cairnsql_split.h"

/* The time to add or remove one index entry. It equals WRITE in planner/cost/cost.def. */
#define INDEX_WRITE_MS 0.004

/* The examples of a plan share its time equally. A plan without one has its normalized text. */
static const char recorded_statements[] =
    "SELECT" BUILTIN_NAMES "queryid, rolname, query, example, sum(ms) FROM ("
    "SELECT p.queryid, r.rolname, e.example, CASE WHEN e.example IS NULL THEN p.query END AS "
    "query, "
    "p.total_exec_time / count(*) OVER (PARTITION BY p.userid, p.toplevel, p.queryid, p.planid) "
    "AS ms FROM pg_catalog.cairn_stat_plans p "
    "LEFT JOIN pg_catalog.cairn_stat_statement_examples e ON p.toplevel AND "
    "(e.userid, e.dbid, e.queryid, e.planid) = (p.userid, p.dbid, p.queryid, p.planid) "
    "LEFT JOIN pg_catalog.pg_roles r ON r.oid = p.userid AND e.example IS NOT NULL "
    "WHERE p.dbid = (SELECT oid FROM pg_catalog.pg_database WHERE datname = current_database()) "
    "AND p.queryid IS NOT NULL AND p.calls > 0 AND p.rows_read > p.calls) s "
    "GROUP BY 1, 2, 3, 4 ORDER BY 1, 2, 3, 4";

static const char *const setting_names[WORKLOAD_SETTING_COUNT] = {
    "role", "search_path", "DateStyle", "standard_conforming_strings"};

/* The result has a row for each parameter, or one row without a type if there is none. Its last
 * columns are the settings that follow the role in enum workload_setting. */
static const char example_parts[] =
    "SELECT" BUILTIN_NAMES "e ->> 'query', p ->> 'type', p ->> 'value', e ->> 'search_path', "
    "e ->> 'DateStyle', e ->> 'standard_conforming_strings' "
    "FROM (SELECT $1::pg_catalog.jsonb) j (e) "
    "LEFT JOIN jsonb_array_elements(e -> 'parameters') WITH ORDINALITY a (p, n) ON true ORDER BY n";

/* An update is assumed to replace the row's index entry. */
static const char written_entries[] =
    "SELECT" BUILTIN_NAMES "coalesce(sum(n_tup_ins + 2 * n_tup_upd + n_tup_del), 0) "
    "FROM pg_catalog.pg_stat_user_tables WHERE relid = $1::pg_catalog.oid OR relid IN "
    "(SELECT t.relid::pg_catalog.oid FROM pg_partition_tree($1::pg_catalog.oid) t)";

void pointer_list_add(struct pointer_list *list, struct arena *arena, void *item)
{
    if (list->count == list->capacity) {
        list->capacity = 2 * list->capacity + 4;
        void **items = arena_array(arena, void *, list->capacity);
        for (size_t i = 0; i < list->count; i++)
            items[i] = list->items[i];
        list->items = items;
    }
    list->items[list->count++] = item;
}

/* Returns the object with this name, which is created as `size` zero bytes if there is none. */
static void *get_named(struct workload *w, const char *name, size_t size)
{
    void *object = hashmap_get(&w->named, name, strlen(name));
    if (!object) {
        object = arena_zalloc(&w->arena, size);
        hashmap_put(&w->named, arena_strdup(&w->arena, name), strlen(name), object);
    }
    return object;
}

/* ---- asking the server ---- */

static bool is_fine(const PGresult *r)
{
    return PQresultStatus(r) == PGRES_TUPLES_OK || PQresultStatus(r) == PGRES_COMMAND_OK;
}

static PGresult *ask_with(struct workload *w, const char *sql, int count, const char *const *values)
{
    if (w->status != CTL_DONE)
        return NULL;
    PGresult *r = PQexecParams(w->conn, sql, count, NULL, values, NULL, NULL, 0);
    if (is_fine(r))
        return r;
    w->status = ctl_report_failure(w->conn, r, w->is_json);
    PQclear(r);
    return NULL;
}

PGresult *workload_ask(struct workload *w, const char *head, const char *sql)
{
    return ask_with(w, arena_printf(&w->arena, "%s%s", head, sql), 0, NULL);
}

/* Names, values and row security policies mean what they meant to the session that ran the
 * statement. If `s` is NULL, the tool's session gets its own settings back. */
static void act_as(struct workload *w, const struct workload_statement *s)
{
    for (int i = 0; w->is_recorded && w->status == CTL_DONE && i < WORKLOAD_SETTING_COUNT; i++) {
        const char *value = s && s->settings[i] ? s->settings[i] : w->own_settings[i];
        if (strcmp(value, w->settings[i]) != 0)
            PQclear(ask_with(w, "SELECT" BUILTIN_NAMES "set_config($1, $2, false)", 2,
                             (const char *[]){setting_names[i], value}));
        w->settings[i] = value;
    }
}

/* Returns the server's answer, which can be an error, or NULL if the workload has failed. */
static PGresult *explain(struct workload *w, const struct workload_statement *s, const char *option)
{
    act_as(w, s);
    if (w->status != CTL_DONE)
        return NULL;
    struct buf sql = {0};
    buf_printf(&sql, "EXPLAIN (%s%s) %s", s->values ? "" : "GENERIC_PLAN, ", option, s->sql);
    PGresult *r =
        PQexecParams(w->conn, buf_text(&sql), s->param_count, s->types, s->values, NULL, NULL, 0);
    buf_done(&sql);
    if (PQstatus(w->conn) != CONNECTION_OK)
        w->status = ctl_report_failure(w->conn, r, w->is_json);
    return r;
}

static double read_predicted_ms(const PGresult *r)
{
    const char *time = PQntuples(r) ? strchr(PQgetvalue(r, PQntuples(r) - 1, 0), ':') : NULL;
    return time ? strtod(time + 1, NULL) : 0;
}

double workload_predict_ms(struct workload *w, const struct workload_statement *statement)
{
    struct buf assumed = {0}, text = {0};
    for (size_t i = 0; i < statement->leads.count; i++) {
        const struct workload_lead *lead = statement->leads.items[i];
        for (size_t k = 0; k < lead->indexes.count; k++) {
            const struct workload_index *index = lead->indexes.items[k];
            if (index->is_assumed)
                buf_printf(&assumed, "%s;", index->create);
        }
    }
    if (!assumed.len)
        return statement->first_ms;
    buf_printf(&text, "time %p %s", (const void *)statement, buf_text(&assumed));
    double *ms = get_named(w, buf_text(&text), sizeof *ms);
    char *quoted = *ms > 0 ? NULL : PQescapeLiteral(w->conn, buf_text(&assumed), assumed.len);
    if (quoted) {
        buf_reset(&text);
        buf_printf(&text, "ASSUME %s", quoted);
        PGresult *r = explain(w, statement, buf_text(&text));
        *ms = read_predicted_ms(r);
        if (!is_fine(r) && w->status == CTL_DONE && !w->has_warned) {
            (void)fprintf(stderr, "cairnctl: some candidates could not be priced: %s",
                          PQresultErrorMessage(r));
            w->has_warned = true;
        }
        PQclear(r);
        PQfreemem(quoted);
    }
    /* A candidate that the server rejects counts as useless. */
    *ms = *ms > 0 ? *ms : statement->first_ms;
    buf_done(&assumed);
    buf_done(&text);
    return *ms;
}

/* ---- candidates ---- */

/* Returns the number after the first `name` in a line of advice. */
static uint64_t read_field(const char *line, const char *name)
{
    const char *at = strstr(line, name);
    return at ? strtoull(at + strlen(name), NULL, 10) : 0;
}

static double *get_written(struct workload *w, uint64_t table_oid)
{
    return get_named(w, arena_printf(&w->arena, "writes %u", (uint32_t)table_oid), sizeof(double));
}

static struct workload_index *add_index(struct workload *w, struct workload_statement *s,
                                        const char *line, const char *create)
{
    const char *name =
        arena_printf(&w->arena, "lead %llu", (unsigned long long)read_field(line, "lead="));
    struct workload_lead *lead = get_named(w, name, sizeof *lead);
    if (!lead->statements.count || lead->statements.items[lead->statements.count - 1] != s) {
        pointer_list_add(&lead->statements, &w->arena, s);
        pointer_list_add(&s->leads, &w->arena, lead);
    }
    struct workload_index *index = get_named(w, create, sizeof *index);
    if (index->create)
        return index;
    *index = (struct workload_index){.create = arena_strdup(&w->arena, create),
                                     .lead = lead,
                                     .table_oid = (uint32_t)read_field(line, "table="),
                                     .key_count = (uint32_t)read_field(line, "keys="),
                                     .entries_per_row = (uint32_t)read_field(line, "entries=")};
    pointer_list_add(&lead->indexes, &w->arena, index);
    pointer_list_add(&w->indexes, &w->arena, index);
    return index;
}

static void add_set(struct workload *w, struct pointer_list indexes)
{
    struct buf name = {0};
    for (size_t i = 0; i < indexes.count; i++)
        buf_printf(&name, "set %p", indexes.items[i]);
    struct pointer_list *set = get_named(w, buf_text(&name), sizeof *set);
    if (!set->count && indexes.count) {
        *set = indexes;
        pointer_list_add(&w->sets, &w->arena, set);
    }
    buf_done(&name);
}

static bool starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* `r` is the result of EXPLAIN (ADVISE CANDIDATES). */
static void add_statement(struct workload *w, struct workload_statement *s, const PGresult *r)
{
    struct pointer_list set = {0};
    uint64_t set_number = 0;
    s->first_ms = read_predicted_ms(r);
    for (int i = 0; i < PQntuples(r); i++) {
        const char *line = PQgetvalue(r, i, 0), *create = strstr(line, "CREATE INDEX");
        if (starts_with(line, "Advice: writes "))
            *get_written(w, read_field(line, "table=")) += (double)read_field(line, "entries=");
        if (!starts_with(line, "Advice: candidate ") || !create)
            continue;
        if (read_field(line, "set=") != set_number) {
            add_set(w, set);
            set = (struct pointer_list){0};
            set_number = read_field(line, "set=");
        }
        pointer_list_add(&set, &w->arena, add_index(w, s, line, create));
    }
    add_set(w, set);
}

static void price_writes(struct workload *w)
{
    for (size_t i = 0; i < w->indexes.count; i++) {
        struct workload_index *index = w->indexes.items[i];
        double *written = get_written(w, index->table_oid);
        const char *oid = arena_printf(&w->arena, "%u", index->table_oid);
        bool *is_counted = get_named(w, oid, sizeof *is_counted);
        if (w->is_recorded && !*is_counted) {
            PGresult *r = ask_with(w, written_entries, 1, &oid);
            *written = r ? strtod(PQgetvalue(r, 0, 0), NULL) : 0;
            *is_counted = true;
            PQclear(r);
        }
        index->write_ms = INDEX_WRITE_MS * index->entries_per_row * *written;
    }
}

/* ---- statements from standard input ---- */

static void add_given(struct workload *w, struct buf *text)
{
    struct workload_statement *s = arena_new(&w->arena, struct workload_statement);
    *s = (struct workload_statement){.sql = arena_strdup(&w->arena, buf_text(text)),
                                     .values = arena_new(&w->arena, const char *),
                                     .query_id = (uintptr_t)s,
                                     .scale = 1};
    buf_reset(text);
    if (w->status != CTL_DONE || !*s->sql || *s->sql == ';')
        return;
    PGresult *r = workload_ask(w, "EXPLAIN (ADVISE CANDIDATES) ", s->sql);
    if (r)
        add_statement(w, s, r);
    else if (!w->is_json)
        (void)fprintf(
            stderr,
            "The input may contain only statements that EXPLAIN accepts. This one failed:\n%s\n",
            s->sql);
    PQclear(r);
}

/* Splits standard input into statements as cairnsql does. Backslash commands
 * are passed to the server, which rejects them. */
static void split_input(struct workload *w)
{
    const struct cairnsql_vars no_vars = {0};
    struct cairnsql_split split = {0};
    struct buf text = {0};
    char *line = NULL;
    size_t room = 0;
    while (w->status == CTL_DONE && getline(&line, &room, stdin) >= 0) {
        for (size_t at = 0; line[at];) {
            enum cairnsql_split_end end = cairnsql_split_line(&split, &no_vars, line, &at, &text);
            if (end == SPLIT_BACKSLASH)
                buf_put_u8(&text, '\\');
            if (end == SPLIT_SEMICOLON) {
                add_given(w, &text);
                cairnsql_split_reset(&split);
            }
        }
    }
    add_given(w, &text);
    free(line);
    buf_done(&text);
}

void workload_read_input(struct workload *w)
{
    split_input(w);
    price_writes(w);
}

/* ---- recorded statements ---- */

static const char *copy_cell(struct workload *w, const PGresult *r, int row, int column)
{
    return PQgetisnull(r, row, column) ? NULL : arena_strdup(&w->arena, PQgetvalue(r, row, column));
}

static void read_example(struct workload *w, const char *example, struct workload_statement *s)
{
    PGresult *r = PQexecParams(w->conn, example_parts, 1, NULL, &example, NULL, NULL, 0);
    if (PQntuples(r)) {
        s->sql = copy_cell(w, r, 0, 0);
        for (int i = WORKLOAD_SEARCH_PATH; i < WORKLOAD_SETTING_COUNT; i++)
            s->settings[i] = copy_cell(w, r, 0, 3 + i - WORKLOAD_SEARCH_PATH);
        s->param_count = PQgetisnull(r, 0, 1) ? 0 : PQntuples(r);
        s->types = arena_array(&w->arena, Oid, s->param_count + 1);
        s->values = arena_array(&w->arena, const char *, s->param_count + 1);
    }
    for (int i = 0; i < s->param_count; i++) {
        s->types[i] = (Oid)strtoul(PQgetvalue(r, i, 1), NULL, 10);
        s->values[i] = copy_cell(w, r, i, 2);
    }
    PQclear(r);
}

/* Adds the statement in one row of recorded_statements. Returns NULL if it cannot be planned. */
static const struct workload_statement *add_recorded(struct workload *w, const PGresult *all,
                                                     int row)
{
    struct workload_statement *s = arena_new(&w->arena, struct workload_statement);
    s->query_id = (uint64_t)strtoll(PQgetvalue(all, row, 0), NULL, 10);
    s->settings[WORKLOAD_ROLE] = copy_cell(w, all, row, 1);
    s->sql = copy_cell(w, all, row, 2);
    if (!PQgetisnull(all, row, 3)) {
        read_example(w, PQgetvalue(all, row, 3), s);
    } else if (s->sql) {
        act_as(w, NULL);
        PQclear(PQprepare(w->conn, "", s->sql, 0, NULL));
        PGresult *described = PQdescribePrepared(w->conn, "");
        s->param_count = PQnparams(described);
        PQclear(described);
    }
    PGresult *r = s->sql ? explain(w, s, "ADVISE CANDIDATES") : NULL;
    bool is_planned = is_fine(r);
    if (is_planned)
        add_statement(w, s, r);
    PQclear(r);
    s->scale = s->first_ms > 0 ? strtod(PQgetvalue(all, row, 4), NULL) / s->first_ms : 0;
    return is_planned ? s : NULL;
}

static void warn(int count, int total, const char *problem, bool is_superuser)
{
    if (count)
        (void)fprintf(stderr,
                      "cairnctl: %d of %d recorded statements %s; %s, or give them with their "
                      "constants in a file\n",
                      count, total, problem,
                      is_superuser ? "run them again" : "ask for advice as a superuser");
}

/* Prepares the session for planning the statements of others. Returns whether it is a superuser's,
 * because only then it sees the examples. */
static bool set_up_session(struct workload *w)
{
    PQclear(workload_ask(w, "SET " TOOL_SESSION_PLANS_ONLY " = on", ""));
    for (int i = 0; i < WORKLOAD_SETTING_COUNT; i++) {
        PGresult *r =
            ask_with(w, "SELECT" BUILTIN_NAMES "current_setting($1)", 1, &setting_names[i]);
        w->settings[i] = w->own_settings[i] = r ? copy_cell(w, r, 0, 0) : NULL;
        PQclear(r);
    }
    PGresult *r = workload_ask(w, "SHOW is_superuser", "");
    bool is_superuser = r && strcmp(PQgetvalue(r, 0, 0), "on") == 0;
    PQclear(r);
    /* The EXPLAIN commands would be recorded for other roles, and could evict their statements. */
    if (is_superuser)
        PQclear(workload_ask(w, "SET track_statements = none", ""));
    return is_superuser;
}

void workload_read_recorded(struct workload *w)
{
    bool is_superuser = set_up_session(w);
    PGresult *r = workload_ask(w, recorded_statements, "");
    int total = 0, unplanned_count = 0, guessed_count = 0;
    for (int row = 0; row < PQntuples(r) && w->status == CTL_DONE; total++) {
        const char *query_id = PQgetvalue(r, row, 0);
        bool is_planned = false, is_guessed = false;
        for (; row < PQntuples(r) && strcmp(PQgetvalue(r, row, 0), query_id) == 0; row++) {
            const struct workload_statement *s = add_recorded(w, r, row);
            is_planned |= s != NULL;
            is_guessed |= s && !s->values && s->param_count && s->leads.count;
        }
        unplanned_count += !is_planned;
        guessed_count += is_guessed;
    }
    PQclear(r);
    act_as(w, NULL);
    price_writes(w);
    if (w->status != CTL_DONE)
        return;
    warn(unplanned_count, total, "could not be planned", is_superuser);
    warn(guessed_count, total, "were planned without their values", is_superuser);
}
