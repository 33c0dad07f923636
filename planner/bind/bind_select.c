/* bind_select.c: SELECT, VALUES and set operations. */
#include <stdlib.h>
#include <string.h>

#include "parser/output_name.h"
#include "planner/bind/bind_routine.h"
#include "planner/bind/binder.h"
#include "planner/bind/collate.h"
#include "planner/bind/rule_context.h"
#include "planner/bind/sort_by.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/relkind.h"
#include "storage/kv.h"
#include "types/type/user_type.h"

/* ---- target list ---- */

static bool is_star(const struct ast_node *node)
{
    if (!ast_is(column_ref, node))
        return false;
    const struct ast_list *f = ast_to(column_ref, node)->fields;
    return ast_is(star, f->items[ast_count(f) - 1]);
}

/* Marks targets that are plain table columns, for the wire protocol's row description. */
static void note_origin(struct binder *b, struct target *t)
{
    if (t->expr->op != EXPR_COLUMN)
        return;
    const struct rel *rel = bind_rel(b, t->expr->rel);
    uint32_t at = t->expr->index;
    if (!rel || at >= rel->n_columns)
        return;
    const struct query *q = rel->kind == REL_CTE ? rel->cte->query : rel->query;
    if (rel->object) {
        t->table_oid = rel->object->oid;
        t->attnum = rel->columns[at].attnum;
    } else if (q && !q->set && at < (q->in_with ? q->n_returning : q->n_targets)) {
        const struct target *inner = q->in_with ? &q->returning[at] : &q->targets[at];
        t->table_oid = inner->table_oid;
        t->attnum = inner->attnum;
    }
}

static bool find_subquery_name(const struct expr *e, void *name, bool *stop)
{
    *stop = e->op == EXPR_SUBQUERY;
    if (*stop)
        *(const char **)name = ((const struct sub_link *)e->extra)->query->targets[0].name;
    return true;
}

/* A scalar subquery has the name of its column, which the text does not show if it is a star. */
static const char *name_target(const struct ast_res_target *item, const struct expr *e)
{
    const char *name = ast_output_name(item);
    const struct ast_node *value = item->val;
    while (ast_is(type_cast, value))
        value = ast_to(type_cast, value)->arg;
    if (!item->name && ast_is(sub_link, value) && ast_to(sub_link, value)->kind == AST_SUB_EXPR)
        expr_walk(e, find_subquery_name, (void *)&name);
    return name;
}

enum { TARGETS_MAX = 1664 }; /* PostgreSQL's; a row's message counts columns in 16 bits */

/* (record).*: each field a column. */
static int expand_record(struct binder *b, struct scope *s, const struct ast_a_indirection *a,
                         struct target **targets, uint32_t *n, uint32_t *cap, uint32_t *type,
                         struct err *err)
{
    struct expr *e;
    struct target *fields;
    struct ast_a_indirection *inner = arena_memdup(b->arena, a, sizeof *a);
    struct ast_list *steps = arena_memdup(b->arena, a->indirection, sizeof *steps);
    steps->count--;
    inner->indirection = steps;
    int rc = bind_expr(b, s, steps->count ? &inner->node : a->arg, &e, err);
    if (rc)
        return rc;
    *type = e->type;
    uint32_t n_fields = type_is_record(e->type) ? bind_record_fields(b, e, &fields) : 0;
    if (!n_fields) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                "row expansion via \"*\" of this value is not supported");
        return bind_error(b, &a->node, err);
    }
    for (uint32_t i = 0; i < n_fields; i++) {
        if (!bind_field_name(b, &fields[i]))
            continue;
        *targets = bind_grow(b, *targets, *n, cap, sizeof **targets);
        (*targets)[(*n)++] = fields[i];
    }
    return 0;
}

/* What (t).* stands for, written out; NULL: not all of it are columns. */
static struct ast_list *name_fields(struct binder *b, struct scope *s, const struct target *fields,
                                    uint32_t n)
{
    struct ast_list *names = NULL;
    for (uint32_t i = 0; i < n; i++) {
        struct ast_node *name = scope_column_name(b, s, fields[i].expr);
        if (!name)
            return NULL;
        names = ast_list_add(b->arena, names, name);
    }
    return names;
}

/* Writes (x).* out as (x).a, (x).b and so on, so that a stored query keeps its columns when the
 * type of x gains or loses fields. `star` must not have been bound. Each copy of it is bound here,
 * which prepares it for storing. */
static int select_fields(struct binder *b, struct scope *s, const struct ast_node *star,
                         const struct target *fields, uint32_t n, struct ast_list **out,
                         struct err *err)
{
    for (uint32_t i = 0; i < n; i++) {
        struct ast_node *field = ast_copy(b->arena, star);
        struct ast_list *steps = ast_to(a_indirection, field)->indirection;
        struct expr *unused;
        steps->items[steps->count - 1] = ast_new_string(b->arena, fields[i].name);
        if (bind_expr(b, s, field, &unused, err))
            return err->code;
        *out = ast_list_add(b->arena, *out, field);
    }
    return 0;
}

