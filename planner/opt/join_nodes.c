#include "planner/opt/join_nodes.h"

#include <math.h>
#include <string.h>

#include "planner/opt/access/access_int.h"
#include "planner/opt/node/foreign_tree.h"
#include "planner/opt/node/range_terms.h"
#include "types/expr/imply.h"

static void set_join_outs(struct planner *p, struct pnode *n, struct pnode *l, struct pnode *r)
{
    bool built = n->join_type >= PLAN_JOIN_RIGHT_SEMI;
    bool semi = built || n->join_type == PLAN_JOIN_SEMI || n->join_type == PLAN_JOIN_ANTI;
    l = built ? r : l;
    uint32_t count = l->n_outs + (semi ? 0 : r->n_outs);
    n->outs = arena_array(p->arena, struct expr *, count + 1);
    memcpy(n->outs, l->outs, l->n_outs * sizeof(struct expr *));
    if (!semi)
        memcpy(n->outs + l->n_outs, r->outs, r->n_outs * sizeof(struct expr *));
    n->n_outs = count;
}

struct pnode *hash_join(struct planner *p, const struct unit *l, const struct unit *r,
                        const struct join_terms *t, uint8_t type)
{
    struct pnode *left = node_with(p, l->node, t->hash_left, t->n_hash);
    struct pnode *right = node_with(p, r->node, t->hash_right, t->n_hash);
    struct join_size size = {.left = left->rows,
                             .right = right->rows,
                             .left_keys = t->hash_left,
                             .right_keys = t->hash_right,
                             .n_keys = t->n_hash,
                             .terms = t->rest,
                             .n_terms = t->n_rest};
    if (type == PLAN_JOIN_INNER || type == PLAN_JOIN_SEMI || type >= PLAN_JOIN_RIGHT_SEMI)
        left = filter_by_keys(p, left, &size, t->rows);
    struct pnode *n = node_new(p, PLAN_OP_HASH_JOIN, left, right);
    n->join_type = type;
    n->left_keys = t->hash_left;
    n->right_keys = t->hash_right;
    n->n_keys = t->n_hash;
    n->terms = t->rest;
    n->n_terms = t->n_rest;
    n->n_order = 0; /* Rows that spill to disk come back in a different order. */
    set_join_outs(p, n, left, right);
    n->rows = t->rows;
    range_join_price(p, n);

    double remote_rows = foreign_tree_table_rows(p, n);
    if (remote_rows > 0)
        price_foreign_query(n, remote_rows);
    return n;
}

struct pnode *nested_join(struct planner *p, const struct unit *l, const struct unit *r,
                          struct expr **terms, uint32_t n_terms, const struct join_terms *t,
                          uint8_t type)
{
    struct pnode *n = node_new(p, PLAN_OP_NESTED_JOIN, l->node, r->node);
    n->join_type = type;
    n->terms = terms;
    n->n_terms = n_terms;
    set_join_outs(p, n, l->node, r->node);
    n->rows = t->rows;
    /* Rows without a match come after the pairs of their batch. */
    if (type == PLAN_JOIN_FULL || (n_terms && (type == PLAN_JOIN_LEFT || type == PLAN_JOIN_SINGLE)))
        n->n_order = 0;
    range_join_price(p, n);
    return n;
}

/* Estimates how many rows `left` index lookups find by their key columns, before the remaining join
 * conditions are applied. */
static double rows_found(struct planner *p, const struct rel *rel, const struct cat_index *index,
                         uint32_t n_keys, bool unique, double left)
{
    double rows = rel_known(p, rel)->rows;
    struct expr **keys = arena_array(p->arena, struct expr *, n_keys + 1);
    uint32_t n = 0;
    for (uint32_t k = 0; k < n_keys && k < index->n_keys; k++) {
        rows *= index->keys[k].attnum ? 1 : STAT_DEFAULT_EQUAL;
        for (uint32_t i = 0; i < rel->n_columns; i++)
            if (rel->columns[i].attnum == index->keys[k].attnum)
                keys[n++] = expr_column(p->arena, rel->number, i, rel->columns[i].type,
                                        rel->columns[i].typmod);
    }
    return unique ? left : left * rows / exprs_distinct(p, keys, n, rows);
}

static bool has_fixed_part(const struct lookup_way *w)
{
    for (uint32_t k = 0; k < w->n_keys; k++)
        if (!(expr_traits(w->keys[k]) & EXPR_HAS_COLUMN))
            return true;
    return false;
}

/* Estimates the rows of one lookup whose keys are the same for all outer rows. Such a key may be
 * far more frequent than the average. Returns 0 if a key comes from the outer row. */
