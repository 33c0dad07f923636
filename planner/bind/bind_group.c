/* bind_group.c: GROUP BY: what it groups by, its grouping sets, and what may stand beside them. */
#include <string.h>

#include "base/cluster_version.h"
#include "planner/bind/bind_version.h"
#include "planner/bind/coerce_user.h"
#include "planner/bind/collate.h"
#include "planner/catalog/system_primary_key.h"

static uint32_t add_group(struct binder *b, struct query *q, struct expr *e)
{
    for (uint32_t i = 0; i < q->n_group; i++)
        if (expr_equal(q->group[i], e))
            return i;
    struct expr **all = arena_array(b->arena, struct expr *, q->n_group + 1);
    if (q->n_group)
        memcpy(all, q->group, q->n_group * sizeof *all);
    all[q->n_group] = e;
    q->group = all;
    return q->n_group++;
}

/* GROUP BY x is stored as GROUP BY 2 where it means the second output column: a table may get an x,
 * which would come first. */
static void write_place(struct arena *arena, struct ast_node **item, int32_t output)
{
    struct ast_a_const *place = ast_new(arena, a_const);
    place->kind = AST_CONST_INT;
    place->ival = output + 1;
    *item = &place->node;
}

/* The same value, as an expression that equals no other one of the query. */
static struct expr *make_distinct_key(struct binder *b, struct expr *value)
{
    struct expr *e = expr_new(b->arena, EXPR_RELABEL, value->type, value->typmod, 1);
    e->args[0] = value;
    e->collation = value->collation;
    e->derivation = value->derivation;
    e->position = value->position;
    return e;
}

static bool is_other_key(const struct query *q, const struct target *target)
{
    for (const struct target *t = q->targets; t < q->targets + q->n_targets; t++)
        if (t != target && t->is_group_key && expr_equal(t->expr, target->expr))
            return true;
    return false;
}

/* Keys are found by equality of expressions, but a grouping set makes only its own output column
 * null. A constant that is a key must therefore differ from the same constant elsewhere, and two
 * equal output columns that are both keys must differ from each other. */
static struct expr *mark_group_key(struct binder *b, struct query *q, struct target *target)
{
    if (target->is_group_key || !q->n_sets)
        return target->expr;
    if (target->expr->op == EXPR_CONST || target->expr->op == EXPR_PARAM)
        target->expr = make_distinct_key(b, target->expr);
    while (is_other_key(q, target))
        target->expr = make_distinct_key(b, target->expr);
    target->is_group_key = true;
    return target->expr;
}

/* An expression in GROUP BY means the first output column that is written alike; -1: none. */
static int32_t find_equal_target(const struct query *q, const struct expr *e)
{
    for (uint32_t i = 0; i < q->n_targets; i++) {
        const struct expr *t = q->targets[i].expr;
        bool is_marked = q->targets[i].is_group_key && t->op == EXPR_RELABEL &&
                         t->type == t->args[0]->type && !t->rel && !t->index;
        if (expr_equal(t, e) || (is_marked && expr_equal(t->args[0], e)))
            return (int32_t)i;
    }
    return -1;
}

static int bind_group_expr(struct binder *b, struct scope *s, struct query *q,
                           struct ast_node **item, uint32_t *at, struct err *err)
{
    const struct ast_node *node = *item;
    int32_t found;
    int rc = bind_output_position(b, q, node, "GROUP BY", &found, err);
    /* An input column of this level is meant before an output name, that one before all else. */
    if (rc == 0 && found < 0 && !scope_has_column(s, node))
        rc = bind_output_name(b, q, node, "GROUP BY", &found, err);
    if (rc)
        return rc;
    struct expr *e = NULL;
    if (found >= 0) {
        e = q->targets[found].expr;
        if (bind_stores(b))
            write_place(b->arena, item, found);
    }
    if (!e) {
        enum clause before = s->clause;
        s->clause = CLAUSE_GROUP;
        rc = bind_expr(b, s, node, &e, err);
        s->clause = before;
    }
    if (rc == 0)
        rc = coerce_unknown_text(b, e, &e, err);
    if (rc)
        return rc;
    if (found < 0) {
        bind_unite_target(b, q, e);
        found = find_equal_target(q, e);
    } else {
        q->targets[found].expr = e;
    }
    if (found >= 0)
        e = mark_group_key(b, q, &q->targets[found]);
    if (expr_traits(e) & (EXPR_HAS_AGG | EXPR_HAS_WINDOW)) {
        bool agg = expr_traits(e) & EXPR_HAS_AGG;
        err_set(err, agg ? ERR_GROUPING_ERROR : ERR_WINDOWING_ERROR,
                "%s are not allowed in GROUP BY", agg ? "aggregate functions" : "window functions");
        return bind_error(b, node, err);
    }
    uint32_t equal;
    rc = resolve_equal(b, e->type, &equal, NULL, node, err);
    if (rc == 0)
        rc = bind_check_sortable(b, e, node, err);
    if (rc == 0)
        *at = add_group(b, q, e);
    return rc;
}