static bool is_record_star(const struct ast_node *node)
{
    if (!ast_is(a_indirection, node))
        return false;
    const struct ast_list *steps = ast_to(a_indirection, node)->indirection;
    return ast_is(star, steps->items[ast_count(steps) - 1]);
}

int bind_targets(struct binder *b, struct scope *s, const struct ast_list *list,
                 struct target **targets, uint32_t *n, struct err *err)
{
    uint32_t cap = 0;
    *targets = NULL;
    *n = 0;
    for (uint32_t i = 0; i < ast_count(list); i++) {
        const struct ast_res_target *item = ast_to(res_target, list->items[i]);
        int rc;
        if (is_star(item->val)) {
            rc = bind_star(b, s, ast_to(column_ref, item->val), targets, n, &cap, err);
            if (rc == 0 && bind_stores(b)) /* for bound.c */
                ((struct ast_res_target *)item)->indirection =
                    scope_star_columns(b, s, ast_to(column_ref, item->val));
        } else if (is_record_star(item->val)) {
            uint32_t first = *n, type = 0;
            const struct ast_node *star = bind_stores(b) ? ast_copy(b->arena, item->val) : NULL;
            struct ast_list **written = &((struct ast_res_target *)item)->indirection;
            rc =
                expand_record(b, s, ast_to(a_indirection, item->val), targets, n, &cap, &type, err);
            if (rc == 0 && star)
                *written = name_fields(b, s, *targets + first, *n - first);
            if (rc == 0 && star && !*written && type_is_named_row(type))
                rc = select_fields(b, s, star, *targets + first, *n - first, written, err);
        } else {
            struct target t = {0};
            const char *field = ast_is(a_indirection, item->val) ? ast_output_name(item) : NULL;
            uint32_t refused_count = b->xmin.refused_count;
            rc = bind_expr(b, s, item->val, &t.expr, err);
            if (rc == 0)
                bind_xmin_output(b, s, refused_count, &t.expr);
            /* An old view can have a text column for an output such as NULL::anyarray. */
            if (rc == 0 && b->view_depth && t.expr->op == EXPR_CONST && t.expr->value.null &&
                bind_is_polymorphic_container(t.expr->type))
                t.expr = expr_const_null(b->arena, TYPE_UNKNOWN, -1);
            if (rc == 0 && !s->keep_unknown)
                rc = coerce_unknown_text(b, t.expr, &t.expr, err);
            /* A field may be stored as the column that it was made of. */
            if (field && bind_stores(b) && strcmp(field, ast_output_name(item)) != 0)
                ((struct ast_res_target *)item)->name = field;
            t.name = rc ? NULL : name_target(item, t.expr);
            *targets = bind_grow(b, *targets, *n, &cap, sizeof **targets);
            (*targets)[(*n)++] = t;
        }
        if (rc)
            return rc;
    }
    if (*n > TARGETS_MAX)
        return err_set(err, ERR_TOO_MANY_COLUMNS, "target lists can have at most %d entries",
                       TARGETS_MAX);
    for (uint32_t i = 0; i < *n; i++)
        note_origin(b, &(*targets)[i]);
    return 0;
}

/* ---- ORDER BY, GROUP BY, DISTINCT: items that may name an output column ---- */

int bind_output_name(struct binder *b, const struct query *q, const struct ast_node *node,
                     const char *clause, int32_t *found, struct err *err)
{
    *found = -1;
    if (!ast_is(column_ref, node) || ast_count(ast_to(column_ref, node)->fields) != 1 ||
        is_star(node))
        return 0;
    const char *name = ast_string_at(ast_to(column_ref, node)->fields, 0);
    for (uint32_t i = 0; i < q->n_targets; i++) {
        if (q->targets[i].junk || strcmp(q->targets[i].name, name) != 0)
            continue;
        if (*found >= 0 && !expr_equal(q->targets[*found].expr, q->targets[i].expr)) {
            err_set(err, ERR_AMBIGUOUS_COLUMN, "%s \"%s\" is ambiguous", clause, name);
            return bind_error(b, node, err);
        }
        if (*found < 0)
            *found = (int32_t)i;
    }
    return 0;
}

