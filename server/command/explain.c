/* EXPLAIN. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/config/optimization.h"
#include "planner/opt/node/row_hints.h"
#include "server/command/command.h"
#include "server/command/explain_advice.h"
#include "server/command/explain_pin.h"
#include "server/query/learn/learning.h"
#include "server/query/plan/cost_models.h"
#include "server/query/plan/plan_variant.h"
#include "server/query/portal/portal_access.h"
#include "server/query/portal/portal_budget.h"
#include "server/query/portal/portal_trial.h"
#include "server/query/portal/retry_point.h"
#include "server/session/session_role.h"

struct explain {
    struct explain_options show;
    bool analyze, summary, cost_model, advise, sets, pin, unpin, generic_plan, memory, snapshot;
    bool lists_candidates; /* ADVISE CANDIDATES */
    const char *assumed;   /* The argument of ASSUME, or NULL. */
    const char *serialize; /* "text", "binary" or NULL. */
    uint64_t plan_id;      /* The argument of PIN, or 0. */
    const char *rows;      /* NULL: none are given */
};

static const char *option_word(const struct ast_def_elem *e)
{
    const char *word = !e->arg                   ? "true"
                       : ast_is(string, e->arg)  ? ast_to(string, e->arg)->text
                       : ast_is(a_const, e->arg) ? ast_to(a_const, e->arg)->text
                                                 : NULL;
    return word ? word : "";
}

static int read_switch(const struct ast_def_elem *e, bool *on, struct err *err)
{
    static const char *const words[] = {"false", "true", "off", "on"};
    if (e->arg && ast_is(a_const, e->arg)) {
        const struct ast_a_const *c = ast_to(a_const, e->arg);
        if (c->kind == AST_CONST_BOOL || (c->kind == AST_CONST_INT && (c->ival & ~1) == 0)) {
            *on = c->ival != 0;
            return 0;
        }
    }
    for (int i = 0; i < 4; i++)
        if (strcasecmp(option_word(e), words[i]) == 0) {
            *on = i % 2;
            return 0;
        }
    return err_set(err, ERR_SYNTAX_ERROR, "%s requires a Boolean value", e->name);
}

static int read_format(const struct ast_def_elem *e, enum explain_format *format, struct err *err)
{
    static const char *const words[] = {"text", "json", "xml", "yaml"};
    for (int i = 0; i < 4; i++)
        if (strcasecmp(option_word(e), words[i]) == 0) {
            *format = (enum explain_format)i;
            return 0;
        }
    return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                   "unrecognized value for EXPLAIN option \"%s\": \"%s\"", e->name, option_word(e));
}

/* PIN takes a Boolean or a plan ID. */
static int read_pin(const struct ast_def_elem *e, struct explain *x, struct err *err)
{
    struct err ignored;
    if (!read_switch(e, &x->pin, &ignored))
        return 0;
    char *end;
    x->pin = true;
    x->plan_id = (uint64_t)strtoll(option_word(e), &end, 10);
    return *end || !x->plan_id
               ? err_set(err, ERR_SYNTAX_ERROR, "pin requires a Boolean value or a quoted plan ID")
               : 0;
}

static int read_serialize(const struct ast_def_elem *e, struct explain *x, struct err *err)
{
    const char *word = e->arg ? option_word(e) : "text";
    bool is_off = strcmp(word, "none") == 0 || strcmp(word, "off") == 0;
    x->serialize = is_off ? NULL : word;
    if (is_off || strcmp(word, "text") == 0 || strcmp(word, "binary") == 0)
        return 0;
    return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                   "unrecognized value for EXPLAIN option \"%s\": \"%s\"", e->name, word);
}

static uint32_t explain_type(const struct ast_explain_stmt *stmt)
{
    uint32_t type = TYPE_TEXT;
    for (uint32_t i = 0; i < ast_count(stmt->options); i++) {
        const struct ast_def_elem *e = ast_to(def_elem, stmt->options->items[i]);
        if (strcmp(e->name, "format") == 0)
            type = strcasecmp(option_word(e), "json") == 0 ? TYPE_JSON : TYPE_TEXT;
    }
    return type;
}

void explain_shape(const struct ast_explain_stmt *stmt, struct arena *arena,
                   struct result_shape *shape)
{
    static const char *const name = "QUERY PLAN";
    utility_text_shape(arena, shape, 1, &name);
    shape->columns[0].type_oid = explain_type(stmt);
}

