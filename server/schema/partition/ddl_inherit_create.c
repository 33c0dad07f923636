/* ddl_inherit_create.c: turns CREATE TABLE ... INHERITS into a plain CREATE TABLE.
 *
 * The parents' columns and checks come before the table's own, and definitions with the same name
 * are merged. Their compatibility is fully checked later, when the new table is linked to each
 * parent.
 */
#include <string.h>

#include "parser/ast_print.h"
#include "server/schema/common/ddl_virtual.h"
#include "server/schema/partition/ddl_inherit.h"

struct merging {
    struct ddl *d;
    struct ast_list *columns, *rest;
    struct ast_list *own; /* The names of the columns that the statement itself defines. */
    /* The names of the columns for which the parents have different defaults. */
    struct ast_list *conflicting;
};

static bool has_name(const struct ast_list *names, const char *name)
{
    for (uint32_t i = 0; i < ast_count(names); i++)
        if (strcmp(ast_string_at(names, i), name) == 0)
            return true;
    return false;
}

static struct ast_column_def *find_column(const struct ast_list *columns, const char *name)
{
    for (uint32_t i = 0; i < ast_count(columns); i++)
        if (ast_is(column_def, columns->items[i]) &&
            strcmp(ast_to(column_def, columns->items[i])->name, name) == 0)
            return ast_to(column_def, columns->items[i]);
    return NULL;
}

/* Returns whether a CHECK constraint called `name` is among the table elements or their column
 * constraints. */
static bool has_check(const struct ast_list *elements, const char *name)
{
    for (uint32_t i = 0; i < ast_count(elements); i++) {
        const struct ast_node *e = elements->items[i];
        const struct ast_constraint *c = ast_is(constraint, e) ? ast_to(constraint, e) : NULL;
        if (c ? c->kind == AST_CONSTR_CHECK && c->name && strcmp(c->name, name) == 0
              : ast_is(column_def, e) && has_check(ast_to(column_def, e)->constraints, name))
            return true;
    }
    return false;
}

static void take_clause(struct ddl *d, struct ast_column_def *def, struct ast_constraint *clause)
{
    if (clause && !ddl_find_clause(def, clause->kind))
        def->constraints = ast_list_add(d->arena, def->constraints, clause);
}

/* Fails if two definitions of a column have different types. This is checked early, before a check
 * or a default is bound against the wrong type. */
static int check_types(struct ddl *d, const struct ast_column_def *a,
                       const struct ast_column_def *b, struct err *err)
{
    uint32_t types[2];
    int32_t typmods[2];
    if (d->view->pg_version >= PG_18 && a->storage && b->storage &&
        strcmp(a->storage, b->storage) != 0)
        return err_set(err, ERR_DATATYPE_MISMATCH, "column \"%s\" has a storage parameter conflict",
                       a->name);
    if (ddl_find_clause(a, AST_CONSTR_NOT_NULL) && ddl_find_clause(b, AST_CONSTR_NOT_NULL) &&
        ddl_find_clause(b, AST_CONSTR_NOT_NULL)->no_inherit)
        return err_set(err, ERR_DATATYPE_MISMATCH,
                       "cannot define not-null constraint with NO INHERIT on column \"%s\"",
                       a->name);
    if (ddl_is_serial(b->type))
        return 0;
    if (bind_declared_type(&d->po, a->type, d->arena, &types[0], &typmods[0], err) ||
        bind_declared_type(&d->po, b->type, d->arena, &types[1], &typmods[1], err))
        return err->code;
    if (types[0] == types[1] && typmods[0] == typmods[1])
        return 0;
    err_set(err, ERR_DATATYPE_MISMATCH, "column \"%s\" has a type conflict", a->name);
    return err_detail(err, "%s versus %s", ast_print(d->arena, &a->type->node),
                      ast_print(d->arena, &b->type->node));
}

