/* access.c: the way to one relation's rows: whole storage, spans of the primary key or an index,
 * look-ups.
 *
 * Terms a span or a pushed test fully stands for are not evaluated again; all others stay in the
 * scan's filter, in written order. So do those whose value can fail, now() - $1 * interval '1 day':
 * only a row may find that out, and a scan whose bounds fail does without. A long scan can still
 * test them in storage (access_tests.c).
 */
#include "planner/opt/access/access_int.h"

#include <math.h>
#include <string.h>

#include "base/config/optimization.h"
#include "planner/bind/collate.h"
#include "planner/catalog/index_kind.h"
#include "planner/opt/node/advice.h"
#include "planner/opt/node/estimate.h"
#include "planner/opt/node/learned_rows.h"

enum { SPANS_MAX = 65536, PARTS_MAX = 32 };

/* ---- matching an index ---- */

struct access {
    const struct catalog_view *view;
    const struct cat_index *index;
    const struct bound_index *trees; /* NULL: its keys are columns */
    struct phys_part *parts;
    uint32_t n_parts;
    uint32_t n_eq; /* leading parts fixed */
    const struct bound *eq[PARTS_MAX];
    uint32_t each; /* pspan.each */
    bool may_fail; /* one of the bounds */
    const struct bound *low, *high;
    bool unique; /* at most one row a span */
    double spans;
    bool covers, ordered, reverse;
    /* A plan without secondary indexes verifies tables, so it must not need an earlier ICU. */
    bool avoids_old_keys;
    struct expr **fixed; /* The result of find_fixed_columns, if the index covers only with them. */
};

static void init_access(struct planner *p, const struct rel *rel, const struct cat_index *index,
                        struct access *a)
{
    *a = (struct access){
        .view = p->b->view, .index = index, .spans = 1, .avoids_old_keys = p->opt->tables_only};
    a->n_parts = phys_key(rel->object->relation, index, p->arena, &a->parts);
    if (index && index_has_expressions(index))
        a->trees = index_trees(p, rel, index);
}

/* The table's key behind a unique one is there only to tell nulls apart: values are not. */
static bool is_part(const struct rel *rel, const struct access *a, uint32_t k, const struct expr *e)
{
    if (k >= a->n_parts || a->parts[k].tie)
        return false;
    if (a->parts[k].attnum)
        return e->op == EXPR_COLUMN && e->rel == rel->number &&
               rel->columns[e->index].attnum == a->parts[k].attnum;
    return a->trees && expr_equal(e, expr_bare(a->trees->keys[k]));
}

/* The keys of an earlier ICU library may have another order than the collation has now. */
static bool has_collation(const struct access *a, uint32_t k, uint32_t collation)
{
    char rules[COLLATOR_RULES_MAX];
    if (!collation || collation != a->parts[k].collation)
        return collation == a->parts[k].collation;
    collation_rules(a->view, collation, rules);
    return collator_accepts(rules, a->parts[k].sort_version);
}

/* Sort keys serve their own collation, and the equality of bytes where that is the same. */
static bool bounds_part(const struct rel *rel, const struct access *a, uint32_t k,
                        const struct bound *b)
{
    return is_part(rel, a, k, b->subject) &&
           (has_collation(a, k, b->collation) ||
            (!b->collation && b->op == STRATEGY_EQ &&
             (!a->avoids_old_keys || has_collation(a, k, a->parts[k].collation)) &&
             (!collation_is_nondeterministic(a->view, a->parts[k].collation) ||
              !(b->value || b->values))));
}

/* Rows of several nodes are merged by the key's bytes, which must be the whole value. Under the
 * database's locale, the binder sees to it that no value is read from a key that lacks it. */
static bool orders_part(const struct rel *rel, const struct access *a, uint32_t k,
                        const struct expr *e)
{
    uint32_t collation;
    e = collate_peel(e, &collation);
    return is_part(rel, a, k, e) && has_collation(a, k, collation) &&
           (collation ? (e->type != TYPE_BPCHAR || collation == COLLATION_DATABASE) &&
                            !collation_is_nondeterministic(a->view, collation)
                      : a->parts[k].attnum || !a->parts[k].opaque);
}