/* Reads an option that takes a word or a text. Returns false if `e` is no such option. */
static bool read_worded(const struct ast_def_elem *e, struct explain *x)
{
    if (strcmp(e->name, "cost") == 0 && strcasecmp(option_word(e), "model") == 0)
        x->cost_model = true;
    else if (strcmp(e->name, "advise") == 0 && strcasecmp(option_word(e), "candidates") == 0)
        x->lists_candidates = true;
    else if (strcmp(e->name, "assume") == 0)
        x->assumed = option_word(e);
    else if (strcmp(e->name, "rows") == 0)
        x->rows = option_word(e);
    else
        return false;
    return true;
}

static int read_other(const struct ast_def_elem *e, struct explain *x, struct err *err)
{
    if (strcmp(e->name, "pin") == 0)
        return read_pin(e, x, err);
    if (strcmp(e->name, "serialize") == 0)
        return read_serialize(e, x, err);
    if (strcmp(e->name, "memory") == 0)
        return read_switch(e, &x->memory, err);
    if (strcmp(e->name, "snapshot") == 0)
        return read_switch(e, &x->snapshot, err);
    if (strcmp(e->name, "generic_plan") == 0)
        return read_switch(e, &x->generic_plan, err);
    if (strcmp(e->name, "format") == 0)
        return read_format(e, &x->show.format, err);
    return err_set(err, ERR_SYNTAX_ERROR, "unrecognized EXPLAIN option \"%s\"", e->name);
}

static int check_advice(const struct explain *x, struct err *err)
{
    bool assumes = x->assumed || x->lists_candidates;
    if ((x->cost_model || x->advise || assumes) && x->show.format != EXPLAIN_TEXT)
        return session_unsupported(err, "COST MODEL, ADVISE or ASSUME in a format other than text");
    if (((x->advise || assumes) && x->analyze) || (assumes && (x->pin || x->unpin)))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "EXPLAIN options %s and %s cannot be used together",
                       x->assumed ? "ASSUME" : "ADVISE", x->analyze ? "ANALYZE" : "PIN or UNPIN");
    return 0;
}

/* BUFFERS, SETTINGS, VERBOSE and WAL have nothing to add: what storage read is always told. */
static int read_explain_options(const struct ast_explain_stmt *stmt, struct explain *x,
                                struct err *err)
{
    enum { ANALYZE, COSTS, TIMING, SUMMARY, WAL, ADVISE, SETS, UNPIN, OPTIONS = 11 };
    static const char *const names[OPTIONS] = {"analyze", "costs",    "timing", "summary",
                                               "wal",     "advise",   "sets",   "unpin",
                                               "verbose", "settings", "buffers"};
    bool on[OPTIONS] = {[COSTS] = true}, given[OPTIONS] = {0};
    *x = (struct explain){0};
    for (uint32_t i = 0; i < ast_count(stmt->options); i++) {
        const struct ast_def_elem *e = ast_to(def_elem, stmt->options->items[i]);
        int which = 0;
        if (read_worded(e, x))
            continue;
        while (which < OPTIONS && strcmp(e->name, names[which]))
            which++;
        int rc = which < OPTIONS ? read_switch(e, &on[which], err) : read_other(e, x, err);
        if (rc)
            return rc;
        if (which < OPTIONS)
            given[which] = true;
    }
    if (!on[ANALYZE] && (on[WAL] || on[TIMING] || x->serialize || x->snapshot))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "EXPLAIN option %s requires ANALYZE",
                       on[WAL]        ? "WAL"
                       : on[TIMING]   ? "TIMING"
                       : x->serialize ? "SERIALIZE"
                                      : "SNAPSHOT");
    if (on[ANALYZE] && x->generic_plan)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "EXPLAIN options ANALYZE and GENERIC_PLAN cannot be used together");
    if (x->pin + on[UNPIN] + on[ANALYZE] > 1)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "EXPLAIN options PIN, UNPIN and ANALYZE cannot be used together");
    if (on[UNPIN] && x->show.format != EXPLAIN_TEXT)
        return session_unsupported(err, "UNPIN in a format other than text");
    x->unpin = on[UNPIN];
    x->sets = on[SETS];
    x->advise = on[ADVISE];
    x->analyze = on[ANALYZE];
    x->show.costs = on[COSTS];
    x->show.timing = given[TIMING] ? on[TIMING] : on[ANALYZE];
    x->summary = given[SUMMARY] ? on[SUMMARY] : on[ANALYZE];
    return check_advice(x, err);
}

