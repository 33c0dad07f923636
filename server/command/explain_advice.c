/* explain_advice.c: plans a statement with each candidate index and reports the indexes that help
 * most. */
#include "server/command/explain_advice.h"

#include <math.h>
#include <string.h>

#include "server/command/command.h"
#include "server/monitor/history/index_question.h"
#include "server/query/portal/portal.h"

enum { SHOWN_MAX = 3, DEFINITION_WORK_UNITS = 200 };

/* An index is suggested only if it reduces the estimated time to less than WORTH of the current
 * time. When candidates are ranked, each key column multiplies the cost by KEY_PRICE. */
#define WORTH 0.8
#define KEY_PRICE 1.1

int explain_advice_assume(struct task *task, struct session *s, const char *sql,
                          const struct planner_options *options, struct arena *arena,
                          struct advice *advice, struct err *err)
{
    struct parse_result parsed;
    int rc = statement_parse(task, s, arena, sql, strlen(sql), &parsed, err);
    for (uint32_t i = 0; !rc && i < parsed.count; i++) {
        rc = advice_add_assumed(options, parsed.statements[i].node, arena, &advice->assumed, err);
        task_tick(task, DEFINITION_WORK_UNITS);
    }
    if (rc)
        err->position = 0; /* It would count in `sql`, and not in the client's statement. */
    return rc;
}

/* Indents every line of the plan that starts with "Advice:". Programs treat such a line as a
 * statement to run, and a name or constant that contains a line break could otherwise inject one.
 */
static void indent_false_advice(struct buf *plan)
{
    struct buf safe = {0};
    const char *at = buf_text(plan);
    for (const char *found; (found = strstr(at, "\nAdvice:")); at = found + 1) {
        buf_put(&safe, at, (size_t)(found + 1 - at));
        buf_put_u8(&safe, ' ');
    }
    buf_put_text(&safe, at);
    buf_reset(plan);
    buf_put(plan, safe.data, safe.len);
    buf_done(&safe);
}

void explain_advice_put_results(const struct advice *advice, struct buf *out)
{
    uint32_t set = 1;
    if (advice->wants_candidates)
        indent_false_advice(out);
    for (const struct index_candidate *first = advice->candidates; first;
         first = first->next, set++)
        for (const struct index_candidate *c = first; c; c = c->partner)
            buf_printf(out, "Advice: candidate set=%u table=%u lead=%llu keys=%u entries=%u %s\n",
                       set, c->table_oid, (unsigned long long)c->lead, c->key_count,
                       c->entries_per_row, c->sql);
    if (advice->wants_candidates && advice->written_oid)
        buf_printf(out, "Advice: writes table=%u entries=%.0f\n", advice->written_oid,
                   advice->written_count);
    buf_printf(out, "Predicted Time: %.3f ms\n", advice->predicted_us / 1e3);
}

struct suggestion {
    const struct index_candidate *index;
    double us;
};

struct trial {
    struct task *task;
    struct session *session;
    const struct ast_node *query;
    struct planner_options options;
    struct arena *arena;
    bool wants_plain; /* Only indexes on plain columns are tried. */
    double now_us;
    uint32_t count;
    struct suggestion best[SHOWN_MAX + 1]; /* The last place is for sorting. */
};

static double weigh(const struct suggestion *suggestion)
{
    return suggestion->us * pow(KEY_PRICE, suggestion->index->key_count);
}

static int try_candidate(struct trial *t, const struct assumed_index *assumed,
                         const struct index_candidate *index, struct err *err)
{
    struct advice advice = {assumed};
    struct planner_options options = t->options;
    struct arena arena;
    struct plan plan;
    arena_init(&arena, &t->session->account);
    options.advice = &advice;
    int rc = explain_advice_assume(t->task, t->session, index->sql, &options, &arena, &advice, err);
    /* A candidate is only a guess, and some functions cannot be called by their names. */
    bool is_valid = !rc;
    rc = is_valid ? session_plan(t->task, t->session, t->query, &options, &arena, &plan, err)
                  : task_check(t->task, err);
    arena_done(&arena);
    if (rc || !is_valid || advice.predicted_us >= WORTH * t->now_us)
        return rc;
    struct suggestion suggestion = {index, advice.predicted_us};
    uint32_t at = t->count;
    for (; at > 0 && weigh(&suggestion) < weigh(&t->best[at - 1]); at--)
        t->best[at] = t->best[at - 1];
    t->best[at] = suggestion;
    t->count += t->count < SHOWN_MAX;
    return 0;
}

static int try_candidates(struct trial *t, struct err *err)
{
    struct advice advice = {t->options.advice ? t->options.advice->assumed : NULL, true};
    struct plan plan;
    t->options.judge = NULL;
    t->options.explain = false;
    struct planner_options options = t->options;
    options.advice = &advice;
    if (session_plan(t->task, t->session, t->query, &options, t->arena, &plan, err))
        return err->code;
    t->now_us = advice.predicted_us;
    for (const struct index_candidate *c = advice.candidates; c; c = c->next)
        if (!c->partner && (c->is_plain || !t->wants_plain) &&
            try_candidate(t, advice.assumed, c, err))
            return err->code;
    return 0;
}

int explain_advice(struct task *task, struct session *s, const struct ast_node *query,
                   const struct planner_options *options, struct buf *out, struct err *err)
{
    struct trial t = {task, s, query, *options, &s->message_arena};
    if (try_candidates(&t, err))
        return err->code;
    indent_false_advice(out);
    for (uint32_t i = 0; i < t.count; i++)
        buf_printf(out, "Advice: %.3f ms -> %.3f ms with %s\n", t.now_us / 1e3, t.best[i].us / 1e3,
                   t.best[i].index->sql);
    buf_put_text(out, t.count ? "" : "Advice: no new index would help\n");
    return 0;
}

int explain_advice_answer(struct task *task, struct session *s, struct index_question *question,
                          struct err *err)
{
    const char *text = question->statement;
    struct parse_result parsed;
    struct session_host host;
    struct trial t = {task, s, .arena = &s->message_arena, .wants_plain = true};
    if (session_view_refresh(task, s, err) ||
        statement_parse(task, s, &s->message_arena, text, strlen(text), &parsed, err))
        return err->code;
    if (parsed.count != 1 || !statement_is_plannable(parsed.statements[0].node))
        return 0;
    session_host_init(&host, s, &s->view, session_clock(s));
    session_planner_options(s, &host.host.env, text, strlen(text), &t.options);
    t.options.params_extend = true;
    t.options.is_seen_scanning = true;
    t.query = parsed.statements[0].node;
    if (try_candidates(&t, err))
        return err->code;
    if (!t.count)
        return 0;
    const struct index_candidate *index = t.best->index;
    question->table_oid = index->table_oid;
    question->key_count = index->key_count;
    memcpy(question->attnums, index->attnums, sizeof index->attnums);
    question->speedup = t.now_us / fmax(t.best->us, 1);
    return 0;
}
