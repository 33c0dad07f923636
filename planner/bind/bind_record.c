/* bind_record.c: rows as values: a table's name as its row, and the fields of a record, which are
 * known here by what made it. */
#include <stdio.h>
#include <string.h>

#include "planner/bind/bind_access.h"
#include "planner/bind/bind_routine.h"
#include "planner/bind/binder.h"
#include "planner/bind/coerce_user.h"
#include "planner/bind/collate.h"
#include "types/type/array.h"

/* Makes the parameters of a query that gets a parent of its own those of that parent. */
static void pass_params_through(struct binder *b, struct query *inner, struct query *outer)
{
    outer->params = inner->params;
    outer->n_params = inner->n_params;
    inner->params = arena_array(b->arena, struct query_param, inner->n_params + 1);
    for (uint32_t i = 0; i < inner->n_params; i++) {
        const struct query_param *param = &outer->params[i];
        struct expr *from =
            expr_new(b->arena, EXPR_OUTER, param->from->type, param->from->typmod, 0);
        from->index = param->slot;
        inner->params[i] = (struct query_param){param->slot, from};
    }
}

/* Every column of a subquery or WITH query may be null. This turns `rel` into
 * (SELECT *, true FROM rel), whose last, hidden column is null only where a join found no row. */
static void add_presence_column(struct binder *b, struct rel *rel)
{
    struct rel *inner = bind_new_rel(b, rel->kind, rel->alias);
    uint32_t number = inner->number, n = rel->n_columns;
    *inner = *rel;
    inner->number = number;
    inner->access = NULL;
    inner->nullable = false;
    struct query *q = arena_new(b->arena, struct query);
    q->from = bind_leaf(b, inner);
    q->reads_varying = rel->query ? rel->query->reads_varying : cte_varies(rel->cte);
    if (rel->query)
        pass_params_through(b, rel->query, q);
    q->n_targets = rel->n_columns = n + 1;
    q->targets = arena_array(b->arena, struct target, n + 1);
    rel->columns = arena_array(b->arena, struct rel_column, n + 1);
    for (uint32_t i = 0; i < n; i++) {
        const struct rel_column *c = &inner->columns[i];
        bool has_value = !rel->query || i < rel->query->n_targets;
        if (rel->query && i < rel->n_visible)
            q->targets[i] = rel->query->targets[i];
        q->targets[i].name = c->name;
        q->targets[i].expr = has_value && c->attnum >= 0 && !cat_is_hidden_column(c->attnum)
                                 ? rel_column_expr(b, inner, i)
                                 : expr_const_null(b->arena, c->type, c->typmod);
        rel->columns[i] = *c;
    }
    q->targets[n] = (struct target){.name = "", .expr = expr_const_bool(b->arena, true)};
    rel->columns[n] =
        (struct rel_column){.name = "", .type = TYPE_BOOL, .typmod = -1, .attnum = REL_PRESENT};
    rel->kind = REL_SUBQUERY;
    rel->query = q;
    rel->cte = NULL;
    b->n_queries++;
}

static bool is_never_null(const struct rel *rel, int32_t attnum)
{
    if (rel->kind != REL_TABLE)
        return attnum == REL_PRESENT;
    /* A partition or child table may have no row id, and a child may allow nulls. */
    if (rel->partitioned)
        return attnum == REL_TABLEOID;
    const struct cat_column *column = cat_column_at(rel->object->relation, attnum);
    return attnum == CATALOG_ROWID || (column && column->not_null && !column->is_virtual);
}

/* The test that tells a row of `rel` from the nulls that an outer join puts in its place: a column
 * that is never null is null. A system view or USING alias without such a column counts as absent
 * if all its columns are null. */
static struct expr *is_absent(struct binder *b, struct rel *rel)
{
    if ((rel->kind == REL_SUBQUERY || rel->kind == REL_CTE) &&
        (!rel->n_columns || rel->columns[rel->n_columns - 1].attnum != REL_PRESENT))
        add_presence_column(b, rel);
    struct expr **terms = arena_array(b->arena, struct expr *, rel->n_columns + 1);
    uint32_t n = 0;
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        struct expr *test = bind_is_null(b, rel_column_expr(b, rel, i), false);
        if (is_never_null(rel, rel->columns[i].attnum))
            return test;
        if (i < rel->n_visible)
            terms[n++] = test;
    }
    return expr_and(b->arena, terms, n);
}

