/* explain_advice.c: plans a statement with each candidate index and reports the indexes that help
 * most. */
#include "server/sql/command/explain_advice.h"

#include <math.h>
#include <string.h>

#include "base/control_character.h"
#include "planner/catalog/deparse/system_def.h"
#include "planner/opt/index_advisor.h"
#include "server/sql/history/index_question.h"
#include "server/sql/portal/portal.h"

enum { SHOWN_MAX = 3 };

/* An index is suggested only if it reduces the estimated time to less than WORTH of the current
 * time. When candidates are ranked, each key column multiplies the cost by KEY_PRICE. */
#define WORTH 0.8
#define KEY_PRICE 1.1

static int plan_cost(struct task *task, struct session *s, const struct ast_node *query,
                     const struct planner_options *options, double *us, struct err *err)
{
    struct arena arena;
    struct plan plan;
    arena_init(&arena, &s->account);
    int rc = session_plan(task, s, query, options, &arena, &plan, err);
    if (!rc)
        *us = (double)plan_head(&plan)->cost_est;
    arena_done(&arena);
    return rc;
}

/* Appends an identifier, quoted as needed. A name with a control character is written with Unicode
 * escapes, so that it stays on one line. */
static void put_name(struct buf *out, const char *name)
{
    size_t len = strlen(name);
    size_t at = 0;
    while (at < len && !control_character_size(name + at, len - at))
        at++;
    if (at == len) {
        system_def_name(out, name);
        return;
    }
    buf_put_text(out, "U&\"");
    for (at = 0; at < len; at++) {
        size_t size = control_character_size(name + at, len - at);
        at += size > 1;
        if (size || name[at] == '"' || name[at] == '\\')
            buf_printf(out, "\\%04X", (uint8_t)name[at]);
        else
            buf_put_u8(out, (uint8_t)name[at]);
    }
    buf_put_text(out, "\"");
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

static void put_index(const struct session *s, const struct assumed_index *x, struct buf *out)
{
    buf_put_text(out, "CREATE INDEX ON ");
    put_name(out, catalog_view_namespace_name(&s->view, x->table->namespace_oid));
    buf_put_text(out, ".");
    put_name(out, x->table->name);
    for (uint32_t k = 0; k < x->n_keys; k++) {
        buf_put_text(out, k ? ", " : " (");
        put_name(out, cat_column_at(x->table->relation, x->attnums[k])->name);
    }
    buf_put_text(out, ")\n");
}

struct trial {
    struct advice advice;
    double now_us, costs_us[ADVICE_MAX];
};

static int try_candidates(struct task *task, struct session *s, const struct ast_node *query,
                          struct planner_options options, struct trial *t, struct err *err)
{
    options.advice = &t->advice;
    options.judge = NULL;
    options.explain = false;
    int rc = plan_cost(task, s, query, &options, &t->now_us, err);
    for (uint32_t i = 0; !rc && i < t->advice.n_candidates; i++) {
        t->advice.assumed = &t->advice.candidates[i];
        rc = plan_cost(task, s, query, &options, &t->costs_us[i], err);
    }
    return rc;
}

/* Returns false if no candidate is worth an index. */
static bool find_best(const struct trial *t, uint32_t *best)
{
    double least = HUGE_VAL;
    for (uint32_t i = 0; i < t->advice.n_candidates; i++) {
        double weighed = t->costs_us[i] * pow(KEY_PRICE, t->advice.candidates[i].n_keys);
        if (t->costs_us[i] < WORTH * t->now_us && weighed < least) {
            *best = i;
            least = weighed;
        }
    }
    return least < HUGE_VAL;
}

int explain_advice(struct task *task, struct session *s, const struct ast_node *query,
                   const struct planner_options *options, struct buf *out, struct err *err)
{
    struct trial t = {0};
    uint32_t shown = 0, best = 0;
    if (try_candidates(task, s, query, *options, &t, err))
        return err->code;
    indent_false_advice(out);
    for (; shown < SHOWN_MAX && find_best(&t, &best); shown++) {
        buf_printf(out, "Advice: %.3f ms -> %.3f ms with ", t.now_us / 1e3, t.costs_us[best] / 1e3);
        put_index(s, &t.advice.candidates[best], out);
        t.costs_us[best] = t.now_us;
    }
    buf_put_text(out, shown ? "" : "Advice: no new index would help\n");
    return 0;
}

int explain_advice_answer(struct task *task, struct session *s, struct index_question *question,
                          struct err *err)
{
    const char *text = question->statement;
    struct parse_result parsed;
    struct session_host host;
    struct planner_options options;
    struct trial t = {0};
    uint32_t best = 0;
    if (session_view_refresh(task, s, err) ||
        statement_parse(task, s, &s->message_arena, text, strlen(text), &parsed, err))
        return err->code;
    if (parsed.count != 1 || !statement_is_plannable(parsed.statements[0].node))
        return 0;
    session_host_init(&host, s, &s->view, session_clock(s));
    session_planner_options(s, &host.host.env, text, strlen(text), &options);
    options.params_extend = true;
    options.is_seen_scanning = true;
    if (try_candidates(task, s, parsed.statements[0].node, options, &t, err))
        return err->code;
    if (!find_best(&t, &best))
        return 0;
    const struct assumed_index *index = &t.advice.candidates[best];
    question->table_oid = index->table->oid;
    question->key_count = index->n_keys;
    memcpy(question->attnums, index->attnums, sizeof index->attnums);
    question->speedup = t.now_us / fmax(t.costs_us[best], 1);
    return 0;
}
