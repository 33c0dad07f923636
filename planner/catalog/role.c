/* role.c: looks up roles and computes their memberships. */
#include "planner/catalog/role.h"

#include "base/runtime/compute.h"

static const struct cat_role plain = {0};

static bool has_members(const struct catalog_view *v, uint32_t role)
{
    const struct cat_object *member;
    for (uint64_t at = 0; (member = catalog_view_next(v, CLASS_ROLE, &at));)
        for (uint32_t i = 0; i < member->role->n_memberships; i++)
            if (member->role->memberships[i].role == role)
                return true;
    return false;
}

const struct cat_object *role_next(const struct catalog_view *v, uint64_t *at)
{
    while (*at < ROLE_PREDEFINED_COUNT) {
        const struct cat_object *role = role_predefined_nth((*at)++);
        if (v->pg_version >= PG_18 || !role_predefined_is_after_15(role->oid) ||
            has_members(v, role->oid))
            return role;
    }
    uint64_t stored = *at - ROLE_PREDEFINED_COUNT;
    const struct cat_object *role = catalog_view_next(v, CLASS_ROLE, &stored);
    *at = stored + ROLE_PREDEFINED_COUNT;
    return role;
}

const struct cat_role *role_attributes(const struct catalog_view *v, uint32_t role)
{
    const struct cat_object *obj = catalog_view_object(v, role);
    return obj && obj->role ? obj->role : &plain;
}

const char *role_name(const struct catalog_view *v, uint32_t role)
{
    const struct cat_object *obj = catalog_view_object(v, role);
    return obj && obj->role ? obj->name : NULL;
}

/* ---- membership ---- */

uint32_t role_set_count(const struct role_set *set)
{
    return (uint32_t)(set->oids.len / sizeof(uint32_t));
}

uint32_t role_set_at(const struct role_set *set, uint32_t i)
{
    return load_le32(set->oids.data + i * sizeof(uint32_t));
}

bool role_set_has(const struct role_set *set, uint32_t role)
{
    for (uint32_t i = 0; i < role_set_count(set); i++)
        if (role_set_at(set, i) == role)
            return true;
    return false;
}

static void add_once(struct role_set *set, uint32_t role)
{
    compute_tick(role_set_count(set) / 16);
    if (!role_set_has(set, role))
        buf_put_le32(&set->oids, role);
}

bool role_follows(const struct cat_role *member, const struct cat_membership *m,
                  enum role_reach reach)
{
    if (reach == ROLE_INHERITED)
        return m->always_inherits || (!m->never_inherits && !member->no_inherit);
    if (reach == ROLE_ANY_CHAIN)
        return m->grantor || !m->never_inherits || !m->forbids_set;
    return reach == ROLE_ANY_GRANT || !m->forbids_set;
}

void role_set_init(struct role_set *set, const struct catalog_view *v, uint32_t role,
                   enum role_reach reach)
{
    const struct cat_object *database = catalog_view_object(v, v->db_oid);
    buf_init(&set->oids);
    add_once(set, role);
    for (uint32_t i = 0; i < role_set_count(set); i++) {
        uint32_t member = role_set_at(set, i);
        const struct cat_role *attributes = role_attributes(v, member);
        for (uint32_t k = 0; k < attributes->n_memberships; k++)
            if (role_follows(attributes, &attributes->memberships[k], reach))
                add_once(set, attributes->memberships[k].role);
        if (database && database->owner == member)
            add_once(set, ROLE_DATABASE_OWNER);
    }
}

void role_set_done(struct role_set *set)
{
    buf_done(&set->oids);
}

bool role_reaches(const struct catalog_view *v, uint32_t member, uint32_t role,
                  enum role_reach reach)
{
    struct role_set set;
    if (member == role)
        return true;
    role_set_init(&set, v, member, reach);
    bool reaches = role_set_has(&set, role);
    role_set_done(&set);
    return reaches;
}

bool role_is_member(const struct catalog_view *v, uint32_t member, uint32_t role)
{
    return role_is_superuser(v, member) || role_reaches(v, member, role, ROLE_ANY_CHAIN);
}

bool role_may_become(const struct catalog_view *v, uint32_t member, uint32_t role)
{
    return role_is_superuser(v, member) || role_reaches(v, member, role, ROLE_SETTABLE);
}

bool role_acts_as(const struct catalog_view *v, uint32_t member, uint32_t role)
{
    return member == role || role_is_superuser(v, member) ||
           role_reaches(v, member, role, ROLE_INHERITED);
}

bool role_is_admin(const struct catalog_view *v, uint32_t member, uint32_t role)
{
    struct role_set set;
    bool is_admin = false;
    if (role_is_superuser(v, member) || role_holds_admin(v, member, role))
        return true;

    role_set_init(&set, v, member, ROLE_ANY_CHAIN);
    for (uint32_t i = 0; i < role_set_count(&set) && member != role; i++)
        is_admin |= role_holds_admin(v, role_set_at(&set, i), role);
    role_set_done(&set);
    return is_admin;
}

bool role_holds_admin(const struct catalog_view *v, uint32_t member, uint32_t role)
{
    const struct cat_role *attributes = role_attributes(v, member);
    for (uint32_t i = 0; i < attributes->n_memberships; i++)
        if (attributes->memberships[i].role == role && attributes->memberships[i].admin)
            return true;
    return false;
}

bool role_is_ordinary(const struct catalog_view *v, uint32_t role)
{
    struct role_set above;
    bool is_special = false;
    role_set_init(&above, v, role, ROLE_ANY_CHAIN);
    for (uint32_t i = 0; i < role_set_count(&above); i++) {
        uint32_t oid = role_set_at(&above, i);
        const struct cat_role *r = role_attributes(v, oid);
        /* Only the view's own database can make a role a member of pg_database_owner. */
        bool owns_database = oid == ROLE_DATABASE_OWNER && oid != role;
        is_special |= r->superuser || r->create_role || r->replication || r->bypass_rls ||
                      (role_predefined(oid) && !owns_database);
    }
    role_set_done(&above);
    return !is_special;
}

uint32_t role_find_grantor(const struct catalog_view *v, const struct cat_membership *m)
{
    return role_holds_admin(v, m->grantor, m->role) ? m->grantor : OID_ROLE_CAIRN;
}
