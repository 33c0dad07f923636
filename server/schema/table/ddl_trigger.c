/* ddl_trigger.c: CREATE TRIGGER, ENABLE and DISABLE TRIGGER, and the object class of triggers. */
#include "server/schema/table/ddl_trigger.h"

#include <string.h>

#include "executor/trigger_host.h"
#include "planner/bind/variable.h"
#include "planner/catalog/catalog_lookup.h"
#include "planner/catalog/foreign.h"
#include "planner/catalog/index_kind.h"
#include "server/schema/common/ddl_access.h"
#include "server/session/run_as_owner.h"
#include "storage/kv_cluster_version.h"

static int refuse(struct err *err, enum err_code code, const char *message)
{
    return err_set(err, code, "%s", message);
}

/* ---- CREATE ---- */

static int check_on_view(struct ddl *d, const struct ast_create_trigger_stmt *stmt,
                         const struct cat_object *view, const struct cat_trigger *t,
                         struct err *err)
{
    bool instead = t->type & TRIGGER_INSTEAD;
    const char *refused = !instead && (t->type & TRIGGER_ROW) ? "row-level BEFORE or AFTER triggers"
                          : t->type & TRIGGER_TRUNCATE        ? "TRUNCATE triggers"
                          : stmt->referencing                 ? "triggers with transition tables"
                                                              : NULL;
    if (refused) {
        err_set(err, ERR_WRONG_OBJECT_TYPE, "\"%s\" is a view", view->name);
        return err_detail(err, "Views cannot have %s.", refused);
    }
    if (instead && (!(t->type & TRIGGER_ROW) || stmt->when || t->n_columns))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "INSTEAD OF triggers %s",
                       !(t->type & TRIGGER_ROW) ? "must be FOR EACH ROW"
                       : stmt->when             ? "cannot have WHEN conditions"
                                                : "cannot have column lists");
    return 0;
}

static int check_kind(const struct ast_create_trigger_stmt *stmt, const struct cat_object *table,
                      const struct cat_trigger *t, struct err *err)
{
    if (table->relation->view_query) {
        err_set(err, ERR_WRONG_OBJECT_TYPE, "relation \"%s\" cannot have triggers", table->name);
        return err_detail(err, "This operation is not supported for materialized views.");
    }
    if (is_foreign_table(table) &&
        (t->type & TRIGGER_INSTEAD || stmt->is_constraint || stmt->referencing)) {
        err_set(err, ERR_WRONG_OBJECT_TYPE, "\"%s\" is a foreign table", table->name);
        if (stmt->referencing)
            return err_detail(err, "Triggers on foreign tables cannot have transition tables.");
        return err_detail(err, "Foreign tables cannot have %s triggers.",
                          stmt->is_constraint ? "constraint" : "INSTEAD OF");
    }
    if (t->type & TRIGGER_INSTEAD) {
        err_set(err, ERR_WRONG_OBJECT_TYPE, "\"%s\" is a table", table->name);
        return err_detail(err, "Tables cannot have INSTEAD OF triggers.");
    }
    if ((t->type & TRIGGER_TRUNCATE) && (t->type & TRIGGER_ROW))
        return refuse(err, ERR_FEATURE_NOT_SUPPORTED,
                      "TRUNCATE FOR EACH ROW triggers are not supported");
    return 0;
}

static int read_columns(const struct cat_object *table, const struct ast_list *names,
                        struct cat_object *obj, struct err *err)
{
    struct cat_trigger *t = obj->trigger;
    t->columns = arena_array(obj->arena, int32_t, ast_count(names) + 1);
    for (uint32_t i = 0; i < ast_count(names); i++) {
        const struct cat_column *c;
        if (cat_column_require(table, ast_string_at(names, i), &c, err))
            return err->code;
        if (cat_attnums_contain(t->columns, i, c->attnum))
            return err_set(err, ERR_DUPLICATE_COLUMN, "column \"%s\" specified more than once",
                           c->name);
        t->columns[t->n_columns++] = c->attnum;
    }
    return 0;
}

