/* subquery_batch.c: builds the plan that evaluates a correlated subquery for a batch of outer rows.
 */
#include "planner/opt/emit/subquery_batch.h"

#include <math.h>

#include "base/config/optimization.h"
#include "base/encoding/key_bucket.h"
#include "planner/bind/collate.h"
#include "planner/opt/emit/subquery_group.h"
#include "planner/opt/node/order_key.h"
#include "types/type/user_type.h"

enum { REPEATS_MAX = 16, SHORT_SPAN_ENTRIES = 32, SEARCHED_ENTRIES = 15 };

/* Batching is used only if at least this fraction of the index entries is expected to pass the rest
 * of WHERE. */
#define SHARE_LEAST 0.25

struct many {
    struct planner *p;
    const struct query *q;
    struct rel *rel;
    struct expr **terms;
    uint32_t n_terms;
    /* The subquery's parameters, supplied by the columns of the batch of outer rows. */
    struct query_param *params;
    struct expr *call; /* The subquery's min() or max() call, or NULL. */
    bool is_refused;
    /* `found` is true if the outer row's index range has an entry. `passes` is true if that entry's
     * table row also satisfies WHERE. */
    struct expr *found, *passes;
    const struct pnode *scan, *lookup;
    /* `may_repeat` allows an outer row to be repeated to fetch several index entries. `is_filtered`
     * means that an entry in the index range may fail the WHERE clause. */
    bool may_repeat, is_filtered;
    uint32_t repeats;
    /* The number of ORDER BY keys if the index entries are not already in that order, otherwise 0.
     */
    uint32_t n_sort;
};

static bool has_plain_shape(const struct planner *p, const struct query *q)
{
    const struct expr *limit = q->limit;
    return q->n_params && !q->set && !q->has_window && !q->has_srf && !q->distinct && !q->n_group &&
           !q->n_sets && !q->having && !q->offset && !q->with_ties && !q->n_ctes && !q->locks &&
           !q->reads_varying && p->opt->unnest && !p->b->has_guards &&
           (!limit || (limit->op == EXPR_CONST && !limit->value.null && limit->value.u.i64 > 0)) &&
           !(query_traits(p->b, q) & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY | EXPR_WAITS));
}

static struct expr *take_target(struct expr *e, void *inner, struct err *err)
{
    const struct query *q = inner;
    if (e->op != EXPR_COLUMN)
        return e;
    return bug_if(e->index >= q->n_targets, err) ? NULL : q->targets[e->index].expr;
}

/* Flattens SELECT f(x) FROM (... LIMIT 1), which ORMs use to turn a row into JSON. Returns a copy
 * of the inner query with f(x) as its target list, or `q` itself if it has another shape. */
static const struct query *flatten_wrapper_query(struct planner *p, const struct query *q)
{
    const struct rel *rel = q->from && q->from->is_leaf ? p->b->rels[q->from->rel] : NULL;
    struct err ignored;
    if (!rel || rel->kind != REL_SUBQUERY || q->where || q->has_agg || q->n_sort ||
        !has_plain_shape(p, q) || rel->query->is_barrier)
        return q;
    struct query *inner = rel->query, *both = arena_memdup(p->arena, inner, sizeof *inner);
    for (const struct query_param *param = inner->params; param < inner->params + inner->n_params;
         param++)
        if (!query_param_is_passed_on(param))
            return q;
    both->params = q->params;
    both->n_params = q->n_params;
    both->targets = arena_array(p->arena, struct target, q->n_targets + inner->n_sort + 1);
    both->sort = arena_array(p->arena, struct sort_item, inner->n_sort + 1);
    for (uint32_t i = 0; i < q->n_targets; i++)
        if (expr_rewrite(p->arena, q->targets[i].expr, take_target, inner, &both->targets[i].expr,
                         &ignored))
            return q;
    both->n_targets = q->n_targets;
    for (uint32_t i = 0; i < inner->n_sort; i++) {
        both->sort[i] = inner->sort[i];
        both->sort[i].target = both->n_targets;
        both->targets[both->n_targets++] =
            (struct target){.expr = inner->targets[inner->sort[i].target].expr, .junk = true};
    }
    return both;
}

