/* index_candidates.c: guesses which indexes might help a statement, and writes them as SQL. */
#include <string.h>

#include "base/control_character.h"
#include "base/hash.h"
#include "base/sort.h"
#include "planner/bind/collate.h"
#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/deparse/system_def.h"
#include "planner/catalog/index_kind.h"
#include "planner/opt/index_advisor.h"
#include "planner/opt/node/access_term.h"
#include "planner/opt/node/estimate.h"
#include "types/func/func_oid.h"

enum {
    ROWS_LEAST = 1000,
    CANDIDATES_MAX = 100,
    DEPTH_MAX = 100,
    KEY_DEPTH_MAX = 4,
    ARMS_MAX = 4,
    INVERTED_ENTRIES_PER_ROW = 10, /* The assumed number of words, elements or trigrams. */
};

struct key {
    const struct expr *expr;
    bool is_descending, has_nulls_first;
};

struct shape {
    const struct rel *rel;
    const struct item_class *inverted; /* NULL for an ordered index. */
    uint32_t key_count;
    struct key keys[ADVICE_KEYS_MAX];
};

struct listing {
    struct planner *p;
    uint32_t count;
    struct index_candidate **end;
};

/* ---- SQL ---- */

static bool has_control_character(const char *text, size_t len)
{
    for (size_t at = 0; at < len; at++)
        if (control_character_size(text + at, len - at))
            return true;
    return false;
}

/* Appends an identifier, quoted as needed. A name with a control character is written with Unicode
 * escapes, so that it stays on one line. */
static void put_name(struct buf *out, const char *name)
{
    size_t len = strlen(name);
    if (!has_control_character(name, len)) {
        system_def_name(out, name);
        return;
    }
    buf_put_text(out, "U&\"");
    for (size_t at = 0; at < len; at++) {
        size_t size = control_character_size(name + at, len - at);
        at += size > 1;
        if (size || name[at] == '"' || name[at] == '\\')
            buf_printf(out, "\\%04X", (uint8_t)name[at]);
        else
            buf_put_u8(out, (uint8_t)name[at]);
    }
    buf_put_text(out, "\"");
}

/* Accepts only constants that need no escapes, so that every session reads them alike. */
static bool put_constant(const struct planner *p, const struct expr *e, struct buf *out)
{
    struct buf bytes = {0};
    struct err ignored;
    bool is_simple = !e->value.null &&
                     (e->type == TYPE_TEXT || e->type == TYPE_TEXT_ARRAY || e->type == TYPE_INT4) &&
                     !type_out(p->opt->env, e->type, &e->value, &bytes, &ignored);
    const char *text = buf_text(&bytes);
    is_simple &= !strpbrk(text, "'\\") && !has_control_character(text, strlen(text));
    buf_printf(out, e->type == TYPE_INT4 ? "(%s)" : "'%s'", text);
    buf_done(&bytes);
    return is_simple;
}

/* Under a locale, lower and upper have become calls of one function with further arguments. */
static bool is_case_mapping(const struct expr *e)
{
    return e->op == EXPR_FUNC && e->func == FN_CAIRN_COLLATED_CASE &&
           e->args[2]->op == EXPR_CONST && e->args[2]->value.u.i32 <= COLLATOR_UPPER;
}