static int read_events(struct ddl *d, const struct cat_object *table, const struct ast_list *events,
                       struct cat_object *obj, struct err *err)
{
    for (uint32_t i = 0; i < ast_count(events); i++) {
        const struct ast_def_elem *e = ast_to(def_elem, events->items[i]);
        uint32_t event = e->name[0] == 'i'   ? TRIGGER_INSERT
                         : e->name[0] == 'd' ? TRIGGER_DELETE
                         : e->name[0] == 'u' ? TRIGGER_UPDATE
                                             : TRIGGER_TRUNCATE;
        if (obj->trigger->type & event)
            return refuse(err, ERR_SYNTAX_ERROR, "duplicate trigger events specified");
        obj->trigger->type |= event;
        if (e->arg && read_columns(table, ast_to(node_list, e->arg)->items, obj, err))
            return err->code;
    }
    return 0;
}

static int read_table(const struct ast_def_elem *named, struct cat_object *obj, struct err *err)
{
    struct cat_trigger *t = obj->trigger;
    uint32_t events = t->type & TRIGGER_EVENTS;
    bool is_new = named->name[0] == 'n';
    const char **name = is_new ? &t->new_table : &t->old_table;
    if (strstr(named->name, "row"))
        return refuse(err, ERR_FEATURE_NOT_SUPPORTED,
                      "ROW variable naming in the REFERENCING clause is not supported");
    if (t->type & TRIGGER_BEFORE)
        return refuse(err, ERR_INVALID_OBJECT_DEFINITION,
                      "transition table name can only be specified for an AFTER trigger");
    if (events & TRIGGER_TRUNCATE)
        return refuse(err, ERR_FEATURE_NOT_SUPPORTED,
                      "TRUNCATE triggers with transition tables are not supported");
    if (events & (events - 1) || t->n_columns)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "transition tables cannot be specified for triggers with %s",
                       events & (events - 1) ? "more than one event" : "column lists");
    if (events == (is_new ? TRIGGER_DELETE : TRIGGER_INSERT))
        return refuse(err, ERR_INVALID_OBJECT_DEFINITION,
                      is_new ? "NEW TABLE can only be specified for an INSERT or UPDATE trigger"
                             : "OLD TABLE can only be specified for a DELETE or UPDATE trigger");
    if (*name)
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                       "%s TABLE cannot be specified multiple times", is_new ? "NEW" : "OLD");
    *name = arena_strdup(obj->arena, ddl_text_of(named->arg));
    if (t->old_table && t->new_table && strcmp(t->old_table, t->new_table) == 0)
        return refuse(err, ERR_INVALID_OBJECT_DEFINITION,
                      "OLD TABLE name and NEW TABLE name cannot be the same");
    return 0;
}

static int read_function(struct ddl *d, const struct ast_create_trigger_stmt *stmt,
                         struct cat_object *obj, struct err *err)
{
    struct cat_trigger *t = obj->trigger;
    struct ast_object_with_args named = {.name = stmt->function};
    const struct cat_object *function;
    uint32_t n = ast_count(stmt->function);
    t->args = arena_array(obj->arena, const char *, ast_count(stmt->args) + 1);
    for (; t->n_args < ast_count(stmt->args); t->n_args++)
        t->args[t->n_args] = arena_strdup(obj->arena, ast_string_at(stmt->args, t->n_args));
    if (n == 1 || strcmp(ast_string_at(stmt->function, n - 2), "pg_catalog") == 0)
        t->function = trigger_builtin_named(ast_string_at(stmt->function, n - 1));
    if (t->function)
        return 0;
    if (ddl_look_up_object(d, AST_OBJ_FUNCTION, &named.node, false, &function, err))
        return err->code;
    if (function->function->result != TYPE_TRIGGER)
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION, "function %s must return type trigger",
                       function->name);
    t->function = function->oid;
    cat_uses_add(obj, function->oid);
    return 0;
}