static bool find_call(const struct expr *e, void *arg, bool *stop)
{
    struct many *m = arg;
    if (e->op != EXPR_AGG)
        return true;
    m->is_refused |= m->call && !expr_equal(m->call, e);
    m->call = (struct expr *)e;
    return false;
}

/* Returns an IS NOT NULL test that distinguishes a found row from a null-extended one, or NULL if
 * there is none. It tests a column of the table's key, which every index contains. */
static struct expr *test_found(const struct many *m)
{
    struct planner *p = m->p;
    struct phys_part *key;
    phys_key(m->rel->object->relation, NULL, p->arena, &key);
    for (uint32_t i = 0; i < m->rel->n_columns; i++) {
        const struct rel_column *c = &m->rel->columns[i];
        if (c->attnum != key->attnum || type_is_record(c->type))
            continue;
        struct expr *e = expr_null_test(
            p->arena, expr_column(p->arena, m->rel->number, i, c->type, c->typmod), true);
        p->used[m->rel->number][i / 64] |= (uint64_t)1 << (i % 64);
        return e;
    }
    return NULL;
}

/* Plans the rows for a single outer row so that the wanted row comes first. Sets *out to NULL if no
 * index provides that order. */
static int plan_one(const struct many *m, bool is_exists, struct pnode **out, struct err *err)
{
    struct planner *p = m->p;
    const struct query *q = m->q;
    if (m->call) {
        int rc = plan_extreme(p, m->rel, m->terms, m->n_terms, m->call, out, err);
        *out = !rc && *out ? (*out)->child[0] : NULL;
        return rc;
    }
    uint32_t n_order = is_exists || m->n_sort ? 0 : q->n_sort;
    struct expr *limit = p->limit, *offset = p->offset;
    p->limit = m->n_sort ? NULL : expr_const_int(p->arena, TYPE_INT8, m->repeats);
    p->offset = NULL;
    int rc = plan_rel(p, m->rel, m->terms, m->n_terms, sort_keys(p, q), n_order, out, err);
    p->limit = limit;
    p->offset = offset;
    *out = rc || (n_order && !(*out)->n_order) ? NULL : *out;
    return rc;
}

static bool is_unique(const struct pnode *scan)
{
    const struct cat_index *x = scan->index;
    bool unique = x && (x->primary || x->unique) && scan->spans->n_eq >= x->n_keys;
    for (uint32_t k = 0; unique && k < x->n_keys; k++)
        unique = scan->spans->eq[k] != NULL;
    return unique;
}

/* Records the scan and lookup of the per-row plan `one` in `m`. Returns whether the plan reads a
 * single index key range within one tablet, and that range depends on the outer row. */
static bool read_access_path(struct many *m, const struct pnode *one)
{
    const struct pnode *n = one->kind == PLAN_OP_FILTER ? one->child[0] : one;
    m->lookup = follows_entries(n) ? n : NULL;
    const struct pnode *scan = m->scan = m->lookup ? n->child[0] : n;
    if (scan->kind != PLAN_OP_SCAN || scan->n_spans != 1 || scan->spans->each ||
        scan->spans->n_eq < scan->schema->n_hash_parts || one->rows < SHARE_LEAST * scan->fetched)
        return false;
    for (uint32_t k = 0; k < scan->schema->n_hash_parts; k++)
        if (!scan->spans->eq[k] && scan->schema->hash_method == KEY_HASH_UNLESS_NULL)
            return false;
    m->is_filtered = !is_unique(scan) && (n != one || n->n_terms || scan->n_terms || scan->n_tests);
    uint32_t traits = 0;
    for (uint32_t k = 0; k < scan->spans->n_eq; k++)
        traits |= scan->spans->eq[k] ? expr_traits(scan->spans->eq[k]) : 0;
    return traits & EXPR_HAS_OUTER;
}

