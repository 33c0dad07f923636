/* acl_codec.c: encodes and decodes roles, access control lists and policies. */
#include "planner/catalog/codec/acl_codec.h"

#include "planner/catalog/privilege/acl.h"
#include "planner/catalog/privilege/policy.h"

/* Protobuf represents an absent string as "", while the catalog uses NULL. */
static char *text_out(const char *text)
{
    return (char *)(text ? text : "");
}

static const char *text_in(struct arena *arena, const char *text)
{
    return text[0] ? arena_strdup(arena, text) : NULL;
}

/* Converts the privileges of an item to or from their stored form. An owner with all other
 * privileges on a table has MAINTAIN unless its bit is set. The default ACL is therefore stored as
 * it was before that privilege existed. */
static uint32_t convert_privileges(const struct cat_object *obj, const struct acl_item *item)
{
    bool is_owner = item->grantee == item->grantor &&
                    (obj->class_oid != CLASS_RELATION || item->grantee == obj->owner);
    bool has_others = (item->privileges | ACL_MAINTAIN) == acl_all(ACL_OF_TABLE);
    return item->privileges ^ (is_owner && has_others ? ACL_MAINTAIN : 0);
}

static Cairn__CatAcl *acl_out(const struct cat_object *obj, const struct acl *acl,
                              struct arena *arena)
{
    Cairn__CatAcl *out = arena_new(arena, Cairn__CatAcl);
    cairn__cat_acl__init(out);
    out->attnum = acl->attnum;
    out->n_items = acl->n;
    out->items = arena_array(arena, Cairn__CatAclItem *, acl->n + 1);
    for (uint32_t i = 0; i < acl->n; i++) {
        Cairn__CatAclItem *item = out->items[i] = arena_new(arena, Cairn__CatAclItem);
        cairn__cat_acl_item__init(item);
        item->grantee = acl->items[i].grantee;
        item->grantor = acl->items[i].grantor;
        item->privileges = convert_privileges(obj, &acl->items[i]);
        item->grantable = acl->items[i].grantable;
    }
    return out;
}

static struct acl acl_in(const struct cat_object *obj, const Cairn__CatAcl *stored,
                         struct arena *arena)
{
    struct acl acl = {stored->attnum, (uint32_t)stored->n_items,
                      arena_array(arena, struct acl_item, stored->n_items + 1)};
    for (uint32_t i = 0; i < acl.n; i++) {
        const Cairn__CatAclItem *item = stored->items[i];
        acl.items[i] = (struct acl_item){item->grantee, item->grantor, item->privileges & ACL_ANY,
                                         item->grantable & ACL_ANY};
        acl.items[i].privileges = convert_privileges(obj, &acl.items[i]);
    }
    return acl;
}

static Cairn__CatRole *role_out(const struct cat_role *role, struct arena *arena)
{
    Cairn__CatRole *out = arena_new(arena, Cairn__CatRole);
    cairn__cat_role__init(out);
    out->superuser = role->superuser;
    out->login = role->login;
    out->create_db = role->create_db;
    out->create_role = role->create_role;
    out->is_confined = role->is_confined;
    out->no_inherit = role->no_inherit;
    out->replication = role->replication;
    out->bypass_rls = role->bypass_rls;
    out->password = text_out(role->password);
    out->former_keys = text_out(role->former_keys);
    out->password_changes = role->password_changes;
    out->expires = role->expires;
    out->valid_until = role->valid_until;
    out->is_limited = role->is_limited;
    out->connection_limit = role->connection_limit;
    out->n_memberships = role->n_memberships;
    out->memberships = arena_array(arena, Cairn__CatMembership *, role->n_memberships + 1);
    for (uint32_t i = 0; i < role->n_memberships; i++) {
        Cairn__CatMembership *m = out->memberships[i] = arena_new(arena, Cairn__CatMembership);
        cairn__cat_membership__init(m);
        m->role = role->memberships[i].role;
        m->grantor = role->memberships[i].grantor;
        m->admin = role->memberships[i].admin;
        m->always_inherits = role->memberships[i].always_inherits;
        m->never_inherits = role->memberships[i].never_inherits;
        m->forbids_set = role->memberships[i].forbids_set;
    }
    return out;
}