int bind_output_position(struct binder *b, const struct query *q, const struct ast_node *node,
                         const char *clause, int32_t *found, struct err *err)
{
    *found = -1;
    if (!ast_is(a_const, node))
        return 0;
    const struct ast_a_const *c = ast_to(a_const, node);
    if (c->kind != AST_CONST_INT) {
        err_set(err, ERR_SYNTAX_ERROR, "non-integer constant in %s", clause);
        return bind_error(b, node, err);
    }
    for (uint32_t i = 0, at = 0; i < q->n_targets; i++)
        if (!q->targets[i].junk && ++at == c->ival)
            *found = (int32_t)i;
    if (*found < 0) {
        err_set(err, ERR_INVALID_COLUMN_REFERENCE, "%s position %lld is not in select list", clause,
                (long long)c->ival);
        return bind_error(b, node, err);
    }
    return 0;
}

int bind_check_sortable(struct binder *b, const struct expr *e, const struct ast_node *at,
                        struct err *err)
{
    if (catalog_type_is_ordered(b->view, e->type))
        return 0;
    err_set(err, ERR_UNDEFINED_FUNCTION, "could not identify an ordering operator for type %s",
            type_name(e->type, b->arena));
    err_hint(err, "Use an explicit ordering operator or modify the query.");
    return bind_error(b, at, err);
}

static int bind_sort_target(struct binder *b, struct scope *s, struct query *q,
                            const struct ast_node *node, const char *clause, uint32_t *target,
                            struct err *err)
{
    int32_t found;
    int rc = bind_output_position(b, q, node, clause, &found, err);
    if (rc == 0 && found < 0)
        rc = bind_output_name(b, q, node, clause, &found, err);
    if (rc)
        return rc;
    if (found >= 0) { /* sorting decides that a literal is text */
        *target = (uint32_t)found;
        return coerce_unknown_text(b, q->targets[found].expr, &q->targets[found].expr, err);
    }
    if (q->set != SET_NONE) {
        struct expr *outside;
        if (ast_is(column_ref, node) &&
            scope_find_column(b, s, ast_to(column_ref, node), &outside, err))
            return err->code;
        err_set(err, ERR_FEATURE_NOT_SUPPORTED, "invalid UNION/INTERSECT/EXCEPT ORDER BY clause");
        err_detail(err, "Only result column names can be used, not expressions or functions.");
        err_hint(
            err,
            "Add the expression/function to every SELECT, or move the UNION into a FROM clause.");
        return bind_error(b, node, err);
    }
    enum clause before = s->clause;
    s->clause = CLAUSE_ORDER;
    struct expr *e;
    rc = bind_expr(b, s, node, &e, err);
    if (rc == 0)
        rc = coerce_unknown_text(b, e, &e, err);
    s->clause = before;
    if (rc == 0) {
        bind_unite_target(b, q, e);
        *target = bind_add_target(b, q, e);
    }
    return rc;
}

static int bind_order(struct binder *b, struct scope *s, struct query *q,
                      const struct ast_list *list, struct err *err)
{
    q->n_sort = 0;
    q->sort = arena_array(b->arena, struct sort_item, ast_count(list) + 1);
    for (uint32_t i = 0; i < ast_count(list); i++) {
        const struct ast_sort_by *item = ast_to(sort_by, list->items[i]);
        struct sort_item sort = {.is_bytewise = sort_by_is_bytewise(item)};
        int rc = bind_sort_target(b, s, q, item->expr, "ORDER BY", &sort.target, err);
        if (rc == 0)
            rc = bind_check_sortable(b, q->targets[sort.target].expr, item->expr, err);
        if (rc == 0)
            rc = sort_by_bind(b, item, q->targets[sort.target].expr, &sort.desc, &sort.nulls_first,
                              err);
        if (rc)
            return rc;
        bind_xmin_note_sort(b, q->targets[sort.target].expr, sort.desc);
        bool again = false;
        for (uint32_t k = 0; k < q->n_sort; k++)
            again |= q->sort[k].target == sort.target;
        if (!again)
            q->sort[q->n_sort++] = sort;
    }
    return 0;
}

/* ---- DISTINCT, LIMIT, locking ---- */

static int bind_distinct_on(struct binder *b, struct scope *s, struct query *q,
                            const struct ast_list *list, struct err *err)
{
    q->distinct_on = arena_array(b->arena, uint32_t, ast_count(list) + 1);
    for (uint32_t i = 0; i < ast_count(list); i++) {
        uint32_t target;
        int rc = bind_sort_target(b, s, q, list->items[i], "SELECT DISTINCT ON", &target, err);
        if (rc)
            return rc;
        bool again = false;
        for (uint32_t k = 0; k < q->n_distinct_on; k++)
            again |= q->distinct_on[k] == target;
        if (!again)
            q->distinct_on[q->n_distinct_on++] = target;
    }
    for (uint32_t i = 0; i < q->n_sort && i < q->n_distinct_on; i++) {
        bool listed = false;
        for (uint32_t k = 0; k < q->n_distinct_on; k++)
            listed |= q->distinct_on[k] == q->sort[i].target;
        if (!listed)
            return err_set(
                err, ERR_INVALID_COLUMN_REFERENCE,
                "SELECT DISTINCT ON expressions must match initial ORDER BY expressions");
    }
    return 0;
}