/* The columns of a relation's row. A table or view has its current columns under their own names,
 * although a stored query lists only those that existed when it was stored. */
static uint32_t row_columns(struct binder *b, struct rel *rel, struct target **out)
{
    bool is_view = rel->kind == REL_SUBQUERY && rel->object && rel->object->relation &&
                   rel->object->relation->kind == 'v' && b->view_depth;
    const struct cat_relation *table =
        rel->kind == REL_TABLE || is_view ? rel->object->relation : NULL;
    uint32_t n = 0, all = table ? table->n_columns : rel->n_visible;
    *out = arena_array(b->arena, struct target, all + 1);
    for (uint32_t i = 0; i < all; i++) {
        uint32_t at = i;
        if (table) {
            for (at = 0;
                 at < rel->n_columns && rel->columns[at].attnum != table->columns[i].attnum;)
                at++;
            if (table->columns[i].dropped || at == rel->n_columns)
                continue;
        }
        (*out)[n++] = (struct target){.name = table ? table->columns[i].name : rel->columns[i].name,
                                      .expr = rel_column_expr(b, rel, at)};
    }
    return n;
}

/* A table's name as a value: its row, as a record that knows the columns' names. */
struct expr *bind_whole_row(struct binder *b, struct rel *rel)
{
    bind_access_read_whole(b, rel);
    if (rel->scalar)
        return rel_column_expr(b, rel, 0);
    struct target *columns;
    uint32_t n = row_columns(b, rel, &columns);
    uint32_t named = rel->object && rel->object->relation ? cat_object_type(rel->object) : 0;
    struct expr *row = bind_named_row(b, named ? named : TYPE_RECORD, columns, n);
    if (!rel->nullable)
        return row;
    struct expr *e = expr_new(b->arena, EXPR_CASE, row->type, -1, 3);
    e->args[0] = is_absent(b, rel);
    e->args[1] = expr_const_null(b->arena, row->type, -1);
    e->args[2] = row;
    e->sub = 1;
    return e;
}

/* ---- fields -------------------------------------------------------------------------------- */

/* The row behind a record: itself, or what an outer join may put nulls for. */
static const struct expr *find_row(const struct expr *e)
{
    if (e->op == EXPR_CASE && e->sub)
        e = e->args[2];
    return e->op == EXPR_ROW ? e : NULL;
}

bool bind_is_row_made(const struct expr *e)
{
    return find_row(e) != NULL;
}

static const char *field_name(struct binder *b, const struct expr *row, uint32_t i)
{
    struct array names;
    struct datum name;
    if (!row->sub || !array_open(&row->args[row->n_args - 1]->value.u.bytes, &names))
        return arena_printf(b->arena, "f%u", i + 1);
    for (uint32_t k = 0; k <= i; k++)
        if (!array_next(&names, &name))
            return "";
    return arena_strndup(b->arena, (const char *)view_data(&name.u.bytes), name.u.bytes.len);
}

/* What another query computes for a column that holds records; NULL: several things may. */
static struct expr *find_origin(const struct binder *b, const struct expr *e)
{
    struct expr *origin = NULL;
    while (e->op == EXPR_COLUMN || (e->op == EXPR_OUTER && e->extra)) {
        if (e->op == EXPR_OUTER) {
            e = origin = e->extra;
            continue;
        }
        const struct rel *rel = bind_rel(b, e->rel);
        const struct query *q = !rel                        ? NULL
                                : rel->kind == REL_SUBQUERY ? rel->query
                                : rel->kind == REL_CTE      ? rel->cte->query
                                                            : NULL;
        if (!q || e->index >= q->n_targets || q->targets[e->index].expr == e)
            return NULL;
        e = origin = q->targets[e->index].expr;
    }
    return origin;
}

