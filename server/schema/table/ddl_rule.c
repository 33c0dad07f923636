#include "server/schema/table/ddl_rule.h"

#include <string.h>

#include "planner/bind/stored/bind_rule.h"
#include "storage/kv_cluster_version.h"

static int before_drop(struct ddl *d, const struct cat_object *obj, struct err *err)
{
    if (!catalog_view_object(d->view, obj->parent_oid))
        return 0;
    return ddl_lock_object(d, obj->parent_oid, KV_ACCESS_EXCLUSIVE, err)
               ? err->code
               : ddl_invalidate_plans(d, obj->parent_oid, err);
}

static int check_name(struct ddl *d, const struct cat_object *obj, uint32_t relation_oid,
                      const char *name, struct err *err)
{
    const struct cat_object *relation = catalog_view_object(d->view, relation_oid);
    bool reserved = strcmp(name, "_RETURN") == 0;
    if (catalog_view_named(d->view, CLASS_RULE, relation_oid, name) ||
        (reserved && relation->relation->view_query))
        return err_set(err, ERR_DUPLICATE_OBJECT, "rule \"%s\" for relation \"%s\" already exists",
                       name, relation->name);
    if (reserved)
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                       "non-view rule for \"%s\" must not be named \"%s\"", relation->name, name);
    return 0;
}

/* ---- CREATE ---- */

static const char *keep_text(struct cat_object *obj, const char *bound)
{
    cat_uses_add_text(obj, bound);
    return bound ? arena_strdup(obj->arena, bound) : NULL;
}

static int define(struct ddl *d, const struct ast_rule_stmt *stmt,
                  const struct cat_object *relation, struct cat_object *obj, struct err *err)
{
    struct cat_rule *r = obj->rule = arena_new(obj->arena, struct cat_rule);
    obj->namespace_oid = obj->parent_oid = relation->oid;
    obj->owner = relation->owner;
    r->instead = stmt->instead;
    r->enabled = 'O';
    r->command = stmt->event[0] == 'I'   ? PLAN_INSERT
                 : stmt->event[0] == 'U' ? PLAN_UPDATE
                                         : PLAN_DELETE;
    if (bind_rule_texts(&d->po, relation, stmt, d->arena, r, err))
        return err->code;
    const char **actions = arena_array(obj->arena, const char *, r->actions.n + 1);
    for (uint32_t i = 0; i < r->actions.n; i++)
        actions[i] = keep_text(obj, r->actions.items[i]);
    r->actions.items = actions;
    r->condition = keep_text(obj, r->condition);
    return 0;
}

int ddl_create_rule(struct ddl *d, const struct ast_rule_stmt *stmt, struct err *err)
{
    const struct cat_object *relation;
    if (ddl_find(d, stmt->relation, "rv", KV_ACCESS_EXCLUSIVE, false, &relation, err))
        return err->code;
    if (strcmp(stmt->event, "SELECT") == 0) {
        session_unsupported(err, "a rule ON SELECT");
        return err_hint(err, "Use CREATE OR REPLACE VIEW.");
    }
    const struct cat_object *old =
        catalog_view_named(d->view, CLASS_RULE, relation->oid, stmt->name);
    struct cat_object *obj =
        cat_object_create(CLASS_RULE, old ? old->oid : 0, d->s->db_oid, stmt->name);
    int rc = define(d, stmt, relation, obj, err);
    if (!rc && !(old && stmt->replace))
        rc = check_name(d, obj, relation->oid, stmt->name, err);
    if (!rc && !old)
        rc = ddl_oid_in(d, relation->namespace_oid, &obj->oid, err);
    if (!rc && old) {
        obj->rule->enabled = old->rule->enabled;
        obj->comment = old->comment ? arena_strdup(obj->arena, old->comment) : NULL;
    }
    if (!rc)
        rc = ddl_invalidate_plans(d, relation->oid, err);
    return ddl_put_unless(rc, d, old, obj, err);
}

/* ---- ALTER TABLE ---- */

int ddl_switch_rule(struct ddl *d, const struct cat_object *table,
                    const struct ast_alter_table_cmd *cmd, struct err *err)
{
    const struct cat_object *old = catalog_view_named(d->view, CLASS_RULE, table->oid, cmd->name);
    if (!old)
        return ddl_report_missing_on_table(d, "rule", cmd->name, table, false, err);
    struct cat_object *copy = cat_object_copy(old);
    copy->rule->enabled = cmd->kind == AST_AT_DISABLE_RULE ? 'D'
                          : !cmd->name2                    ? 'O'
                          : cmd->name2[0] == 'a'           ? 'A'
                                                           : 'R';
    return ddl_put(d, old, copy, err) ? err->code : ddl_invalidate_plans(d, table->oid, err);
}

static int drop_or_refuse(struct ddl *d, const struct cat_object *rule, const char *dropped,
                          bool cascade, struct err *err)
{
    const char *name = ddl_describe(d, rule);
    if (!dropped) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cannot change a column used by a rule");
        err_detail(err, "%s depends on it.", name);
        return err_hint(err, "Drop the rule, and create it again afterwards.");
    }
    if (ddl_cascade_to(d, name, dropped, cascade, err))
        return err->code;
    return before_drop(d, rule, err) ? err->code : ddl_put(d, rule, NULL, err);
}

int ddl_check_rules(struct ddl *d, uint32_t relation_oid, const char *dropped, bool cascade,
                    struct err *err)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_view_next_dependant(d->view, relation_oid, &at));) {
        if (!obj->rule || !bind_rule_verify(&d->po, obj, d->arena, err))
            continue;
        if (task_check(d->task, err) || drop_or_refuse(d, obj, dropped, cascade, err))
            return err->code;
    }
    return 0;
}

/* ---- the object class, for DROP, RENAME and COMMENT ---- */

/* Finds a rule by its relation's qualified name followed by its own name. */
static int find(struct ddl *d, enum ast_object_kind kind, const struct ast_node *name,
                bool missing_ok, const struct cat_object **out, struct err *err)
{
    struct ast_range_var rv;
    const char *own = ddl_split_table_name(name, &rv);
    const struct cat_object *relation;
    *out = NULL;
    enum kv_table_lock mode = d->comments ? KV_ACCESS_SHARE : KV_ACCESS_EXCLUSIVE;
    int rc = ddl_find(d, &rv, "rv", mode, missing_ok, &relation, err);
    if (rc || !relation)
        return rc;
    *out = catalog_view_named(d->view, CLASS_RULE, relation->oid, own);
    if (!*out && relation->relation->view_query && strcmp(own, "_RETURN") == 0)
        return err_set(err, ERR_DEPENDENT_OBJECTS_STILL_EXIST,
                       "rule _RETURN is the definition of %s", ddl_describe(d, relation));
    return *out ? 0 : ddl_report_missing_on_table(d, "rule", own, relation, missing_ok, err);
}

const struct ddl_class ddl_class_rule = {
    .find = find, .check_name = check_name, .before_drop = before_drop};
