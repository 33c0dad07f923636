#include "server/schema/table/ddl_policy.h"

#include <string.h>

#include "planner/bind/bind_policy.h"
#include "planner/catalog/catalog_lookup.h"
#include "planner/catalog/dependency.h"
#include "planner/catalog/privilege/policy.h"
#include "planner/catalog/stored_tree.h"
#include "server/schema/common/ddl_access.h"
#include "types/stored/stored_text.h"

static int check_name(struct ddl *d, const struct cat_object *obj, uint32_t table_oid,
                      const char *name, struct err *err)
{
    if (!catalog_view_named(d->view, CLASS_POLICY, table_oid, name))
        return 0;
    return err_set(err, ERR_DUPLICATE_OBJECT, "policy \"%s\" for table \"%s\" already exists", name,
                   catalog_view_object(d->view, table_oid)->name);
}

/* Stores a new version of the policy's table. Cached plans track table versions but not policies,
 * so this invalidates them. */
static int touch_table(struct ddl *d, const struct cat_object *obj, struct err *err)
{
    const struct cat_object *table = catalog_view_object(d->view, obj->parent_oid);
    if (!table || ddl_lock_object(d, table->oid, KV_ACCESS_EXCLUSIVE, err))
        return table ? err->code : 0;
    return ddl_invalidate_plans(d, obj->parent_oid, err);
}

/* ---- CREATE and ALTER ---- */

static int read_roles(struct ddl *d, const struct ast_list *specs, struct cat_object *obj,
                      struct err *err)
{
    struct cat_policy *policy = obj->policy;
    policy->roles = arena_array(obj->arena, uint32_t, ast_count(specs) + 1);
    policy->n_roles = specs ? ast_count(specs) : 1;
    for (uint32_t i = 0; i < ast_count(specs); i++) {
        const struct ast_role_spec *spec = ast_to(role_spec, specs->items[i]);
        if (spec->kind == AST_ROLE_PUBLIC) {
            if (policy->n_roles > 1)
                session_notice(d->s, "WARNING", ERR_INVALID_PARAMETER_VALUE,
                               "ignoring specified roles other than PUBLIC");
            policy->n_roles = 1;
            policy->roles[0] = ROLE_PUBLIC;
            return 0;
        }
        if (ddl_role(d, spec, &policy->roles[i], err) || ddl_use_role(d, policy->roles[i], err))
            return err->code;
    }
    return 0;
}

/* Binds the USING or WITH CHECK condition and records its dependencies. If the statement gives no
 * new condition, the existing one is bound again, because the dependency list is rebuilt from both
 * conditions. */
static int read_condition(struct ddl *d, const struct cat_object *table,
                          const struct ast_node *given, const char **bound, struct cat_object *obj,
                          struct err *err)
{
    struct cat_policy *policy = obj->policy;
    struct policy_condition c;
    struct ast_node *kept = NULL;
    const char *sql;
    if (!given && !*bound)
        return 0;
    if (!given &&
        (policy_condition_sql(d->view, obj->parent_oid, *bound, true, d->arena, &sql, err) ||
         parse_expression(sql, strlen(sql), d->arena, &kept, err)))
        return err->code;
    if (kept) {
        const char *casts = stored_casts_of(*bound);
        kept = stored_tree_enclose(d->arena, kept, casts ? casts : stored_casts_older);
    }
    if (bind_policy_condition(&d->po, table, given ? given : kept, d->arena, &c, err) ||
        ddl_use_read(d, c.depends, c.n_depends, err))
        return err->code;
    if (given)
        *bound = arena_strdup(obj->arena, c.bound);
    cat_uses_add_text(obj, *bound);
    int32_t *columns = arena_array(obj->arena, int32_t, policy->n_columns + c.n_columns + 1);
    for (uint32_t i = 0; i < policy->n_columns + c.n_columns; i++)
        columns[i] = i < policy->n_columns ? policy->columns[i] : c.columns[i - policy->n_columns];
    policy->columns = columns;
    policy->n_columns += c.n_columns;
    return 0;
}

