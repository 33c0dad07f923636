/* eager_keys.c: decides by which columns rows may be grouped before a join.
 *
 * A group keeps one value of each key. That loses nothing if equal values are identical. Other
 * columns, such as a numeric with the values 1.0 and 1.00, can be keys in two cases. Either the
 * other keys identify the column's row, or the query only compares the column's values, and thus
 * shows an arbitrary one of the equal values in any case.
 */
#include "planner/opt/eager_int.h"
#include "planner/opt/node/speculation.h"

static bool is_comparison(const struct expr *e)
{
    return e->op == EXPR_FUNC && e->oper && e->n_args == 2 &&
           oper_strategy(e->oper) != STRATEGY_NONE && e->args[0]->type == e->args[1]->type;
}

static bool note_inspected(const struct expr *e, void *query, bool *stop)
{
    struct eager_query *q = query;
    if (e->op == EXPR_COLUMN)
        q->inspected_columns |= eager_add_columns(q, e);
    if (!is_comparison(e))
        return true;

    eager_note_compared(q, e->args[0]);
    eager_note_compared(q, e->args[1]);
    return false;
}

void eager_note_computed(struct eager_query *q, const struct expr *e)
{
    if (e)
        expr_walk(e, note_inspected, q);
}

void eager_note_compared(struct eager_query *q, const struct expr *e)
{
    if (e->op != EXPR_COLUMN)
        eager_note_computed(q, e);
}

void eager_note_conditions(struct eager_query *q)
{
    for (uint32_t i = 0; i < q->conditions.count; i++)
        eager_note_computed(q, q->conditions.items[i]);
    for (const struct eager_input *input = q->inputs; input < q->inputs + q->input_count; input++)
        for (uint32_t i = 0; i < input->on.count; i++)
            eager_note_computed(q, input->on.items[i]);
}

bool eager_may_group_by(const struct eager_query *q, uint64_t keys)
{
    uint64_t exact = 0;
    for (uint64_t rest = keys; rest; rest &= rest - 1)
        if (has_exact_equality(q->columns[eager_first(rest)].expr))
            exact |= q->columns[eager_first(rest)].members;

    for (uint64_t rest = keys; rest; rest &= rest - 1) {
        const struct eager_column *key = &q->columns[eager_first(rest)];
        if (has_exact_equality(key->expr))
            continue;

        uint64_t primary_key = q->inputs[key->input].primary_key;
        bool is_determined = primary_key && !(primary_key & ~exact);
        bool is_only_compared = !(q->inspected_columns & rest & -rest);
        if (!(is_determined && !comparison_may_fail(key->expr)) &&
            !(is_only_compared && has_ordinary_equality(key->expr)))
            return false;
    }
    return keys != 0;
}