bool explain_executes(const struct ast_explain_stmt *stmt)
{
    struct explain options;
    struct err ignored;
    return !read_explain_options(stmt, &options, &ignored) && options.analyze;
}

/* Converts the rows as for a client, and adds the time and the size to the summary. */
static int serialize_rows(struct portal *p, struct batch *batch, struct explain_summary *summary,
                          struct err *err)
{
    struct session *s = p->host.session;
    const struct result_shape *shape = &p->plan->shape;
    uint64_t start = env_mono_ns(s->node->env);
    bool is_binary = strcmp(summary->serialize, "binary") == 0;
    struct buf bytes = {0};
    int rc = 0;
    for (uint32_t c = 0; !rc && c < shape->n; c++) {
        vec_flatten(&batch->cols[c], batch->sel, batch->n_sel, batch->arena);
        for (uint32_t i = 0; !rc && i < batch_count(batch); i++) {
            struct datum value = vec_datum(&batch->cols[c], batch_row(batch, i));
            buf_reset(&bytes);
            if (!value.null)
                rc = (is_binary ? type_send : type_out)(
                    &p->host.host.env, shape->columns[c].type_oid, &value, &bytes, err);
            summary->output_bytes += bytes.len + sizeof(int32_t) + (c ? 0 : sizeof(int16_t));
            task_tick(s->task, 1 + (uint32_t)(bytes.len / 64));
        }
    }
    buf_done(&bytes);
    summary->serialize_ms += (double)(env_mono_ns(s->node->env) - start) / 1e6;
    return rc;
}

static int discard_rows(struct portal *p, struct explain_summary *summary, struct err *err)
{
    summary->output_bytes = 0;
    p->position = 0;
    for (;;) {
        struct batch *batch;
        struct session *s = p->host.session;
        p->caller = s->running; /* STABLE functions find the statement's snapshot there. */
        s->running = p;
        struct kv_yield *outer = retry_point_allow_yield(s->retry_point, s->txn.kv);
        int rc = exec_next(p->exec, BATCH_ROWS, &batch, err);
        kv_yield_exchange(s->txn.kv, outer);
        s->running = p->caller;
        if (rc || !batch)
            return rc;
        p->position += batch_count(batch);
        rc = summary->serialize ? serialize_rows(p, batch, summary, err) : 0;
        batch_destroy(batch);
        if (rc)
            return rc;
    }
}

static void close_attempt(struct task *task, struct portal *p)
{
    task_mask(task);
    exec_close(p->exec);
    task_unmask(task);
    p->exec = NULL;
    catalog_unref(p->view.catalog);
    p->view.catalog = NULL;
}

/* Undoes a failed attempt and opens the portal again. */
static int reopen(struct task *task, struct session *s, struct portal *p, struct retry_point *point,
                  enum kv_retry retry, struct err *err)
{
    if (p->exec)
        close_attempt(task, p);
    if (portal_prepare_retry(task, point, s, retry, err))
        return err->code;
    return portal_open_waiting(task, s, p, err);
}

/* Runs an open portal, and starts again whenever a review of its budget finds another plan. */
static int discard_within_budget(struct task *task, struct session *s, struct portal *p,
                                 struct retry_point *point, struct explain_summary *summary,
                                 struct err *err)
{
    for (;;) {
        portal_budget_start(p);
        int rc = discard_rows(p, summary, err);
        if (!rc || !portal_budget_wants_restart(p))
            return rc;
        struct cached_plan *next = portal_budget_take_plan(p);
        if (next) { /* The execution has its own reference to the plan's operators. */
            cached_plan_unref(p->plan);
            p->plan = next;
        }
        if (task_check(task, err) || reopen(task, s, p, point, KV_RETRY_STATEMENT, err))
            return err->code;
    }
}

/* Runs the portal to its end and leaves its execution open. The snapshot is acquired as it would be
 * without EXPLAIN, so that the number of round trips is the same. */
static int run_discarding(struct task *task, struct session *s, struct portal *p,
                          struct explain_summary *summary, struct err *err)
{
    struct retry_point point;
    retry_point_init(&point, s);
    point.portal = p;
    /* A STABLE function may call one that writes, which needs current data. */
    p->snapshot.must_be_current = p->plan && p->plan->flags & PLAN_CALLS_STABLE;
    int rc = portal_open(task, s, p, true, err);
    if (!rc)
        rc = discard_within_budget(task, s, p, &point, summary, err);
    while (rc) {
        enum kv_retry retry = retry_point_classify(s, false, err);
        if (s->begin_again || !retry_point_admits(&point, s, retry, err))
            break;
        rc = reopen(task, s, p, &point, retry, err);
        if (!rc)
            rc = discard_within_budget(task, s, p, &point, summary, err);
    }
    retry_point_done(&point, s);
    return rc ? (int)err->code : 0;
}

