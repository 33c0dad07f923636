/* ddl_owner.c: ALTER ... OWNER TO for all kinds of objects. */
#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/foreign.h"
#include "planner/catalog/object_class.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/publication/ddl_publication_member.h"

static int need_for_role(struct ddl *d, uint32_t role, enum acl_kind kind, uint32_t oid,
                         uint32_t privilege, struct err *err)
{
    struct acl_subject subject;
    if (!acl_subject_find(d->view, kind, oid, &subject) ||
        (acl_rights(d->view, role, &subject) & privilege))
        return 0;
    return acl_refuse(d->view, role, &subject, privilege, err);
}

static int check_new_owner(struct ddl *d, const struct cat_object *obj, uint32_t owner,
                           struct err *err)
{
    if (d->s->who.is_superuser)
        return 0;
    if (obj->class_oid == CLASS_FDW)
        return session_require(d->s, false, err,
                               "permission denied to change owner of foreign-data wrapper \"%s\"",
                               obj->name);
    if (ddl_need_member(d, owner, err))
        return err->code;
    if (obj->class_oid == CLASS_PUBLICATION)
        return ddl_publication_check_owner(d, obj, owner, err);
    if (obj->class_oid == CLASS_FOREIGN_SERVER)
        return need_for_role(d, owner, ACL_OF_FDW, obj->foreign->wrapper, ACL_USAGE, err);
    if (obj->class_oid == CLASS_DATABASE)
        return ddl_need_create_db(d, "change owner of", err);
    if (obj->class_oid == CLASS_TABLESPACE)
        return 0;
    if (obj->class_oid == CLASS_NAMESPACE)
        return session_need(d->s, ACL_OF_DATABASE, d->s->db_oid, ACL_CREATE, err);
    if (temp_is_own(d->view, obj->oid))
        return 0;
    return need_for_role(d, owner, ACL_OF_SCHEMA, obj->namespace_oid, ACL_CREATE, err);
}

static int put_owner(struct ddl *d, const struct cat_object *obj, uint32_t owner, struct err *err)
{
    struct cat_object *copy = cat_object_copy(obj);
    copy->owner = owner;
    for (uint32_t i = 0; i < copy->n_acls; i++)
        acl_change_owner(&copy->acls[i], obj->owner, owner, copy->arena);
    return ddl_put(d, obj, copy, err);
}

/* Fails if only a superuser may own the object, and `owner` is none. */
static int check_superuser_owner(struct ddl *d, const struct cat_object *obj, uint32_t owner,
                                 struct err *err)
{
    const struct cat_object *role = catalog_view_object(d->view, owner);
    bool is_trigger = obj->class_oid == CLASS_EVENT_TRIGGER;
    bool needs_superuser =
        is_trigger || obj->class_oid == CLASS_SUBSCRIPTION || obj->class_oid == CLASS_FDW;
    if (!needs_superuser || (role && role->role->superuser))
        return 0;

    const char *noun = object_class_find(obj->class_oid)->noun;
    err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "permission denied to change owner of %s \"%s\"", noun,
            obj->name);
    return err_hint(err, "The owner of %s %s must be a superuser.", is_trigger ? "an" : "a", noun);
}

int ddl_change_owner_unchecked(struct ddl *d, const struct cat_object *obj, uint32_t owner,
                               struct err *err)
{
    const struct cat_sequence *sequence = obj->relation ? obj->relation->sequence : NULL;
    const struct cat_object *part =
        sequence ? catalog_view_object(d->view, sequence->owner_table) : NULL;
    if (owner == obj->owner)
        return 0;
    if (check_superuser_owner(d, obj, owner, err))
        return err->code;
    if (part && part->owner != owner) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cannot change owner of sequence \"%s\"",
                obj->name);
        return err_detail(err, "Sequence \"%s\" is linked to table \"%s\".", obj->name, part->name);
    }

    uint32_t oid = obj->oid;
    int rc = put_owner(d, obj, owner, err);
    for (uint64_t at = 0; !rc && (part = catalog_view_next_dependant(d->view, oid, &at));) {
        bool is_linked =
            part->relation
                ? part->relation->sequence && part->relation->sequence->owner_table == oid
                : part->parent_oid == oid && part->owner && part->class_oid != CLASS_DEFAULT_ACL;
        /* In PostgreSQL, statistics keep their owner. Released versions transferred them. */
        is_linked &= part->class_oid != CLASS_COLUMN_GROUP || d->view->pg_version < PG_18;
        if (is_linked && part->owner != owner)
            rc = put_owner(d, part, owner, err);
    }
    return rc;
}

int ddl_change_owner(struct ddl *d, const struct cat_object *obj, uint32_t owner, struct err *err)
{
    int rc = owner == obj->owner ? 0 : check_new_owner(d, obj, owner, err);
    return rc ? rc : ddl_change_owner_unchecked(d, obj, owner, err);
}

int ddl_take(struct ddl *d, uint32_t oid, const struct cat_object **out, struct err *err)
{
    int rc = ddl_own(d, oid, err);
    *out = rc ? NULL : catalog_view_object(d->view, oid);
    return rc;
}
