/* ddl_column_group.c: creates and drops extended statistics objects. */
#include "server/sql/ddl/table/ddl_column_group.h"

#include <string.h>

#include "planner/catalog/deparse/extended_statistics.h"

const struct ddl_class ddl_class_column_group = {0};

static int add_column(const struct cat_object *table, const struct ast_node *node,
                      struct column_group *group, struct err *err)
{
    const struct ast_list *fields =
        ast_is(column_ref, node) ? ast_to(column_ref, node)->fields : NULL;
    if (ast_count(fields) != 1 || !ast_is(string, fields->items[0]))
        return session_unsupported(err, "CREATE STATISTICS on an expression");
    const struct cat_column *c = cat_column_named(table->relation, ast_string_at(fields, 0));
    if (!c)
        return err_set(err, ERR_UNDEFINED_COLUMN, "column \"%s\" does not exist",
                       ast_string_at(fields, 0));
    if (!type_info(c->type_oid) || !(type_info(c->type_oid)->flags & TYPE_ORDERED))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "column \"%s\" cannot be used in statistics because its type has no default "
                       "btree operator class",
                       c->name);
    if (!column_group_add(group, c->attnum))
        return err_set(err, ERR_DUPLICATE_COLUMN, "duplicate column name in statistics definition");
    return 0;
}

static int read_kinds(const struct ast_list *names, struct column_group *group, struct err *err)
{
    bool named[COLUMN_GROUP_KINDS] = {0};
    for (uint32_t i = 0; i < ast_count(names); i++) {
        uint32_t k = 0;
        while (k < COLUMN_GROUP_KINDS &&
               strcmp(column_group_kinds[k].name, ast_string_at(names, i)) != 0)
            k++;
        if (k == COLUMN_GROUP_KINDS)
            return err_set(err, ERR_SYNTAX_ERROR, "unrecognized statistics kind \"%s\"",
                           ast_string_at(names, i));
        named[k] = true;
    }
    for (uint32_t k = 0, n = 0; k < COLUMN_GROUP_KINDS; k++)
        if (named[k] || !ast_count(names))
            group->kinds[n++] = column_group_kinds[k].letter;
    return 0;
}

static int read_group(const struct ast_create_stats_stmt *stmt, const struct cat_object *table,
                      struct column_group *group, struct err *err)
{
    if (ast_count(stmt->columns) > COLUMN_GROUP_MAX)
        return err_set(err, ERR_TOO_MANY_COLUMNS, "cannot have more than %d columns in statistics",
                       COLUMN_GROUP_MAX);
    for (uint32_t i = 0; i < ast_count(stmt->columns); i++)
        if (add_column(table, stmt->columns->items[i], group, err))
            return err->code;
    return group->n < 2 ? err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                                  "extended statistics require at least 2 columns")
                        : read_kinds(stmt->kinds, group, err);
}

int ddl_create_column_group(struct ddl *d, const struct ast_create_stats_stmt *stmt,
                            struct err *err)
{
    uint32_t oid, namespace_oid, n = ast_count(stmt->name);
    const char *name = ast_string_at(stmt->name, n - 1);
    const struct cat_object *table;
    struct column_group group = {0};
    if (ddl_namespace(d, n > 1 ? ast_string_at(stmt->name, n - 2) : NULL, &namespace_oid, err) ||
        ddl_find(d, stmt->relation, "rm", KV_SHARE_UPDATE_EXCLUSIVE, false, &table, err))
        return err->code;
    if (stmt->if_not_exists &&
        catalog_view_named(d->view, CLASS_COLUMN_GROUP, namespace_oid, name)) {
        session_notice(d->s, "NOTICE", ERR_DUPLICATE_OBJECT,
                       "statistics object \"%s\" already exists, skipping", name);
        return 0;
    }
    if (ddl_check_name_free(d, CLASS_COLUMN_GROUP, namespace_oid, name, err) ||
        read_group(stmt, table, &group, err) || ddl_oid(d, &oid, err))
        return err->code;
    struct cat_object *obj = cat_object_create(CLASS_COLUMN_GROUP, oid, d->view->db_oid, name);
    obj->namespace_oid = namespace_oid;
    obj->parent_oid = table->oid;
    obj->owner = d->s->role_oid;
    column_group_put(obj, &group);
    return ddl_put(d, NULL, obj, err);
}

int ddl_drop_groups_of_column(struct ddl *d, uint32_t table_oid, int32_t attnum, struct err *err)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_view_next_dependant(d->view, table_oid, &at));) {
        if (obj->class_oid != CLASS_COLUMN_GROUP)
            continue;
        struct column_group group = column_group_of(obj);
        for (uint32_t i = 0; i < group.n; i++)
            if (group.attnums[i] == attnum && ddl_put(d, obj, NULL, err))
                return err->code;
    }
    return 0;
}