static int run_for_actuals(struct task *task, struct session *s, struct portal *p,
                           const struct explain *x, struct explain_summary *summary,
                           struct buf *out, struct err *err)
{
    uint64_t start = env_mono_ns(s->node->env);
    uint32_t earlier_round_trips = task->round_trips;
    p->timing = x->show.timing;
    int rc = run_discarding(task, s, p, summary, err);
    if (rc) {
        portal_cut_detail(s, p->plan, err);
        return rc;
    }
    summary->execution = x->summary;
    summary->execution_ms = (double)(env_mono_ns(s->node->env) - start) / 1e6;
    summary->round_trips = task->round_trips - earlier_round_trips;
    summary->read_strategy = x->snapshot ? read_strategy_name(p->read_strategy) : NULL;
    summary->peak_kb = p->account.peak_bytes / 1024;
    const struct plan *bytes = exec_plan_bytes(p->plan->exec);
    summary->predicted_ms = x->show.costs ? (double)plan_time_predict_us(bytes) / 1e3 : 0;
    if (p->budget && !OPTIMIZATION(plan_budget_retry)) {
        summary->restarts = p->budget->restarts;
        summary->restart_count = p->budget->restart_count;
    }
    plan_explain(bytes, exec_actuals(p->exec), &x->show, summary, out);
    return 0;
}

/* What a plan is made of; of EXECUTE, the prepared statement and its arguments. */
struct explained {
    const struct ast_node *query;
    const char *text;
    size_t len;
    struct prepared *prepared;
    const struct ast_list *args;
};

static void put_model(const struct explain *o, const struct plan *plan,
                      const struct plan_actual *actual, const struct session_judge *judge,
                      struct buf *out)
{
    if (o->cost_model)
        session_judge_explain(judge, plan, actual, out);
}

static int give_rows(const struct explain *o, struct arena *arena, struct cost_judge *judge,
                     struct err *err)
{
    if (!o->sets && !o->rows)
        return 0;
    struct row_hints *given = arena_new(arena, struct row_hints);
    given->counts = o->sets;
    judge->given = given;
    return o->rows ? row_hints_parse(o->rows, given, err) : 0;
}

/* Returns the text from which the statement's query ID is computed. */
static const char *own_text(const struct utility_run *u, const struct explained *x, size_t *len)
{
    if (x->prepared) {
        *len = x->prepared->len;
        return x->prepared->text;
    }
    bool has_text = x->text && x->query->start < u->node->end && u->node->end <= x->len;
    *len = has_text ? u->node->end - x->query->start : 0;
    return has_text ? x->text + x->query->start : "";
}

/* The statement is not planned, so that a pin can be removed after its tables. */
static int unpin(struct task *task, struct utility_run *u, const struct explained *x,
                 struct buf *out, struct err *err)
{
    size_t len;
    const char *text = own_text(u, x, &len);
    buf_put_text(out, "Plan Choice: no longer pinned\n");
    return explain_unpin(task, u->s, text, len, err);
}

/* Gives the portal the statement's parameter values, unless it has them. */
static int take_values(struct task *task, struct utility_run *u, const struct explained *x,
                       struct portal *p, struct err *err)
{
    const struct statement_params *given = u->s->params;
    if (p->params)
        return 0;
    if (x->prepared)
        return execute_evaluate(task, u, x->args, x->prepared, p, err);
    return given ? portal_set_params(u->s, p, given->values, given->n) : 0;
}

/* Makes the plan that an execution with the same parameter values would use. */
static int plan_as_executed(struct task *task, struct utility_run *u, const struct explained *x,
                            struct guarded_planning *guard, struct portal *p, struct plan *out,
                            struct err *err)
{
    struct param_probes *probes = guard->options->probes;
    bool has_values = x->prepared ? ast_count(x->args) : u->s->params && u->s->params->n;
    if (has_values) {
        probes->session = NULL; /* The probes must be those of the generic plan. */
        if (session_plan(task, u->s, x->query, guard->options, guard->arena, out, err) ||
            (probes->count && take_values(task, u, x, p, err)))
            return err->code;
        plan_variant_classify(u->s, probes, p->params, p->n_params);
    }
    return plan_guard_plan(task, guard, out, err);
}

