/* explain_advice.c: plans a statement with each candidate index and reports the indexes that help
 * most. */
#include "server/sql/command/explain_advice.h"

#include <math.h>
#include <string.h>

#include "base/control_character.h"
#include "planner/catalog/deparse/system_def.h"
#include "planner/opt/index_advisor.h"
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

static void put_best(const struct session *s, const struct advice *a, double now, double *costs,
                     struct buf *out)
{
    for (uint32_t shown = 0; shown < SHOWN_MAX; shown++) {
        uint32_t best = 0;
        double least = HUGE_VAL;
        for (uint32_t i = 0; i < a->n_candidates; i++) {
            double weighed = costs[i] * pow(KEY_PRICE, a->candidates[i].n_keys);
            if (costs[i] < WORTH * now && weighed < least) {
                best = i;
                least = weighed;
            }
        }
        if (least == HUGE_VAL) {
            buf_put_text(out, shown ? "" : "Advice: no new index would help\n");
            return;
        }
        buf_printf(out, "Advice: %.3f ms -> %.3f ms with ", now / 1e3, costs[best] / 1e3);
        put_index(s, &a->candidates[best], out);
        costs[best] = now;
    }
}

int explain_advice(struct task *task, struct session *s, const struct ast_node *query,
                   const struct planner_options *options, struct buf *out, struct err *err)
{
    struct advice advice = {0};
    struct planner_options own = *options;
    double now = 0, costs[ADVICE_MAX] = {0};
    own.advice = &advice;
    own.judge = NULL;
    own.explain = false;
    int rc = plan_cost(task, s, query, &own, &now, err);
    for (uint32_t i = 0; !rc && i < advice.n_candidates; i++) {
        advice.assumed = &advice.candidates[i];
        rc = plan_cost(task, s, query, &own, &costs[i], err);
    }
    indent_false_advice(out);
    if (!rc)
        put_best(s, &advice, now, costs, out);
    return rc;
}