/* Appends an expression of built-in, immutable functions. Returns false for any other one. */
static bool put_expr(const struct planner *p, const struct rel *rel, const struct expr *e,
                     uint32_t depth, struct buf *out)
{
    e = expr_bare(e);
    if (e->op == EXPR_CONST)
        return put_constant(p, e, out);
    if (e->op == EXPR_COLUMN && e->rel == rel->number && rel->columns[e->index].attnum > 0) {
        put_name(out, cat_column_at(rel->object->relation, rel->columns[e->index].attnum)->name);
        return true;
    }
    const struct func_info *func = e->op == EXPR_FUNC ? func_info(e->func) : NULL;
    if (!func || func->volatility != 'i' || depth == KEY_DEPTH_MAX)
        return false;
    const struct oper_info *oper = e->n_args == 2 ? oper_info(e->oper) : NULL;
    uint32_t arg_count = is_case_mapping(e) ? 1 : e->n_args;
    if (is_case_mapping(e))
        buf_put_text(out, e->args[2]->value.u.i32 == COLLATOR_LOWER ? "lower" : "upper");
    else if (!oper)
        system_def_name(out, func->name);
    buf_put_text(out, "(");
    for (uint32_t i = 0; i < arg_count; i++) {
        if (i)
            buf_printf(out, oper ? " %s " : "%s ", oper ? oper->name : ",");
        if (!put_expr(p, rel, e->args[i], depth + 1, out))
            return false;
    }
    buf_put_text(out, ")");
    return true;
}

static bool may_be_key(const struct planner *p, const struct rel *rel, const struct expr *e)
{
    struct buf unused = {0};
    bool is_valid = expr_traits(e) & EXPR_HAS_COLUMN && put_expr(p, rel, e, 0, &unused);
    buf_done(&unused);
    return is_valid;
}

/* ---- candidates ---- */

static int32_t attnum_of(const struct shape *shape, uint32_t k)
{
    const struct expr *e = shape->keys[k].expr;
    return e->op == EXPR_COLUMN ? shape->rel->columns[e->index].attnum : 0;
}

static struct shape with_key(struct shape shape, struct key key)
{
    key.expr = expr_bare(collate_peel_locale(key.expr));
    for (uint32_t k = 0; k < shape.key_count; k++)
        if (expr_equal(shape.keys[k].expr, key.expr))
            return shape;
    if (shape.key_count < ADVICE_KEYS_MAX)
        shape.keys[shape.key_count++] = key;
    return shape;
}

/* An index that starts with the same columns can do all that the plain candidate can. */
static bool exists(const struct cat_relation *r, const struct index_candidate *c)
{
    for (const struct cat_index *x = r->indexes; c->is_plain && x < r->indexes + r->n_indexes;
         x++) {
        bool is_same = x->valid && !x->predicate && x->form == INDEX_ORDERED &&
                       index_method(x) == INDEX_BTREE && x->n_keys >= c->key_count;
        for (uint32_t k = 0; is_same && k < c->key_count; k++) {
            const struct cat_key_part *key = &x->keys[k];
            is_same = key->attnum == c->attnums[k] && !key->desc && !key->nulls_first &&
                      !key->opclass &&
                      collation_of_key(key) == cat_column_at(r, key->attnum)->collation;
        }
        if (is_same)
            return true;
    }
    return false;
}

static void put_key(const struct planner *p, const struct shape *shape, uint32_t k, struct buf *out)
{
    const struct key *key = &shape->keys[k];
    put_expr(p, shape->rel, key->expr, 0, out);
    if (shape->inverted && !shape->inverted->is_default)
        buf_printf(out, " %s", shape->inverted->name);
    if (key->is_descending)
        buf_put_text(out, " DESC");
    if (key->has_nulls_first != key->is_descending)
        buf_put_text(out, key->has_nulls_first ? " NULLS FIRST" : " NULLS LAST");
}

/* An index on a partitioned table also serves the statements that name one of its partitions. All
 * levels therefore share their leads, which are derived from the OID that this function returns. */
static uint32_t find_root_oid(const struct catalog_view *view, const struct cat_object *table)
{
    for (const struct cat_object *parent; (parent = partition_parent(view, table));)
        table = parent;
    return table->oid;
}

