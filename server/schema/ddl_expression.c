/* ddl_expression.c: changes or removes the expression of a generated column. */
#include "server/schema/ddl_expression.h"

#include "planner/catalog/publication/publication.h"
#include "server/query/constraint/foreign.h"
#include "server/schema/ddl_retype.h"
#include "server/schema/type/ddl_type.h"
#include "types/stored/stored_text.h"

static int validate_whole_row_checks(struct ddl *d, uint32_t table_oid, struct err *err)
{
    const struct cat_object *table = catalog_view_object(d->view, table_oid);
    for (uint32_t i = 0; i < table->relation->n_constraints; i++) {
        const struct cat_constraint *c = &table->relation->constraints[i];
        if (c->validated && stored_text_has(c->check_expr, STORED_ROW, 0, 0) &&
            ddl_validate_check(d, table, c, err))
            return err->code;
    }
    return 0;
}

int ddl_expression_validate(struct ddl *d, uint32_t table_oid, int32_t attnum, struct err *err)
{
    const struct cat_object *table = catalog_view_object(d->view, table_oid);
    const struct cat_column *c = cat_column_at(table->relation, attnum);
    if (c->not_null && ddl_validate_not_null(d, table, c, err))
        return err->code;
    return ddl_check_retyped(d, table_oid, attnum, err);
}

static struct cat_object *copy_without_expression(const struct cat_object *old,
                                                  const struct cat_column *c)
{
    struct cat_object *copy = cat_object_copy(old);
    copy->relation->columns[c - old->relation->columns].generated_expr = NULL;
    return copy;
}

static int set_expression(struct ddl *d, const struct cat_object *old, const struct cat_column *c,
                          const struct ast_node *expression, struct err *err)
{
    struct ast_constraint *clause = ast_new(d->arena, constraint);
    struct ddl_value value = {.attnum = c->attnum, .retyped = true};
    uint32_t oid = old->oid;
    if (c->is_virtual &&
        publication_next_for(d->view, CLASS_PUBLICATION_TABLE, oid, &(uint64_t){0})) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                "ALTER TABLE / SET EXPRESSION is not supported for virtual generated columns in "
                "tables that are part of a publication");
        return err_detail(err, "Column \"%s\" of relation \"%s\" is a virtual generated column.",
                          c->name, old->name);
    }
    clause->kind = AST_CONSTR_GENERATED;
    clause->keys = ast_name_list(d->arena, NULL, c->name);
    clause->expr = ast_copy(d->arena, expression);
    clause->is_virtual = c->is_virtual;
    struct cat_object *copy = copy_without_expression(old, c);
    if (ddl_add_constraint(d, copy, clause, err) ||
        (c->is_virtual ? ddl_oblige_writers(d, old, copy, err)
                       : ddl_lock_other_ends(d, old, c->attnum, err) ||
                             foreign_check_rewrite(d->task, d->s, old, c->attnum, err))) {
        cat_object_unref(copy);
        return err->code;
    }
    if (c->is_virtual
            ? ddl_put(d, old, copy, err) || ddl_expression_validate(d, oid, value.attnum, err)
            : ddl_rewrite(d, old, copy, &value, 1, err))
        return err->code;
    return validate_whole_row_checks(d, oid, err);
}

static int drop_expression(struct ddl *d, const struct cat_object *old, const struct cat_column *c,
                           struct err *err)
{
    if (c->is_virtual) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                "ALTER TABLE / DROP EXPRESSION is not supported for virtual generated columns");
        return err_detail(err, "Column \"%s\" of relation \"%s\" is a virtual generated column.",
                          c->name, old->name);
    }
    /* A writer with an older plan would overwrite the values that have been assigned since. */
    struct cat_object *copy = copy_without_expression(old, c);
    return ddl_put_unless(ddl_oblige_writers(d, old, copy, err), d, old, copy, err);
}

int ddl_expression_alter(struct ddl *d, const struct cat_object *old,
                         const struct ast_alter_table_cmd *cmd, struct err *err)
{
    const struct cat_column *c;
    if (cat_column_require(old, cmd->name, &c, err))
        return err->code;
    if (c->generated_expr)
        return cmd->expr ? set_expression(d, old, c, cmd->expr, err)
                         : drop_expression(d, old, c, err);
    const char *problem = arena_printf(
        d->arena, "column \"%s\" of relation \"%s\" is not a %sgenerated column", c->name,
        old->name, cmd->expr || d->view->pg_version >= PG_18 ? "" : "stored ");
    if (!cmd->missing_ok)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "%s", problem);
    session_notice(d->s, "NOTICE", ERR_OK, "%s, skipping", problem);
    return 0;
}