struct set_list {
    struct plan_list_u32 *items;
    uint32_t n, cap;
};

/* As in PostgreSQL. No list on the way to the whole is longer than the whole. */
enum { SETS_MAX = 4096 };

static int add_set(struct binder *b, struct set_list *list, const uint32_t *items, uint32_t n,
                   struct err *err)
{
    if (list->n == SETS_MAX)
        return err_set(err, ERR_STATEMENT_TOO_COMPLEX,
                       "too many grouping sets present (maximum %d)", SETS_MAX);
    list->items = bind_grow(b, list->items, list->n, &list->cap, sizeof *list->items);
    list->items[list->n++] =
        (struct plan_list_u32){n, arena_memdup(b->arena, items, n * sizeof *items)};
    return 0;
}

/* The grouping sets one GROUP BY item stands for. */
static int expand_group_item(struct binder *b, struct scope *s, struct query *q,
                             struct ast_node **item, struct set_list *out, struct err *err)
{
    const struct ast_node *node = *item;
    if (!ast_is(grouping_set, node)) {
        const struct ast_list *row = ast_is(row_expr, node) ? ast_to(row_expr, node)->args : NULL;
        uint32_t n = row ? ast_count(row) : 1, *items = arena_array(b->arena, uint32_t, n + 1);
        for (uint32_t i = 0; i < n; i++) {
            int rc = bind_group_expr(b, s, q, row ? &row->items[i] : item, &items[i], err);
            if (rc)
                return rc;
        }
        return add_set(b, out, items, n, err);
    }
    const struct ast_grouping_set *g = ast_to(grouping_set, node);
    uint32_t n = ast_count(g->content);
    if (g->kind == AST_GROUPING_EMPTY)
        return add_set(b, out, NULL, 0, err);
    if (g->kind == AST_GROUPING_SETS) {
        for (uint32_t i = 0; i < n; i++) {
            int rc = expand_group_item(b, s, q, &g->content->items[i], out, err);
            if (rc)
                return rc;
        }
        return 0;
    }
    if (g->kind == AST_GROUPING_CUBE && n > 12) {
        err_set(err, ERR_TOO_MANY_COLUMNS, "CUBE is limited to 12 elements");
        return bind_error(b, node, err);
    }
    struct set_list parts = {0};
    for (uint32_t i = 0; i < n; i++) {
        int rc = expand_group_item(b, s, q, &g->content->items[i], &parts, err);
        if (rc)
            return rc;
    }
    bool rollup = g->kind == AST_GROUPING_ROLLUP;
    uint32_t total = rollup ? n + 1 : 1u << n, n_all = 0;
    for (uint32_t i = 0; i < n; i++)
        n_all += parts.items[i].n;
    for (uint32_t k = 0; k < total; k++) {
        uint32_t *items = arena_array(b->arena, uint32_t, n_all + 1), count = 0;
        for (uint32_t i = 0; i < n; i++) {
            const struct plan_list_u32 *part = &parts.items[i];
            if (rollup ? i >= n - k : k >> i & 1)
                continue;
            memcpy(items + count, part->items, part->n * sizeof *items);
            count += part->n;
        }
        int rc = add_set(b, out, items, count, err);
        if (rc)
            return rc;
    }
    return 0;
}

/* What either lists, each once and in order: equal sets are equal lists. */
static int add_union(struct binder *b, const struct query *q, struct set_list *list,
                     const struct plan_list_u32 *x, const struct plan_list_u32 *y, struct err *err)
{
    bool *has = arena_array(b->arena, bool, q->n_group + 1);
    uint32_t *items = arena_array(b->arena, uint32_t, q->n_group + 1), n = 0;
    for (uint32_t i = 0; i < x->n; i++)
        has[x->items[i]] = true;
    for (uint32_t i = 0; i < y->n; i++)
        has[y->items[i]] = true;
    for (uint32_t i = 0; i < q->n_group; i++)
        if (has[i])
            items[n++] = i;
    return add_set(b, list, items, n, err);
}

static bool same_set(const struct plan_list_u32 *a, const struct plan_list_u32 *b)
{
    return a->n == b->n && (!a->n || memcmp(a->items, b->items, a->n * sizeof *a->items) == 0);
}

/* GROUP BY DISTINCT: each set once. */
static void drop_equal_sets(struct query *q)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < q->n_sets; i++) {
        bool again = false;
        for (uint32_t k = 0; k < kept; k++)
            again |= same_set(&q->sets[k], &q->sets[i]);
        if (!again)
            q->sets[kept++] = q->sets[i];
    }
    q->n_sets = kept;
}

