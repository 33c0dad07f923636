/* ddl_not_null.c: declares and changes the NOT NULL constraints of one table. */
#include "server/schema/table/ddl_not_null.h"

#include <string.h>

#include "planner/catalog/deparse/inherit.h"
#include "planner/catalog/deparse/partition_identity.h"
#include "planner/catalog/index_kind.h"
#include "server/schema/index/ddl_index.h"

int ddl_not_null_check_name(const struct catalog_view *view, const struct cat_object *table,
                            const char *name, struct err *err)
{
    bool is_taken = view ? not_null_visible(view, table, name) : not_null_named(table, name);
    if (!is_taken && !cat_constraint_named(table, name))
        return 0;
    return err_set(err, ERR_DUPLICATE_OBJECT,
                   "constraint \"%s\" for relation \"%s\" already exists", name, table->name);
}

static int add_hint(bool is_about_inheritance, struct err *err)
{
    if (is_about_inheritance)
        return err_hint(err, "You might need to make the existing constraint inheritable using "
                             "ALTER TABLE ... ALTER CONSTRAINT ... INHERIT.");
    return err_hint(err,
                    "You might need to validate it using ALTER TABLE ... VALIDATE CONSTRAINT.");
}

/* ---- new columns ---- */

static int refuse_declarations(const struct cat_column *c, struct err *err)
{
    return err_set(err, ERR_SYNTAX_ERROR,
                   "conflicting NO INHERIT declaration for not-null constraint on column \"%s\"",
                   c->name);
}

int ddl_not_null_declare(struct ddl *d, struct cat_object *table, struct cat_column *c,
                         const struct ast_constraint *clause, struct err *err)
{
    struct cat_not_null *own = &c->null_constraint;
    const char *name = clause->kind == AST_CONSTR_NOT_NULL ? clause->name : NULL;
    if (c->not_null && clause->is_inherited)
        return 0;
    if (own->inherited) /* A local declaration replaces the inherited one. */
        *own = (struct cat_not_null){0};
    else if (c->not_null && own->no_inherit != clause->no_inherit)
        return refuse_declarations(c, err);
    own->is_explicit |= clause->keys || clause->no_inherit;
    if (name && !clause->is_inherited && (own->is_explicit || d->view->pg_version >= PG_18)) {
        if (own->name && strcmp(own->name, name) != 0)
            return err_set(err, ERR_SYNTAX_ERROR,
                           "conflicting not-null constraint names \"%s\" and \"%s\"", own->name,
                           name);
        if (!own->name && ddl_not_null_check_name(NULL, table, name, err))
            return err->code;
    }
    if (name && !own->name)
        own->name = arena_strdup(table->arena, name);
    own->no_inherit = clause->no_inherit;
    own->inherited = clause->is_inherited;
    c->not_null = true;
    return 0;
}

int ddl_not_null_check_for_key(const struct cat_object *table, const struct cat_column *c,
                               struct err *err)
{
    const struct cat_not_null *own = &c->null_constraint;
    if (!own->no_inherit && !own->not_valid)
        return 0;
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "cannot create primary key on column \"%s\"",
            c->name);
    err_detail(err,
               "The constraint \"%s\" on column \"%s\" of table \"%s\", marked %s, is incompatible "
               "with a primary key.",
               own->name, c->name, table->name, own->no_inherit ? "NO INHERIT" : "NOT VALID");
    return add_hint(own->no_inherit, err);
}

int ddl_not_null_imply(struct cat_object *table, struct cat_column *c,
                       const struct ast_constraint *key, struct err *err)
{
    bool is_new = !table->relation->schema;
    if (is_new && c->null_constraint.no_inherit)
        return refuse_declarations(c, err);
    if (is_new && c->null_constraint.inherited && !key->is_inherited)
        c->null_constraint = (struct cat_not_null){0};
    c->not_null = true;
    return ddl_not_null_check_for_key(table, c, err);
}

/* ---- existing columns ---- */

int ddl_not_null_check_merge(const struct cat_object *table, const struct cat_column *c,
                             struct cat_not_null wanted, struct err *err)
{
    const struct cat_not_null *own = &c->null_constraint;
    bool differs = own->no_inherit != wanted.no_inherit;
    if (!differs && (wanted.not_valid || !own->not_valid))
        return 0;
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "%s constraint \"%s\" on relation \"%s\"",
            differs ? "cannot change NO INHERIT status of NOT NULL" : "incompatible NOT VALID",
            own->name, table->name);
    return add_hint(differs, err);
}

