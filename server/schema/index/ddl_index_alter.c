/* ddl_index_alter.c: ALTER INDEX and ALTER TABLE ... ALTER CONSTRAINT. These commands change only
 * the catalog. */
#include <string.h>

#include "planner/catalog/scoped_option.h"
#include "server/schema/common/ddl_tablespace_use.h"
#include "server/schema/index/ddl_index.h"
#include "storage/tablet/store.h"

/* The target is kept for dumps. */
static void store_target(struct ddl *d, struct cat_object *table, struct cat_index *x,
                         uint32_t column, int64_t target)
{
    enum { TARGET_MAX = 10000 };
    const char *name = arena_printf(d->arena, SCOPE_STATISTICS "%u", column);
    const char *value =
        arena_printf(d->arena, "%d", target < TARGET_MAX ? (int)target : TARGET_MAX);
    cat_option_set(&x->options, &x->n_options, name, target < 0 ? NULL : value, table->arena);
}

static int set_statistics(struct ddl *d, struct cat_object *table, struct cat_index *x,
                          const struct ast_alter_table_cmd *cmd, struct err *err)
{
    const char **names = index_column_names(table->relation, x, d->arena);
    uint32_t at = 0, n = x->n_keys + x->n_include;
    while (at < n && (cmd->name ? strcmp(names[at], cmd->name) != 0 : at + 1 != cmd->num))
        at++;
    if (cmd->value < -1)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "statistics target %d is too low",
                       (int)cmd->value);
    if (at == n && cmd->name)
        return err_set(err, ERR_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist",
                       cmd->name, x->name);
    if (at == n)
        return err_set(err, ERR_UNDEFINED_COLUMN,
                       "column number %d of relation \"%s\" does not exist", (int)cmd->num,
                       x->name);
    if (at < x->n_keys && !x->keys[at].attnum) {
        store_target(d, table, x, at + 1, cmd->value);
        return 0;
    }
    return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                   "cannot alter statistics on %s column \"%s\" of index \"%s\"",
                   at < x->n_keys ? "non-expression" : "included", names[at], x->name);
}

static int warn_about_owner(struct ddl *d, const struct cat_object *table,
                            const struct cat_index *index, const struct ast_alter_table_cmd *cmd,
                            struct err *err)
{
    uint32_t owner;
    struct err warning;
    if (ddl_role(d, ast_to(role_spec, cmd->def), &owner, err))
        return err->code;
    if (owner == table->owner)
        return 0;
    err_set(&warning, ERR_WRONG_OBJECT_TYPE, "cannot change owner of index \"%s\"", index->name);
    err_hint(&warning, "Change the ownership of the index's table, instead.");
    session_notice_err(d->s, "WARNING", &warning);
    return 0;
}

int ddl_alter_index(struct ddl *d, const struct ast_alter_table_stmt *stmt, struct err *err)
{
    const struct cat_object *table;
    uint32_t at;
    int rc = ddl_find_index(d, stmt->relation, KV_SHARE_UPDATE_EXCLUSIVE, &table, &at, err);
    if (!rc && !table && stmt->missing_ok)
        session_notice(d->s, "NOTICE", ERR_OK, "relation \"%s\" does not exist, skipping",
                       stmt->relation->name);
    if (rc || !table)
        return rc || stmt->missing_ok ? rc : ddl_refuse_index(d, stmt->relation, err);
    struct cat_object *copy = cat_object_copy(table);
    for (uint32_t i = 0; i < ast_count(stmt->cmds) && !rc; i++) {
        const struct ast_alter_table_cmd *cmd = ast_to(alter_table_cmd, stmt->cmds->items[i]);
        if (cmd->kind == AST_AT_SET_STATISTICS)
            rc = set_statistics(d, copy, &copy->relation->indexes[at], cmd, err);
        else if (cmd->kind == AST_AT_OWNER)
            rc = warn_about_owner(d, table, &table->relation->indexes[at], cmd, err);
        else if (cmd->kind == AST_AT_SET_TABLESPACE)
            rc = ddl_tablespace_check_index(d, table, cmd->name, err);
        else if (cmd->kind != AST_AT_SET_OPTIONS && cmd->kind != AST_AT_RESET_OPTIONS)
            rc = session_unsupported(err, "this form of ALTER INDEX");
        else
            rc = ddl_index_set_options(d, copy, &copy->relation->indexes[at], cmd->options,
                                       cmd->kind == AST_AT_RESET_OPTIONS, err);
    }
    return ddl_put_unless(rc, d, table, copy, err);
}
