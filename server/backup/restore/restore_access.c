/* restore_access.c: compares the access to the objects in a backup with that in this cluster. */
#include "server/backup/restore/restore_access.h"

#include "planner/catalog/privilege/acl.h"
#include "planner/catalog/rule_policy.h"
#include "server/backup/restore/restore_login.h"

/* Adds the backup's roles that inherit from one in the map, directly or through others. */
static void add_saved_members(const struct restore_plan *p, struct intmap *roles)
{
    struct cat_object *obj;
    for (size_t count = 0; count != roles->count;) {
        count = roles->count;
        for (size_t at = 0; (obj = restore_plan_next(p->request->backup, &at));) {
            task_tick(p->d->task, 1);
            for (uint32_t i = 0; obj->role && i < obj->role->n_memberships; i++) {
                const struct cat_membership *m = &obj->role->memberships[i];
                bool inherits =
                    m->always_inherits || (!m->never_inherits && !obj->role->no_inherit);
                if (inherits && intmap_get(roles, m->role))
                    intmap_put(roles, obj->oid, obj);
            }
        }
    }
}

/* ---- row security ---- */

/* A restrictive policy names `group`, so a role that lacks its membership here sees more rows. */
static void check_restricted_members(struct restore_plan *p, uint32_t group,
                                     const struct cat_object *policy)
{
    const struct cat_object *here = restore_plan_find_role(p, group), *member;
    bool is_same_group = here && here->oid == group && p->request->is_same_cluster;

    struct intmap members;
    intmap_init(&members);
    intmap_put(&members, group, (void *)policy);
    add_saved_members(p, &members);
    for (size_t at = 1; (member = restore_plan_next(&members, &at));) {
        const struct cat_object *role = restore_plan_find_role(p, member->oid);
        /* If the cluster still has both roles, the membership has been revoked on purpose. */
        if (is_same_group && role && role->oid == member->oid)
            continue;

        bool is_free = role ? !here || !role_acts_as(p->d->view, role->oid, here->oid)
                            : restore_plan_has(p, member->oid);
        if (is_free)
            restore_plan_lose(p,
                              "the effect of restrictive policy \"%s\" on role \"%s\", which is "
                              "not a member of \"%s\" here",
                              policy->name, member->name,
                              (here ? here : restore_plan_saved(p, group))->name);
    }
    intmap_done(&members);
}

static void check_restrictions(struct restore_plan *p)
{
    struct cat_object *obj;
    struct intmap checked;
    intmap_init(&checked);
    for (size_t at = 0; (obj = restore_plan_next(&p->objects, &at));) {
        for (uint32_t i = 0; obj->policy && obj->policy->restrictive && i < obj->policy->n_roles;
             i++) {
            uint32_t group = obj->policy->roles[i];
            if (group == ROLE_PUBLIC || intmap_get(&checked, group))
                continue;
            intmap_put(&checked, group, obj);
            check_restricted_members(p, group, obj);
        }
    }
    intmap_done(&checked);
}

/* With BYPASSRLS, the role would see rows that were hidden. */
void restore_access_check_role(struct restore_plan *p, const struct cat_object *saved,
                               const struct cat_object *here)
{
    /* If it is the same role, it has been changed on purpose. A superuser gains nothing. */
    bool is_same_role = p->request->is_same_cluster && here->oid == saved->oid;
    bool could_bypass = saved->role->bypass_rls || saved->role->superuser;
    if (is_same_role || could_bypass || !here->role->bypass_rls || here->role->superuser)
        return;

    const struct cat_object *obj;
    for (size_t at = 0; (obj = restore_plan_next(&p->objects, &at));) {
        if (obj->relation && obj->relation->row_security) {
            restore_plan_lose(p,
                              "the effect of row security, as on \"%s\", on role \"%s\", which "
                              "has BYPASSRLS here",
                              obj->name, here->name);
            return;
        }
    }
}

/* ---- schemas ---- */

/* Adds this cluster's counterpart of a role of the backup to a set of OIDs. */
static void add_role(const struct restore_plan *p, uint32_t saved_oid, struct intmap *roles)
{
    const struct cat_object *here = restore_plan_find_role(p, saved_oid);
    bool is_built_in = saved_oid < CATALOG_OID_FIRST; /* That includes ROLE_PUBLIC. */
    if (here || is_built_in)
        intmap_put(roles, here ? here->oid : saved_oid, roles);
}