static int merge_inherited(struct merging *m, struct ast_column_def *def,
                           const struct ast_column_def *more, struct err *err)
{
    struct arena *arena = m->d->arena;
    struct ast_constraint *had = ddl_find_clause(def, AST_CONSTR_DEFAULT);
    struct ast_constraint *other = ddl_find_clause(more, AST_CONSTR_DEFAULT);
    session_notice(m->d->s, "NOTICE", ERR_OK,
                   "merging multiple inherited definitions of column \"%s\"", def->name);
    if (check_types(m->d, def, more, err))
        return err->code;
    if (!ddl_find_clause(def, AST_CONSTR_GENERATED) != !ddl_find_clause(more, AST_CONSTR_GENERATED))
        return err_set(err, ERR_DATATYPE_MISMATCH,
                       "inherited column \"%s\" has a generation conflict", def->name);
    if (ddl_find_clause(def, AST_CONSTR_GENERATED)) {
        had = ddl_find_clause(def, AST_CONSTR_GENERATED);
        other = ddl_find_clause(more, AST_CONSTR_GENERATED);
    }
    /* As in released versions, DEFAULT NULL yields to the default of another parent. */
    const char *first = had ? ast_print(arena, had->expr) : "NULL";
    const char *second = other ? ast_print(arena, other->expr) : "NULL";
    if (had && other && strcmp(first, "NULL") == 0)
        had->expr = other->expr;
    else if (had && strcmp(second, "NULL") != 0 && strcmp(first, second) != 0)
        m->conflicting = ast_list_add(arena, m->conflicting, ast_new_string(arena, def->name));
    take_clause(m->d, def, other);
    take_clause(m->d, def, ddl_find_clause(more, AST_CONSTR_NOT_NULL));
    return 0;
}

static int add_parent(struct merging *m, struct ast_range_var *name, const struct ast_list *own,
                      struct err *err)
{
    struct ddl *d = m->d;
    struct ast_list *elements;
    if (ddl_like_all(d, name, false, &elements, err))
        return err->code;
    for (uint32_t i = 0; i < ast_count(elements); i++) {
        struct ast_node *e = elements->items[i];
        if (ast_is(column_def, e)) {
            struct ast_column_def *def = find_column(m->columns, ast_to(column_def, e)->name);
            if (!def)
                m->columns = ast_list_add(d->arena, m->columns, e);
            else if (merge_inherited(m, def, ast_to(column_def, e), err))
                return err->code;
            continue;
        }
        struct ast_constraint *check = ast_to(constraint, e);
        check->not_valid = false;
        for (uint32_t k = 0; !check->no_inherit && k < ast_count(m->rest); k++) {
            struct ast_constraint *earlier = ast_to(constraint, m->rest->items[k]);
            if (strcmp(earlier->name, check->name) == 0)
                earlier->not_enforced &= check->not_enforced;
        }
        if (check->no_inherit || has_check(m->rest, check->name))
            continue;
        if (has_check(own, check->name))
            session_notice(d->s, "NOTICE", ERR_OK,
                           "merging constraint \"%s\" with inherited definition", check->name);
        else
            m->rest = ast_list_add(d->arena, m->rest, e);
    }
    return 0;
}

/* Merges the statement's definition `own` into the inherited column `def`. It replaces the
 * inherited definition, but keeps the generation expression, NOT NULL and default that it does not
 * specify itself. */
static int merge_own(struct merging *m, struct ast_column_def *def,
                     const struct ast_column_def *own, struct err *err)
{
    struct ast_column_def above = *def;
    struct ast_constraint *generated = ddl_find_clause(&above, AST_CONSTR_GENERATED);
    bool said = ddl_find_clause(own, AST_CONSTR_GENERATED) ||
                ddl_find_clause(own, AST_CONSTR_DEFAULT) ||
                ddl_find_clause(own, AST_CONSTR_IDENTITY);
    session_notice(m->d->s, "NOTICE", ERR_OK, "merging column \"%s\" with inherited definition",
                   def->name);
    if (check_types(m->d, def, own, err))
        return err->code;
    if ((generated || m->d->view->pg_version >= PG_18) && ddl_virtual_check_override(def, own, err))
        return err->code;
    *def = *own;
    def->storage = own->storage ? own->storage : above.storage;
    def->compression = own->compression ? own->compression : above.compression;
    def->constraints = NULL;
    for (uint32_t i = 0; i < ast_count(own->constraints); i++)
        if (ast_to(constraint, own->constraints->items[i])->kind != AST_CONSTR_NULL)
            def->constraints =
                ast_list_add(m->d->arena, def->constraints, own->constraints->items[i]);
    take_clause(m->d, def, generated);
    take_clause(m->d, def, ddl_find_clause(&above, AST_CONSTR_NOT_NULL));
    if (!said && !ddl_is_serial(own->type))
        take_clause(m->d, def, ddl_find_clause(&above, AST_CONSTR_DEFAULT));
    return 0;
}

