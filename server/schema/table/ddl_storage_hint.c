/* ddl_storage_hint.c: records the options that tune PostgreSQL's storage. */
#include "server/schema/table/ddl_storage_hint.h"

#include <string.h>

#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/publication/publication.h"
#include "types/type/type.h"

enum { STATISTICS_TARGET_MAX = 10000 };

const char *ddl_storage_hint_name(char storage)
{
    return storage == 'p'   ? "plain"
           : storage == 'e' ? "external"
           : storage == 'm' ? "main"
                            : "extended";
}

int ddl_storage_hint_set(struct ddl *d, struct cat_column *c, const char *storage,
                         const char *compression, struct err *err)
{
    char usual = type_info(c->type_oid)->storage;
    if (storage)
        c->storage = 0;
    for (const char *code = "pemx"; storage && *code; code++)
        if (*code != usual && strcasecmp(storage, ddl_storage_hint_name(*code)) == 0)
            c->storage = *code;
    if (compression)
        c->compression = *(strcmp(compression, "default") == 0 ? "" : compression);
    if (usual != 'p')
        return 0;
    if ((c->storage || c->compression) && d->view->pg_version >= PG_18)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "column data type %s %s",
                       type_name(c->type_oid, d->arena),
                       c->storage ? "can only have storage PLAIN" : "does not support compression");
    c->storage = c->compression = 0;
    return 0;
}

int ddl_storage_hint_alter_column(struct ddl *d, const struct cat_object *table,
                                  const struct ast_alter_table_cmd *cmd, struct err *err)
{
    const struct cat_column *c;
    if (!cmd->name)
        return d->view->pg_version < PG_18 ? 0
                                           : err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                                                     "cannot refer to non-index column by number");
    if (cat_column_require(table, cmd->name, &c, err))
        return err->code;
    if (cmd->options || table->relation->kind != 'r')
        return 0;
    struct cat_object *copy = cat_object_copy(table);
    struct cat_column *own = &copy->relation->columns[c - table->relation->columns];
    if (cmd->kind == AST_AT_SET_STATISTICS)
        own->statistics_target =
            1 + (int32_t)(cmd->value < STATISTICS_TARGET_MAX ? cmd->value : STATISTICS_TARGET_MAX);
    int rc = ddl_storage_hint_set(d, own, cmd->kind == AST_AT_SET_STORAGE ? cmd->name2 : NULL,
                                  cmd->kind == AST_AT_SET_COMPRESSION ? cmd->name2 : NULL, err);
    return ddl_put_unless(rc, d, table, copy, err);
}

/* In PostgreSQL, a logged table cannot reference an unlogged one. */
static int check_references(struct ddl *d, const struct cat_object *table, bool is_logged,
                            struct err *err)
{
    const struct cat_relation *r = table->relation;
    for (uint32_t i = 0; i < (is_logged ? r->n_constraints : r->n_referenced_by); i++) {
        const struct cat_object *other = catalog_view_object(
            d->view, is_logged ? r->constraints[i].ref_table : r->referenced_by[i]);
        if (other && other->oid != table->oid && other->relation->unlogged == is_logged)
            return err_set(err, ERR_INVALID_TABLE_DEFINITION,
                           "could not change table \"%s\" to %slogged because it references "
                           "%slogged table \"%s\"",
                           table->name, is_logged ? "" : "un", is_logged ? "un" : "", other->name);
    }
    return 0;
}

int ddl_storage_hint_set_logged(struct ddl *d, const struct cat_object *table, bool is_logged,
                                struct err *err)
{
    bool is_strict = d->view->pg_version >= PG_18;
    if (is_partitioned(table) || table->relation->view_query)
        return !is_strict
                   ? 0
                   : err_set(err, ERR_WRONG_OBJECT_TYPE,
                             "ALTER action SET %sLOGGED cannot be performed on relation \"%s\"",
                             is_logged ? "" : "UN", table->name);
    if (temp_is_schema(d->view, table->namespace_oid))
        return !is_strict
                   ? 0
                   : err_set(err, ERR_INVALID_TABLE_DEFINITION,
                             "cannot change logged status of table \"%s\" because it is temporary",
                             table->name);
    if (table->relation->unlogged != is_logged)
        return 0;
    if (publication_next_for(d->view, CLASS_PUBLICATION_TABLE, table->oid, &(uint64_t){0})) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "cannot change table \"%s\" to unlogged because it is part of a publication",
                table->name);
        return err_detail(err, "Unlogged relations cannot be replicated.");
    }
    if (is_strict && check_references(d, table, is_logged, err))
        return err->code;
    uint64_t at = 0;
    for (const struct cat_object *obj = table; obj;) {
        struct cat_object *copy = cat_object_copy(obj);
        copy->relation->unlogged = !is_logged;
        if (ddl_put(d, obj, copy, err) || ddl_next_owned(d, table->oid, 0, &at, &obj, err))
            return err->code;
    }
    return 0;
}