static int define(struct ddl *d, const struct ast_create_trigger_stmt *stmt,
                  const struct cat_object *table, struct cat_object *obj, struct err *err)
{
    struct cat_trigger *t = obj->trigger = arena_new(obj->arena, struct cat_trigger);
    const char *when;
    obj->namespace_oid = obj->parent_oid = table->oid;
    obj->owner = table->owner;
    *t = (struct cat_trigger){.type = (stmt->for_each_row ? TRIGGER_ROW : 0) |
                                      (stmt->timing == AST_TRIGGER_BEFORE ? TRIGGER_BEFORE : 0) |
                                      (stmt->timing == AST_TRIGGER_INSTEAD ? TRIGGER_INSTEAD : 0),
                              .enabled = 'O',
                              .is_constraint = stmt->is_constraint,
                              .deferrable = stmt->deferrable,
                              .initially_deferred = stmt->initially_deferred};
    if (stmt->from)
        return session_unsupported(err, "CREATE CONSTRAINT TRIGGER ... FROM");
    if (read_events(d, table, stmt->events, obj, err) ||
        (table->relation->kind == 'v' ? check_on_view(d, stmt, table, t, err)
                                      : check_kind(stmt, table, t, err)))
        return err->code;
    for (uint32_t i = 0; i < ast_count(stmt->referencing); i++)
        if (read_table(ast_to(def_elem, stmt->referencing->items[i]), obj, err))
            return err->code;
    if (stmt->when && (t->type & TRIGGER_TRUNCATE))
        return session_unsupported(err, "WHEN in a TRUNCATE trigger");
    if (stmt->when) {
        if (bind_trigger_when(&d->po, stmt->when, table, t->type, d->arena, &when, err))
            return err->code;
        t->when = arena_strdup(obj->arena, when);
        cat_uses_add_text(obj, when);
    }
    return read_function(d, stmt, obj, err);
}

static int check_name(struct ddl *d, const struct cat_object *obj, uint32_t table_oid,
                      const char *name, struct err *err)
{
    if (!catalog_view_named(d->view, CLASS_TRIGGER, table_oid, name))
        return 0;
    return err_set(err, ERR_DUPLICATE_OBJECT, "trigger \"%s\" for relation \"%s\" already exists",
                   name, catalog_view_object(d->view, table_oid)->name);
}

int ddl_create_trigger(struct ddl *d, const struct ast_create_trigger_stmt *stmt, struct err *err)
{
    const struct cat_object *table;
    if (stmt->replace && stmt->is_constraint)
        return session_unsupported(err, "CREATE OR REPLACE CONSTRAINT TRIGGER");
    if (ddl_find_for(d, stmt->relation, "rvf", KV_SHARE_ROW_EXCLUSIVE, false, ACL_TRIGGER, &table,
                     err))
        return err->code;
    const struct cat_object *old =
        catalog_view_named(d->view, CLASS_TRIGGER, table->oid, stmt->name);
    struct cat_object *obj =
        cat_object_create(CLASS_TRIGGER, old ? old->oid : 0, d->s->db_oid, stmt->name);
    int rc = define(d, stmt, table, obj, err);
    if (!rc && old && (!stmt->replace || old->trigger->is_constraint))
        rc = check_name(d, obj, table->oid, stmt->name, err);
    if (!rc && !old)
        rc = ddl_oid_in(d, table->namespace_oid, &obj->oid, err);
    if (!rc)
        rc = ddl_invalidate_plans(d, table->oid, err);
    return ddl_put_unless(rc, d, old, obj, err);
}

/* ---- ALTER TABLE ---- */

int ddl_switch_triggers(struct ddl *d, const struct cat_object *table,
                        const struct ast_alter_table_cmd *cmd, struct err *err)
{
    const struct cat_object **all;
    uint32_t n = catalog_view_list_attached(d->view, CLASS_TRIGGER, table->oid, d->arena, &all);
    bool disables = cmd->kind == AST_AT_DISABLE_TRIGGER, found = !cmd->name;
    char enabled = disables                    ? 'D'
                   : !cmd->name || !cmd->name2 ? 'O'
                   : cmd->name2[0] == 'a'      ? 'A'
                                               : 'R';
    for (uint32_t i = 0; i < n; i++) {
        if (cmd->name && strcmp(cmd->name, all[i]->name) != 0)
            continue;
        struct cat_object *copy = cat_object_copy(all[i]);
        copy->trigger->enabled = enabled;
        found = true;
        if (ddl_put(d, all[i], copy, err))
            return err->code;
    }
    if (!found)
        return ddl_report_missing_on_table(d, "trigger", cmd->name, table, false, err);
    /* ALL includes foreign keys, because PostgreSQL implements them as triggers. */
    bool keys = !cmd->name && strcmp(cmd->name2, "all") == 0;
    bool has_keys = table->relation->n_referenced_by > 0;
    for (uint32_t i = 0; i < table->relation->n_constraints; i++)
        has_keys |= table->relation->constraints[i].kind == 'f';
    if (session_require(d->s, d->s->who.is_superuser || !keys || !has_keys, err,
                        "must be superuser to enable or disable foreign key triggers"))
        return err->code;
    struct cat_object *copy = cat_object_copy(table);
    if (keys)
        copy->relation->keys_disabled = disables;
    return ddl_put(d, table, copy, err);
}