int bind_group_by(struct binder *b, struct scope *s, struct query *q, const struct ast_list *list,
                  bool distinct, struct err *err)
{
    bool sets = false;
    struct set_list all = {0};
    int rc = add_set(b, &all, NULL, 0, err);
    for (uint32_t i = 0; i < ast_count(list); i++)
        sets |= ast_is(grouping_set, list->items[i]);
    q->n_sets = sets; /* until the sets are known */
    for (uint32_t i = 0; rc == 0 && i < ast_count(list); i++) {
        struct set_list item = {0}, product = {0};
        rc = expand_group_item(b, s, q, &list->items[i], &item, err);
        if (!sets)
            continue;
        for (uint32_t x = 0; x < all.n; x++)
            for (uint32_t y = 0; rc == 0 && y < item.n; y++)
                rc = add_union(b, q, &product, &all.items[x], &item.items[y], err);
        all = product;
    }
    if (rc)
        return rc;
    if (sets) {
        q->sets = all.items;
        q->n_sets = all.n;
    }
    if (distinct)
        drop_equal_sets(q);
    if (ast_count(list))
        q->has_agg = true;
    return 0;
}

static bool in_all_sets(const struct query *q, uint32_t group)
{
    bool all = true;
    for (uint32_t i = 0; i < q->n_sets && all; i++) {
        all = false;
        for (uint32_t k = 0; k < q->sets[i].n; k++)
            all |= q->sets[i].items[k] == group;
    }
    return all;
}

/* Returns the primary key unless it is deferrable. It need not be the table's first index. */
static const struct cat_constraint *find_primary_key(struct binder *b,
                                                     const struct cat_object *table)
{
    const struct cat_relation *r = table->relation;
    if (r->system)
        return system_primary_key_of(table, b->arena);
    for (uint32_t i = 0; i < r->n_constraints; i++)
        if (r->constraints[i].kind == 'p' && !r->constraints[i].deferrable)
            return &r->constraints[i];
    return NULL;
}

/* A table grouped by its primary key, in every set, determines its other columns: they join the
 * list, and the sets. */
static bool is_determined(struct binder *b, struct query *q, const struct expr *column)
{
    const struct rel *rel = bind_rel(b, column->rel);
    const struct cat_constraint *pk =
        rel && rel->kind == REL_TABLE ? find_primary_key(b, rel->object) : NULL;
    if (!pk || (rel->object->oid == b->opt->keyless_table && !b->view_depth))
        return false;
    for (uint32_t k = 0; k < pk->n_columns; k++) {
        bool found = false;
        for (uint32_t i = 0; i < q->n_group; i++)
            found |= q->group[i]->op == EXPR_COLUMN && q->group[i]->rel == rel->number &&
                     rel->columns[q->group[i]->index].attnum == pk->columns[k] &&
                     in_all_sets(q, i);
        if (!found)
            return false;
    }
    if (bind_stores(b) && !rel->object->relation->system)
        bind_use(b, pk->oid, 0); /* pg_dump makes the view after the key */
    return true;
}

static void add_to_set(struct binder *b, struct plan_list_u32 *set, uint32_t group)
{
    uint32_t *items = arena_array(b->arena, uint32_t, set->n + 1);
    if (set->n)
        memcpy(items, set->items, set->n * sizeof *items);
    items[set->n++] = group;
    set->items = items;
}

static void add_determined(struct binder *b, struct query *q, struct expr *column)
{
    uint32_t at = add_group(b, q, column);
    for (uint32_t i = 0; i < q->n_sets; i++)
        add_to_set(b, &q->sets[i], at);
}

/* Groups by `e` wherever the query groups by an xmin that determines it. Returns false if there is
 * no such key. */
static bool add_beside_xmin(struct binder *b, struct query *q, struct expr *e)
{
    bool has_xmin = false;
    for (uint32_t i = 0; i < q->n_group; i++)
        has_xmin |= bind_xmin_determines(b, q->group[i], e);
    if (!has_xmin)
        return false;

    uint32_t at = add_group(b, q, e);
    for (uint32_t i = 0; i < q->n_sets; i++) {
        bool is_in_set = false;
        for (uint32_t k = 0; k < q->sets[i].n; k++)
            is_in_set |= bind_xmin_determines(b, q->group[q->sets[i].items[k]], e);
        if (is_in_set)
            add_to_set(b, &q->sets[i], at);
    }
    return true;
}

struct group_check {
    struct binder *b;
    struct query *q;
    const struct expr *bad;
};

/* A whole row on the nullable side of an outer join tests a hidden column for its presence
 * (bind_record.c). A query that groups by the row's visible columns has no such column, so there
 * the row counts as absent if all of them are null. */