int ddl_not_null_put(struct ddl *d, const struct cat_object *table, const struct cat_column *c,
                     struct cat_not_null wanted, struct err *err)
{
    if (!wanted.not_valid && !c->not_null && ddl_validate_not_null(d, table, c, err))
        return err->code;
    struct cat_object *copy = cat_object_copy(table);
    struct cat_column *own = &copy->relation->columns[c - table->relation->columns];
    wanted.name = wanted.name ? arena_strdup(copy->arena, wanted.name) : NULL;
    wanted.comment = wanted.comment ? arena_strdup(copy->arena, wanted.comment) : NULL;
    own->not_null = !wanted.not_valid;
    own->null_constraint = wanted;
    int rc = not_null_is_enforced(c) ? 0 : ddl_oblige_writers(d, table, copy, err);
    return ddl_put_unless(rc, d, table, copy, err);
}

static bool is_required_by_parent(const struct ddl *d, const struct cat_object *table,
                                  const struct cat_column *c)
{
    return (d->view->pg_version >= PG_18 || c->null_constraint.is_explicit) &&
           not_null_count_parents(d->view, table, c);
}

int ddl_not_null_drop(struct ddl *d, const struct cat_object *table, const struct cat_column *c,
                      struct err *err)
{
    const struct cat_relation *r = table->relation;
    const struct cat_constraint *key = ddl_primary_key(r);
    bool is_identity = partition_identity_source(d->view, table, c)->identity;
    if (!is_identity && is_required_by_parent(d, table, c))
        return err_set(err, ERR_INVALID_TABLE_DEFINITION,
                       "cannot drop inherited constraint \"%s\" of relation \"%s\"",
                       c->null_constraint.name, table->name);
    for (uint32_t i = 0; key && i < key->n_columns; i++)
        if (key->columns[i] == c->attnum)
            return err_set(err, ERR_INVALID_TABLE_DEFINITION, "column \"%s\" is in a primary key",
                           c->name);
    for (uint32_t i = 0; i < r->n_indexes; i++)
        if (r->indexes[i].identifies && index_uses(&r->indexes[i], c->attnum))
            return err_set(err, ERR_INVALID_TABLE_DEFINITION,
                           "column \"%s\" is in index used as replica identity", c->name);
    if (is_identity)
        return err_set(err, ERR_SYNTAX_ERROR,
                       "column \"%s\" of relation \"%s\" is an identity column", c->name,
                       table->name);
    struct cat_object *copy = cat_object_copy(table);
    struct cat_column *own = &copy->relation->columns[c - r->columns];
    own->not_null = false;
    own->null_constraint = (struct cat_not_null){0};
    return ddl_put(d, table, copy, err);
}

int ddl_not_null_rename(struct ddl *d, const struct cat_object *table, const struct cat_column *c,
                        const char *name, struct err *err)
{
    struct cat_not_null renamed = c->null_constraint;
    renamed.name = name;
    renamed.is_explicit = true;
    return ddl_not_null_check_name(NULL, table, name, err)
               ? err->code
               : ddl_not_null_put(d, table, c, renamed, err);
}

static int add_new(struct ddl *d, const struct cat_object *table, const struct cat_column *c,
                   struct cat_not_null wanted, struct err *err)
{
    if (wanted.name && ddl_not_null_check_name(NULL, table, wanted.name, err))
        return err->code;
    if (wanted.is_explicit && !wanted.no_inherit && d->alters_only &&
        inherit_has_children(d->view, table))
        return err_set(err, ERR_INVALID_TABLE_DEFINITION,
                       "constraint must be added to child tables too");
    return ddl_not_null_put(d, table, c, wanted, err);
}

static int add_constraint(struct ddl *d, const struct cat_object *table,
                          const struct ast_constraint *clause, struct err *err)
{
    const struct cat_column *c;
    struct cat_not_null wanted = {.name = clause->name,
                                  .not_valid = clause->not_valid,
                                  .no_inherit = clause->no_inherit,
                                  .is_explicit = true};
    if (cat_column_require(table, ast_string_at(clause->keys, 0), &c, err))
        return err->code;
    if (!not_null_is_enforced(c))
        return add_new(d, table, c, wanted, err);
    if (ddl_not_null_check_merge(table, c, wanted, err))
        return err->code;
    wanted = c->null_constraint;
    if (clause->name && strcmp(clause->name, wanted.name) != 0) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "cannot create not-null constraint \"%s\" on column \"%s\" of table \"%s\"",
                clause->name, c->name, table->name);
        return err_detail(err, "A not-null constraint named \"%s\" already exists for this column.",
                          wanted.name);
    }
    wanted.inherited = false;
    wanted.is_explicit = true;
    return ddl_not_null_put(d, table, c, wanted, err);
}

