/* ddl_large_object.c: maintains the catalog objects (holders) that store the ACLs and comments of
 * large objects. */
#include "server/schema/privilege/ddl_large_object.h"

#include <stdlib.h>

#include "planner/catalog/collation.h"
#include "server/query/portal/portal.h"
#include "server/schema/common/ddl_access.h"
#include "server/session/session_role.h"
#include "types/type/array.h"

#define OBJECTS " pg_catalog.pg_largeobject_metadata "
#define THIS_ONE " WHERE oid OPERATOR(pg_catalog.=) $1"

/* ---- the row in pg_largeobject_metadata ---- */

static int take_owner(void *ctx, struct batch *batch, struct err *err)
{
    vec_flatten(&batch->cols[0], batch->sel, batch->n_sel, batch->arena);
    if (batch_count(batch))
        *(uint32_t *)ctx = (uint32_t)vec_datum(&batch->cols[0], batch_row(batch, 0)).u.i64;
    return 0;
}

/* Locks the metadata row of the large object `oid` and the catalog object that stores its ACL, and
 * describes the large object in *out. out->owner is 0 if it does not exist. */
static int lock_object(struct ddl *d, uint32_t oid, struct acl_subject *out, struct err *err)
{
    const uint32_t type = TYPE_OID;
    const struct datum value = datum_i64(oid);
    uint32_t owner = 0;
    if (!catalog_view_relation(d->view, "pg_catalog", "pg_largeobject")->relation->system &&
        statement_run_text(d->task, d->s, "SELECT lomowner FROM" OBJECTS THIS_ONE " FOR UPDATE",
                           &type, &value, 1, take_owner, &owner, err))
        return err->code;
    acl_subject_large(d->view, oid, owner, out);
    if (out->lists && ddl_own(d, out->lists->oid, err))
        return err->code;
    acl_subject_large(d->view, oid, owner, out);
    out->name = arena_printf(d->arena, "%u", oid);
    return 0;
}

static int copy_list(struct ddl *d, uint32_t oid, const struct acl *acl, struct err *err)
{
    const uint32_t types[2] = {TYPE_OID, TYPE_TEXT_ARRAY};
    struct array_builder items;
    struct buf text = {0};
    array_begin(&items, TYPE_TEXT);
    for (uint32_t i = 0; i < acl->n; i++) {
        buf_reset(&text);
        acl_item_print(d->view, &acl->items[i], &text);
        struct datum item = datum_bytes(text.data, (uint32_t)text.len);
        array_add(&items, &item);
    }
    buf_done(&text);
    const struct datum values[2] = {datum_i64(oid), array_end(&items, d->arena)};
    return statement_run_text(d->task, d->s,
                              "UPDATE" OBJECTS "SET lomacl = $2::pg_catalog.aclitem[]" THIS_ONE,
                              types, values, 2, NULL, NULL, err);
}

/* ---- the catalog object with a large object's ACL and comment ---- */

/* Updates the ACL of a large object if the object has a new owner. The catalog object that stores
 * the ACL (object->lists) records who the owner was when the ACL was written. */
static int follow_owner(struct ddl *d, const struct acl_subject *object, struct err *err)
{
    const char *noted = cat_attribute(object->lists, "owner");
    uint32_t before = noted ? (uint32_t)strtoul(noted, NULL, 10) : 0;
    if (before == object->owner)
        return 0;
    struct cat_object *copy = cat_object_copy(object->lists);
    cat_set_attribute(copy, "owner", arena_printf(d->arena, "%u", object->owner));
    if (before && acl_stored(copy, 0)) {
        struct acl acl = acl_current(object, 0, d->arena);
        acl_change_owner(&acl, before, object->owner, d->arena);
        acl_store(copy, 0, &acl);
    }
    return ddl_put(d, object->lists, copy, err);
}

/* Brings the catalog object that stores the ACL and comment of the large object `oid` up to date
 * with the large object's metadata row. Drops that catalog object if the large object no longer
 * exists. */
static int follow_object(struct ddl *d, uint32_t oid, struct err *err)
{
    struct acl_subject object;
    int rc = lock_object(d, oid, &object, err);
    if (rc || !object.lists)
        return rc;
    if (!object.owner)
        return ddl_put(d, object.lists, NULL, err);
    if (follow_owner(d, &object, err))
        return err->code;
    acl_subject_large(d->view, oid, object.owner, &object);
    return acl_stored(object.lists, 0) ? copy_list(d, oid, acl_stored(object.lists, 0), err) : 0;
}

static int put_comment(struct ddl *d, const struct acl_subject *object, const char *text,
                       struct err *err)
{
    char name[ACL_NAME_BYTES];
    uint32_t oid = 0;
    if (session_require(d->s, session_acts_as(d->s, object->owner), err,
                        "must be owner of large object %u", object->oid) ||
        (!object->lists && ddl_oid(d, &oid, err)))
        return err->code;
    acl_holder_name(object, name);
    struct cat_object *copy = object->lists
                                  ? cat_object_copy(object->lists)
                                  : cat_object_create(CLASS_ACL_HOLDER, oid, d->s->db_oid, name);
    copy->comment = text && *text ? arena_strdup(copy->arena, text) : NULL;
    return ddl_put(d, object->lists, copy, err);
}