static bool fix_part(const struct search *s, struct access *a)
{
    for (uint32_t i = 0; i < s->n_bounds; i++) {
        const struct bound *b = &s->bounds[i];
        if (b->op != STRATEGY_EQ || !bounds_part(s->rel, a, a->n_eq, b))
            continue;
        double n = b->values ? b->n_values : b->each ? count_items(b->value) : 1;
        double spans = a->spans * (n < 1 ? 1 : n); /* the others are planned beside none, too */
        if (spans > SPANS_MAX || (b->each && a->each))
            continue;
        if (b->each)
            a->each = a->n_eq + 1;
        a->may_fail |= b->may_fail;
        a->eq[a->n_eq++] = b;
        a->spans = spans;
        return true;
    }
    return false;
}

static void match_parts(const struct search *s, struct access *a)
{
    while (a->n_eq < PARTS_MAX && fix_part(s, a))
        continue;
    for (uint32_t i = 0; i < s->n_bounds; i++) {
        const struct bound *b = &s->bounds[i];
        if (b->op == STRATEGY_EQ || !bounds_part(s->rel, a, a->n_eq, b))
            continue;
        const struct bound **side =
            b->op == STRATEGY_GT || b->op == STRATEGY_GE ? &a->low : &a->high;
        if (*side && b->form >= (*side)->form) /* A pattern may turn out to have no prefix. */
            continue;
        *side = b;
        a->may_fail |= b->may_fail;
    }
}

/* The bounds that the spans are made of. */
static uint32_t list_bounds(const struct access *a, const struct bound *out[PARTS_MAX + 2])
{
    uint32_t n = a->n_eq;
    memcpy(out, a->eq, n * sizeof *out);
    if (a->low)
        out[n++] = a->low;
    if (a->high)
        out[n++] = a->high;
    return n;
}

static bool covers(const struct planner *p, const struct rel *rel, const struct cat_index *x)
{
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        uint32_t id;
        if (!(p->used[rel->number][i / 64] >> (i % 64) & 1))
            continue;
        if (rel->columns[i].attnum == REL_KEY ||
            !phys_column(rel->object->relation, x, rel->columns[i].attnum, &id))
            return false;
    }
    return true;
}

/* If the predicate of `x` fixes all used columns that the index lacks, returns their values by
 * column position. Otherwise returns NULL. */
static struct expr **find_fixed_columns(struct planner *p, struct rel *rel,
                                        const struct cat_index *x)
{
    struct expr **values = arena_array(p->arena, struct expr *, rel->n_columns);
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        const struct rel_column *c = &rel->columns[i];
        uint32_t id;
        if (!(p->used[rel->number][i / 64] >> (i % 64) & 1))
            continue;
        if (c->attnum == REL_KEY || (!phys_column(rel->object->relation, x, c->attnum, &id) &&
                                     !(values[i] = index_fixed_value(p, rel, x, c))))
            return NULL;
    }
    return values;
}

static bool may_have_nulls(const struct search *s, const struct access *a, uint32_t k)
{
    const struct cat_column *c = cat_column_at(s->rel->object->relation, a->parts[k].attnum);
    return !(c && c->not_null) && k >= a->n_eq && !(k == a->n_eq && (a->low || a->high));
}

static bool has_one_value(const struct access *a, uint32_t k)
{
    return k < a->n_eq && (a->spans <= 1 || (a->eq[k]->n_values <= 1 && !a->eq[k]->each));
}

static bool is_fixed(const struct search *s, const struct access *a, const struct expr *e)
{
    for (uint32_t k = 0; k < a->n_eq; k++)
        if (has_one_value(a, k) && orders_part(s->rel, a, k, e))
            return true;
    return false;
}

/* Does the storage's key order give the wanted order (forwards or, all flipped, backwards)? Parts
 * fixed to one value are free; spans are read in the order of their keys. An opaque expression has
 * no value in the index by which the rows of several nodes could be merged. */
static bool gives_order(const struct search *s, const struct access *a, bool *reverse)
{
    uint32_t k = 0, n_used = 0;
    for (uint32_t i = 0; i < s->n_order; i++) {
        const struct expr_order *order = &s->order[i];
        if (is_fixed(s, a, order->expr))
            continue;
        while (has_one_value(a, k))
            k++;
        if (!orders_part(s->rel, a, k, order->expr) || type_is_unsigned(a->parts[k].type))
            return false;
        bool flipped = a->parts[k].desc != order->desc;
        /* Read backwards, nulls change ends too. */
        if ((a->parts[k].nulls_first != order->nulls_first) != flipped && may_have_nulls(s, a, k))
            return false;
        if (n_used++ && flipped != *reverse)
            return false;
        *reverse = flipped;
        k++;
    }
    return s->n_order > 0;
}