static int check_distinct(struct binder *b, struct query *q, struct err *err)
{
    if (!q->distinct || q->n_distinct_on)
        return 0;
    for (uint32_t i = 0; i < q->n_targets; i++) {
        struct target *t = &q->targets[i];
        if (t->junk) {
            err_set(err, ERR_INVALID_COLUMN_REFERENCE,
                    "for SELECT DISTINCT, ORDER BY expressions must appear in select list");
            return bind_expr_error(b, t->expr, err);
        }
        uint32_t func;
        int rc = coerce_unknown_text(b, t->expr, &t->expr, err);
        if (rc == 0)
            rc = resolve_equal(b, t->expr->type, &func, NULL, NULL, err);
        if (rc)
            return rc;
    }
    return 0;
}

static int bind_limit(struct binder *b, struct scope *s, const struct ast_node *node,
                      const char *what, struct expr **out, struct err *err)
{
    if (!node)
        return 0;
    s->clause = CLAUSE_LIMIT;
    int rc = bind_expr(b, s, node, out, err);
    if (rc == 0)
        rc = coerce_to(b, *out, TYPE_INT8, -1, COERCE_ASSIGNMENT, out, err);
    if (rc)
        return rc;
    if (expr_traits(*out) & EXPR_HAS_COLUMN) {
        err_set(err, ERR_INVALID_COLUMN_REFERENCE, "argument of %s must not contain variables",
                what);
        return bind_error(b, node, err);
    }
    return 0;
}

static const char *const lock_names[] = {"FOR KEY SHARE", "FOR SHARE", "FOR NO KEY UPDATE",
                                         "FOR UPDATE"};

static int check_lockable(const struct query *q, const struct ast_locking_clause *l,
                          struct err *err)
{
    const char *bad = q->set          ? "UNION/INTERSECT/EXCEPT"
                      : q->distinct   ? "DISTINCT clause"
                      : q->n_group    ? "GROUP BY clause"
                      : q->having     ? "HAVING clause"
                      : q->has_agg    ? "aggregate functions"
                      : q->has_window ? "window functions"
                      : q->has_srf    ? "set-returning functions in the target list"
                                      : NULL;
    return bad ? err_set(err, ERR_FEATURE_NOT_SUPPORTED, "%s is not allowed with %s",
                         lock_names[l->strength], bad)
               : 0;
}

static int lock_rel(struct binder *b, struct rel *rel, const struct ast_locking_clause *l,
                    struct err *err);

/* A view or subquery is locked through: the tables it reads. */
static int lock_inside(struct binder *b, struct query *q, const struct join_node *j,
                       const struct ast_locking_clause *l, struct err *err)
{
    if (!j)
        return 0;
    if (j->is_leaf) {
        struct rel *rel = b->rels[j->rel];
        bool rows = rel->kind == REL_TABLE || rel->kind == REL_SUBQUERY;
        return rows ? lock_rel(b, rel, l, err) : 0;
    }
    int rc = lock_inside(b, q, j->left, l, err);
    return rc ? rc : lock_inside(b, q, j->right, l, err);
}

static int lock_rel(struct binder *b, struct rel *rel, const struct ast_locking_clause *l,
                    struct err *err)
{
    static const uint8_t modes[] = {[AST_LOCK_KEY_SHARE] = KV_LOCK_KEY_SHARE,
                                    [AST_LOCK_SHARE] = KV_LOCK_SHARE,
                                    [AST_LOCK_NO_KEY_UPDATE] = KV_LOCK_NO_KEY_UPDATE,
                                    [AST_LOCK_UPDATE] = KV_LOCK_UPDATE};
    static const uint8_t waits[] = {
        [AST_LOCK_WAIT] = KV_WAIT, [AST_LOCK_SKIP] = KV_SKIP_LOCKED, [AST_LOCK_NOWAIT] = KV_NOWAIT};
    if (rel->kind == REL_SUBQUERY) {
        int rc = check_lockable(rel->query, l, err);
        rel->query->may_lock = true;
        return rc ? rc : lock_inside(b, rel->query, rel->query->from, l, err);
    }
    if (rel->kind != REL_TABLE)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "%s cannot be applied to %s",
                       lock_names[l->strength], rel->kind == REL_CTE ? "a WITH query" : "VALUES");
    if (rel->object->relation->system)
        return err_set(err, ERR_WRONG_OBJECT_TYPE, "cannot lock rows in relation \"%s\"",
                       rel->object->name);
    bind_use(b, rel->object->oid, KV_ROW_SHARE);
    if (cat_relkind(rel->object->relation) == 'm')
        return err_set(err, ERR_WRONG_OBJECT_TYPE, "cannot lock rows in materialized view \"%s\"",
                       rel->object->name);
    if (modes[l->strength] > rel->lock)
        rel->lock = modes[l->strength];
    rel->wait = waits[l->wait] > rel->wait ? waits[l->wait] : rel->wait;
    b->avoids_lock_waits |= rel->wait != KV_WAIT;
    return 0;
}

