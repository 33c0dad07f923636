/* access_stable.c: keeps an index condition from following a setting between two fetches.
 *
 * A span is computed once, as in PostgreSQL. A filter that repeats its condition would compute the
 * value again for each batch, and would drop the span's rows after the setting has changed. In the
 * plan of a cursor or a loop, such a filter therefore gets the value from a subquery. A scan that
 * runs again recomputes its spans, so its subquery runs again too.
 */
#include "planner/opt/access/access_int.h"

enum {
    VARYING_TRAITS = EXPR_HAS_COLUMN | EXPR_HAS_OUTER | EXPR_HAS_SUBQUERY | EXPR_HAS_VOLATILE |
                     EXPR_HAS_AGG | EXPR_HAS_WINDOW | EXPR_HAS_SRF
};

static bool reads_only_session(const struct expr *e)
{
    uint32_t traits = expr_traits(e);
    return (traits & EXPR_HAS_HOST) && !(traits & VARYING_TRAITS) && e->op != EXPR_ROW;
}

static struct expr *select_value(struct planner *p, struct expr *value)
{
    struct query *q = arena_new(p->arena, struct query);
    *q = (struct query){.n_targets = 1, .targets = arena_new(p->arena, struct target)};
    *q->targets = (struct target){.expr = value, .name = "value"};

    struct sub_link *link = arena_new(p->arena, struct sub_link);
    *link = (struct sub_link){.kind = PLAN_SUB_SCALAR, .query = q};
    struct expr *e = expr_new(p->arena, EXPR_SUBQUERY, value->type, value->typmod, 0);
    e->extra = link;
    e->sub = p->may_run_again ? EXPR_SUB_VARIES | EXPR_SUB_PER_RUN : 0;
    return e;
}

bool is_fetched_in_parts(const struct planner *p)
{
    return p->opt->for_cursor || p->opt->for_loop;
}

/* Returns a copy of `term` whose operands that read only the session are subqueries, or `term`. */
static struct expr *freeze_operands(struct planner *p, struct expr *term, int depth)
{
    enum { DEPTH_MAX = 2 }; /* An index serves a comparison, or an OR of ANDs of comparisons. */
    bool is_list = (term->op == EXPR_OR || term->op == EXPR_AND) && depth < DEPTH_MAX;
    bool is_comparison = term->op == EXPR_FUNC || term->op == EXPR_IN ||
                         term->op == EXPR_ANY_ARRAY || term->op == EXPR_ROW_COMPARE;

    struct expr *frozen = term;
    for (uint32_t i = 0; (is_list || is_comparison) && i < term->n_args; i++) {
        struct expr *arg = term->args[i];
        if (reads_only_session(arg))
            arg = select_value(p, arg);
        else if (is_list)
            arg = freeze_operands(p, arg, depth + 1);
        if (arg == term->args[i])
            continue;

        frozen = frozen == term ? expr_clone(p->arena, term) : frozen;
        frozen->args[i] = arg;
    }
    return frozen;
}

struct expr *freeze_index_condition(struct planner *p, struct expr *term)
{
    if (p->is_in_subplan || (p->statement_traits & EXPR_SETS_SETTING) ||
        !(expr_traits(term) & EXPR_HAS_HOST))
        return term;

    struct expr *frozen = freeze_operands(p, term, 0);
    if (is_fetched_in_parts(p))
        return frozen;
    p->rechecks_settings |= frozen != term;
    return term;
}
