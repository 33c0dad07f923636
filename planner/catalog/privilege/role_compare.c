/* role_compare.c: compares the attributes, memberships and privileges of two roles. */
#include "planner/catalog/privilege/role_compare.h"

#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/privilege/acl.h"

struct comparison {
    const struct catalog_view *view;
    uint32_t other;
    struct role_set own;                 /* The roles that the first role belongs to. */
    struct role_set inherited, settable; /* The roles that `other` acts as, and may become. */
};

static bool is_shared(const struct comparison *c, uint32_t role)
{
    return role_set_has(&c->inherited, role) || role_set_has(&c->settable, role);
}

static bool has_more_as(const struct comparison *c, uint32_t role)
{
    const struct cat_role *own = role_attributes(c->view, role);
    const struct cat_role *other = role_attributes(c->view, c->other);
    if (role_set_has(&c->settable, role))
        return false;
    for (const struct cat_membership *m = own->memberships;
         m && m < own->memberships + own->n_memberships; m++)
        if (m->admin && !role_is_admin(c->view, c->other, m->role))
            return true;
    return own->superuser || own->create_db > other->create_db ||
           own->create_role > other->create_role || own->replication > other->replication ||
           own->bypass_rls > other->bypass_rls || (role_predefined(role) && !is_shared(c, role));
}

static bool has_more_on(const struct comparison *c, const struct cat_object *obj)
{
    bool is_part = obj->parent_oid && !obj->relation;
    if (obj->role || obj->class_oid == CLASS_DEFAULT_ACL || is_shared(c, obj->owner))
        return false;
    if (!is_part && role_set_has(&c->own, obj->owner))
        return !temp_is_schema(c->view, obj->namespace_oid);
    const struct acl *whole = acl_stored(obj, 0);
    for (uint32_t i = 0; i < obj->n_acls; i++) {
        uint32_t own = acl_gives(&obj->acls[i], &c->own, obj->owner);
        uint32_t other = acl_gives(&obj->acls[i], &c->inherited, obj->owner) |
                         (whole ? acl_gives(whole, &c->inherited, obj->owner) : 0);
        /* Policies can show different rows to roles with equal privileges. */
        if (obj->relation && obj->relation->row_security)
            other = 0;
        if (own & ~(other | ACL_CONNECT | ACL_TEMPORARY))
            return true;
    }
    return false;
}

bool role_has_more_rights(const struct catalog_view *v, uint32_t role, uint32_t other)
{
    if (role == other || role_may_become(v, other, role))
        return false;
    struct comparison c = {.view = v, .other = other};
    const struct cat_object *obj;
    bool has_more = false;
    role_set_init(&c.own, v, role, ROLE_ANY_CHAIN);
    role_set_init(&c.inherited, v, other, ROLE_INHERITED);
    role_set_init(&c.settable, v, other, ROLE_SETTABLE);
    for (uint32_t i = 0; !has_more && i < role_set_count(&c.own); i++)
        has_more = has_more_as(&c, role_set_at(&c.own, i));
    for (uint64_t at = 0; !has_more && (obj = catalog_view_next(v, 0, &at));)
        has_more = has_more_on(&c, obj);
    role_set_done(&c.own);
    role_set_done(&c.inherited);
    role_set_done(&c.settable);
    return has_more;
}
