/* ddl_owned.c: objects that depend on a role. Implements DROP OWNED, REASSIGN OWNED, and the
 * dependency check of DROP ROLE.
 *
 * There is no index from roles to the objects that refer to them. These commands are rare, so they
 * scan the whole catalog.
 */
#include <string.h>

#include "planner/catalog/privilege/policy.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_batch.h"
#include "server/schema/common/ddl_class.h"
#include "server/schema/privilege/role_grant.h"

enum { REASONS_MAX = 100 };

/* Returns whether `role` owns `obj`. Triggers, rules and policies are not counted, because they
 * belong to their table. */
static bool is_owned_by(const struct cat_object *obj, uint32_t role)
{
    bool is_part = !obj->relation && obj->parent_oid && obj->class_oid != CLASS_DEFAULT_ACL;
    return obj->owner == role && !is_part && !obj->role;
}

static bool is_listed_in(const struct cat_object *obj, uint32_t role)
{
    if (obj->class_oid == CLASS_EXTENSION_MEMBER) /* Its ACLs grant nothing. */
        return false;
    for (uint32_t i = 0; i < obj->n_acls; i++) {
        const struct acl *acl = &obj->acls[i];
        const struct cat_column *c =
            obj->relation ? cat_column_at(obj->relation, acl->attnum) : NULL;
        if (!(c && c->dropped) && acl_names(acl, role))
            return true;
    }
    return false;
}

static bool is_target_of(const struct cat_object *obj, uint32_t role)
{
    for (uint32_t i = 0; obj->policy && i < obj->policy->n_roles; i++)
        if (obj->policy->roles[i] == role)
            return true;
    return false;
}

static const char *find_reason(const struct cat_object *obj, uint32_t role)
{
    return is_owned_by(obj, role)    ? "owner of"
           : is_listed_in(obj, role) ? "privileges for"
           : is_target_of(obj, role) ? "target of"
                                     : NULL;
}

static const char *describe(struct ddl *d, const struct cat_object *obj)
{
    if (obj->class_oid == CLASS_DEFAULT_ACL)
        return arena_printf(d->arena, "default privileges of role %s",
                            role_name(d->view, obj->owner));
    if (acl_holder_large(obj))
        return arena_printf(d->arena, "large object %u", acl_holder_large(obj));
    return obj->class_oid == CLASS_ACL_HOLDER ? "a built-in object" : ddl_describe(d, obj);
}

static void refuse_dropping(const struct cat_object *role, struct err *err)
{
    err_set(err, ERR_DEPENDENT_OBJECTS_STILL_EXIST,
            "role \"%s\" cannot be dropped because some objects depend on it", role->name);
}

static int check_no_large_objects(struct ddl *d, const struct cat_object *role, struct err *err)
{
    const struct cat_object *database;
    for (uint64_t at = 0; (database = catalog_view_next(d->view, CLASS_DATABASE, &at));) {
        bool owns;
        if (d->s->above->large_owned(d->task, d->s, database->oid, role->oid, &owns, err))
            return err->code;
        if (owns) {
            refuse_dropping(role, err);
            return err_detail(err, "owner of large objects in database %s", database->name);
        }
    }
    return 0;
}

int ddl_check_role_unused(struct ddl *d, const struct cat_object *role, struct err *err)
{
    const struct cat_object *obj, *database;
    struct buf reasons = {0};
    uint32_t n = 0;
    for (uint64_t at = 0; n < REASONS_MAX && (obj = catalog_view_next(d->view, 0, &at));) {
        const char *reason = find_reason(obj, role->oid);
        task_tick(d->task, 1);
        if (reason)
            buf_printf(&reasons, "%s%s %s", n++ ? "\n" : "", reason, describe(d, obj));
    }
    for (uint64_t at = 0; !n && (obj = catalog_next(d->view->catalog, &at));) {
        task_tick(d->task, 1);
        database = obj->db_oid == d->s->db_oid ? NULL : catalog_view_object(d->view, obj->db_oid);
        /* Earlier versions made the creator of a database the owner of its schema "public". That
         * ownership does not block DROP ROLE. */
        bool is_public = obj->class_oid == CLASS_NAMESPACE && strcmp(obj->name, "public") == 0;
        if (database && find_reason(obj, role->oid) && !(is_public && obj->owner == role->oid))
            buf_printf(&reasons, "%sobjects in database %s", n++ ? "\n" : "", database->name);
    }
    if (n) {
        refuse_dropping(role, err);
        err_detail(err, "%s", buf_text(&reasons));
    }
    buf_done(&reasons);
    return n ? err->code : check_no_large_objects(d, role, err);
}

static int find_roles(struct ddl *d, const struct ast_list *specs, const char *verb,
                      uint32_t **roles, struct err *err)
{
    *roles = arena_array(d->arena, uint32_t, ast_count(specs) + 1);
    for (uint32_t i = 0; i < ast_count(specs); i++) {
        uint32_t *role = &(*roles)[i];
        if (ddl_role(d, ast_to(role_spec, specs->items[i]), role, err) ||
            session_require(d->s, role_acts_as(d->view, d->s->role_oid, *role), err,
                            "permission denied to %s objects", verb))
            return err->code;
        if (*role < CATALOG_OID_FIRST)
            return err_set(err, ERR_DEPENDENT_OBJECTS_STILL_EXIST,
                           "cannot %s objects owned by role %s because they are required by the "
                           "database system",
                           verb, role_name(d->view, *role));
    }
    return 0;
}

