/* convert_plan.c: plans the conversion of rows for an online rewrite. See convert_plan.h. */
#include "planner/convert_plan.h"

#include <string.h>

#include "base/encoding/row.h"
#include "parser/parser.h"
#include "planner/bind/bind_virtual.h"
#include "planner/bind/coerce_user.h"
#include "planner/opt/node/opt.h"

static const char *value_of(const struct conversion *c, const struct cat_column *column)
{
    return c->values[column - c->target->relation->columns];
}

bool conversion_keeps_column(const struct conversion *c, int32_t attnum)
{
    const struct cat_column *from = cat_column_at(c->source->relation, attnum);
    const struct cat_column *to = cat_column_at(c->target->relation, attnum);
    const char *sql = value_of(c, to);
    if (!from || !sql)
        return from != NULL;
    return !*sql && !to->generated_expr && from->collation == to->collation &&
           type_is_equal_alike(from->type_oid, to->type_oid) &&
           (to->typmod < 0 || to->typmod == from->typmod);
}

bool conversion_keeps_key(const struct conversion *c)
{
    const struct cat_relation *to = c->target->relation;
    const struct cat_index *key = phys_primary(to);
    /* The row ID of a co-located table depends on the distribution column (resharding.md, H3). */
    if (!key)
        return c->source->relation->hidden_rowid &&
               (!to->distribution_column || conversion_keeps_column(c, to->distribution_column));
    for (uint32_t i = 0; i < key->n_keys; i++)
        if (!conversion_keeps_column(c, key->keys[i].attnum))
            return false;
    return true;
}

static bool needs_check(const struct conversion *c, const struct cat_constraint *check)
{
    const struct cat_relation *from = c->source->relation;
    if (check->kind != 'c' || !check->validated)
        return false;
    for (uint32_t i = 0; i < check->n_columns; i++) {
        const struct cat_column *column = cat_column_at(c->target->relation, check->columns[i]);
        if (!column || column->is_virtual || value_of(c, column))
            return true;
    }
    for (uint32_t i = 0; i < from->n_constraints; i++)
        if (from->constraints[i].oid == check->oid)
            return !from->constraints[i].validated;
    return true;
}

/* Returns a shallow copy of `table` that is in no partition tree. */
static struct cat_object *copy_alone(const struct cat_object *table, struct arena *arena)
{
    struct cat_object *copy = arena_memdup(arena, table, sizeof *table);
    copy->relation = arena_memdup(arena, table->relation, sizeof *table->relation);
    copy->relation->partition_key.n = copy->relation->partition_bound.n = 0;
    return copy;
}

/* Returns the target without the checks and generation expressions that the source satisfies. */
static const struct cat_object *reduce_target(const struct conversion *c, struct arena *arena)
{
    const struct cat_relation *full = c->target->relation;
    struct cat_object *copy = copy_alone(c->target, arena);
    struct cat_relation *r = copy->relation;
    r->columns = arena_array(arena, struct cat_column, r->n_columns + 1);
    for (uint32_t i = 0; i < r->n_columns; i++) {
        r->columns[i] = full->columns[i];
        r->columns[i].null_constraint.not_valid = false; /* Existing rows may be null. */
        if (!c->values[i] && !r->columns[i].is_virtual)
            r->columns[i].generated_expr = NULL;
    }
    r->constraints = arena_array(arena, struct cat_constraint, r->n_constraints + 1);
    r->n_constraints = 0;
    for (uint32_t i = 0; i < full->n_constraints; i++)
        if (full->constraints[i].kind != 'c' || needs_check(c, &full->constraints[i]))
            r->constraints[r->n_constraints++] = full->constraints[i];
    return copy;
}

static int assign(struct binder *b, const struct cat_column *column, bool has_using,
                  struct expr **value, struct err *err)
{
    int rc = coerce_column(b, *value, column, value, err);
    if (rc != ERR_DATATYPE_MISMATCH)
        return rc;
    const char *type = type_name(column->type_oid, b->arena);
    err_set(err, ERR_DATATYPE_MISMATCH, "%scolumn \"%s\" cannot be cast automatically to type %s",
            has_using ? "result of USING clause for " : "", column->name, type);
    if (has_using)
        return err_hint(err, "You might need to add an explicit cast.");
    return err_hint(err, "You might need to specify \"USING %s::%s\".", column->name, type);
}