static void learn_order(const struct search *s, struct access *a)
{
    const struct cat_relation *r = s->rel->object->relation;
    uint32_t unique_parts = a->index ? phys_unique_parts(r, a->index) : 1;
    bool unique = !a->index || a->index->primary || a->index->unique, reverse = false;
    for (uint32_t k = 0; k < a->n_eq; k++)
        unique &= a->eq[k]->value || a->eq[k]->values;
    a->unique = unique && a->n_eq >= unique_parts;
    a->ordered = gives_order(s, a, &reverse);
    a->reverse = a->ordered && reverse;
}

/* Rows the spans lead to: those that pass the terms the spans stand for. */
static double rows_in_spans(struct planner *p, const struct search *s, const struct access *a)
{
    const struct bound *bounds[PARTS_MAX + 2];
    struct expr *inside[PARTS_MAX + 2];
    uint32_t n_bounds = list_bounds(a, bounds), n = 0;
    double rows = rel_known(p, s->rel)->rows;
    for (uint32_t i = 0; i < n_bounds; i++) {
        struct expr *condition = bounds[i]->condition;
        if (bounds[i]->form && bounds[i]->value) {
            double share = param_prefix_share(p, condition);
            rows *= sqrt(share > 0 ? share : STAT_DEFAULT_RANGE); /* It has two bounds. */
            continue;
        }
        /* Without statistics, a value of an indexed expression is taken to be rare. */
        const struct rel *described;
        if (!bounds[i]->column && bounds[i]->value && !bounds[i]->each && i < a->n_eq &&
            !(bounds[i]->subject && expression_column(p, bounds[i]->subject, &described)) &&
            bounds[i]->value->type != TYPE_BOOL &&
            term_selectivity(p, condition) > STAT_DEFAULT_EQUAL)
            rows *= STAT_DEFAULT_EQUAL;
        else if (i == 0 || condition != bounds[i - 1]->condition)
            inside[n++] = condition;
    }
    rows *= terms_selectivity(p, inside, n) * index_share(p, s->rel, a->index, inside, n);
    if (a->unique && rows > a->spans)
        rows = a->spans;
    return rows < 1 ? 1 : rows;
}

/* ---- the scan node ---- */

/* The row's key, which has no ID, stays the last output. */
static void add_scan_column(struct pnode *n, uint32_t id, struct expr *e)
{
    if (n->with_key)
        n->outs[n->n_outs] = n->outs[n->n_ids];
    n->outs[n->n_ids] = e;
    n->ids[n->n_ids++] = id;
    n->n_outs++;
}

static struct expr *rel_expr(struct planner *p, const struct rel *rel, uint32_t i)
{
    return expr_column(p->arena, rel->number, i, rel->columns[i].type, rel->columns[i].typmod);
}

/* Outs: the used columns this storage has; for a look-up afterwards at least the table's key. */
static void choose_columns(struct planner *p, struct pnode *n, struct rel *rel,
                           const struct cat_index *index, bool key_only)
{
    const struct cat_relation *r = rel->object->relation;
    n->ids = arena_array(p->arena, uint32_t, rel->n_columns + PARTS_MAX + 1);
    n->outs = arena_array(p->arena, struct expr *, rel->n_columns + PARTS_MAX + 2);
    n->n_outs = 0;
    bool want_key = false;
    struct phys_part *key;
    uint32_t n_key = phys_key(r, NULL, p->arena, &key);
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        bool used = p->used[rel->number][i / 64] >> (i % 64) & 1, in_key = false;
        for (uint32_t k = 0; k < n_key; k++)
            in_key |= key[k].attnum == rel->columns[i].attnum;
        uint32_t id;
        if (rel->columns[i].attnum == REL_KEY) {
            want_key |= used && !key_only;
            continue;
        }
        if ((used || (key_only && in_key)) && phys_column(r, index, rel->columns[i].attnum, &id))
            add_scan_column(n, id, rel_expr(p, rel, i));
    }
    if (n->n_outs == 0) {
        /* Rows must be counted even when nothing of them is read: the first key column is the
         * cheapest. */
        for (uint32_t i = 0; i < rel->n_columns && n->n_outs == 0; i++)
            if (rel->columns[i].attnum == key[0].attnum)
                add_scan_column(n, (uint32_t)key[0].attnum, rel_expr(p, rel, i));
    }
    if (want_key && (!index || index->primary)) {
        n->with_key = true;
        for (uint32_t i = 0; i < rel->n_columns; i++)
            if (rel->columns[i].attnum == REL_KEY)
                n->outs[n->n_outs++] = rel_expr(p, rel, i);
    }
}