static int define(struct ddl *d, const struct ast_policy_stmt *stmt, const struct cat_object *table,
                  struct cat_object *obj, struct err *err)
{
    struct cat_policy *policy = obj->policy;
    if (stmt->with_check && (policy->command == 'r' || policy->command == 'd'))
        return err_set(err, ERR_SYNTAX_ERROR,
                       stmt->is_alter ? "only USING expression allowed for SELECT, DELETE"
                                      : "WITH CHECK cannot be applied to SELECT or DELETE");
    if (stmt->using_expr && policy->command == 'a')
        return err_set(err, ERR_SYNTAX_ERROR, "only WITH CHECK expression allowed for INSERT");
    if ((stmt->roles || !stmt->is_alter) && read_roles(d, stmt->roles, obj, err))
        return err->code;
    obj->n_uses = policy->n_columns = 0;
    if (read_condition(d, table, stmt->using_expr, &policy->using_query, obj, err) ||
        read_condition(d, table, stmt->with_check, &policy->check_query, obj, err) ||
        (!obj->oid && ddl_oid_in(d, table->namespace_oid, &obj->oid, err)))
        return err->code;
    return touch_table(d, obj, err);
}

static struct cat_object *make_policy(struct ddl *d, const struct ast_policy_stmt *stmt,
                                      uint32_t table_oid)
{
    struct cat_object *obj = cat_object_create(CLASS_POLICY, 0, d->s->db_oid, stmt->name);
    obj->namespace_oid = obj->parent_oid = table_oid;
    obj->policy = arena_new(obj->arena, struct cat_policy);
    obj->policy->restrictive = stmt->restrictive;
    obj->policy->command = (char)stmt->command;
    return obj;
}

int ddl_define_policy(struct ddl *d, const struct ast_policy_stmt *stmt, struct err *err)
{
    const struct cat_object *table;
    if (ddl_find(d, stmt->relation, "r", KV_ACCESS_EXCLUSIVE, false, &table, err) ||
        (!stmt->is_alter && check_name(d, NULL, table->oid, stmt->name, err)))
        return err->code;
    const struct cat_object *old =
        catalog_view_named(d->view, CLASS_POLICY, table->oid, stmt->name);
    if (stmt->is_alter && !old)
        return ddl_report_missing_on_table(d, "policy", stmt->name, table, false, err);
    struct cat_object *obj = old ? cat_object_copy(old) : make_policy(d, stmt, table->oid);
    return ddl_put_unless(define(d, stmt, table, obj, err), d, old, obj, err);
}

/* ---- ALTER TABLE ---- */

int ddl_switch_row_security(struct ddl *d, const struct cat_object *table,
                            const struct ast_alter_table_cmd *cmd, struct err *err)
{
    bool forces =
        cmd->kind == AST_AT_FORCE_ROW_SECURITY || cmd->kind == AST_AT_NO_FORCE_ROW_SECURITY;
    bool on = cmd->kind == AST_AT_FORCE_ROW_SECURITY || cmd->kind == AST_AT_ENABLE_ROW_SECURITY;
    struct cat_object *copy = cat_object_copy(table);
    *(forces ? &copy->relation->force_row_security : &copy->relation->row_security) = on;
    return ddl_put(d, table, copy, err);
}

static bool reads_column(const struct cat_policy *policy, int32_t attnum)
{
    return cat_attnums_contain(policy->columns, policy->n_columns, attnum);
}

int ddl_free_column_of_policies(struct ddl *d, const struct cat_object *table,
                                const struct cat_column *column, bool drops, bool cascade,
                                struct err *err)
{
    const struct cat_object **all;
    for (uint32_t i = 0,
                  n = catalog_view_list_attached(d->view, CLASS_POLICY, table->oid, d->arena, &all);
         i < n; i++) {
        if (!reads_column(all[i]->policy, column->attnum))
            continue;
        if (ddl_free_column_of(d, all[i], "in a policy definition", table, column, drops, cascade,
                               err))
            return err->code;
    }
    return 0;
}

/* ---- the object class, for DROP, RENAME and COMMENT ---- */

/* Finds a policy by its table's qualified name followed by its own name. */
static int find(struct ddl *d, enum ast_object_kind kind, const struct ast_node *name,
                bool missing_ok, const struct cat_object **out, struct err *err)
{
    struct ast_range_var rv;
    const char *own = ddl_split_table_name(name, &rv);
    const struct cat_object *table;
    *out = NULL;
    /* The schema's owner may drop the table, but must not expose its rows by dropping a policy. */
    d->drops = false;
    enum kv_table_lock mode = d->comments ? KV_ACCESS_SHARE : KV_ACCESS_EXCLUSIVE;
    int rc = ddl_find(d, &rv, "r", mode, missing_ok, &table, err);
    if (rc || !table)
        return rc;
    *out = catalog_view_named(d->view, CLASS_POLICY, table->oid, own);
    return *out ? 0 : ddl_report_missing_on_table(d, "policy", own, table, missing_ok, err);
}

const struct ddl_class ddl_class_policy = {
    .find = find, .check_name = check_name, .before_drop = touch_table};