/* *value is the column's old value, or null if the column is new. */
static int bind_value(struct binder *b, struct scope *scope, const struct cat_column *column,
                      const char *sql, struct expr **value, struct err *err)
{
    struct ast_node *node;
    if (*sql && (parse_expression(sql, strlen(sql), b->arena, &node, err) ||
                 bind_expr(b, scope, node, value, err)))
        return err->code;
    return assign(b, column, *sql, value, err);
}

static bool is_in_key(const struct cat_relation *r, int32_t attnum)
{
    const struct cat_index *key = phys_primary(r);
    for (uint32_t i = 0; key && i < key->n_keys; i++)
        if (key->keys[i].attnum == attnum)
            return true;
    return false;
}

static int bind_row(struct binder *b, const struct conversion *c, struct rel *source,
                    struct expr *const *old, bool only_key, struct expr **row, struct err *err)
{
    const struct cat_relation *from = c->source->relation, *to = c->target->relation;
    struct scope scope = {.query = arena_new(b->arena, struct query), .clause = CLAUSE_TRANSFORM};
    if (scope_add_rel(b, &scope, source, true, err))
        return err->code;
    for (uint32_t i = 0; i < to->n_columns; i++) {
        const struct cat_column *column = &to->columns[i];
        struct datum absent;
        if (column->dropped)
            continue;
        struct expr **value = row++;
        *value = expr_const_null(b->arena, column->type_oid, column->typmod);
        if ((only_key && !is_in_key(to, column->attnum)) ||
            (c->values[i] && column->generated_expr))
            continue;
        if (cat_column_at(from, column->attnum))
            *value = old[row_position(from, column->attnum)];
        else if (column->absent_len && row_find(column->absent, column->absent_len,
                                                (uint32_t)column->attnum, &absent) == 1)
            *value = expr_const(b->arena, column->type_oid, column->typmod, &absent);
        if (c->values[i] && (bind_value(b, &scope, column, c->values[i], value, err) ||
                             bind_virtual_expand(b, source, value, err)))
            return err->code;
    }
    return 0;
}

int plan_conversion(const struct conversion *c, bool only_key,
                    const struct planner_options *options, struct arena *arena, struct plan *out,
                    struct err *err)
{
    struct binder b;
    struct planner_options own = *options;
    own.text = NULL; /* Positions in the values do not refer to the client's statement. */
    bind_init(&b, &own, arena);
    struct planner p = {.b = &b, .opt = &own, .arena = arena, .writes = true};
    struct rel *from = bind_object_rel(&b, copy_alone(c->source, arena));
    struct pnode *source = node_new(&p, PLAN_OP_SOURCE, NULL, NULL);
    source->n_outs = row_width(c->source->relation) + c->source->relation->hidden_rowid + 1;
    source->outs = arena_array(arena, struct expr *, source->n_outs + 1);
    for (uint32_t i = 0; i < source->n_outs; i++)
        source->outs[i] =
            expr_column(arena, from->number, i, from->columns[i].type, from->columns[i].typmod);
    uint32_t width = row_width(c->target->relation);
    struct expr **row = arena_array(arena, struct expr *, width + 1);
    if (bind_row(&b, c, from, source->outs, only_key, row, err))
        return err->code;
    if (c->target->relation->hidden_rowid && conversion_keeps_key(c))
        row[width++] = source->outs[row_width(c->source->relation)];
    struct pnode *project = node_new(&p, PLAN_OP_PROJECT, source, NULL);
    project->defs = project->outs = row;
    project->n_outs = width;
    struct pnode *fill = node_new(&p, PLAN_OP_FILL, project, NULL);
    fill->rel = bind_object_rel(&b, reduce_target(c, arena));
    fill->fill = PLAN_FILL_CONVERTED;
    int rc = emit_plan(&p, &(struct query){.command = PLAN_INSERT}, fill, out, err);
    out->refusal = b.refusal;
    return rc;
}