void choose_table_columns(struct planner *p, struct pnode *n, struct rel *rel)
{
    choose_columns(p, n, rel, NULL, false);
}

static void set_side(struct pspan *s, const struct bound *b, bool inclusive)
{
    bool low = b->op == STRATEGY_GT || b->op == STRATEGY_GE;
    *(low ? &s->low : &s->high) = b->value;
    *(low ? &s->low_form : &s->high_form) = b->form;
    *(low ? &s->low_incl : &s->high_incl) =
        inclusive && (b->op == STRATEGY_GE || b->op == STRATEGY_LE);
}

/* (a, b) < (x, y) over a key (a, b) is the two spans a < x and a = x, b < y. */
static const struct bound *find_row_bound(const struct search *s, const struct access *a)
{
    const struct bound *b = a->low && a->low->then ? a->low : a->high;
    if (!b || !b->then || a->spans > 1)
        return NULL;
    for (const struct bound *part = b; part; part = part->then)
        if (type_is_unsigned(part->subject->type))
            return NULL;
    return bounds_part(s->rel, a, a->n_eq + 1, b->then) ? b : NULL;
}

static void split_span(struct pnode *n, const struct search *s, const struct access *a,
                       const struct bound *b)
{
    struct pspan *span = n->spans;
    for (; b->then && bounds_part(s->rel, a, span->n_eq + 1, b->then); b = b->then, span++) {
        set_side(span, b, false);
        span[1] = (struct pspan){.n_eq = span->n_eq + 1, .eq = span->eq, .each = span->each};
        span->eq[span->n_eq] = b->value;
        set_side(&span[1], b->then, true);
        n->n_spans++;
    }
}

static void add_span(struct planner *p, struct pnode *n, const struct access *a,
                     const uint32_t *pick)
{
    struct pspan *s = &n->spans[n->n_spans++];
    s->n_eq = a->n_eq;
    s->eq = arena_array(p->arena, struct expr *, a->n_parts + 1);
    for (uint32_t k = 0; k < a->n_eq; k++)
        s->eq[k] = a->eq[k]->values ? a->eq[k]->values[pick[k]] : a->eq[k]->value;
    s->each = a->each;
    if (a->low)
        set_side(s, a->low, true);
    if (a->high)
        set_side(s, a->high, true);
}

/* The bound, but at most INT64_MAX. */
static struct expr *clamp_unsigned(struct planner *p, struct expr *bound)
{
    struct expr *least = expr_new(p->arena, EXPR_LEAST, bound->type, -1, 2);
    least->args[0] = bound;
    least->args[1] = expr_const_int(p->arena, bound->type, INT64_MAX);
    return least;
}

/* The keys of an unsigned type are stored in signed order (type.h). Each range is restricted to the
 * values below 2^63, and a second span covers all the others, of which there are usually none. */
static void split_unsigned_spans(struct planner *p, struct pnode *n, uint32_t type)
{
    for (uint32_t i = 0, count = n->n_spans; i < count; i++) {
        struct pspan *small = &n->spans[i], *large = &n->spans[n->n_spans++];
        small->low = small->low ? clamp_unsigned(p, small->low) : expr_const_int(p->arena, type, 0);
        small->high = small->high ? clamp_unsigned(p, small->high) : NULL;
        small->low_incl = small->high_incl = true;
        *large = *small;
        large->low = expr_const_int(p->arena, type, INT64_MIN);
        large->high = expr_const_int(p->arena, type, -1);
    }
}

/* Returns whether the filter must repeat the terms of the spans, to raise an error of their values
 * only if a row needs them. It would drop the rows of the spans if a setting changed between two
 * fetches. A cursor or a loop therefore computes such values once, as PostgreSQL does. */
static bool needs_recheck(struct planner *p, const struct search *s, const struct access *a)
{
    const struct bound *bounds[PARTS_MAX + 2];
    uint32_t count = a->may_fail ? list_bounds(a, bounds) : 0;
    for (uint32_t i = 0; i < count; i++)
        if (bounds[i]->may_fail && !bound_reads_session(p, s, bounds[i]))
            return true;

    bool rechecks = a->may_fail && !is_fetched_in_parts(p);
    p->rechecks_settings |= rechecks;
    return rechecks;
}

/* IN lists multiply: one span a combination. Equal values would give rows twice: the executor drops
 * equal spans. Sets the terms that the spans stand for. */