/* Returns whether an outer row's index range can be read in full when its first entry is not
 * enough. The range must be short, and its entries must contain all ORDER BY columns. A sort key
 * of the database's locale cannot fail, so it may also be computed from its column. */
static bool may_read_whole(const struct many *m)
{
    bool may = m->scan->scanned <= SHORT_SPAN_ENTRIES;
    for (uint32_t i = 0; may && i < m->n_sort; i++) {
        const struct expr *key = m->q->targets[m->q->sort[i].target].expr;
        may = node_find(m->scan, key) >= 0 || node_find(m->scan, collate_peel_locale(key)) >= 0;
    }
    return may;
}

/* Returns whether the batched plan may continue past a first entry that fails WHERE. It then also
 * evaluates entries after the wanted one, so no expression may be able to raise an error. */
static bool may_search_further(const struct many *m)
{
    uint32_t traits = 0;
    for (uint32_t i = 0; i < m->n_terms; i++)
        traits |= expr_traits(m->terms[i]);
    for (uint32_t i = 0; i < m->q->n_targets; i++)
        traits |= expr_traits(m->q->targets[i].expr);
    return m->repeats == 1 && m->is_filtered && !(traits & EXPR_FALLIBLE) && may_read_whole(m);
}

/* ---- the plan ---- */

static struct pnode *make_arguments(struct many *m, double rows)
{
    struct planner *p = m->p;
    struct pnode *n = node_new(p, PLAN_OP_CTE_SCAN, NULL, NULL);
    m->params = arena_array(p->arena, struct query_param, m->q->n_params);
    n->slot = p->b->n_ctes++;
    n->rows = rows;
    n->n_outs = m->q->n_params;
    n->outs = arena_array(p->arena, struct expr *, n->n_outs);
    for (uint32_t i = 0; i < n->n_outs; i++) {
        const struct query_param *own = &m->q->params[i];
        n->outs[i] = expr_new(p->arena, EXPR_OUTER, own->from->type, own->from->typmod, 0);
        n->outs[i]->index = own->slot;
        m->params[i] = (struct query_param){own->slot, n->outs[i]};
    }
    node_price(p, n);
    return n;
}

/* Returns a copy of the index scan without its filter. It keeps only the pushed-down tests that do
 * not depend on the outer row. */
static struct pnode *make_entries(const struct many *m)
{
    struct pnode *n = arena_memdup(m->p->arena, m->scan, sizeof *n);
    n->n_terms = n->n_tests = 0;
    n->tests = arena_array(m->p->arena, struct ptest, m->scan->n_tests + 1);
    for (uint32_t i = 0; i < m->scan->n_tests; i++)
        if (!(expr_traits(m->scan->tests[i].value) & EXPR_HAS_OUTER))
            n->tests[n->n_tests++] = m->scan->tests[i];
    n->rows = n->scanned = n->fetched = 1;
    node_price(m->p, n);
    return n;
}

static struct pnode *make_first_rows(struct many *m, double asked)
{
    struct planner *p = m->p;
    struct pnode *l = make_arguments(m, asked);
    struct pnode *r = node_with_keys(p, make_entries(m), sort_keys(p, m->q), m->n_sort);
    struct pnode *n = node_new(p, PLAN_OP_APPLY, l, r);
    n->join_type = PLAN_JOIN_LEFT;
    n->takes_first = true;
    n->repeats = may_search_further(m) ? SEARCHED_ENTRIES : m->repeats;
    n->sort = sort_keys(p, m->q);
    n->n_sort = m->n_sort;
    n->params = m->params;
    n->n_params = l->n_outs;
    n->n_outs = l->n_outs + r->n_outs;
    n->outs = arena_array(p->arena, struct expr *, n->n_outs);
    for (uint32_t i = 0; i < n->n_outs; i++)
        n->outs[i] = i < l->n_outs ? l->outs[i] : r->outs[i - l->n_outs];
    node_price(p, n);
    if (!m->lookup)
        return n;
    n = make_lookup(p, n, m->rel, m->lookup->index, m->lookup->left_keys, m->lookup->n_keys, true,
                    PLAN_JOIN_LEFT);
    n->scanned = n->rows;
    node_price(p, n);
    return n;
}

