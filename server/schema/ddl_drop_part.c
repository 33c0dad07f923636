/* ddl_drop_part.c: drops a dependent column, default, constraint or index for CASCADE, by running
 * the equivalent ALTER TABLE or DROP INDEX. */
#include "server/schema/type/ddl_type.h"

static int drop_index_named(struct ddl *d, struct ast_range_var *index, struct err *err)
{
    struct ast_drop_stmt *drop = ast_new(d->arena, drop_stmt);
    drop->kind = AST_OBJ_INDEX;
    drop->objects = ast_list_add(d->arena, NULL, index);
    drop->behavior = AST_DROP_CASCADE;
    return ddl_drop(d, drop, err);
}

static int alter_named(struct ddl *d, struct ast_range_var *table, enum cat_part part,
                       const char *name, struct err *err)
{
    struct ast_alter_table_stmt *alter = ast_new(d->arena, alter_table_stmt);
    struct ast_alter_table_cmd *cmd = ast_new(d->arena, alter_table_cmd);
    cmd->kind = part == CAT_COLUMN    ? AST_AT_DROP_COLUMN
                : part == CAT_DEFAULT ? AST_AT_DROP_DEFAULT
                                      : AST_AT_DROP_CONSTRAINT;
    cmd->name = name;
    cmd->behavior = AST_DROP_CASCADE;
    alter->kind = AST_OBJ_TABLE;
    alter->relation = table;
    alter->cmds = ast_list_add(d->arena, NULL, cmd);
    return ddl_alter_table(d, alter, err);
}

int ddl_drop_part(struct ddl *d, uint32_t oid, const struct cat_use *use, struct err *err)
{
    const struct cat_object *obj = catalog_view_object(d->view, oid);
    const char *name = obj ? ddl_part_name(d, obj, use) : NULL;
    if (!name)
        return 0;
    if (obj->type)
        return ddl_drop_domain_constraint(d, obj, use->number, err);
    if (obj->relation->kind == 'c')
        return ddl_drop_attribute(d, obj, (int32_t)use->number, err);
    name = arena_strdup(d->arena, name);
    struct ast_range_var *rv = ast_new(d->arena, range_var);
    rv->schema = catalog_view_namespace_name(d->view, obj->namespace_oid);
    rv->name = use->part == CAT_INDEX ? name : arena_strdup(d->arena, obj->name);
    return use->part == CAT_INDEX ? drop_index_named(d, rv, err)
                                  : alter_named(d, rv, use->part, name, err);
}