static void add_spans(struct planner *p, struct pnode *n, const struct search *s,
                      const struct access *a, bool *consumed)
{
    const struct bound *bounds[PARTS_MAX + 2], *row = find_row_bound(s, a);
    uint32_t n_bounds = list_bounds(a, bounds), pick[PARTS_MAX] = {0}, k = 0;
    if (n_bounds == 0)
        return;
    bool is_unsigned = n_bounds > a->n_eq && type_is_unsigned(a->parts[a->n_eq].type);
    n->spans = arena_array(p->arena, struct pspan,
                           (size_t)a->spans * (1 + is_unsigned) + (row ? a->n_parts : 1));
    do {
        add_span(p, n, a, pick);
        for (k = a->n_eq; k > 0 && ++pick[k - 1] >= a->eq[k - 1]->n_values; k--)
            pick[k - 1] = 0;
    } while (k > 0);
    if (row)
        split_span(n, s, a, row);
    if (is_unsigned)
        split_unsigned_spans(p, n, a->parts[a->n_eq].type);

    bool rechecks = needs_recheck(p, s, a);
    for (uint32_t i = 0; i < n->n_spans; i++)
        n->spans[i].may_fail = rechecks;
    for (uint32_t i = 0; i < n_bounds; i++)
        consumed[bounds[i]->term] =
            !rechecks && !bounds[i]->loose && !((row || is_unsigned) && i >= a->n_eq);
}

/* Expressions that it is ordered by become columns. */
static void set_scan_order(struct planner *p, struct pnode *n, const struct access *a,
                           const struct search *s)
{
    if (!a->ordered)
        return;
    n->ordered = true;
    n->reverse = a->reverse;
    n->order = arena_memdup(p->arena, s->order, s->n_order * sizeof *s->order);
    n->n_order = s->n_order;
    for (uint32_t i = 0; i < s->n_order; i++)
        for (uint32_t k = 0; k < a->n_parts && node_find(n, s->order[i].expr) < 0; k++)
            if ((!a->parts[k].attnum || a->parts[k].collation) &&
                orders_part(s->rel, a, k, s->order[i].expr))
                add_scan_column(n, a->parts[k].column_id, s->order[i].expr);
}

/* By all those terms together: it is no product of their shares. */
static double rows_passing(struct planner *p, const struct search *s, const bool *consumed)
{
    struct expr **terms = arena_array(p->arena, struct expr *, s->n_terms + 1);
    uint32_t n = 0;
    for (uint32_t t = 0; t < s->n_terms; t++)
        if (consumed[t])
            terms[n++] = s->terms[t];
    return fmax(rel_known(p, s->rel)->rows * terms_selectivity(p, terms, n), 1);
}

static struct pnode *make_spans_scan(struct planner *p, const struct search *s,
                                     const struct access *a, bool *consumed)
{
    struct pnode *n = node_new(p, PLAN_OP_SCAN, NULL, NULL);
    n->rel = s->rel;
    n->index = a->index;
    n->schema = a->index ? a->index->schema : s->rel->object->relation->schema;
    add_spans(p, n, s, a, consumed);
    for (uint32_t t = 0; t < s->n_terms; t++)
        consumed[t] |=
            t >= s->n_terms - s->n_hints || index_guarantees(p, s->rel, a->index, s->terms[t]);
    n->scanned = rows_in_spans(p, s, a);
    push_tests(p, n, s, a->covers && !a->fixed, consumed);
    n->fetched = n->n_tests ? fmin(rows_passing(p, s, consumed), n->scanned) : n->scanned;
    return n;
}

static uint32_t table_key_exprs(struct planner *p, const struct rel *rel, struct expr ***out)
{
    struct phys_part *key;
    uint32_t n_key = phys_key(rel->object->relation, NULL, p->arena, &key);
    *out = arena_array(p->arena, struct expr *, n_key);
    for (uint32_t k = 0; k < n_key; k++)
        for (uint32_t i = 0; i < rel->n_columns; i++)
            if (rel->columns[i].attnum == key[k].attnum)
                (*out)[k] = rel_expr(p, rel, i);
    return n_key;
}

static struct pnode *add_fixed_columns(struct planner *p, struct pnode *scan, struct expr **values)
{
    struct pnode *n = node_new(p, PLAN_OP_PROJECT, scan, NULL);
    n->outs = arena_array(p->arena, struct expr *, scan->n_outs + scan->rel->n_columns);
    n->defs = arena_array(p->arena, struct expr *, scan->n_outs + scan->rel->n_columns);
    for (uint32_t i = 0; i < scan->n_outs; i++)
        n->outs[i] = n->defs[i] = scan->outs[i];
    for (uint32_t i = 0; i < scan->rel->n_columns; i++) {
        if (!values[i])
            continue;
        n->defs[n->n_outs] = values[i];
        n->outs[n->n_outs++] = rel_expr(p, scan->rel, i);
    }
    node_price(p, n);
    return n;
}