/* A callback for expr_rewrite. It replaces the min() or max() call by its argument in the found
 * row, and an outer parameter by the corresponding column of the make_arguments node. */
static struct expr *take_row(struct expr *e, void *arg, struct err *err)
{
    const struct many *m = arg;
    if (e->op == EXPR_AGG)
        return make_case(m->p, m->passes, e->args[0], NULL);
    if (e->op != EXPR_OUTER)
        return e;
    for (uint32_t i = 0; i < m->q->n_params; i++)
        if (m->params[i].slot == e->index)
            return m->params[i].from;
    return e;
}

static struct expr *test_terms(const struct many *m)
{
    struct planner *p = m->p;
    struct expr **all = order_terms(p, m->terms, m->n_terms),
                *no = expr_const_bool(p->arena, false);
    uint32_t n = m->n_terms;
    if (m->call) {
        all[n] = expr_clone(p->arena, m->found);
        all[n++]->args[0] = m->call->args[0];
    }
    return make_case(p, m->found,
                     make_case(p, expr_and(p->arena, all, n), expr_const_bool(p->arena, true), no),
                     no);
}

static int make_answers(struct many *m, struct pnode *rows, bool is_exists, struct pnode **out,
                        struct err *err)
{
    struct planner *p = m->p;
    struct expr **outs = arena_array(p->arena, struct expr *, PLAN_MANY_VALUES + m->q->n_targets);
    struct expr *yes = expr_const_bool(p->arena, true);
    uint32_t n = PLAN_MANY_VALUES;
    int rc = expr_rewrite(p->arena, test_terms(m), take_row, m, &m->passes, err);
    if (rc)
        return rc;
    struct expr *is_known = outs[PLAN_MANY_KNOWN] =
        is_unique(m->scan) ? yes : make_case(p, m->found, m->passes, yes);
    outs[PLAN_MANY_HAS_ROW] = m->call ? yes : m->passes;
    for (uint32_t i = 0; !rc && !is_exists && i < m->q->n_targets && !m->q->targets[i].junk; i++) {
        struct expr *value = m->q->targets[i].expr;
        rc = expr_rewrite(p->arena, value, take_row, m, &value, err);
        outs[n++] = make_case(p, m->call ? is_known : m->passes, value, NULL);
    }
    *out = rc ? NULL : node_project(p, node_with(p, rows, &m->passes, 1), outs, n);
    return rc;
}

/* Looks for an index access path that allows batching and records it in `m`. Sets *found to whether
 * there is one. */
static int find_access_path(struct many *m, bool is_exists, bool *found, struct err *err)
{
    bool is_estimate = m->q->limit && m->q->limit->op != EXPR_CONST;
    double limit = is_exists || m->call ? 1
                   : is_estimate        ? HUGE_VAL
                                        : limit_value(m->q->limit, NULL);
    struct pnode *one;
    m->repeats = m->may_repeat && limit > 1 && limit <= REPEATS_MAX ? (uint32_t)limit : 1;
    int rc = plan_one(m, is_exists, &one, err);
    if (!rc && !one && !m->call && limit == m->repeats) {
        m->n_sort = m->q->n_sort;
        rc = plan_one(m, is_exists, &one, err);
    }
    *found = !rc && one && read_access_path(m, one);
    if (*found && is_unique(m->scan)) {
        m->repeats = 1;
        m->n_sort = 0;
    } else if (*found) {
        *found = limit == m->repeats && ((limit == 1 && !m->n_sort) || may_read_whole(m));
    }
    return rc;
}