/* Returns NULL if the shape is no index, or not worth one. */
static struct index_candidate *make_candidate(struct planner *p, const struct shape *shape)
{
    const struct cat_object *table = shape->rel->object;
    if (!shape->key_count || table->relation->system || !table->relation->schema ||
        rel_known(p, shape->rel)->rows < ROWS_LEAST)
        return NULL;
    for (uint32_t k = 0; k < shape->key_count; k++)
        if (!may_be_key(p, shape->rel, shape->keys[k].expr) ||
            (!shape->inverted && !catalog_type_is_ordered(p->b->view, shape->keys[k].expr->type)))
            return NULL;
    struct index_candidate *c = arena_new(p->arena, struct index_candidate);
    *c = (struct index_candidate){.table_oid = table->oid,
                                  .key_count = shape->key_count,
                                  .entries_per_row = shape->inverted ? INVERTED_ENTRIES_PER_ROW : 1,
                                  .is_plain = !shape->inverted};
    struct buf sql = {0};
    buf_put_text(&sql, "CREATE INDEX ON ");
    put_name(&sql, catalog_view_namespace_name(p->b->view, table->namespace_oid));
    buf_put_text(&sql, ".");
    put_name(&sql, table->name);
    size_t method_at = sql.len;
    buf_put_text(&sql, shape->inverted ? " USING gin (" : " (");
    for (uint32_t k = 0; k < shape->key_count; k++) {
        buf_put_text(&sql, k ? ", " : "");
        put_key(p, shape, k, &sql);
        if (k == 0)
            c->lead = hash_bytes(sql.data + method_at, sql.len - method_at,
                                 find_root_oid(p->b->view, table));
        c->attnums[k] = attnum_of(shape, k);
        c->is_plain &=
            c->attnums[k] && !shape->keys[k].is_descending && !shape->keys[k].has_nulls_first;
    }
    c->sql = arena_printf(p->arena, "%s)", buf_text(&sql));
    buf_done(&sql);
    return exists(table->relation, c) ? NULL : c;
}

static bool is_same_set(const struct index_candidate *a, const struct index_candidate *b)
{
    for (; a && b; a = a->partner, b = b->partner)
        if (strcmp(a->sql, b->sql) != 0)
            return false;
    return !a && !b;
}

static void add_candidate(struct listing *l, struct index_candidate *c)
{
    if (!c || l->count == CANDIDATES_MAX)
        return;
    for (const struct index_candidate *old = l->p->opt->advice->candidates; old; old = old->next)
        if (is_same_set(old, c))
            return;
    *l->end = c;
    l->end = &c->next;
    l->count++;
}

static void propose(struct listing *l, struct shape shape)
{
    if (l->count < CANDIDATES_MAX)
        add_candidate(l, make_candidate(l->p, &shape));
}

/* ---- conditions ---- */

/* The scan of a partition asks for an index on the table that the statement names. */
static const struct rel *find_named(const struct planner *p, const struct rel *rel)
{
    const struct rel *named = p->b->rels[rel->number];
    return named->object && is_partitioned(named->object) ? named : rel;
}

static int compare_distinct(const void *a, const void *b, void *planner)
{
    struct column_facts x, y;
    const struct key *first = a, *second = b;
    if (!value_facts_of(planner, first->expr, &x) || !value_facts_of(planner, second->expr, &y))
        return 0;
    return (x.distinct < y.distinct) - (x.distinct > y.distinct);
}

/* Returns the values that the search fixes, with the most selective one first. */
static struct shape list_equalities(struct planner *p, const struct search *s)
{
    struct shape shape = {find_named(p, s->rel)};
    for (const struct bound *b = s->bounds; b < s->bounds + s->n_bounds; b++)
        if (b->op == STRATEGY_EQ && (b->value || b->values) && may_be_key(p, shape.rel, b->subject))
            shape = with_key(shape, (struct key){b->subject});
    sort_stable(shape.keys, shape.key_count, sizeof *shape.keys, compare_distinct, p, NULL);
    return shape;
}