static struct cat_role *role_in(const Cairn__CatRole *stored, struct arena *arena)
{
    struct cat_role *role = arena_new(arena, struct cat_role);
    *role = (struct cat_role){.superuser = stored->superuser,
                              .login = stored->login,
                              .create_db = stored->create_db,
                              .create_role = stored->create_role,
                              .is_confined = stored->is_confined,
                              .no_inherit = stored->no_inherit,
                              .replication = stored->replication,
                              .bypass_rls = stored->bypass_rls,
                              .password = text_in(arena, stored->password),
                              .former_keys = text_in(arena, stored->former_keys),
                              .password_changes = stored->password_changes,
                              .expires = stored->expires,
                              .valid_until = stored->valid_until,
                              .is_limited = stored->is_limited,
                              .connection_limit = stored->connection_limit,
                              .n_memberships = (uint32_t)stored->n_memberships};
    role->memberships = arena_array(arena, struct cat_membership, role->n_memberships + 1);
    for (uint32_t i = 0; i < role->n_memberships; i++) {
        const Cairn__CatMembership *m = stored->memberships[i];
        role->memberships[i] = (struct cat_membership){
            m->role, m->grantor, m->admin, m->always_inherits, m->never_inherits, m->forbids_set};
    }
    return role;
}

static Cairn__CatPolicy *policy_out(const struct cat_policy *policy, struct arena *arena)
{
    Cairn__CatPolicy *out = arena_new(arena, Cairn__CatPolicy);
    cairn__cat_policy__init(out);
    out->command = (uint8_t)policy->command;
    out->restrictive = policy->restrictive;
    out->n_roles = policy->n_roles;
    out->roles = policy->roles;
    out->using_query = text_out(policy->using_query);
    out->check_query = text_out(policy->check_query);
    out->n_columns = policy->n_columns;
    out->columns = policy->columns;
    return out;
}

static struct cat_policy *policy_in(const Cairn__CatPolicy *stored, struct arena *arena)
{
    struct cat_policy *policy = arena_new(arena, struct cat_policy);
    *policy = (struct cat_policy){
        .command = (char)stored->command,
        .restrictive = stored->restrictive,
        .n_roles = (uint32_t)stored->n_roles,
        .roles = arena_memdup(arena, stored->roles, stored->n_roles * sizeof *stored->roles),
        .using_query = text_in(arena, stored->using_query),
        .check_query = text_in(arena, stored->check_query),
        .n_columns = (uint32_t)stored->n_columns,
        .columns = arena_memdup(arena, stored->columns, stored->n_columns * sizeof(int32_t))};
    return policy;
}

void acl_codec_out(const struct cat_object *obj, struct arena *arena, Cairn__CatObject *out)
{
    out->n_acls = obj->n_acls;
    out->acls = arena_array(arena, Cairn__CatAcl *, obj->n_acls + 1);
    for (uint32_t i = 0; i < obj->n_acls; i++)
        out->acls[i] = acl_out(obj, &obj->acls[i], arena);
    if (obj->policy)
        out->policy = policy_out(obj->policy, arena);
    if (obj->role) {
        out->body_case = CAIRN__CAT_OBJECT__BODY_ROLE;
        out->role = role_out(obj->role, arena);
    }
}

int acl_codec_in(const Cairn__CatObject *stored, struct cat_object *obj, struct err *err)
{
    obj->n_acls = (uint32_t)stored->n_acls;
    obj->acls = obj->n_acls ? arena_array(obj->arena, struct acl, obj->n_acls) : NULL;
    for (uint32_t i = 0; i < obj->n_acls; i++)
        obj->acls[i] = acl_in(obj, stored->acls[i], obj->arena);
    if (obj->class_oid == CLASS_NAMESPACE)
        acl_init_public(obj);
    if (stored->policy)
        obj->policy = policy_in(stored->policy, obj->arena);
    if (stored->body_case == CAIRN__CAT_OBJECT__BODY_ROLE)
        obj->role = role_in(stored->role, obj->arena);
    if ((obj->class_oid == CLASS_POLICY) != (obj->policy != NULL))
        return err_set(err, ERR_DATA_CORRUPTED, "the stored policy \"%s\" cannot be read",
                       obj->name);
    return 0;
}
