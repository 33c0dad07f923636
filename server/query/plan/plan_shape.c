/* plan_shape.c: checks and compares the operators and access paths of plans. */
#include "server/query/plan/plan_shape.h"

#include <string.h>

#include "base/config/optimization.h"
#include "planner/plan/plan_op.h"

enum { OPERATORS_MAX = 32 };

/* The operators of a plan in breadth-first order, including those of its remote fragments. */
struct operators {
    const struct plan *plan;
    uint32_t count;
    const struct plan_op *items[OPERATORS_MAX];
};

static bool add_operator(struct operators *list, plan_off at)
{
    if (list->count == OPERATORS_MAX)
        return false;
    list->items[list->count++] = plan_at(list->plan, at, struct plan_op);
    return true;
}

/* Returns false if the plan has subplans or too many operators. */
static bool list_operators(const struct cached_plan *cached, struct operators *list)
{
    const struct plan *plan = exec_plan_bytes(cached->exec);
    const struct plan_header *head = plan_head(plan);
    bool fits = head->subplans.n == 0;
    *list = (struct operators){.plan = plan};
    for (uint32_t i = 0; fits && i < head->fragments.n; i++) {
        plan_off fragment = plan_list_get(plan, head->fragments, i);
        fits = add_operator(list, plan_at(plan, fragment, struct plan_fragment)->root);
    }
    for (uint32_t i = 0; fits && i < list->count; i++)
        for (uint32_t k = 0; fits && k < list->items[i]->n_children; k++)
            fits = add_operator(list, list->items[i]->children[k]);
    return fits;
}

/* Returns the number of leading key parts for which a scan has exactly one value that is not NULL.
 */
static uint32_t count_equal_parts(const struct plan *plan, const struct plan_scan *scan)
{
    if (scan->spans.n != 1)
        return 0;
    const struct plan_span *span =
        plan_at(plan, plan_list_get(plan, scan->spans, 0), struct plan_span);
    uint32_t count = 0;
    while (!span->each && count < span->eq.n && plan_list_get(plan, span->eq, count))
        count++;
    return count;
}

enum access { ACCESS_ONE_ROW, ACCESS_ONLY_INDEX, ACCESS_OTHER };

static enum access classify_scan(const struct catalog_view *view, const struct plan *plan,
                                 const struct plan_scan *scan)
{
    const struct cat_object *table = catalog_view_object(view, scan->table_oid);
    uint32_t n_equal = count_equal_parts(plan, scan);
    for (uint32_t i = 0; n_equal && table && i < table->relation->n_indexes; i++) {
        const struct cat_index *index = &table->relation->indexes[i];
        if (scan->index_oid ? index->oid != scan->index_oid : !index->primary)
            continue;
        if (index->unique && !index->predicate && n_equal >= index->n_keys)
            return ACCESS_ONE_ROW;
        if (index->primary && table->relation->n_indexes == 1)
            return ACCESS_ONLY_INDEX;
    }
    return ACCESS_OTHER;
}

static bool uses_only_plain_tables(const struct catalog_view *view, const struct cached_plan *plan,
                                   bool allows_policies)
{
    for (uint32_t i = 0; i < plan->n_depends; i++) {
        const struct cat_object *object = catalog_view_object(view, plan->depends[i]);
        const struct cat_relation *r = object ? object->relation : NULL;
        if (r && !r->sequence &&
            (!r->schema || (r->row_security && !allows_policies) || r->partition_key.n ||
             r->had_heirs))
            return false;
    }
    return true;
}

static bool is_plain(const struct catalog_view *view, const struct cached_plan *plan,
                     bool allows_policies)
{
    return !plan->refusal && !plan->momentary && !plan->needs_values &&
           uses_only_plain_tables(view, plan, allows_policies);
}

static bool has_fixed_access(const struct catalog_view *view, const struct cached_plan *plan,
                             bool allows_policies)
{
    struct operators list;
    if (!is_plain(view, plan, allows_policies) || !list_operators(plan, &list))
        return false;
    bool has_join = false, has_range = false;
    for (uint32_t i = 0; i < list.count; i++) {
        const struct plan_op *op = list.items[i];
        switch (op->kind) {
        case PLAN_OP_SCAN: {
            enum access access = classify_scan(view, list.plan, (const struct plan_scan *)op);
            if (access == ACCESS_OTHER)
                return false;
            has_range |= access == ACCESS_ONLY_INDEX;
            break;
        }
        case PLAN_OP_LOOKUP_JOIN:
            if (!((const struct plan_lookup_join *)op)->full_key)
                return false;
            has_join = true;
            break;
        case PLAN_OP_HASH_JOIN:
        case PLAN_OP_NESTED_JOIN:
            has_join = true;
            break;
        case PLAN_OP_VALUES:
            has_range |= ((const struct plan_values *)op)->n_rows > 1;
            break;
        case PLAN_OP_FILTER:
        case PLAN_OP_PROJECT:
        case PLAN_OP_SORT:
        case PLAN_OP_LIMIT:
        case PLAN_OP_DISTINCT:
        case PLAN_OP_AGGREGATE:
        case PLAN_OP_EXCHANGE:
        case PLAN_OP_INSERT:
        case PLAN_OP_MODIFY:
        case PLAN_OP_LOCK_ROWS:
            break;
        default:
            return false;
        }
    }
    return !(has_join && has_range);
}

