/* bind_returning.c: offers OLD and NEW to a RETURNING list, and defines their columns. */
#include "planner/bind/bind_returning.h"

#include <string.h>

#include "base/cluster_version.h"
#include "planner/bind/bind_variable.h"
#include "planner/bind/bind_version.h"
#include "planner/bind/row_mask.h"
#include "planner/bind/write_view.h"
#include "planner/catalog/relkind.h"

static const char *const default_names[RETURNED_ROWS] = {"old", "new"};

/* ---- names ---- */

/* Returns a relation with the visible columns of `like`, then tableoid if `has_oid`, and last a
 * column that is true if the row exists. */
static struct rel *create_row(struct binder *b, const struct rel *like, const char *alias,
                              bool has_oid)
{
    struct rel *row = bind_new_rel(b, REL_EXCLUDED, alias);
    row->object = like->object;
    row->n_columns = row->n_visible = like->n_visible;
    row->columns = arena_array(b->arena, struct rel_column, like->n_visible + 2);
    memcpy(row->columns, like->columns, like->n_visible * sizeof *row->columns);
    row->partitioned = has_oid;
    if (has_oid)
        row->columns[row->n_columns++] = (struct rel_column){
            .name = "tableoid", .type = TYPE_OID, .typmod = -1, .attnum = REL_TABLEOID};
    row->columns[row->n_columns++] =
        (struct rel_column){.name = "", .type = TYPE_BOOL, .typmod = -1, .attnum = REL_PRESENT};
    return row;
}

static int offer_row(struct binder *b, struct scope *s, const char *alias, struct rel **out,
                     struct err *err)
{
    const struct rel *named = write_view_named(b->rels[s->query->target_rel]);
    *out = create_row(b, named, alias, cat_is_table_like(named->object->relation));
    (*out)->access = named->access;
    (*out)->nullable = true;
    return scope_add_rel(b, s, *out, false, err);
}

struct mentions {
    const struct binder *b;
    bool is_used[RETURNED_ROWS], is_variable[RETURNED_ROWS];
};

static int note_mention(struct ast_node *node, void *arg)
{
    struct mentions *m = arg;
    const struct ast_column_ref *ref = ast_to(column_ref, node);
    if (!ast_is(column_ref, node) || !ast_is(string, ref->fields->items[0]))
        return 0;
    for (int i = 0; i < RETURNED_ROWS; i++) {
        if (strcmp(ast_string_at(ref->fields, 0), default_names[i]) != 0)
            continue;
        m->is_used[i] = true;
        m->is_variable[i] |= bind_is_variable(m->b, ref);
    }
    return 0;
}

static bool is_taken(const struct scope *s, const char *name)
{
    for (; s; s = s->parent)
        for (uint32_t i = 0; i < s->n_rels; i++)
            if (s->rels[i].alias && strcmp(s->rels[i].alias, name) == 0)
                return true;
    return false;
}

static int offer_rows(struct binder *b, struct scope *s, const struct ast_list *names,
                      const struct ast_list *list, struct rel **rows, struct err *err)
{
    for (uint32_t i = 0; i < ast_count(names); i++) {
        const struct ast_def_elem *item = ast_to(def_elem, names->items[i]);
        bool is_new = strcmp(item->name, default_names[RETURNED_NEW]) == 0;
        struct rel **row = &rows[is_new ? RETURNED_NEW : RETURNED_OLD];
        if (*row ? err_set(err, ERR_SYNTAX_ERROR, "%s cannot be specified multiple times",
                           is_new ? "NEW" : "OLD")
                 : offer_row(b, s, ast_to(string, item->arg)->text, row, err))
            return bind_error(b, &item->node, err);
    }
    struct mentions m = {.b = b};
    for (uint32_t i = 0; i < list->count; i++)
        ast_walk(list->items[i], b->arena, note_mention, &m);
    for (int i = 0; i < RETURNED_ROWS; i++)
        if (!rows[i] && m.is_used[i] && !m.is_variable[i] && !is_taken(s, default_names[i]) &&
            offer_row(b, s, default_names[i], &rows[i], err))
            return err->code;
    return 0;
}

/* ---- values ---- */

/* Returns the relation that holds the row, which has the first columns of the target. */
static struct rel *find_source(struct binder *b, struct query *q, enum returned_row which)
{
    struct rel *target = b->rels[q->target_rel];
    bool updates = q->command == PLAN_UPDATE || (q->merge && q->merge->updates) ||
                   (q->conflict && q->conflict->set);
    if (which == RETURNED_NEW || !updates)
        return target;
    if (q->returned->before)
        return q->returned->before;
    struct rel *before = q->returned->before = create_row(b, target, "old", false);
    if (!q->conflict) {
        before->columns = target->columns;
        before->n_columns = target->n_columns;
    }
    return before;
}

/* Returns the condition under which the row exists. */
static struct expr *test_existence(struct binder *b, struct query *q, enum returned_row which)
{
    bool is_old = which == RETURNED_OLD;
    struct rel *source = find_source(b, q, which);
    if (q->conflict && source->number != q->target_rel)
        return rel_column_expr(b, source, source->n_columns - 1);
    struct expr *lacks = !q->merge ? NULL : is_old ? q->merge->inserts : q->merge->deletes;
    if (!lacks)
        return expr_const_bool(b->arena, q->command != (is_old ? PLAN_INSERT : PLAN_DELETE));
    struct expr *e = expr_new(b->arena, EXPR_NOT, TYPE_BOOL, -1, 1);
    e->args[0] = lacks;
    return e;
}