static struct expr *make_field(struct binder *b, struct expr *row, uint32_t index, uint32_t type,
                               int32_t typmod)
{
    struct expr *field = expr_new(b->arena, EXPR_FIELD, type, typmod, 1);
    field->args[0] = row;
    field->index = index;
    return field;
}

static uint32_t find_own_fields(struct binder *b, struct expr *e, struct target **fields)
{
    const struct expr *row = find_row(e);
    const struct func_out *outs;
    if (!row && type_is_named_row(e->type))
        return bind_named_fields(b, e, fields);
    uint32_t known = row ? 0 : bind_routine_fields(b, e, fields);
    if (known)
        return known;
    bool is_call = e->op == EXPR_SRF || e->op == EXPR_FUNC;
    uint32_t n = row ? row->n_args - (row->sub != 0) : is_call ? func_outs(e->func, &outs) : 0;
    *fields = arena_array(b->arena, struct target, n + 1);
    struct target *declared = NULL;
    uint32_t n_declared = 0;
    for (uint32_t i = 0; i < n; i++) {
        struct target *t = &(*fields)[i];
        if (row) {
            *t = (struct target){.name = field_name(b, row, i), .expr = row->args[i]};
            bool differs = collate_field_differs(b, row, i);
            if (differs && !declared)
                n_declared = bind_named_fields(b, e, &declared);
            if (differs && i < n_declared)
                t->expr = declared[i].expr;
            continue;
        }
        *t = (struct target){.name = outs[i].name, .expr = make_field(b, e, i, outs[i].type, -1)};
    }
    return n;
}

struct expr *bind_record_origin(struct binder *b, struct expr *e)
{
    struct expr *origin = find_origin(b, e);
    return origin ? origin : e;
}

uint32_t bind_record_fields(struct binder *b, struct expr *e, struct target **fields)
{
    struct expr *origin = e->type == TYPE_RECORD ? find_origin(b, e) : NULL;
    uint32_t n = find_own_fields(b, origin ? origin : e, fields);
    for (uint32_t i = 0; origin && i < n; i++) {
        const struct expr *like = (*fields)[i].expr;
        (*fields)[i].expr = make_field(b, e, i, like->type, like->typmod);
        collate_field_like(b, (*fields)[i].expr, like);
    }
    return n;
}

const char *bind_field_name(const struct binder *b, const struct target *field)
{
    const struct rel *rel =
        b->view_depth && field->expr->op == EXPR_COLUMN ? bind_rel(b, field->expr->rel) : NULL;
    if (!rel || rel->kind != REL_TABLE)
        return field->name;
    return field->expr->index < rel->n_visible ? rel->columns[field->expr->index].name : NULL;
}

int bind_record_field(struct binder *b, struct expr *e, const char *name, const struct ast_node *at,
                      struct expr **out, struct err *err)
{
    struct target *fields;
    uint32_t n = type_is_record(e->type) ? bind_record_fields(b, e, &fields) : 0;
    for (uint32_t i = 0; i < n; i++) {
        const struct expr *value = fields[i].expr;
        const struct rel *rel = value->op == EXPR_COLUMN ? bind_rel(b, value->rel) : NULL;
        /* A row of another type can be made of a table's columns too. */
        bool is_of_table = rel && rel->object && cat_object_type(rel->object) == e->type;
        const char *own = is_of_table ? bind_field_name(b, &fields[i]) : fields[i].name;
        if (own && strcmp(own, name) == 0) {
            *out = expr_clone(b->arena, fields[i].expr);
            return 0;
        }
    }
    if (n && e->type == TYPE_RECORD)
        err_set(err, ERR_UNDEFINED_COLUMN, "could not identify column \"%s\" in record data type",
                name);
    else if (type_is_named_row(e->type))
        err_set(err, ERR_UNDEFINED_COLUMN, "column \"%s\" not found in data type %s", name,
                type_name(e->type, b->arena));
    else if (e->type == TYPE_RECORD)
        err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                "selecting a field of this record is not supported");
    else
        err_set(err, ERR_WRONG_OBJECT_TYPE,
                "column notation .%s applied to type %s, which is not a composite type", name,
                type_name(e->type, b->arena));
    return bind_error(b, at, err);
}