/* An index can be read backward, so the directions are relative to the first sort key. */
static void propose_order(struct listing *l, struct shape shape, const struct expr_order *order,
                          uint32_t order_count)
{
    for (uint32_t i = 0; i < order_count; i++) {
        const struct expr *e = collate_peel_locale(order[i].expr);
        if (!may_be_key(l->p, shape.rel, e))
            return;
        shape = with_key(shape, (struct key){e, order[i].desc != order->desc,
                                             order[i].nulls_first != order->desc});
        propose(l, shape);
    }
}

static void propose_orders(struct listing *l, const struct search *s,
                           const struct expr_order *order, uint32_t order_count)
{
    struct shape equal = list_equalities(l->p, s), none = {equal.rel};
    propose_order(l, equal, order, order_count);
    propose_order(l, none, order, order_count);
    for (uint32_t k = 0; equal.key_count > 1 && k < equal.key_count; k++)
        propose_order(l, with_key(none, equal.keys[k]), order, order_count);
}

static const struct item_class *choose_class(const struct planner *p, uint32_t type,
                                             const char *oper)
{
    uint32_t count;
    const struct item_class *classes = item_class_table(&count), *best = NULL;
    for (const struct item_class *c = classes; c < classes + count; c++) {
        if (c->method != INDEX_GIN || !item_class_accepts(c, type) ||
            !item_support_has_operator(c->way, oper))
            continue;
        if (c->way == &item_support_jsonb_path)
            return c; /* It has fewer and more selective entries than the default class. */
        if (c == item_class_default(INDEX_GIN, type) ||
            (c->type == TYPE_TEXT && catalog_extension(p->b->view, c->oid)))
            best = c;
    }
    return best;
}

static void propose_inverted(struct listing *l, const struct rel *rel, const struct expr *term)
{
    if (term->op != EXPR_FUNC || term->n_args != 2 || !oper_info(term->oper) ||
        oper_strategy(term->oper) != STRATEGY_NONE)
        return;
    for (uint32_t side = 0; side < 2; side++) {
        const struct oper_info *oper = oper_info(term->oper);
        const struct expr *e = expr_bare(term->args[side]);
        oper = side ? oper_info(oper->commutator) : oper;
        struct shape shape = {rel,
                              oper ? choose_class(l->p, term->args[side]->type, oper->name) : NULL};
        if (shape.inverted)
            propose(l, with_key(shape, (struct key){is_case_mapping(e) ? e->args[0] : e}));
    }
}

/* Indexes serve an OR only if there is one for each of its arms. */
static void propose_for_arms(struct listing *l, const struct search *s, const struct expr *term)
{
    struct index_candidate *set = NULL;
    for (uint32_t i = 0; term->n_args <= ARMS_MAX && i < term->n_args; i++) {
        struct search arm = {.rel = s->rel};
        uint32_t capacity = 0;
        split_terms(l->p->arena, term->args[i], &arm.terms, &arm.n_terms, &capacity);
        read_bounds(l->p, &arm);
        if (!arm.n_bounds)
            return;
        struct shape shape = list_equalities(l->p, &arm);
        shape = with_key(shape, (struct key){arm.bounds->subject});
        shape.key_count = 1;
        struct index_candidate *c = make_candidate(l->p, &shape);
        for (const struct index_candidate *old = set; c && old; old = old->partner)
            c = old->lead == c->lead ? NULL : c;
        if (c) {
            c->partner = set;
            set = c;
        }
    }
    add_candidate(l, set);
}

static void propose_for_search(struct listing *l, const struct search *s)
{
    struct shape equal = list_equalities(l->p, s), none = {equal.rel};
    for (const struct bound *b = s->bounds; b < s->bounds + s->n_bounds; b++)
        propose(l, with_key(none, (struct key){b->subject}));
    propose(l, equal);
    for (const struct bound *b = s->bounds; b < s->bounds + s->n_bounds; b++)
        if (b->op != STRATEGY_EQ)
            propose(l, with_key(equal, (struct key){b->subject}));
    /* The search for a minimum or maximum asks for unusual orders of NULLs, but accepts any. */
    const struct query *q = l->p->known[s->rel->number].query;
    if (!q || !q->has_agg || q->n_group)
        propose_orders(l, s, s->order, s->n_order);
    for (uint32_t t = 0; t < s->n_terms; t++) {
        propose_inverted(l, equal.rel, s->terms[t]);
        if (s->terms[t]->op == EXPR_OR)
            propose_for_arms(l, s, s->terms[t]);
    }
}