/* The operators above use the first of two equal columns, which is that of the index. */
static void omit_indexed_strings(struct pnode *lookup)
{
    const struct pnode *entries = lookup->child[0];
    uint32_t kept = 0;
    if (lookup->with_key || !OPTIMIZATION(strings_from_index))
        return;
    for (uint32_t i = 0; i < lookup->n_ids; i++) {
        struct expr *e = lookup->rows_exprs[i];
        if (collator_takes(e->type) && node_find(entries, e) >= 0 &&
            (kept || i + 1 < lookup->n_ids))
            continue;
        lookup->ids[kept] = lookup->ids[i];
        lookup->outs[entries->n_outs + kept] = lookup->rows_exprs[kept] = e;
        kept++;
    }
    lookup->n_ids = lookup->n_rows = kept;
    lookup->n_outs = entries->n_outs + kept;
}

static bool bounds_spans(const struct access *a, uint32_t term)
{
    const struct bound *bounds[PARTS_MAX + 2];
    uint32_t count = list_bounds(a, bounds);
    for (uint32_t i = 0; i < count; i++)
        if (bounds[i]->term == term)
            return true;
    return false;
}

static struct pnode *make_scan(struct planner *p, const struct search *s, const struct access *a)
{
    struct rel *rel = s->rel;
    bool *consumed = arena_array(p->arena, bool, s->n_terms + 1);
    struct pnode *n = make_spans_scan(p, s, a, consumed);
    choose_columns(p, n, rel, a->index, !a->covers);
    double rows = rel_known(p, rel)->rows * terms_selectivity(p, s->terms, s->n_terms);
    rows = rows < 1 ? 1 : rows < n->fetched ? rows : n->fetched;
    set_scan_order(p, n, a, s);
    struct expr **rest = arena_array(p->arena, struct expr *, s->n_terms + 1), **values;
    uint32_t n_rest = 0;
    for (uint32_t t = 0; t < s->n_terms; t++)
        if (!consumed[t])
            rest[n_rest++] =
                bounds_spans(a, t) ? freeze_index_condition(p, s->terms[t]) : s->terms[t];
    /* The gateway reads a short prefix itself, because a fragment would read a batch on each node.
     * Conditions in the scan's own filter may be more selective than estimated. */
    enum { FILTER_MARGIN = 16 };
    double rows_each = !n_rest ? 1 : n->fetched / rows * (a->covers ? FILTER_MARGIN : 1);
    if (a->ordered && limit_value(p->limit, p->offset) * rows_each <= BATCH_ROWS)
        n->limit = p->limit;
    if (a->fixed) {
        n->rows = n->fetched;
        node_price(p, n);
        n = node_filter(p, add_fixed_columns(p, n, a->fixed), rest, n_rest);
        n->rows = rows;
        return n;
    }
    if (a->covers) {
        n->terms = rest;
        n->n_terms = n_rest;
        n->rows = rows;
        node_price(p, n);
        return n;
    }
    /* The index gives keys; the rows themselves are looked up by them. */
    uint32_t n_key = table_key_exprs(p, rel, &values);
    n->rows = n->fetched;
    learned_correct_index_scan(p, n, s->terms, consumed, s->n_terms);
    node_price(p, n);
    struct pnode *lookup = make_lookup(p, n, rel, phys_primary(rel->object->relation), values,
                                       n_key, true, PLAN_JOIN_INNER);
    lookup->order = n->order;
    lookup->n_order = n->n_order;
    lookup->rows = lookup->scanned = n->rows;
    node_price(p, lookup);
    omit_indexed_strings(lookup);
    struct pnode *out = node_filter(p, lookup, rest, n_rest);
    out->rows = rows;
    return out;
}

static bool has_all_rows(struct planner *p, const struct search *s, const struct cat_index *x)
{
    return index_serves(p, s->rel, x, s->terms, s->n_terms);
}

struct pnode *plan_index_keys(struct planner *p, const struct search *s, const struct cat_index *x,
                              uint32_t n_own, bool *applied)
{
    index_keys_fn *plan_keys = index_paths_of(x)->plan_keys;
    return plan_keys && has_all_rows(p, s, x) ? plan_keys(p, s, x, n_own, applied) : NULL;
}