/* Removes `role` from the policy `obj`, and drops the policy if no role remains. */
static int remove_role_from_policy(struct ddl *d, const struct cat_object *obj, uint32_t role,
                                   struct err *err)
{
    struct cat_object *copy = cat_object_copy(obj);
    struct cat_policy *policy = copy->policy;
    policy->n_roles = 0;
    for (uint32_t i = 0; i < obj->policy->n_roles; i++)
        if (obj->policy->roles[i] != role)
            policy->roles[policy->n_roles++] = obj->policy->roles[i];
    if (policy->n_roles)
        return ddl_put(d, obj, copy, err);
    cat_object_unref(copy);
    return ddl_put(d, obj, NULL, err);
}

int ddl_drop_owned_by(struct ddl *d, const struct ast_drop_owned_stmt *stmt, struct err *err)
{
    const struct cat_object *obj;
    struct buf owned = {0};
    uint32_t *roles;
    int rc = find_roles(d, stmt->roles, "drop", &roles, err);
    for (uint32_t i = 0; !rc && i < ast_count(stmt->roles); i++) {
        rc = d->s->above->large_reassign_owned(d->task, d->s, roles[i], 0, err);
        if (!rc)
            rc = role_grant_drop_owned(d, roles[i], err);
        for (uint64_t at = 0; !rc && (obj = catalog_view_next(d->view, 0, &at));) {
            const struct cat_sequence *sequence = obj->relation ? obj->relation->sequence : NULL;
            task_tick(d->task, 1);
            if (is_target_of(obj, roles[i]))
                rc = remove_role_from_policy(d, obj, roles[i], err);
            else if (!is_owned_by(obj, roles[i]))
                rc = is_listed_in(obj, roles[i]) ? ddl_revoke_all(d, obj, roles[i], err) : 0;
            else if (obj->db_oid && !(sequence && sequence->owner_table))
                buf_put(&owned, &obj->oid, sizeof obj->oid);
        }
    }
    if (!rc && owned.len)
        rc = ddl_drop_all(d, arena_memdup(d->arena, owned.data, owned.len),
                          (uint32_t)(owned.len / sizeof(uint32_t)),
                          stmt->behavior == AST_DROP_CASCADE, err);
    buf_done(&owned);
    return rc;
}

static bool is_reassigned_directly(const struct cat_object *obj)
{
    const struct cat_sequence *sequence = obj->relation ? obj->relation->sequence : NULL;
    return obj->class_oid != CLASS_DEFAULT_ACL && obj->class_oid != CLASS_USER_MAPPING &&
           !(sequence && sequence->owner_table);
}

static int lock_owned_relations(struct ddl *d, uint32_t role, struct err *err)
{
    struct ddl_oids owned = {0};
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_view_next(d->view, CLASS_RELATION, &at));) {
        task_tick(d->task, 1 + owned.count / 64);
        if (is_owned_by(obj, role) && is_reassigned_directly(obj))
            ddl_oids_add(&owned, obj->oid, d->arena);
    }
    return ddl_batch_lock(d, owned.items, owned.count, KV_ACCESS_EXCLUSIVE, err);
}

int ddl_reassign_owned(struct ddl *d, const struct ast_reassign_owned_stmt *stmt, struct err *err)
{
    const struct cat_object *obj;
    uint32_t *roles, new_owner;
    if (find_roles(d, stmt->roles, "reassign", &roles, err) ||
        ddl_role(d, stmt->new_role, &new_owner, err) ||
        session_require(d->s, role_acts_as(d->view, d->s->role_oid, new_owner), err,
                        "permission denied to reassign objects"))
        return err->code;
    for (uint32_t i = 0; i < ast_count(stmt->roles); i++) {
        if (d->s->above->large_reassign_owned(d->task, d->s, roles[i], new_owner, err) ||
            lock_owned_relations(d, roles[i], err))
            return err->code;
        for (uint64_t at = 0; (obj = catalog_view_next(d->view, 0, &at));) {
            task_tick(d->task, 1);
            if (!is_owned_by(obj, roles[i]) || !is_reassigned_directly(obj))
                continue;
            if (ddl_lock_object(d, obj->oid,
                                obj->relation ? KV_ACCESS_EXCLUSIVE : KV_SHARE_UPDATE_EXCLUSIVE,
                                err))
                return err->code;
            obj = catalog_view_object(d->view, obj->oid);
            if (obj && is_owned_by(obj, roles[i]) &&
                (obj->relation || obj->type ? ddl_change_owner_unchecked
                                            : ddl_change_owner)(d, obj, new_owner, err))
                return err->code;
        }
    }
    return 0;
}