/* ---- the finished plan ---- */

/* Follows a column of a subquery, also into each arm of a set operation. */
static void propose_join_key(struct listing *l, const struct expr *e, uint32_t depth);

static void propose_output(struct listing *l, const struct query *q, uint32_t index, uint32_t depth)
{
    for (uint32_t i = 0; q->set && i < q->n_arms && depth < KEY_DEPTH_MAX; i++)
        propose_output(l, q->arms[i], index, depth + 1);
    if (!q->set && index < q->n_targets && q->targets[index].expr)
        propose_join_key(l, q->targets[index].expr, depth + 1);
}

static void propose_join_key(struct listing *l, const struct expr *e, uint32_t depth)
{
    const struct expr *column = find_only_column(e);
    if (!column || column->rel >= l->p->b->n_rels || depth > KEY_DEPTH_MAX)
        return;
    const struct rel *rel = l->p->b->rels[column->rel];
    if (rel->kind == REL_TABLE)
        propose(l, with_key((struct shape){rel}, (struct key){column}));
    else if (rel->kind == REL_SUBQUERY)
        propose_output(l, rel->query, column->index, depth);
}

static void propose_join_terms(struct listing *l, const struct pnode *n)
{
    const struct binder *b = l->p->b;
    for (uint32_t t = 0; t < n->n_terms; t++) {
        const struct expr *term = n->terms[t];
        for (uint32_t side = 0; term->n_args == 2 && side < 2; side++) {
            const struct expr *column = find_only_column(term->args[side]);
            if (!column || column->rel >= b->n_rels || b->rels[column->rel]->kind != REL_TABLE)
                continue;
            propose_inverted(l, b->rels[column->rel], term);
            propose_join_key(l, column, 0);
        }
    }
}

static void propose_wanted_order(struct listing *l, const struct expr_order *order, uint32_t count)
{
    for (const struct noted_search *note = l->p->opt->advice->searches; note; note = note->next)
        if (may_be_key(l->p, note->search->rel, collate_peel_locale(order->expr)))
            propose_orders(l, note->search, order, count);
}

static void propose_for_node(struct listing *l, const struct pnode *n, uint32_t depth)
{
    if (!n || depth == DEPTH_MAX)
        return;
    for (uint32_t k = 0; n->kind == PLAN_OP_HASH_JOIN && k < n->n_keys; k++) {
        propose_join_key(l, n->left_keys[k], 0);
        propose_join_key(l, n->right_keys[k], 0);
    }
    if (n->kind == PLAN_OP_NESTED_JOIN)
        propose_join_terms(l, n);
    if (n->kind == PLAN_OP_SORT && n->limit && n->n_sort)
        propose_wanted_order(l, n->sort, n->n_sort);
    for (uint32_t i = 0; n->kind == PLAN_OP_AGGREGATE && !n->n_group && i < n->n_calls; i++)
        if (is_extreme(n->calls[i]))
            propose_wanted_order(l, &(struct expr_order){n->calls[i]->args[0]}, 1);
    propose_for_node(l, n->child[0], depth + 1);
    propose_for_node(l, n->child[1], depth + 1);
}

void advice_list_candidates(struct planner *p, const struct pnode *root)
{
    struct advice *advice = p->opt->advice;
    struct listing l = {p, .end = &advice->candidates};
    for (const struct noted_search *note = advice->searches; note; note = note->next)
        propose_for_search(&l, note->search);
    propose_for_node(&l, root, 0);
    for (const struct noted_subplan *note = advice->subplans; note; note = note->next)
        propose_for_node(&l, note->root, 0);
}