static struct pnode *plan_span_keys(struct planner *p, const struct search *s,
                                    const struct cat_index *x, uint32_t n_own, bool *applied)
{
    const struct bound *bounds[PARTS_MAX + 2];
    struct access a;
    init_access(p, s->rel, x, &a);
    match_parts(s, &a);
    uint32_t n_bounds = list_bounds(&a, bounds);
    bool is_bounded = x->predicate != NULL;
    for (uint32_t i = 0; i < n_bounds; i++)
        is_bounded |= bounds[i]->term < n_own;
    if (!is_bounded)
        return NULL;
    learn_order(s, &a);
    struct pnode *n = make_spans_scan(p, s, &a, applied);
    for (uint32_t i = 0; i < n_bounds; i++)
        applied[bounds[i]->term] |= !bounds[i]->form;
    n->n_outs = n->n_ids = table_key_exprs(p, s->rel, &n->outs);
    n->ids = arena_array(p->arena, uint32_t, n->n_ids);
    for (uint32_t k = 0; k < n->n_ids; k++)
        n->ids[k] = (uint32_t)s->rel->columns[n->outs[k]->index].attnum;
    n->rows = n->scanned;
    node_price(p, n);
    return n;
}

struct pnode *plan_row_keys(struct planner *p, struct rel *rel, struct expr **terms,
                            uint32_t n_terms, uint32_t n_own)
{
    const struct cat_relation *r = rel->object->relation;
    struct search s = {.rel = rel, .n_terms = n_terms, .terms = terms};
    struct pnode *best = NULL;
    read_bounds(p, &s);
    for (uint32_t i = 0; i < r->n_indexes; i++) {
        struct pnode *n =
            plan_index_keys(p, &s, &r->indexes[i], n_own, arena_array(p->arena, bool, n_terms + 1));
        best = !best || (n && n->cost < best->cost) ? n : best;
    }
    return best;
}

struct pnode *make_lookup(struct planner *p, struct pnode *left, struct rel *rel,
                          const struct cat_index *index, struct expr **keys, uint32_t n_keys,
                          bool unique, uint8_t join_type)
{
    const struct cat_relation *r = rel->object->relation;
    left = node_with(p, left, keys, n_keys);
    struct pnode *n = node_new(p, PLAN_OP_LOOKUP_JOIN, left, NULL);
    n->rel = rel;
    n->index = index;
    n->schema = index ? index->schema : r->schema;
    n->join_type = join_type;
    n->left_keys = keys;
    n->n_keys = n_keys;
    n->full_key = unique;
    struct pnode right = {0};
    n->through = index && !index->primary && !covers(p, rel, index);
    choose_columns(p, &right, rel, n->through ? NULL : index, false);
    n->ids = right.ids;
    n->n_ids = right.n_ids;
    n->with_key = right.with_key;
    bool semi = join_type == PLAN_JOIN_SEMI || join_type == PLAN_JOIN_ANTI;
    struct expr **outs = arena_array(p->arena, struct expr *, left->n_outs + right.n_outs + 1);
    memcpy(outs, left->outs, left->n_outs * sizeof *outs);
    memcpy(outs + left->n_outs, right.outs, right.n_outs * sizeof *outs);
    n->outs = outs;
    n->n_outs = left->n_outs + (semi ? 0 : right.n_outs);
    n->rows_exprs = right.outs; /* the right columns, also when they are not output */
    n->n_rows = right.n_outs;
    return n; /* rows and price: the caller's, who knows the condition */
}

/* ---- offering paths ---- */

static bool has_unknown_bound(const struct access *a)
{
    const struct bound *bounds[PARTS_MAX + 2];
    uint32_t traits = 0;
    for (uint32_t i = list_bounds(a, bounds); i-- > 0;) {
        traits |= bounds[i]->value ? expr_traits(bounds[i]->value) : 0;
        for (uint32_t k = 0; k < bounds[i]->n_values; k++)
            traits |= expr_traits(bounds[i]->values[k]);
    }
    return traits & (EXPR_HAS_PARAM | EXPR_HAS_OUTER | EXPR_HAS_SUBQUERY);
}