static int validate(struct ddl *d, const struct cat_object *table, const struct cat_column *c,
                    struct cat_not_null wanted, struct err *err)
{
    uint64_t at = 0;
    if (wanted.not_valid && !wanted.no_inherit && d->alters_only &&
        inherit_next(d->view, table, &at))
        return err_set(err, ERR_INVALID_TABLE_DEFINITION,
                       "constraint must be validated on child tables too");
    wanted.not_valid = false;
    return ddl_not_null_put(d, table, c, wanted, err);
}

static int set_not_null(struct ddl *d, const struct cat_object *table, const struct cat_column *c,
                        struct err *err)
{
    struct cat_not_null wanted = c->null_constraint;
    if (wanted.no_inherit && !d->alters_only)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "cannot change NO INHERIT status of NOT NULL constraint \"%s\" on relation "
                       "\"%s\"",
                       wanted.name, table->name);
    if (c->not_null && !wanted.inherited)
        return 0;
    if (!not_null_is_enforced(c) && d->alters_only && d->view->pg_version >= PG_18)
        wanted.no_inherit = wanted.is_explicit = inherit_has_children(d->view, table);
    wanted.inherited = false;
    return validate(d, table, c, wanted, err);
}

static int set_inheritance(struct ddl *d, const struct cat_object *table,
                           const struct cat_column *c, const struct ast_constraint *clause,
                           struct err *err)
{
    struct cat_not_null wanted = c->null_constraint;
    if (clause->sets_deferrability || clause->sets_enforcement)
        return err_set(err, ERR_WRONG_OBJECT_TYPE,
                       "constraint \"%s\" of relation \"%s\" is not a foreign key constraint",
                       wanted.name, table->name);
    if (clause->no_inherit && not_null_count_parents(d->view, table, c))
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "cannot alter inherited constraint \"%s\" on relation \"%s\"", wanted.name,
                       table->name);
    wanted.no_inherit = clause->no_inherit;
    wanted.is_explicit = true;
    return ddl_not_null_put(d, table, c, wanted, err);
}

bool ddl_not_null_handles(const struct ddl *d, const struct cat_object *table,
                          const struct ast_alter_table_cmd *cmd)
{
    switch (cmd->kind) {
    case AST_AT_ADD_CONSTRAINT:
        return ast_to(constraint, cmd->def)->kind == AST_CONSTR_NOT_NULL;
    case AST_AT_ALTER_CONSTRAINT:
        return not_null_named(table, cmd->name) != NULL;
    case AST_AT_DROP_CONSTRAINT:
    case AST_AT_VALIDATE_CONSTRAINT:
        return not_null_visible(d->view, table, cmd->name) != NULL;
    default:
        return cmd->kind == AST_AT_SET_NOT_NULL || cmd->kind == AST_AT_DROP_NOT_NULL;
    }
}

int ddl_not_null_alter(struct ddl *d, const struct cat_object *table,
                       const struct ast_alter_table_cmd *cmd, struct err *err)
{
    const struct cat_column *c;
    if (cmd->kind == AST_AT_ADD_CONSTRAINT)
        return add_constraint(d, table, ast_to(constraint, cmd->def), err);
    if (cmd->kind != AST_AT_SET_NOT_NULL && cmd->kind != AST_AT_DROP_NOT_NULL)
        c = not_null_named(table, cmd->name);
    else if (cat_column_require(table, cmd->name, &c, err))
        return err->code;
    switch (cmd->kind) {
    case AST_AT_SET_NOT_NULL:
        return set_not_null(d, table, c, err);
    case AST_AT_ALTER_CONSTRAINT:
        return set_inheritance(d, table, c, ast_to(constraint, cmd->def), err);
    case AST_AT_VALIDATE_CONSTRAINT:
        return validate(d, table, c, c->null_constraint, err);
    default:
        return not_null_is_enforced(c) ? ddl_not_null_drop(d, table, c, err) : 0;
    }
}