static void test_presence_by_columns(struct binder *b, struct query *q, struct expr *row)
{
    const struct expr *test = row->args[0];
    if (test->op != EXPR_IS_NULL || test->args[0]->op != EXPR_COLUMN)
        return;
    struct rel *rel = b->rels[test->args[0]->rel];
    int32_t attnum = rel->columns[test->args[0]->index].attnum;
    if ((attnum != REL_PRESENT && attnum != REL_TABLEOID) || is_determined(b, q, test->args[0]))
        return;
    struct expr **terms = arena_array(b->arena, struct expr *, rel->n_visible + 1);
    for (uint32_t i = 0; i < rel->n_visible; i++)
        terms[i] = bind_is_null(b, rel_column_expr(b, rel, i), false);
    row->args[0] = expr_and(b->arena, terms, rel->n_visible);
}

static bool check_grouped(const struct expr *e, void *arg, bool *stop);

/* Returns the longest key whose terms are those of the AND or OR `e` from position `at` on. */
static struct expr *find_flattened_key(const struct query *q, const struct expr *e, uint32_t at)
{
    struct expr *longest = NULL;
    for (uint32_t i = 0; i < q->n_group; i++) {
        struct expr *key = q->group[i];
        bool is_equal = key->op == e->op && key->n_args <= e->n_args - at;
        for (uint32_t k = 0; is_equal && k < key->n_args; k++)
            is_equal = expr_equal(key->args[k], e->args[at + k]);
        if (is_equal && (!longest || key->n_args > longest->n_args))
            longest = key;
    }
    return longest;
}

/* An AND or OR absorbs the terms of a key with the same operator. This puts the key together again
 * unless each term is grouped, and wraps it so that later steps cannot flatten it. */
static void restore_flattened_keys(struct binder *b, struct query *q, struct expr *e)
{
    for (uint32_t at = 0; at < e->n_args; at++) {
        struct expr *key = find_flattened_key(q, e, at);
        struct group_check terms = {b, q, NULL};
        for (uint32_t k = 0; key && !terms.bad && k < key->n_args; k++)
            expr_walk(e->args[at + k], check_grouped, &terms);
        if (!terms.bad)
            continue;
        e->n_args -= key->n_args - 1;
        e->args[at] = make_distinct_key(b, key);
        memmove(e->args + at + 1, e->args + at + key->n_args,
                (e->n_args - at - 1) * sizeof *e->args);
    }
}

static bool check_grouped(const struct expr *e, void *arg, bool *stop)
{
    struct group_check *c = arg;
    for (uint32_t i = 0; i < c->q->n_group; i++)
        if (expr_equal(c->q->group[i], e))
            return false;
    if (e->op == EXPR_AGG || e->op == EXPR_GROUPING)
        return false;
    if (c->b->xmin.is_used && add_beside_xmin(c->b, c->q, (struct expr *)e))
        return false;
    if (e->op == EXPR_AND || e->op == EXPR_OR)
        restore_flattened_keys(c->b, c->q, (struct expr *)e);
    if (e->op == EXPR_CASE && e->sub)
        test_presence_by_columns(c->b, c->q, (struct expr *)e);
    if (e->op == EXPR_COLUMN) {
        if (is_determined(c->b, c->q, e)) {
            add_determined(c->b, c->q, (struct expr *)e);
            return false;
        }
        c->bad = e;
        *stop = true;
    }
    return true;
}

static int check_grouping(struct binder *b, struct query *q, const struct expr *e, struct err *err)
{
    struct group_check check = {b, q, NULL};
    if (!e)
        return 0;
    expr_walk(e, check_grouped, &check);
    if (!check.bad)
        return 0;
    const struct rel *rel = bind_rel(b, check.bad->rel);
    const char *column = rel->columns[check.bad->index].name;
    err_set(
        err, ERR_GROUPING_ERROR,
        "column \"%s%s%s\" must appear in the GROUP BY clause or be used in an aggregate function",
        rel->alias ? rel->alias : "", rel->alias ? "." : "", column);
    return bind_expr_error(b, check.bad, err);
}

int bind_check_grouped(struct binder *b, struct query *q, struct err *err)
{
    int rc = collate_grouped(b, q, err);
    for (uint32_t i = 0; rc == 0 && i < q->n_targets; i++)
        rc = check_grouping(b, q, q->targets[i].expr, err);
    if (rc == 0)
        rc = check_grouping(b, q, q->having, err);
    for (uint32_t w = 0; rc == 0 && w < q->n_windows; w++) {
        for (uint32_t i = 0; rc == 0 && i < q->windows[w].n_partition; i++)
            rc = check_grouping(b, q, q->windows[w].partition[i], err);
        for (uint32_t i = 0; rc == 0 && i < q->windows[w].n_order; i++)
            rc = check_grouping(b, q, q->windows[w].order[i].expr, err);
    }
    return rc;
}
