/* ddl_membership.c: records the members of an extension while its script runs. */
#include "server/schema/common/ddl_membership.h"

#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/privilege/acl.h"
#include "server/schema/common/ddl_class.h"

uint32_t ddl_running_extension(const struct session *s)
{
    const struct ddl_txn *t = s->txn.ddl;
    return t ? t->extension_oid : 0;
}

bool ddl_membership_is_possible(const struct ddl *d, const struct cat_object *obj)
{
    const char *schema = obj->class_oid == CLASS_NAMESPACE
                             ? obj->name
                             : catalog_view_namespace_name(d->view, obj->namespace_oid);
    if (schema && temp_is_schema_name(schema))
        return false;
    switch (obj->class_oid) {
    case CLASS_RELATION:
        return obj->namespace_oid != OID_PG_CATALOG;
    case CLASS_CAST:
    case CLASS_COLLATION:
    case CLASS_EVENT_TRIGGER:
    case CLASS_FDW:
    case CLASS_FOREIGN_SERVER:
    case CLASS_NAMESPACE:
    case CLASS_PROC:
    case CLASS_TS_CONFIG:
    case CLASS_TS_DICT:
    case CLASS_TYPE:
        return true;
    default:
        return false;
    }
}

static void copy_privileges(struct cat_object *membership, const struct cat_object *obj)
{
    membership->n_acls = 0;
    for (uint32_t i = 0; i < obj->n_acls; i++)
        acl_store(membership, obj->acls[i].attnum, &obj->acls[i]);
}

static int put_membership(struct ddl *d, const struct cat_object *obj, uint32_t extension_oid,
                          bool with_privileges, struct err *err)
{
    uint32_t oid;
    if (ddl_oid(d, &oid, err))
        return err->code;
    struct cat_object *membership = extension_membership_create(oid, obj, extension_oid);
    if (with_privileges)
        copy_privileges(membership, obj);
    return ddl_put(d, NULL, membership, err);
}

int ddl_membership_add(struct ddl *d, const struct cat_object *obj, uint32_t extension_oid,
                       struct err *err)
{
    return put_membership(d, obj, extension_oid, true, err);
}

static bool has_same_privileges(const struct cat_object *a, const struct cat_object *b)
{
    for (uint32_t i = 0; i < a->n_acls; i++) {
        const struct acl *other = acl_stored(b, a->acls[i].attnum);
        if (!other || !acl_equal(&a->acls[i], other))
            return false;
    }
    return a->n_acls == b->n_acls;
}

int ddl_membership_follow(struct ddl *d, const struct cat_object *old,
                          const struct cat_object *current, struct err *err)
{
    uint32_t running = ddl_running_extension(d->s);
    if (current && !running)
        return 0;
    /* Privileges from ALTER DEFAULT PRIVILEGES are not initial ones, so a dump has them. */
    if (!old)
        return current && ddl_membership_is_possible(d, current)
                   ? put_membership(d, current, running, false, err)
                   : 0;
    const struct cat_object *membership = extension_membership_find(d->view, old->oid);
    if (!membership || (current && has_same_privileges(old, current)))
        return 0;
    struct cat_object *copy = current ? cat_object_copy(membership) : NULL;
    if (current)
        copy_privileges(copy, current);
    return ddl_put(d, membership, copy, err);
}

int ddl_membership_check_reuse(struct ddl *d, const struct cat_object *obj, struct err *err)
{
    uint32_t oid = ddl_running_extension(d->s);
    const struct cat_object *running = oid ? catalog_view_object(d->view, oid) : NULL;
    if (!running || !obj || extension_of_member(d->view, obj->oid) == running)
        return 0;
    /* A temporary object is never a member, but the script may have created it. */
    if (!ddl_membership_is_possible(d, obj) && obj->owner == d->s->role_oid)
        return 0;
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "%s is not a member of extension \"%s\"",
            ddl_describe(d, obj), running->name);
    return err_detail(err, "An extension may use OR REPLACE and IF NOT EXISTS only on objects "
                           "that it already owns.");
}