static int plan_batched(struct many *m, bool is_exists, double asked, struct pnode **root,
                        struct err *err)
{
    const struct query *q = m->q;
    bool found;
    *root = NULL;
    if (asked < OPTIMIZATION(subquery_batch_plan_rows) || !has_plain_shape(m->p, q) ||
        !(m->rel = find_only_table(m->p, q, &m->terms, &m->n_terms)))
        return 0;
    for (uint32_t i = 0; q->has_agg && i < q->n_targets; i++)
        expr_walk(q->targets[i].expr, find_call, m);
    if (m->is_refused || (q->has_agg && (!m->call || !is_extreme(m->call))) ||
        (m->call && type_is_record(m->call->type)) || !(m->found = test_found(m)))
        return 0;
    int rc = find_access_path(m, is_exists, &found, err);
    return rc || !found ? rc : make_answers(m, make_first_rows(m, asked), is_exists, root, err);
}

int emit_subquery_batch(struct planner *p, const struct query *q, bool is_exists, double asked,
                        uint32_t *many, uint32_t *repeats, struct err *err)
{
    struct many m = {.p = p, .q = flatten_wrapper_query(p, q)};
    struct pnode *root;
    /* If a wrapping query was flattened into m.q, the wrapper's LIMIT is lost. Several rows may
     * then be fetched for one outer row only if the wrapper had no LIMIT. */
    m.may_repeat = repeats && (m.q == q || !q->limit);
    int rc = plan_batched(&m, is_exists, fmin(asked, BATCH_ROWS), &root, err);
    *many = 0;
    if (rc || !root)
        return rc;
    if (repeats)
        *repeats = m.repeats;
    struct plan_subplan sub = {.kind = PLAN_SUB_MANY, .slot = p->b->n_ctes - 1};
    rc = emit_subplan(p, q, root, &sub, many, err);
    ++*many;
    return rc;
}

const struct query *lateral_query(const struct planner *p, const struct pnode *apply)
{
    const struct pnode *inner = apply->child[1];
    if (!apply_may_batch(apply) || !inner->own || !inner->n_outs ||
        inner->outs[0]->op != EXPR_COLUMN || inner->outs[0]->rel >= p->b->n_rels)
        return NULL;
    const struct rel *rel = p->b->rels[inner->outs[0]->rel];
    bool is_whole = rel->kind == REL_SUBQUERY && rel->query->n_params == apply->n_params;
    for (uint32_t i = 0; is_whole && i < apply->n_params; i++)
        is_whole = rel->query->params[i].slot == apply->params[i].slot;
    for (uint32_t i = 0; is_whole && i < inner->n_outs; i++)
        is_whole = inner->outs[i]->op == EXPR_COLUMN && inner->outs[i]->index == i;
    return is_whole ? rel->query : NULL;
}

struct pnode *lift_lateral_filter(struct planner *p, struct pnode *n)
{
    const struct pnode *filter = n->kind == PLAN_OP_APPLY ? n->child[1] : NULL;
    if (!filter || filter->kind != PLAN_OP_FILTER || filter->own || is_one_time_filter(filter) ||
        filter->outs != filter->child[0]->outs)
        return n;

    /* The filter must still protect the join's own conditions, which are sorted by cost. */
    struct pnode *lifted = arena_memdup(p->arena, n, sizeof *n);
    lifted->child[1] = filter->child[0];
    lifted->n_terms = filter->n_terms + n->n_terms;
    lifted->terms = arena_array(p->arena, struct expr *, lifted->n_terms);
    for (uint32_t i = 0; i < lifted->n_terms; i++) {
        bool is_own = i >= filter->n_terms;
        lifted->terms[i] = is_own ? n->terms[i - filter->n_terms] : filter->terms[i];
        if (expr_traits(lifted->terms[i]) & (is_own ? EXPR_FALLIBLE : EXPR_HAS_OUTER))
            return n;
    }

    const struct query *q = lateral_query(p, lifted);
    return q && q->limit && has_plain_shape(p, q) ? lifted : n;
}