/* Adds the roles, except the owner, that have any of the privileges on a saved object. */
static void add_grantees(const struct restore_plan *p, const struct cat_object *obj,
                         uint32_t privileges, struct intmap *roles)
{
    /* Every role may run a function by default, and an extension stands for its functions. */
    if ((obj->function && !acl_stored(obj, 0)) || obj->class_oid == CLASS_EXTENSION)
        add_role(p, ROLE_PUBLIC, roles);

    for (uint32_t i = 0; i < obj->n_acls; i++) {
        for (uint32_t k = 0; k < obj->acls[i].n; k++) {
            const struct acl_item *item = &obj->acls[i].items[k];
            if (item->grantee != obj->owner && item->privileges & privileges)
                add_role(p, item->grantee, roles);
        }
    }
}

static bool inherits_from_any(const struct restore_plan *p, uint32_t role,
                              const struct intmap *roles)
{
    struct role_set inherited;
    role_set_init(&inherited, p->d->view, role, ROLE_INHERITED);
    bool is_found = intmap_get(roles, ROLE_PUBLIC);
    for (uint32_t i = 0; !is_found && i < role_set_count(&inherited); i++)
        is_found = intmap_get(roles, role_set_at(&inherited, i));
    role_set_done(&inherited);
    return is_found;
}

/* The objects that go from a schema of the backup into another, existing one. */
struct schema_move {
    struct acl_subject target;
    struct intmap users;   /* The roles that had USAGE on the original schema. */
    struct intmap holders; /* The roles that have privileges on the objects. */
};

static bool gains_access(const struct restore_plan *p, const struct schema_move *move,
                         uint32_t role)
{
    if (!inherits_from_any(p, role, &move->holders) || inherits_from_any(p, role, &move->users))
        return false;

    /* Superusers and the members of some predefined roles may use every schema. */
    struct acl_subject without_grants = {
        .kind = ACL_OF_SCHEMA, .oid = move->target.oid, .owner = OID_ROLE_CAIRN};
    uint32_t granted = acl_rights(p->d->view, role, &move->target) &
                       ~acl_rights(p->d->view, role, &without_grants);
    return granted & ACL_USAGE;
}

/* Returns the existing schema of a planned object, or NULL. In the same cluster, a schema with
 * the original's name has been changed on purpose, and does not count. */
static const struct cat_object *find_other_schema(const struct restore_plan *p,
                                                  const struct cat_object *planned)
{
    const struct cat_object *target = intmap_get(&p->places, planned->oid);
    const struct cat_object *original = restore_plan_saved(p, planned->namespace_oid);
    if (!target || !original)
        return NULL;
    return p->request->is_same_cluster && strcmp(target->name, original->name) == 0 ? NULL : target;
}

static void check_move(struct restore_plan *p, const struct cat_object *original,
                       const struct cat_object *target)
{
    struct schema_move move;
    const struct cat_object *obj;
    acl_subject_of(p->d->view, target, &move.target);
    intmap_init(&move.users);
    add_role(p, original->owner, &move.users);
    add_grantees(p, original, ACL_USAGE, &move.users);

    intmap_init(&move.holders);
    for (size_t at = 0; (obj = restore_plan_next(&p->objects, &at)); task_tick(p->d->task, 1))
        if (obj->namespace_oid == original->oid && !obj->type &&
            find_other_schema(p, obj) == target)
            add_grantees(p, obj, ACL_ANY, &move.holders);

    const char *gainer = gains_access(p, &move, ROLE_PUBLIC) ? "public" : NULL;
    for (uint64_t at = 0; !gainer && (obj = catalog_view_next(p->d->view, CLASS_ROLE, &at));
         task_tick(p->d->task, 10))
        gainer = gains_access(p, &move, obj->oid) ? obj->name : NULL;
    if (gainer)
        restore_plan_lose(
            p, "the protection by schema \"%s\", because role \"%s\" has USAGE only on \"%s\" here",
            original->name, gainer, target->name);
    intmap_done(&move.users);
    intmap_done(&move.holders);
}

/* A privilege on an object has no effect for a role that may not use the object's schema. */
static void check_schemas(struct restore_plan *p)
{
    struct cat_object *obj;
    struct intmap checked;
    intmap_init(&checked);
    for (size_t at = 0; (obj = restore_plan_next(&p->objects, &at)); task_tick(p->d->task, 1)) {
        const struct cat_object *target = find_other_schema(p, obj);
        if (target && !intmap_put(&checked, obj->namespace_oid, obj))
            check_move(p, restore_plan_saved(p, obj->namespace_oid), target);
    }
    intmap_done(&checked);
}

void restore_access_check(struct restore_plan *p)
{
    check_restrictions(p);
    if (p->request->scope == RESTORE_DATABASE)
        restore_login_check(p);
    else
        check_schemas(p);
}