static struct expr *find_tableoid(struct binder *b, struct query *q, enum returned_row which)
{
    struct rel *source = q->conflict ? b->rels[q->target_rel] : find_source(b, q, which);
    for (uint32_t i = 0; i < source->n_columns; i++)
        if (source->columns[i].attnum == REL_TABLEOID)
            return rel_column_expr(b, source, i);
    return expr_const_int(b->arena, TYPE_OID, source->object->oid);
}

/* Adds a level that defines `row`, and returns its values for the caller to fill. */
static struct target *add_level(struct binder *b, struct view_level **levels, const struct rel *row)
{
    struct view_level *level = arena_new(b->arena, struct view_level);
    *level = (struct view_level){*levels, row->number, arena_new(b->arena, struct query)};
    *levels = level;
    return level->query->targets = arena_array(b->arena, struct target, row->n_columns);
}

/* Returns q->returned->rows[which], which is created on first use. */
static struct rel *find_row(struct binder *b, struct query *q, enum returned_row which)
{
    if (!q->returned)
        q->returned = arena_new(b->arena, struct returned_rows);
    if (q->returned->rows[which])
        return q->returned->rows[which];
    struct rel *source = find_source(b, q, which);
    struct rel *row = q->returned->rows[which] = create_row(b, source, default_names[which], true);
    struct target *values = add_level(b, &q->returned->last_levels, row);
    for (uint32_t i = 0; i < row->n_visible; i++)
        values[i].expr = rel_column_expr(b, source, i);
    values[row->n_visible].expr = find_tableoid(b, q, which);
    values[row->n_visible + 1].expr = test_existence(b, q, which);
    return row;
}

/* Completes the `values` of `row`, which has the visible ones, from the target's row `base`. */
static void complete_values(struct binder *b, const struct rel *row, struct rel *base,
                            struct target *values)
{
    struct expr *exists = rel_column_expr(b, base, base->n_columns - 1);
    if (row->partitioned)
        values[row->n_visible].expr = rel_column_expr(b, base, base->n_visible);
    values[row->n_columns - 1].expr = expr_const_bool(b->arena, true);
    for (uint32_t i = 0; i < row->n_columns; i++)
        values[i].expr = row_mask_value(b, exists, values[i].expr);
}

static int define_row(struct binder *b, struct query *q, enum returned_row which, struct rel *row,
                      struct err *err)
{
    struct rel *base = find_row(b, q, which), *shown = base;
    if (write_view_present(b, b->rels[q->target_rel], &shown, err))
        return err->code;
    struct target *values = add_level(b, &q->returned->first_levels, row);
    for (uint32_t i = 0; i < row->n_visible; i++)
        values[i].expr = rel_column_expr(b, shown, i);
    complete_values(b, row, base, values);
    return 0;
}

struct search {
    uint32_t rel;
    bool is_found;
};

static bool find_column(const struct expr *e, void *arg, bool *stop)
{
    struct search *search = arg;
    *stop = search->is_found |= e->op == EXPR_COLUMN && e->rel == search->rel;
    return true;
}

static bool is_read(const struct query *q, const struct rel *row)
{
    struct search search = {row->number};
    for (uint32_t i = 0; i < q->n_returning; i++)
        expr_walk(q->returning[i].expr, find_column, &search);
    return search.is_found;
}

int bind_returning(struct binder *b, struct scope *s, const struct ast_list *names,
                   const struct ast_list *list, struct err *err)
{
    struct query *q = s->query;
    struct rel *rows[RETURNED_ROWS] = {0};
    uint32_t rel_count = s->n_rels;
    if (!list)
        return 0;
    s->clause = CLAUSE_RETURNING;
    if (offer_rows(b, s, names, list, rows, err) ||
        bind_targets(b, s, list, &q->returning, &q->n_returning, err))
        return err->code;
    s->n_rels = rel_count;
    for (enum returned_row i = 0; i < RETURNED_ROWS; i++)
        if (rows[i] && is_read(q, rows[i]) && define_row(b, q, i, rows[i], err))
            return err->code;
    return 0;
}

/* ---- rules ---- */

struct redirection {
    struct binder *b;
    uint32_t from;
    struct rel *to;
};

static int refuse_rule(const char *what, struct err *err)
{
    return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                   "OLD and NEW in RETURNING are not supported for %s", what);
}

static struct expr *redirect(struct expr *e, void *arg, struct err *err)
{
    const struct redirection *r = arg;
    if (e->op == EXPR_SUBQUERY && e->n_args) {
        refuse_rule("a rule that returns a correlated subquery", err);
        return NULL;
    }
    bool is_meant = e->op == EXPR_COLUMN && e->rel == r->from && e->index < r->to->n_visible;
    return is_meant ? rel_column_expr(r->b, r->to, e->index) : e;
}

int bind_returning_for_rule(struct binder *b, const struct query *q, struct query *action,
                            struct err *err)
{
    struct rel *target = b->rels[action->target_rel];
    for (enum returned_row which = 0; q->returned && which < RETURNED_ROWS; which++) {
        const struct rel *row = q->returned->rows[which];
        if (!row)
            continue;
        struct rel *base = find_row(b, action, which);
        struct redirection r = {b, write_view_named(target)->number, base};
        struct target *values = add_level(b, &action->returned->first_levels, row);
        if (row->n_visible > action->n_returning)
            return refuse_rule("a rule that does not return all columns", err);
        if (write_view_present(b, target, &r.to, err))
            return err->code;
        for (uint32_t i = 0; i < row->n_visible; i++)
            if (expr_rewrite(b->arena, action->returning[i].expr, redirect, &r, &values[i].expr,
                             err))
                return err->code;
        complete_values(b, row, base, values);
    }
    return 0;
}