static int add_own(struct merging *m, const struct ast_list *own, struct err *err)
{
    struct arena *arena = m->d->arena;
    for (uint32_t i = 0; i < ast_count(own); i++) {
        struct ast_node *e = own->items[i];
        if (!ast_is(column_def, e)) {
            m->rest = ast_list_add(arena, m->rest, e);
            continue;
        }
        const char *name = ast_to(column_def, e)->name;
        struct ast_column_def *def = has_name(m->own, name) ? NULL : find_column(m->columns, name);
        m->own = ast_list_add(arena, m->own, ast_new_string(arena, name));
        if (!def)
            m->columns = ast_list_add(arena, m->columns, e);
        else if (merge_own(m, def, ast_to(column_def, e), err))
            return err->code;
    }
    for (uint32_t i = 0; i < ast_count(m->conflicting); i++) {
        const struct ast_column_def *def = find_column(own, ast_string_at(m->conflicting, i));
        const char *name = ast_string_at(m->conflicting, i);
        bool is_generated = ddl_find_clause(find_column(m->columns, name), AST_CONSTR_GENERATED);
        if (def && ddl_find_clause(def, is_generated ? AST_CONSTR_GENERATED : AST_CONSTR_DEFAULT))
            continue;
        err_set(err, ERR_INVALID_COLUMN_DEFINITION, "column \"%s\" inherits conflicting %s", name,
                is_generated ? "generation expressions" : "default values");
        return err_hint(err, "To resolve the conflict, specify a %s explicitly.",
                        is_generated ? "generation expression" : "default");
    }
    return 0;
}

static int mark_inherited(struct ddl *d, const struct cat_object *table, const struct ast_list *own,
                          struct err *err)
{
    struct cat_object *copy = cat_object_copy(table);
    struct cat_relation *r = copy->relation;
    for (uint32_t i = 0; i < r->n_columns; i++)
        r->columns[i].inherited = !find_column(own, r->columns[i].name);
    for (uint32_t i = 0; i < r->n_constraints; i++)
        r->constraints[i].inherited = inherit_count_constraint(d->view, copy, &r->constraints[i]) &&
                                      !has_check(own, r->constraints[i].name);
    return ddl_put(d, table, copy, err);
}

int ddl_inherit_create(struct ddl *d, ddl_command *command, const struct ast_create_stmt *stmt,
                       struct err *err)
{
    struct ast_create_stmt plain = *stmt;
    struct merging m = {.d = d};
    struct ast_list *own;
    uint32_t ns, n = ast_count(stmt->inherits), *parents = arena_array(d->arena, uint32_t, n);
    plain.inherits = NULL;
    if (stmt->partition_by)
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                       "cannot create partitioned table as inheritance child");
    if (ddl_namespace_for(d, stmt->relation, &ns, err))
        return err->code;
    /* Let the ordinary CREATE TABLE report that the name is taken. */
    if (ddl_name_taken(d, ns, stmt->relation->name))
        return command(d, &plain.node, err);
    if (ddl_like_spell_out(d, stmt->elements, &own, err))
        return err->code;
    for (uint32_t i = 0; i < n; i++) {
        struct ast_range_var *name = ast_to(range_var, stmt->inherits->items[i]);
        const struct cat_object *parent;
        if (ddl_find(d, name, "rf", KV_SHARE_UPDATE_EXCLUSIVE, false, &parent, err) ||
            add_parent(&m, name, own, err))
            return err->code;
        parents[i] = parent->oid;
    }
    if (add_own(&m, own, err))
        return err->code;
    plain.elements = m.columns;
    for (uint32_t i = 0; i < ast_count(m.rest); i++)
        plain.elements = ast_list_add(d->arena, plain.elements, m.rest->items[i]);
    if (command(d, &plain.node, err))
        return err->code;
    const struct cat_object *table =
        catalog_view_named(d->view, CLASS_RELATION, ns, stmt->relation->name);
    if (bug_if(!table, err))
        return err->code;
    for (uint32_t i = 0; i < n; i++)
        if (ddl_inherit_link(d, parents[i], table->oid, true, err))
            return err->code;
    return mark_inherited(d, catalog_view_object(d->view, table->oid), own, err);
}
