/* ddl_composite.c: CREATE TYPE ... AS (...), and ALTER TYPE on its attributes. A composite type is
 * stored as a relation without rows. */
#include "server/schema/type/ddl_type.h"

static int add_attribute(struct ddl *d, struct cat_object *obj, const struct ast_column_def *def,
                         struct err *err)
{
    struct ast_list *later = NULL;
    uint32_t declared;
    int32_t typmod;
    /* Resolve the type first in order to reject serial, which ddl_add_column would accept. */
    int rc = bind_declared_type(&d->po, def->type, d->arena, &declared, &typmod, err);
    return rc ? rc : ddl_add_column(d, obj, def, &later, err);
}

int ddl_create_composite(struct ddl *d, const struct ast_composite_type_stmt *stmt, struct err *err)
{
    const char *name = ast_string_at(stmt->name, ast_count(stmt->name) - 1);
    uint32_t namespace_oid, oid;
    int rc = ddl_place_type(d, stmt->name, &namespace_oid, &oid, err);
    if (rc)
        return rc;
    struct cat_object *obj = ddl_new_relation(d, 'c', oid, namespace_oid, name);
    for (uint32_t i = 0; i < ast_count(stmt->columns) && !rc; i++)
        rc = add_attribute(d, obj, ast_to(column_def, stmt->columns->items[i]), err);
    return ddl_put_unless(rc, d, NULL, obj, err);
}

static struct cat_column *column_of(struct cat_object *obj, int32_t attnum)
{
    return (struct cat_column *)cat_column_at(obj->relation, attnum);
}

int ddl_drop_attribute(struct ddl *d, const struct cat_object *composite, int32_t attnum,
                       struct err *err)
{
    struct cat_object *copy = cat_object_copy(composite);
    struct cat_column *c = column_of(copy, attnum);
    c->dropped = true;
    c->name = arena_printf(copy->arena, "........pg.dropped.%d........", attnum);
    return ddl_put(d, composite, copy, err);
}

static int retype_attribute(struct ddl *d, struct cat_column *c, const struct ast_column_def *def,
                            struct err *err)
{
    uint32_t declared;
    int32_t typmod;
    int rc = bind_declared_type(&d->po, def->type, d->arena, &declared, &typmod, err);
    if (rc)
        return rc;
    catalog_type_declare(d->view, declared, typmod, c);
    rc = ddl_check_type(d, c->name, c->type_oid, err);
    if (!rc && ast_count(def->collation))
        rc = ddl_collation(d, def->collation, c->type_oid, &c->collation, err);
    return rc;
}

static int run_command(struct ddl *d, const struct cat_object *old,
                       const struct ast_alter_table_cmd *cmd, struct err *err)
{
    const struct cat_column *c = NULL;
    if (cmd->kind == AST_AT_DROP_COLUMN && cmd->missing_ok &&
        !cat_column_named(old->relation, cmd->name)) {
        session_notice(d->s, "NOTICE", ERR_OK,
                       "column \"%s\" of relation \"%s\" does not exist, skipping", cmd->name,
                       old->name);
        return 0;
    }
    if (cmd->kind != AST_AT_ADD_COLUMN && cat_column_require(old, cmd->name, &c, err))
        return err->code;
    if (c && cmd->kind == AST_AT_DROP_COLUMN)
        return ddl_drop_attribute(d, old, c->attnum, err);
    struct cat_object *copy = cat_object_copy(old);
    const struct ast_column_def *def = ast_to(column_def, cmd->def);
    int rc = c ? retype_attribute(d, column_of(copy, c->attnum), def, err)
               : add_attribute(d, copy, def, err);
    return ddl_put_unless(rc, d, old, copy, err);
}

int ddl_alter_composite(struct ddl *d, const struct ast_alter_table_stmt *stmt, struct err *err)
{
    const struct cat_object *obj;
    int rc = ddl_find(d, stmt->relation, "c", KV_ACCESS_EXCLUSIVE, false, &obj, err);
    for (uint32_t i = 0; i < ast_count(stmt->cmds) && !rc; i++)
        rc = run_command(d, catalog_view_object(d->view, obj->oid),
                         ast_to(alter_table_cmd, stmt->cmds->items[i]), err);
    return rc;
}