/* A plan with assumed indexes is made without pins and history, which know only real indexes. */
static int assume_indexes(struct task *task, const struct explain *o,
                          struct guarded_planning *guard, struct planner_options *options,
                          struct err *err)
{
    if (!o->assumed && !o->lists_candidates)
        return 0;
    guard->text = NULL;
    options->advice = arena_new(guard->arena, struct advice);
    options->advice->wants_candidates = o->lists_candidates;
    return explain_advice_assume(task, guard->judge->session, o->assumed ? o->assumed : "", options,
                                 guard->arena, options->advice, err);
}

struct explain_planner {
    struct portal_planner planner;
    const struct guarded_planning *first;
};

static int replan_explained(struct task *task, struct portal_planner *planner,
                            const struct replanning *how, struct cached_plan **out, struct err *err)
{
    const struct guarded_planning *first =
        container_of(planner, struct explain_planner, planner)->first;
    struct session *s = first->judge->session;
    struct planner_options options = *first->options;
    struct session_judge judge;
    struct plan bytes;
    session_judge_open(task, s, &judge, &options);
    struct guarded_planning guard = {&judge,   first->statement, first->text, first->len,
                                     &options, first->arena,     .again = how};
    int rc = plan_guard_plan(task, &guard, &bytes, err);
    if (!rc)
        rc = plan_load(s, &bytes, out, err);
    session_judge_close(&judge, rc ? NULL : *out);
    if (!rc)
        plan_guard_keep(&guard, *out);
    return rc;
}

/* Runs the loaded plan, which the portal has. The time of such a run does not count in trials. */
static int analyze_plan(struct task *task, const struct guarded_planning *guard, struct portal *p,
                        const struct explain *o, struct explain_summary *summary, struct buf *out,
                        struct err *err)
{
    struct session *s = guard->judge->session;
    struct explain_planner again = {{replan_explained, guard->text, guard->len}, guard};
    p->planner = &again.planner;
    p->plan->learned =
        learning_keep(&guard->judge->learning, exec_plan_bytes(p->plan->exec), &p->plan->arena);
    plan_guard_keep(guard, p->plan);
    int rc = run_for_actuals(task, s, p, o, summary, out, err);
    if (!rc)
        put_model(o, exec_plan_bytes(p->plan->exec), o->show.timing ? exec_actuals(p->exec) : NULL,
                  guard->judge, out);
    if (p->budget && p->budget->is_rescuing)
        portal_trial_note(task, p, rc ? err : NULL);
    else
        learning_note_execution(task, s->node, portal_budget_find_estimates(p), p->exec,
                                rc ? err : NULL);
    p->planner = NULL;
    return rc;
}

static int explain_plan(struct task *task, struct utility_run *u, const struct explained *x,
                        const struct explain *o, struct buf *out, struct err *err)
{
    struct session *s = u->s;
    struct arena arena;
    arena_init(&arena, &s->account);
    struct session_host host;
    session_host_init(&host, s, &s->view, session_clock(s));
    struct planner_options options;
    session_planner_options(s, &host.host.env, x->text, x->len, &options);
    options.explain = true;
    options.params_extend |= o->pin || o->generic_plan;
    if (x->prepared) {
        options.n_param_types = x->prepared->n_types;
        options.param_types = x->prepared->types;
    }
    struct param_probes probes = {.arena = &arena};
    probes.session = o->pin || o->generic_plan ? NULL : &host.host;
    options.probes = &probes;
    struct portal *p;
    portal_create_internal(s, NULL, &p);
    struct plan bytes;
    uint64_t start = env_mono_ns(s->node->env);
    struct session_judge judge;
    session_judge_open(task, s, &judge, &options);
    struct guarded_planning guard = {&judge, x->query, .options = &options, .arena = &arena,
                                     .is_explain = true};
    guard.text = own_text(u, x, &guard.len);
    judge.judge.joins = o->cost_model ? arena_new(&arena, struct join_choice) : NULL;
    int rc = give_rows(o, &arena, &judge.judge, err);
    rc = rc ? rc : assume_indexes(task, o, &guard, &options, err);
    if (!rc)
        rc = o->pin            ? explain_pin(task, &guard, o->plan_id, &bytes, err)
             : o->generic_plan ? plan_guard_plan(task, &guard, &bytes, err)
                               : plan_as_executed(task, u, x, &guard, p, &bytes, err);
    struct explain_summary summary = {.planning = o->summary,
                                      .planning_ms =
                                          (double)(env_mono_ns(s->node->env) - start) / 1e6,
                                      .planning_bytes = o->memory ? arena.total_bytes : 0,
                                      .serialize = o->serialize};
    if (!rc && !o->analyze && bytes.refusal) {
        *err = *bytes.refusal;
        rc = err->code;
    }
    if (!rc && !o->analyze) {
        plan_explain(&bytes, NULL, &o->show, &summary, out);
        if (guard.remark && o->show.format == EXPLAIN_TEXT)
            buf_printf(out, "Plan Choice: %s\n", guard.remark);
        put_model(o, &bytes, NULL, &judge, out);
        rc = o->advise ? explain_advice(task, s, x->query, &options, out, err) : 0;
        if (!rc && options.advice)
            explain_advice_put_results(options.advice, out);
    } else if (!rc) {
        rc = plan_load(s, &bytes, &p->plan, err);
        if (!rc)
            rc = take_values(task, u, x, p, err);
        if (!rc)
            rc = analyze_plan(task, &guard, p, o, &summary, out, err);
    }
    portal_drop(task, s, p);
    session_judge_close(&judge, NULL);
    arena_done(&arena);
    return rc;
}