static int give_defaults(struct ddl *d, const struct acl_subject *object, struct err *err)
{
    char name[ACL_NAME_BYTES];
    uint32_t oid;
    acl_default_name(object->owner, ACL_OF_LARGE_OBJECT, name);
    const struct acl *acl = acl_stored(catalog_view_named(d->view, CLASS_DEFAULT_ACL, 0, name), 0);
    for (uint32_t i = 0; acl && i < acl->n; i++)
        if (ddl_use_role(d, acl->items[i].grantee, err))
            return err->code;
    if (ddl_oid(d, &oid, err))
        return err->code;
    acl_holder_name(object, name);
    struct cat_object *holder = cat_object_create(CLASS_ACL_HOLDER, oid, d->s->db_oid, name);
    acl_store(holder, 0, acl);
    return ddl_put(d, NULL, holder, err);
}

/* ---- statements ---- */

static int read_oid(const struct ast_node *number, uint32_t *oid, struct err *err)
{
    int64_t value;
    if (!ddl_int_of(number, &value) || value < 0 || value > UINT32_MAX)
        return err_set(err, ERR_INVALID_TEXT_REPRESENTATION, "invalid input syntax for type oid");
    *oid = (uint32_t)value;
    return 0;
}

static int change_object(struct ddl *d, const struct ast_node *stmt, const struct ast_node *number,
                         struct err *err)
{
    struct acl_subject object;
    uint32_t oid = 0;
    if (read_oid(number, &oid, err) || lock_object(d, oid, &object, err))
        return err->code;
    if (ast_is(drop_stmt, stmt))
        return object.lists ? ddl_put(d, object.lists, NULL, err) : 0;
    if (!object.owner)
        return err_set(err, ERR_UNDEFINED_OBJECT, "large object %u does not exist", oid);
    if (ast_is(grant_stmt, stmt) && ast_to(grant_stmt, stmt)->target == AST_GRANT_DEFAULTS)
        return give_defaults(d, &object, err) ? err->code : follow_object(d, oid, err);
    int rc = ast_is(grant_stmt, stmt)
                 ? ddl_grant_on(d, ast_to(grant_stmt, stmt), &object, err)
                 : put_comment(d, &object, ast_to(comment_stmt, stmt)->text, err);
    return rc ? rc : follow_object(d, oid, err);
}

bool ddl_large_handles(const struct ast_node *stmt)
{
    return (ast_is(grant_stmt, stmt) && ast_to(grant_stmt, stmt)->kind == AST_OBJ_LARGE_OBJECT) ||
           (ast_is(drop_stmt, stmt) && ast_to(drop_stmt, stmt)->kind == AST_OBJ_LARGE_OBJECT) ||
           (ast_is(comment_stmt, stmt) && ast_to(comment_stmt, stmt)->kind == AST_OBJ_LARGE_OBJECT);
}

int ddl_large_run(struct ddl *d, const struct ast_node *stmt, struct err *err)
{
    if (ast_is(comment_stmt, stmt))
        return change_object(d, stmt, ast_to(comment_stmt, stmt)->object, err);
    const struct ast_list *numbers = ast_is(grant_stmt, stmt) ? ast_to(grant_stmt, stmt)->objects
                                                              : ast_to(drop_stmt, stmt)->objects;
    for (uint32_t i = 0; i < ast_count(numbers); i++)
        if (change_object(d, stmt, numbers->items[i], err))
            return err->code;
    return 0;
}

/* Brings the stored ACLs of large objects up to date with their metadata rows. It covers the ACLs
 * that name `role`, or all of them if `role` is 0. */
static int follow_all(struct ddl *d, uint32_t role, struct err *err)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_view_next(d->view, CLASS_ACL_HOLDER, &at));) {
        const struct acl *acl = acl_stored(obj, 0);
        task_tick(d->task, 1);
        if (acl_holder_large(obj) && (!role || (acl && acl_names(acl, role))) &&
            follow_object(d, acl_holder_large(obj), err))
            return err->code;
    }
    return 0;
}

/* Updates the ACL texts in pg_largeobject_metadata.lomacl after a role was renamed to `name`. Fails
 * if the role has privileges on a large object in another database, because a transaction can write
 * only rows of its own database. */
static int follow_name(struct ddl *d, const char *name, struct err *err)
{
    const struct cat_object *obj, *role = catalog_view_named(d->view, CLASS_ROLE, 0, name);
    if (bug_if(!role, err))
        return err->code;
    for (uint64_t at = 0; (obj = catalog_next(d->view->catalog, &at));) {
        task_tick(d->task, 1);
        if (obj->db_oid != d->s->db_oid && acl_holder_large(obj) && acl_stored(obj, 0) &&
            acl_names(acl_stored(obj, 0), role->oid))
            return session_unsupported(
                err, "renaming a role that has privileges on large objects of another database");
    }
    return follow_all(d, role->oid, err);
}

int ddl_large_follow(struct ddl *d, const struct ast_node *stmt, struct err *err)
{
    uint32_t oid = 0;
    if (ast_is(drop_owned_stmt, stmt) || ast_is(reassign_owned_stmt, stmt))
        return follow_all(d, 0, err);
    if (ast_is(rename_stmt, stmt) && ast_to(rename_stmt, stmt)->kind == AST_OBJ_ROLE)
        return follow_name(d, ast_to(rename_stmt, stmt)->new_name, err);
    if (!ast_is(alter_owner_stmt, stmt) ||
        ast_to(alter_owner_stmt, stmt)->kind != AST_OBJ_LARGE_OBJECT)
        return 0;
    return read_oid(ast_to(alter_owner_stmt, stmt)->object, &oid, err) ? err->code
                                                                       : follow_object(d, oid, err);
}