/* A function in FROM is bound as a SELECT of its own. */
static bool is_function(const struct binder *b, const struct rel *rel)
{
    const struct join_node *from = rel->kind == REL_SUBQUERY ? rel->query->from : NULL;
    return from && from->is_leaf && b->rels[from->rel]->kind == REL_FUNCTION;
}

static int bind_locking(struct binder *b, struct scope *s, struct query *q,
                        const struct ast_list *list, struct err *err)
{
    for (uint32_t i = 0; i < ast_count(list); i++) {
        const struct ast_locking_clause *l = ast_to(locking_clause, list->items[i]);
        int rc = check_lockable(q, l, err);
        if (!b->first_lock)
            b->first_lock = (uint8_t)(l->strength + 1);
        for (uint32_t k = 0; rc == 0 && l->relations == NULL && k < s->n_rels; k++)
            if (s->rels[k].rel->kind == REL_TABLE || s->rels[k].rel->kind == REL_SUBQUERY)
                rc = lock_rel(b, s->rels[k].rel, l, err);
        for (uint32_t k = 0; rc == 0 && k < ast_count(l->relations); k++) {
            const char *name = ast_to(range_var, l->relations->items[k])->name;
            struct scope_rel *r = scope_find_rel(s, NULL, name);
            if (!r) {
                err_set(err, ERR_UNDEFINED_TABLE,
                        "relation \"%s\" in %s clause not found in FROM clause", name,
                        lock_names[l->strength]);
                return bind_error(b, l->relations->items[k], err);
            }
            rc = is_function(b, r->rel)
                     ? err_set(err, ERR_FEATURE_NOT_SUPPORTED, "%s cannot be applied to a function",
                               lock_names[l->strength])
                     : lock_rel(b, r->rel, l, err);
            if (rc)
                return bind_error(b, l->relations->items[k], err);
        }
        if (rc)
            return rc;
        q->locks = true;
    }
    return 0;
}

/* ---- one SELECT ---- */

static int bind_simple(struct binder *b, struct scope *s, const struct ast_select_stmt *stmt,
                       struct query *q, struct err *err)
{
    if (stmt->into)
        return err_set(err, ERR_SYNTAX_ERROR, "SELECT ... INTO is not allowed here");
    s->window_defs = stmt->windows;
    if (rule_offer_to_select(b, s, stmt, err))
        return err->code;
    int rc = bind_from(b, s, stmt->from, &q->from, err);
    s->clause = CLAUSE_SELECT;
    if (rc == 0)
        rc = bind_targets(b, s, stmt->targets, &q->targets, &q->n_targets, err);
    if (rc == 0 && stmt->where)
        rc = stmt->locking ? bind_locked_where(b, s, q, stmt->where, err)
                           : bind_bool(b, s, stmt->where, CLAUSE_WHERE, "WHERE", &q->where, err);
    if (rc == 0 && stmt->having) {
        rc = bind_bool(b, s, stmt->having, CLAUSE_HAVING, "HAVING", &q->having, err);
        s->has_agg = true;
    }
    if (rc == 0)
        rc = bind_order(b, s, q, stmt->order_by, err);
    if (rc == 0)
        rc = bind_window_defs(b, s, err);
    if (rc == 0)
        rc = bind_group_by(b, s, q, stmt->group_by, stmt->group_distinct, err);
    q->distinct = stmt->distinct || ast_count(stmt->distinct_on) > 0;
    if (rc == 0 && ast_count(stmt->distinct_on))
        rc = bind_distinct_on(b, s, q, stmt->distinct_on, err);
    q->has_agg |= s->has_agg;
    q->has_window = s->has_window;
    q->has_srf = s->has_srf;
    if (rc == 0)
        rc = check_distinct(b, q, err);
    if (rc == 0 && q->has_agg)
        rc = bind_check_grouped(b, q, err);
    if (rc == 0 && (q->has_agg || q->has_window))
        bind_number_calls(b, q);
    return rc;
}

/* ---- VALUES ---- */

