/* convert_plan.c: plans the conversion of rows for a rewrite. See convert_plan.h. */
#include "planner/convert_plan.h"

#include <string.h>

#include "base/encoding/row.h"
#include "parser/ast_print.h"
#include "parser/parser.h"
#include "planner/bind/coerce_user.h"
#include "planner/bind/stored/bind_virtual.h"
#include "planner/catalog/object_borrow.h"
#include "planner/catalog/relation_part.h"
#include "planner/opt/node/opt.h"

static const char *value_of(const struct conversion *c, const struct cat_column *column)
{
    return c->values[column - c->target->relation->columns];
}

static bool is_generated_anew(const struct conversion *c, const struct cat_column *column)
{
    const char *sql = value_of(c, column);
    return column->generated_expr && sql && !*sql;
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

bool conversion_needs_check(const struct conversion *c, const struct cat_constraint *check)
{
    const struct cat_relation *from = c->source->relation;
    if (check->kind != CONTYPE_CHECK || !check->validated)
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
    struct cat_object *copy = arena_new(arena, struct cat_object);
    *copy = cat_object_borrow(table);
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
        if (!is_generated_anew(c, &full->columns[i]) && !r->columns[i].is_virtual)
            r->columns[i].generated_expr = NULL;
    }
    r->constraints = arena_array(arena, struct cat_constraint, r->n_constraints + 1);
    r->n_constraints = 0;
    for (uint32_t i = 0; i < full->n_constraints; i++)
        if (full->constraints[i].kind != CONTYPE_CHECK ||
            conversion_needs_check(c, &full->constraints[i]))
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
    if (b->n_params)
        return err_set(err, ERR_UNDEFINED_PARAMETER, "there is no parameter $%u", b->n_params);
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
        if ((only_key && !is_in_key(to, column->attnum)) || is_generated_anew(c, column))
            continue;
        if (cat_column_at(from, column->attnum))
            *value = old[row_position(from, column->attnum)];
        else if (column->absent_len && row_find(column->absent, column->absent_len,
                                                (uint32_t)column->attnum, &absent) == 1)
            *value = expr_const(b->arena, column->type_oid, column->typmod, &absent);
        const char *sql = c->values[i];
        if (!sql)
            continue;
        if ((c->is_bound && *sql
                 ? bind_stored_value(b, c->source, source->number, sql, column, value, err)
                 : bind_value(b, &scope, column, sql, value, err)) ||
            bind_virtual_expand(b, source, value, err))
            return err->code;
    }
    return 0;
}

/* A generated column whose values are converted must also accept those of its expression. */
static int check_generated(struct binder *b, const struct conversion *c, struct err *err)
{
    const struct cat_relation *to = c->target->relation;
    for (uint32_t i = 0; i < to->n_columns; i++) {
        const struct cat_column *column = &to->columns[i];
        struct expr *unused;
        if (!column->generated_expr || !c->values[i] || !*c->values[i])
            continue;
        const struct rel *rel = bind_object_rel(b, copy_alone(c->target, b->arena));
        int rc = bind_stored_value(b, c->target, rel->number, column->generated_expr, column,
                                   &unused, err);
        if (rc == ERR_DATATYPE_MISMATCH)
            return err_set(err, rc,
                           "generation expression for column \"%s\" cannot be cast automatically "
                           "to type %s",
                           column->name, type_name(column->type_oid, b->arena));
        if (rc)
            return rc;
    }
    return 0;
}

/* The values are no part of the client's text, and cannot use the variables of a routine. */
static struct planner_options options_for_values(const struct planner_options *options)
{
    struct planner_options own = *options;
    own.text = NULL;
    own.variables = NULL;
    own.n_param_types = 0;
    return own;
}

static int make_bound(struct binder *b, const struct cat_object *source,
                      const struct cat_column *column, const char **value, struct err *err)
{
    struct scope scope = {.query = arena_new(b->arena, struct query), .clause = CLAUSE_TRANSFORM};
    const char *sql = **value ? *value : ast_print_name(b->arena, column->name);
    struct ast_node *node;
    struct expr *e;
    b->records_refs = true;
    if (scope_add_rel(b, &scope, bind_object_rel(b, source), true, err) ||
        parse_expression(sql, strlen(sql), b->arena, &node, err) ||
        bind_expr(b, &scope, node, &e, err) || assign(b, column, **value, &e, err))
        return err->code;
    /* A built-in cast always means the same. */
    return **value || b->used_casts ? bind_make_bound(b, node, source, value, err) : 0;
}

int conversion_bind(struct conversion *c, const struct planner_options *options,
                    struct arena *arena, struct err *err)
{
    const struct cat_relation *to = c->target->relation;
    struct planner_options own = options_for_values(options);
    for (uint32_t i = 0; i < to->n_columns; i++) {
        struct binder b;
        if (!c->values[i] || to->columns[i].dropped || is_generated_anew(c, &to->columns[i]))
            continue;
        bind_init(&b, &own, arena);
        if (make_bound(&b, copy_alone(c->source, arena), &to->columns[i], &c->values[i], err))
            return err->code;
    }
    c->is_bound = true;
    return 0;
}

int plan_conversion(const struct conversion *c, bool only_key,
                    const struct planner_options *options, struct arena *arena, struct plan *out,
                    struct err *err)
{
    struct binder b;
    struct planner_options own = options_for_values(options);
    bind_init(&b, &own, arena);
    struct planner p = {.b = &b, .opt = &own, .arena = arena, .writes = true};
    struct rel *from = bind_object_rel(&b, copy_alone(c->source, arena));
    const struct cat_relation *old = c->source->relation;
    struct pnode *source = node_new(&p, PLAN_OP_SOURCE, NULL, NULL);
    source->n_outs = row_width(old) + cat_hidden_column_count(old) + 1;
    source->outs = arena_array(arena, struct expr *, source->n_outs + 1);
    for (uint32_t i = 0; i < source->n_outs; i++)
        source->outs[i] =
            expr_column(arena, from->number, i, from->columns[i].type, from->columns[i].typmod);
    uint32_t width = row_width(c->target->relation);
    struct expr **row = arena_array(arena, struct expr *, width + 3);
    if (bug_if(old->has_stamps != c->target->relation->has_stamps, err) ||
        bind_row(&b, c, from, source->outs, only_key, row, err) || check_generated(&b, c, err))
        return err->code;
    for (int32_t stamp = CATALOG_BIRTH; old->has_stamps && stamp <= CATALOG_WRITER; stamp++)
        row[width++] = source->outs[row_position(old, stamp)];
    if (c->target->relation->hidden_rowid && conversion_keeps_key(c))
        row[width++] = source->outs[row_position(old, CATALOG_ROWID)];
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