bool plan_shape_is_stable(const struct catalog_view *view, const struct cached_plan *plan)
{
    return has_fixed_access(view, plan, false);
}

bool plan_shape_ignores_estimates(const struct catalog_view *view, const struct cached_plan *plan)
{
    return has_fixed_access(view, plan, true);
}

/* Returns the span of a scan that has only one and tests nothing else, or NULL. */
static const struct plan_span *find_exact_span(const struct plan *plan,
                                               const struct plan_scan *scan)
{
    if (scan->spans.n != 1 || scan->tests.n || scan->filter)
        return NULL;
    const struct plan_span *span =
        plan_at(plan, plan_list_get(plan, scan->spans, 0), struct plan_span);
    return span->each ? NULL : span;
}

/* Returns whether `op` looks up one row of the scan's table for each entry, and discards none. */
static bool fetches_rows_of(const struct plan_op *op, const struct plan_scan *scan)
{
    const struct plan_lookup_join *join = (const struct plan_lookup_join *)op;
    return op->kind == PLAN_OP_LOOKUP_JOIN && join->table_oid == scan->table_oid &&
           join->full_key && !join->tests.n && !join->residual;
}

bool plan_shape_is_one_range(const struct catalog_view *view, const struct cached_plan *plan)
{
    struct operators list;
    if (!is_plain(view, plan, false) || !list_operators(plan, &list))
        return false;

    const struct plan_scan *scan = NULL;
    for (uint32_t i = 0; i < list.count; i++)
        if (list.items[i]->kind == PLAN_OP_SCAN)
            scan = (const struct plan_scan *)list.items[i];
    const struct plan_span *span = scan ? find_exact_span(list.plan, scan) : NULL;
    if (!span)
        return false;

    bool has_limit = false, has_lookups = false;
    for (uint32_t i = 0; i < list.count; i++) {
        const struct plan_op *op = list.items[i];
        if (op->kind == PLAN_OP_LIMIT)
            has_limit |= ((const struct plan_limit *)op)->limit != 0;
        else if (fetches_rows_of(op, scan))
            has_lookups = true;
        else if (op != &scan->op && op->kind != PLAN_OP_PROJECT && op->kind != PLAN_OP_EXCHANGE)
            return false;
    }

    /* No plan can read less than the rows that it returns. */
    bool has_only_equalities = !span->low && !span->high && !span->low_form;
    if (!has_lookups)
        return has_limit || has_only_equalities;

    /* A plan with parameters has variants if the statistics show very frequent values. */
    bool may_be_skewed = plan->variants || !OPTIMIZATION(plan_variants);
    return has_only_equalities && !may_be_skewed;
}

static bool scans_equal(const struct plan *plan_a, const struct plan_scan *a,
                        const struct plan *plan_b, const struct plan_scan *b)
{
    const struct plan_span *x =
        plan_at(plan_a, plan_list_get(plan_a, a->spans, 0), struct plan_span);
    const struct plan_span *y =
        plan_at(plan_b, plan_list_get(plan_b, b->spans, 0), struct plan_span);
    return a->table_oid == b->table_oid && a->index_oid == b->index_oid &&
           a->ordered == b->ordered && a->reverse == b->reverse && a->locks == b->locks &&
           a->tests.n <= b->tests.n && x->eq.n == y->eq.n && !x->low == !y->low &&
           !x->high == !y->high;
}

bool plan_shape_equal(const struct cached_plan *a, const struct cached_plan *b)
{
    struct operators x, y;
    if (!result_shape_same(&a->shape, &b->shape) || a->flags != b->flags ||
        a->n_depends != b->n_depends || !list_operators(a, &x) || !list_operators(b, &y) ||
        x.count != y.count)
        return false;
    for (uint32_t i = 0; i < a->n_depends; i++)
        if (a->depends[i] != b->depends[i] || a->locks[i] != b->locks[i])
            return false;
    for (uint32_t i = 0; i < x.count; i++) {
        if (x.items[i]->kind != y.items[i]->kind)
            return false;
        if (x.items[i]->kind == PLAN_OP_SCAN &&
            !scans_equal(x.plan, (const struct plan_scan *)x.items[i], y.plan,
                         (const struct plan_scan *)y.items[i]))
            return false;
    }
    return true;
}