/* The row that a star stands behind; NULL: the node does not end in one. */
static struct ast_node *find_starred(struct arena *arena, const struct ast_node *node)
{
    bool is_name = ast_is(column_ref, node);
    const struct ast_list *steps = is_name ? ast_to(column_ref, node)->fields
                                   : ast_is(a_indirection, node)
                                       ? ast_to(a_indirection, node)->indirection
                                       : NULL;
    if (ast_count(steps) < 1u + is_name || !ast_is(star, steps->items[steps->count - 1]))
        return NULL;
    struct ast_node *row = ast_copy(arena, node);
    if (!is_name) /* t.* as a value is the row */
        ast_to(a_indirection, row)->indirection->count--;
    return row;
}

/* Returns the step that selects field `at`. It is the position if an earlier field has its name. */
static struct ast_node *make_field_step(struct arena *arena, const struct target *fields,
                                        uint32_t at)
{
    for (uint32_t i = 0; i < at; i++) {
        if (strcmp(fields[i].name, fields[at].name) == 0) {
            struct ast_integer *position = ast_new(arena, integer);
            position->value = at;
            return &position->node;
        }
    }
    return ast_new_string(arena, fields[at].name);
}

int bind_spread_row(struct binder *b, struct scope *s, const struct ast_list *items,
                    struct ast_list **out, struct err *err)
{
    for (uint32_t i = 0; i < ast_count(items); i++) {
        struct ast_node *row = find_starred(b->arena, items->items[i]);
        struct target *fields = NULL;
        struct expr *e = NULL;
        if (row && bind_expr(b, s, row, &e, err))
            return err->code;
        if (e && !type_is_record(e->type))
            return err_set(err, ERR_WRONG_OBJECT_TYPE, "type %s is not composite",
                           type_name(e->type, b->arena));
        uint32_t n = e ? bind_record_fields(b, e, &fields) : 0;
        for (uint32_t k = 0; k < n; k++) {
            struct ast_a_indirection *field = ast_new(b->arena, a_indirection);
            struct ast_node *step = make_field_step(b->arena, fields, k);
            if (bind_stores(b) && ast_is(integer, step))
                return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                               "storing a \"*\" in VALUES or SET that covers several columns "
                               "named \"%s\" is not supported",
                               fields[k].name);
            field->arg = row;
            field->indirection = ast_list_add(b->arena, NULL, step);
            *out = ast_list_add(b->arena, *out, field);
        }
        if (!n)
            *out = ast_list_add(b->arena, *out, items->items[i]);
    }
    if (bind_stores(b) && items && *out) /* A stored row must not gain fields. */
        *(struct ast_list *)items = **out;
    return 0;
}

int bind_spread_values(struct binder *b, struct scope *s, const struct ast_select_stmt **values,
                       struct err *err)
{
    const struct ast_list *rows = (*values)->values;
    bool any = false;
    for (uint32_t r = 0; r < ast_count(rows) && !any; r++) {
        const struct ast_list *items = ast_to(node_list, rows->items[r])->items;
        for (uint32_t i = 0; i < ast_count(items) && !any; i++)
            any = find_starred(b->arena, items->items[i]);
    }
    if (!any)
        return 0;
    struct ast_select_stmt *spread = arena_memdup(b->arena, *values, sizeof *spread);
    spread->values = NULL;
    s->clause = CLAUSE_VALUES;
    for (uint32_t r = 0; r < ast_count(rows); r++) {
        struct ast_node_list *row = ast_new(b->arena, node_list);
        if (bind_spread_row(b, s, ast_to(node_list, rows->items[r])->items, &row->items, err))
            return bind_error(b, rows->items[r], err);
        spread->values = ast_list_add(b->arena, spread->values, row);
    }
    *values = spread;
    return 0;
}

/* VALUES (t.*). A stored text lists the columns, so that it does not gain those that t gains. */
static int spread_values(struct binder *b, struct scope *s, const struct ast_select_stmt **stmt,
                         struct err *err)
{
    const struct ast_select_stmt *written = *stmt;
    int rc = b->view_depth ? 0 : bind_spread_values(b, s, stmt, err);
    if (!rc && bind_stores(b))
        ((struct ast_select_stmt *)written)->values = (*stmt)->values;
    return rc;
}

