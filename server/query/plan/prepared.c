/* prepared.c: prepared statements. Each has its SQL text, its parameter types, and a parse tree
 * that is built only when it is needed. */
#include <string.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/mem_budget.h"
#include "base/runtime/compute.h"
#include "base/utf8.h"
#include "server/query/plan/planning.h"
#include "server/session/session_admission.h"
#include "types/type/scalar/text.h"

struct parse_job {
    const char *text;
    size_t len;
    struct arena *arena;
    struct parse_options options;
    struct parse_result *result;
    struct err *err;
    int rc;
};

static void run_parse(struct task *task, void *arg)
{
    struct parse_job *j = arg;
    j->rc = text_check((const uint8_t *)j->text, j->len, j->err);
    if (!j->rc)
        j->rc = parse_sql(j->text, j->len, j->arena, &j->options, j->result, j->err);
}

void session_job(struct task *task, struct arena *arena, task_fn *fn, void *arg)
{
    struct mem_account *account = arena->account, own = {.limit_bytes = mem_room(account) + 1};
    own.parent = mem_budget_for_arena(BUDGET_STATEMENTS);
    arena->account = &own;
    admit_set_delegating(task, true);
    job_run_cancelable(task, fn, arg);
    admit_set_delegating(task, false);
    mem_release(own.parent, own.used_bytes);
    arena->account = account;
    mem_charge_always(account, own.used_bytes);
}

struct mem_account statement_account(struct session *s)
{
    return (struct mem_account){.parent = &s->account, .limit_bytes = session_statement_limit(s)};
}

int statement_parse(struct task *task, struct session *s, struct arena *arena, const char *text,
                    size_t len, struct parse_result *result, struct err *err)
{
    struct parse_job job = {.text = text, .len = len, .arena = arena, .result = result, .err = err};
    job.options.nonstandard_strings = !s->settings->s.standard_conforming_strings;
    struct mem_account *account = arena->account, own = statement_account(s);
    /* Apply the statement's memory limit while parsing. The charges remain on the parent account,
     * which is `account`. */
    arena->account = &own;
    if (len > (size_t)OPTIMIZATION(background_parse_bytes)) {
        session_job(task, arena, run_parse, &job);
    } else {
        bool computes = compute_open(task);
        run_parse(task, &job);
        compute_close(task, computes);
    }
    arena->account = account;
    return job.rc;
}

void statement_report_names(struct task *task, struct session *s, const struct parse_result *result)
{
    for (uint32_t i = 0; i < ast_count(result->long_names); i++) {
        const char *name = ast_string_at(result->long_names, i);
        size_t len = strlen(name);
        session_notice(s, "NOTICE", ERR_NAME_TOO_LONG,
                       "identifier \"%s\" will be truncated to \"%.*s\"", name,
                       (int)utf8_cut(name, len, 63), name);
        task_tick(task, TASK_BYTES(len));
    }
}

struct prepared *prepared_create(struct session *s, const char *name)
{
    struct arena arena;
    arena_init(&arena, &s->account);
    struct prepared *p = arena_new(&arena, struct prepared);
    p->arena = arena;
    p->refs = 1;
    p->created_at = s->retry_clock;
    p->name = arena_strdup(&p->arena, name);
    return p;
}

void prepared_date(struct session *s, struct prepared *p)
{
    p->prepared_us = env_wall_us(s->node->env);
    p->settings = session_settings_ref(s->settings);
}

struct prepared *prepared_ref(struct prepared *p)
{
    p->refs++;
    return p;
}

void prepared_unref(struct prepared *p)
{
    if (--p->refs)
        return;
    cached_plan_unref(p->plan);
    session_settings_unref(p->settings);
    struct arena arena = p->arena;
    arena_done(&arena);
}

struct prepared *prepared_find(struct session *s, const char *name, struct err *err)
{
    struct prepared *p = *name ? hashmap_get(&s->prepared, name, strlen(name)) : s->unnamed;
    if (!p && !*name)
        err_set(err, ERR_INVALID_SQL_STATEMENT_NAME, "unnamed prepared statement does not exist");
    else if (!p)
        err_set(err, ERR_INVALID_SQL_STATEMENT_NAME, "prepared statement \"%s\" does not exist",
                name);
    return p;
}

int prepared_need_ast(struct task *task, struct session *s, struct prepared *p, struct err *err)
{
    if (p->parsed)
        return 0;
    struct parse_result result;
    int rc = statement_parse(task, s, &p->arena, p->whole, p->whole_len, &result, err);
    if (rc)
        return rc;
    statement_report_names(task, s, &result);
    if (result.count > 1)
        return err_set(err, ERR_SYNTAX_ERROR,
                       "cannot insert multiple commands into a prepared statement");
    p->parsed = true;
    p->empty = result.count == 0;
    if (!p->empty) {
        p->node = result.statements[0].node;
        p->text = p->whole + result.statements[0].start;
        p->len = result.statements[0].end - result.statements[0].start;
    }
    return 0;
}

void prepared_set_types(struct prepared *p, const uint32_t *types, uint32_t n)
{
    p->types = n ? arena_memdup(&p->arena, types, n * sizeof *types) : NULL;
    p->n_types = n;
}

void prepared_drop(struct session *s, const char *name)
{
    struct prepared *p = *name ? hashmap_remove(&s->prepared, name, strlen(name)) : s->unnamed;
    if (!*name)
        s->unnamed = NULL;
    if (p)
        prepared_unref(p);
}