/* A row for each line of text, one for a document. */
static int send_lines(struct task *task, struct utility_run *u, bool document, struct buf *text,
                      struct err *err)
{
    struct arena arena;
    arena_init(&arena, &u->s->account);
    uint32_t n = 0;
    char *start = (char *)buf_text(text);
    const char **cells = arena_array(&arena, const char *, text->len + 1);
    for (char *p = start; *p;) {
        char *eol = document ? NULL : strchr(p, '\n');
        cells[n++] = p;
        if (!eol)
            break;
        *eol = 0;
        p = eol + 1;
    }
    struct result_shape shape;
    explain_shape(ast_to(explain_stmt, u->node), &arena, &shape);
    int rc = utility_send_text(task, u, &shape, cells, n, err);
    arena_done(&arena);
    return rc;
}

static int find_explained(struct task *task, struct utility_run *u,
                          const struct ast_execute_stmt *stmt, struct explained *out,
                          struct err *err)
{
    struct prepared *pr = prepared_find(u->s, stmt->name, err);
    if (!pr)
        return err->code;
    int rc = prepared_need_ast(task, u->s, pr, err);
    if (!rc)
        rc = execute_check_count(pr, stmt->params, err);
    *out = (struct explained){pr->node, pr->whole, pr->whole_len, pr, stmt->params};
    return rc;
}

/* The query that fills a new table; else `node`. */
static const struct ast_node *find_filling(struct arena *arena, const struct ast_node *node)
{
    if (ast_is(create_table_as, node))
        return ast_to(create_table_as, node)->query;
    if (!ast_is(select_stmt, node) || !ast_to(select_stmt, node)->into)
        return node;
    struct ast_select_stmt *plain = arena_memdup(arena, node, sizeof *plain);
    plain->into = NULL;
    return &plain->node;
}

int explain_run(struct task *task, struct utility_run *u, const struct ast_explain_stmt *stmt,
                struct err *err)
{
    struct explain o;
    int rc = read_explain_options(stmt, &o, err);
    if (rc)
        return rc;
    struct explained x = {.query = stmt->query, .text = u->text, .len = u->len};
    struct buf text = {0};
    if (!o.analyze) /* which would have to make the table */
        x.query = find_filling(&u->s->message_arena, x.query);
    if (ast_is(execute_stmt, x.query))
        rc = find_explained(task, u, ast_to(execute_stmt, x.query), &x, err);
    else if (ast_is(declare_cursor_stmt, x.query))
        x.query = ast_to(declare_cursor_stmt, x.query)->query;
    if (!rc && !statement_is_plannable(x.query))
        rc = session_unsupported(err, o.analyze ? "EXPLAIN ANALYZE of this statement"
                                                : "EXPLAIN of this statement");
    if (!rc)
        rc = o.unpin ? unpin(task, u, &x, &text, err) : explain_plan(task, u, &x, &o, &text, err);
    if (!rc)
        rc = send_lines(task, u, o.show.format != EXPLAIN_TEXT, &text, err);
    buf_done(&text);
    return rc;
}