static int bind_values(struct binder *b, struct scope *s, const struct ast_select_stmt *stmt,
                       struct query *q, struct err *err)
{
    if (spread_values(b, s, &stmt, err))
        return err->code;
    uint32_t n_rows = ast_count(stmt->values);
    uint32_t n_columns = ast_count(ast_to(node_list, stmt->values->items[0])->items);
    struct rel *rel = bind_new_rel(b, REL_VALUES, NULL);
    rel->alias = "*VALUES*";
    rel->n_rows = n_rows;
    rel->n_columns = rel->n_visible = n_columns;
    rel->columns = arena_array(b->arena, struct rel_column, n_columns);
    rel->rows = arena_array(b->arena, struct expr *, (size_t)n_rows * n_columns);
    s->clause = CLAUSE_VALUES;
    for (uint32_t r = 0; r < n_rows; r++) {
        const struct ast_list *row = ast_to(node_list, stmt->values->items[r])->items;
        if (ast_count(row) != n_columns) {
            err_set(err, ERR_SYNTAX_ERROR, "VALUES lists must all be the same length");
            return bind_error(b, row->items[0], err);
        }
        for (uint32_t c = 0; c < n_columns; c++) {
            int rc = bind_expr(b, s, row->items[c], &rel->rows[r * n_columns + c], err);
            if (rc)
                return rc;
        }
    }
    q->targets = arena_array(b->arena, struct target, n_columns);
    q->n_targets = n_columns;
    struct expr **column = arena_array(b->arena, struct expr *, n_rows);
    for (uint32_t c = 0; c < n_columns; c++) {
        uint32_t type;
        for (uint32_t r = 0; r < n_rows; r++)
            column[r] = rel->rows[r * n_columns + c];
        int rc = coerce_common(b, column, n_rows, "VALUES", &type, err);
        bool all_unknown = true;
        for (uint32_t r = 0; r < n_rows; r++)
            all_unknown &= column[r]->type == TYPE_UNKNOWN;
        int32_t typmod = coerce_common_typmod(column, n_rows, type);
        for (uint32_t r = 0;
             rc == 0 && r < n_rows && !(all_unknown && s->keep_unknown && n_rows == 1); r++)
            rc = coerce_to(b, column[r], type, -1, COERCE_IMPLICIT, &rel->rows[r * n_columns + c],
                           err);
        if (rc)
            return rc;
        rel->columns[c] = (struct rel_column){
            .name = arena_printf(b->arena, "column%u", c + 1), .type = type, .typmod = typmod};
        q->targets[c] = (struct target){.expr = expr_column(b->arena, rel->number, c, type, typmod),
                                        .name = rel->columns[c].name};
    }
    q->from = bind_leaf(b, rel);
    int rc = scope_add_rel(b, s, rel, true, err);
    return rc ? rc : bind_order(b, s, q, stmt->order_by, err);
}

/* ---- set operations ---- */

/* The query as the FROM of one that only passes its columns on. */
static struct query *wrap_query(struct binder *b, struct query *inner)
{
    uint32_t n = query_output_count(inner);
    struct rel *rel = bind_new_rel(b, REL_SUBQUERY, "*SELECT*");
    rel->query = inner;
    rel->n_columns = rel->n_visible = n;
    rel->columns = arena_array(b->arena, struct rel_column, n + 1);
    struct query *q = arena_new(b->arena, struct query);
    q->from = bind_leaf(b, rel);
    q->params = inner->params;
    q->n_params = inner->n_params;
    q->n_targets = n;
    q->targets = arena_array(b->arena, struct target, n + 1);
    for (uint32_t i = 0; i < n; i++) {
        const struct expr *e = inner->targets[i].expr;
        rel->columns[i] = (struct rel_column){
            .name = inner->targets[i].name, .type = e->type, .typmod = e->typmod};
        q->targets[i] = inner->targets[i];
        q->targets[i].expr = expr_column(b->arena, rel->number, i, e->type, e->typmod);
    }
    return q;
}

static int coerce_arm(struct binder *b, struct query **arm, uint32_t column, uint32_t type,
                      struct err *err)
{
    struct query *q = *arm;
    struct expr *e = q->targets[column].expr;
    if (e->type == type)
        return 0;
    /* A literal takes the type in place; other expressions do unless sorting or grouping looks at
     * them. */
    if (e->type != TYPE_UNKNOWN &&
        (q->set || q->distinct || q->n_sort || q->n_group || q->has_agg)) {
        q = *arm = wrap_query(b, q);
        e = q->targets[column].expr;
    }
    return coerce_to(b, e, type, -1, COERCE_IMPLICIT, &q->targets[column].expr, err);
}