static double rows_of_fixed_key(struct planner *p, const struct unit *r, const struct lookup_way *w)
{
    for (uint32_t k = 0; k < w->n_keys; k++)
        if (expr_traits(w->keys[k]) & EXPR_HAS_COLUMN)
            return 0;

    struct expr **used = arena_array(p->arena, struct expr *, r->n_terms + 1);
    uint32_t count = 0;
    for (uint32_t i = 0; i < r->n_terms; i++)
        if (w->consumed[i])
            used[count++] = r->terms[i];
    return count == w->n_keys ? rel_known(p, r->rel)->rows * terms_selectivity(p, used, count) : 0;
}

struct pnode *lookup_join(struct planner *p, const struct unit *l, const struct unit *r,
                          struct expr **terms, uint32_t n_terms, double rows, uint8_t type)
{
    if (!r->rel || (type != PLAN_JOIN_INNER && type != PLAN_JOIN_LEFT && type != PLAN_JOIN_SEMI &&
                    type != PLAN_JOIN_ANTI))
        return NULL;
    uint32_t n = n_terms + r->n_terms;
    struct expr **all = arena_array(p->arena, struct expr *, n + 1);
    struct lookup_way ways[LOOKUP_WAYS];
    struct pnode *best = NULL;
    memcpy(all, r->terms, r->n_terms * sizeof(struct expr *));
    memcpy(all + r->n_terms, terms, n_terms * sizeof(struct expr *));
    find_lookups(p, r->rel, all, n, &l->rels, ways);
    for (const struct lookup_way *w = ways; w < ways + LOOKUP_WAYS; w++) {
        if (!w->index)
            continue;
        struct pnode *node =
            make_lookup(p, l->node, r->rel, w->index, w->keys, w->n_keys, w->unique, type);
        node->terms = arena_array(p->arena, struct expr *, n + 1);
        for (uint32_t i = 0; i < n; i++)
            if (!w->consumed[i])
                node->terms[node->n_terms++] = all[i];
        node->scanned = rows_found(p, r->rel, w->index, w->n_keys, w->unique, l->node->rows);
        /* An expression has no statistics, so the size of the join is the better guide. */
        if (!w->index->keys[0].attnum && type <= PLAN_JOIN_LEFT)
            node->scanned = fmin(node->scanned, fmax(rows, l->node->rows));
        if (type == PLAN_JOIN_INNER && !w->unique)
            node->scanned = fmax(node->scanned, rows * rel_known(p, r->rel)->rows / r->node->rows *
                                                    !has_fixed_part(w));
        if (!w->unique)
            node->scanned = fmax(node->scanned, l->node->rows * rows_of_fixed_key(p, r, w));
        /* A LEFT JOIN that multiplies its rows must have found at least the additional ones. */
        if (type == PLAN_JOIN_LEFT && !w->unique)
            node->scanned = fmax(node->scanned, rows - l->node->rows);
        node->rows = rows;
        node_price(p, node);
        best = !best || node->cost < best->cost ? node : best;
    }
    return best;
}

struct pnode *apply_join(struct planner *p, const struct unit *l, const struct unit *r,
                         struct expr **terms, uint32_t n_terms, uint8_t type)
{
    struct expr **from = arena_array(p->arena, struct expr *, r->n_params + 1);
    for (uint32_t i = 0; i < r->n_params; i++)
        from[i] = r->params[i].from;
    struct pnode *left = node_with(p, l->node, from, r->n_params);
    struct pnode *n = node_new(p, PLAN_OP_APPLY, left, r->node);
    n->join_type = type;
    n->params = r->params;
    n->n_params = r->n_params;
    n->terms = terms;
    n->n_terms = n_terms;
    set_join_outs(p, n, left, r->node);
    n->rows =
        type == PLAN_JOIN_INNER || type == PLAN_JOIN_LEFT ? left->rows * r->node->rows : left->rows;
    n->rows *= terms_selectivity(p, terms, n_terms);
    n->rows = n->rows < 1 ? 1 : n->rows;
    node_price(p, n);
    return n;
}

/* Returns whether `e` is NULL in a null-extended row of an outer join, as a plain column is. A
 * constant, for example, is not. A call is a partial result (eager_aggregation.h). */
static bool turns_null(const struct expr *e)
{
    struct relset s = relset_of(e);
    bool null = e->op == EXPR_COLUMN || e->op == EXPR_AGG;
    for (uint32_t i = relset_next(&s, 0); i < REL_MAX && !null; i = relset_next(&s, i + 1))
        null = e->type != TYPE_BOOL && expr_strict_in(e, i);
    return null;
}

struct pnode *drop_computed_columns(struct planner *p, struct pnode *join)
{
    uint32_t first = join->join_type == PLAN_JOIN_FULL ? 0 : join->child[0]->n_outs, n = 0;
    if (join->join_type != PLAN_JOIN_LEFT && join->join_type != PLAN_JOIN_FULL)
        return join;
    struct expr **outs = arena_array(p->arena, struct expr *, join->n_outs + 1);
    for (uint32_t i = 0; i < join->n_outs; i++)
        if (i < first || turns_null(join->outs[i]))
            outs[n++] = join->outs[i];
    return n < join->n_outs ? node_project(p, join, outs, n) : join;
}