static bool uses_column(const struct cat_trigger *t, int32_t attnum)
{
    return cat_attnums_contain(t->columns, t->n_columns, attnum) || bound_uses(t->when, attnum);
}

int ddl_free_column_of_triggers(struct ddl *d, const struct cat_object *table,
                                const struct cat_column *column, bool drops, bool cascade,
                                struct err *err)
{
    const struct cat_object **all;
    uint32_t n = catalog_view_list_attached(d->view, CLASS_TRIGGER, table->oid, d->arena, &all);
    for (uint32_t i = 0; i < n; i++) {
        if (!uses_column(all[i]->trigger, column->attnum))
            continue;
        if (ddl_free_column_of(d, all[i], "in a trigger definition", table, column, drops, cascade,
                               err))
            return err->code;
    }
    return 0;
}

int ddl_fire_truncate(struct ddl *d, uint32_t table_oid, bool before, struct err *err)
{
    const struct cat_object **all;
    struct trigger_host *host = session_triggers(d->s);
    uint32_t n = catalog_view_list_attached(d->view, CLASS_TRIGGER, table_oid, d->arena, &all);
    bool is_for_owner = n && d->s->replication.is_truncating_as_owner && !d->s->trigger_depth;
    struct run_as_owner saved = {0};
    if (is_for_owner)
        run_as_owner_begin(d->s, catalog_view_object(d->view, table_oid)->owner, &saved);
    int rc = 0;
    for (uint32_t i = 0; i < n && !rc; i++) {
        const struct cat_trigger *t = all[i]->trigger;
        struct trigger_call call = {.trigger_oid = all[i]->oid, .event = TRIGGER_TRUNCATE};
        call.old_table = call.new_table = datum_null(PHYS_BYTES);
        if ((t->type & TRIGGER_TRUNCATE) && !(t->type & TRIGGER_BEFORE) == !before &&
            (t->enabled == 'A' || t->enabled == (host->is_replica ? 'R' : 'O')))
            rc = host->fire(host->ctx, d->task, &call, err);
    }
    return run_as_owner_end(d->s, &saved, rc, err);
}

/* ---- the object class, for DROP, RENAME and COMMENT ---- */

/* Finds a trigger by its table's qualified name followed by its own name. Locks the table, so that
 * no concurrent writer misses the change. */
static int find(struct ddl *d, enum ast_object_kind kind, const struct ast_node *name,
                bool missing_ok, const struct cat_object **out, struct err *err)
{
    struct ast_range_var rv;
    const char *own = ddl_split_table_name(name, &rv);
    const struct cat_object *table;
    *out = NULL;
    enum kv_table_lock mode = d->comments ? KV_ACCESS_SHARE : KV_SHARE_ROW_EXCLUSIVE;
    int rc = ddl_find(d, &rv, "rvf", mode, missing_ok, &table, err);
    if (rc || !table)
        return rc;
    *out = catalog_view_named(d->view, CLASS_TRIGGER, table->oid, own);
    return *out ? 0 : ddl_report_missing_on_table(d, "trigger", own, table, missing_ok, err);
}

static int before_drop(struct ddl *d, const struct cat_object *obj, struct err *err)
{
    if (!catalog_view_object(d->view, obj->parent_oid))
        return 0;
    return ddl_lock_object(d, obj->parent_oid, KV_ACCESS_EXCLUSIVE, err);
}

const struct ddl_class ddl_class_trigger = {
    .find = find, .check_name = check_name, .before_drop = before_drop};