static int bind_set_operation(struct binder *b, struct scope *s, const struct ast_select_stmt *stmt,
                              struct query *q, struct err *err)
{
    static const char *const names[] = {[AST_SETOP_UNION] = "UNION",
                                        [AST_SETOP_INTERSECT] = "INTERSECT",
                                        [AST_SETOP_EXCEPT] = "EXCEPT"};
    const char *what = names[stmt->setop];
    q->set = (uint8_t)((stmt->setop == AST_SETOP_UNION       ? SET_UNION
                        : stmt->setop == AST_SETOP_INTERSECT ? SET_INTERSECT
                                                             : SET_EXCEPT) +
                       (stmt->all ? 1 : 0));
    q->n_arms = ast_count(stmt->arms);
    q->arms = arena_array(b->arena, struct query *, q->n_arms);
    uint32_t n = 0;
    for (uint32_t i = 0; i < q->n_arms; i++) {
        s->arms_keep_unknown = true;
        struct bind_nesting outside = bind_nesting_enter(&b->nesting);
        int rc = bind_query(b, s, stmt->arms->items[i], false, &q->arms[i], err);
        bind_nesting_leave(&b->nesting, outside);
        s->arms_keep_unknown = false;
        if (rc)
            return rc;
        if (i == 0)
            n = query_output_count(q->arms[0]);
        if (query_output_count(q->arms[i]) != n) {
            err_set(err, ERR_SYNTAX_ERROR, "each %s query must have the same number of columns",
                    what);
            return bind_error(b, stmt->arms->items[i], err);
        }
    }
    struct rel *rel = bind_new_rel(b, REL_SUBQUERY, NULL);
    q->target_rel = rel->number;
    rel->n_columns = rel->n_visible = n;
    rel->columns = arena_array(b->arena, struct rel_column, n + 1);
    q->targets = arena_array(b->arena, struct target, n + 1);
    q->n_targets = n;
    struct expr **column = arena_array(b->arena, struct expr *, q->n_arms);
    for (uint32_t c = 0; c < n; c++) {
        uint32_t type = 0;
        /* PostgreSQL decides pairwise from the left. */
        for (uint32_t i = 0; i < q->n_arms; i++) {
            column[i] = q->arms[i]->targets[c].expr;
            if (i == 0) { /* a literal waits for the next one's type */
                type = column[0]->type;
                continue;
            }
            struct expr *pair[2] = {expr_new(b->arena, EXPR_CONST, type, -1, 0), column[i]};
            int rc = coerce_common(b, pair, 2, what, &type, err);
            if (rc)
                return rc;
        }
        uint32_t equal;
        if (!stmt->all && type != TYPE_UNKNOWN) {
            int rc = resolve_equal(b, type, &equal, NULL, &stmt->node, err);
            if (rc)
                return rc;
        }
        int32_t typmod = coerce_common_typmod(column, q->n_arms, type);
        for (uint32_t i = 0; i < q->n_arms; i++) {
            int rc = coerce_arm(b, &q->arms[i], c, type, err);
            if (rc)
                return rc;
        }
        const char *name = q->arms[0]->targets[c].name;
        rel->columns[c] = (struct rel_column){.name = name, .type = type, .typmod = typmod};
        q->targets[c] = (struct target){.expr = expr_column(b->arena, rel->number, c, type, typmod),
                                        .name = name};
    }
    return bind_order(b, s, q, stmt->order_by, err);
}

/* ---- entry ---- */

struct query_args {
    struct binder *b;
    struct scope *parent;
    const struct ast_node *stmt;
    bool barrier;
    struct query **out;
    struct err *err;
};

static int bind_query_here(void *arg)
{
    struct query_args *a = arg;
    struct binder *b = a->b;
    struct err *err = a->err;
    if (bug_if(!ast_is(select_stmt, a->stmt), err))
        return err->code;
    const struct ast_select_stmt *stmt = ast_to(select_stmt, a->stmt);
    struct query *q = arena_new(b->arena, struct query);
    struct scope scope = {.parent = a->parent,
                          .query = q,
                          .is_barrier = a->barrier,
                          .keep_unknown = a->parent && a->parent->arms_keep_unknown};
    int rc = stmt->with ? bind_with(b, &scope, stmt->with, err) : 0;
    if (rc)
        return rc;
    if (stmt->setop != AST_SETOP_NONE)
        rc = bind_set_operation(b, &scope, stmt, q, err);
    else if (ast_count(stmt->values))
        rc = bind_values(b, &scope, stmt, q, err);
    else
        rc = bind_simple(b, &scope, stmt, q, err);
    if (rc == 0)
        rc = bind_limit(b, &scope, stmt->limit, "LIMIT", &q->limit, err);
    if (rc == 0)
        rc = bind_limit(b, &scope, stmt->offset, "OFFSET", &q->offset, err);
    q->with_ties = stmt->with_ties;
    if (rc == 0 && q->with_ties && q->n_sort == 0)
        rc =
            err_set(err, ERR_SYNTAX_ERROR, "WITH TIES cannot be specified without ORDER BY clause");
    if (rc == 0)
        rc = bind_locking(b, &scope, q, stmt->locking, err);
    *a->out = q;
    return rc ? rc : collate_query(b, a->out, err);
}

int bind_query(struct binder *b, struct scope *parent, const struct ast_node *stmt, bool barrier,
               struct query **out, struct err *err)
{
    struct query_args args = {b, parent, stmt, barrier, out, err};
    b->n_queries++;
    return bind_deeper(b, bind_query_here, &args, err);
}