static bool try_access(struct planner *p, const struct search *s, const struct cat_index *index,
                       struct path_choice *choice)
{
    struct access a;
    init_access(p, s->rel, index, &a);
    match_parts(s, &a);
    a.covers = !index || index->primary || covers(p, s->rel, index);
    if (!a.covers && index->predicate && !may_be_batched(p, s))
        a.covers = (a.fixed = find_fixed_columns(p, s->rel, index)) != NULL;
    learn_order(s, &a);
    struct pnode *n = make_scan(p, s, &a);
    if (!a.covers && has_unknown_bound(&a) && (!choice->unsure || n->cost < choice->unsure->cost))
        choice->unsure = n;
    if (!a.covers && !a.ordered && s->n_order && p->limit && !may_be_batched(p, s))
        n = sort_index_entries(p, s, n);
    double rows_asked = choice->row_cost > 0 ? rows_in_spans(p, s, &a) : 0;
    bool is_best = offer_path(p, s, n, rows_asked, choice);
    if (!is_best || !may_sort_instead(p, n))
        return is_best;
    a.ordered = a.reverse = false;
    offer_path(p, s, make_scan(p, s, &a), rows_asked, choice);
    return true;
}

void offer_hinted_paths(struct planner *p, const struct search *plain, struct path_choice *choice)
{
    const struct search *hints = p->key_hints;
    const struct cat_relation *r = plain->rel->object->relation;
    if (!hints || hints->rel->number != plain->rel->number)
        return;
    struct search s = {.rel = plain->rel,
                       .n_terms = plain->n_terms + hints->n_terms,
                       .n_order = plain->n_order,
                       .order = plain->order,
                       .n_hints = hints->n_terms};
    s.terms = arena_array(p->arena, struct expr *, s.n_terms);
    for (uint32_t t = 0; t < s.n_terms; t++)
        s.terms[t] = t < plain->n_terms ? plain->terms[t] : hints->terms[t - plain->n_terms];
    read_bounds(p, &s);
    for (const struct cat_index *x = r->indexes; x < r->indexes + r->n_indexes; x++) {
        const struct bound *bounds[PARTS_MAX + 2];
        struct access a;
        bool is_hinted = false;
        if (!index_paths_of(x)->has_key_order || !has_all_rows(p, plain, x))
            continue;
        init_access(p, s.rel, x, &a);
        match_parts(&s, &a);
        for (uint32_t i = list_bounds(&a, bounds); i-- > 0;)
            is_hinted |= bounds[i]->term >= plain->n_terms;
        if (is_hinted)
            try_access(p, &s, x, choice);
    }
}

/* ---- look-up joins ---- */

static bool reads_left(const struct access *a)
{
    bool any = false;
    for (uint32_t k = 0; k < a->n_eq; k++)
        any |= (expr_traits(a->eq[k]->value) & EXPR_HAS_COLUMN) != 0;
    return any;
}

static void try_lookup(struct planner *p, const struct search *s, const struct cat_index *x,
                       struct lookup_way ways[LOOKUP_WAYS])
{
    struct access a;
    init_access(p, s->rel, x, &a);
    match_parts(s, &a);
    bool through = a.n_eq && !covers(p, s->rel, x->primary ? NULL : x);
    bool full = (x->primary || x->unique) && a.n_eq >= x->n_keys;
    struct lookup_way *way = &ways[through ? LOOKUP_THROUGH : LOOKUP_COVERING];
    if (way->unique || (!full && a.n_eq <= way->n_keys) || (through && !reads_left(&a)))
        return;
    *way = (struct lookup_way){.index = x,
                               .keys = arena_array(p->arena, struct expr *, a.n_eq),
                               .n_keys = full ? x->n_keys : a.n_eq,
                               .consumed = arena_array(p->arena, bool, s->n_terms),
                               .unique = full};
    for (uint32_t k = 0; k < way->n_keys; k++) {
        way->keys[k] = a.eq[k]->value;
        way->consumed[a.eq[k]->term] = true;
    }
}

void find_lookups(struct planner *p, struct rel *rel, struct expr **terms, uint32_t n_terms,
                  const struct relset *left, struct lookup_way ways[LOOKUP_WAYS])
{
    const struct cat_relation *r = rel->object->relation;
    struct search s = {.rel = rel, .n_terms = n_terms, .terms = terms};
    memset(ways, 0, LOOKUP_WAYS * sizeof *ways);
    read_join_bounds(p, &s, left);
    advice_note_search(p, &s);
    for (uint32_t i = 0; s.n_bounds && i < r->n_indexes && !ways[LOOKUP_COVERING].unique; i++) {
        const struct cat_index *x = &r->indexes[i];
        index_lookup_fn *offer_lookup = index_paths_of(x)->offer_lookup;
        if (offer_lookup && has_all_rows(p, &s, x))
            offer_lookup(p, &s, x, ways);
    }
}

const struct index_paths index_paths_ordered = {.has_key_order = true,
                                                .offer_rows = try_access,
                                                .plan_keys = plan_span_keys,
                                                .offer_lookup = try_lookup};
