/* restore_plan.c: holds the objects of a restore, and translates their roles and OIDs. */
#include "server/backup/restore/restore_plan.h"

#include <stdarg.h>
#include <stdio.h>

#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/codec/catalog_renumber.h"
#include "planner/catalog/database.h"
#include "planner/catalog/object_class.h"
#include "planner/catalog/privilege/acl.h"
#include "planner/catalog/relkind.h"
#include "planner/catalog/role.h"
#include "planner/catalog/routine.h"
#include "planner/catalog/rule_policy.h"
#include "server/backup/restore/restore_access.h"
#include "server/schema/common/ddl_collation_use.h"
#include "server/schema/type/ddl_type.h"
#include "storage/kv_cluster_version.h"
#include "storage/tablet/store.h"

enum { TICK_OBJECT = 400, PARENTS_MAX = 32, NOTE_BYTES = 600 };

void restore_plan_init(struct restore_plan *p, struct ddl *d, const struct restore_request *request)
{
    *p = (struct restore_plan){.d = d, .request = request};
    intmap_init(&p->objects);
    intmap_init(&p->numbers);
    intmap_init(&p->matches);
    intmap_init(&p->extensions);
    intmap_init(&p->bound);
    intmap_init(&p->stricter);
    intmap_init(&p->places);
    intmap_init(&p->shapes);
    intmap_init(&p->names);
}

void restore_plan_done(struct restore_plan *p)
{
    for (size_t i = 0; i < p->objects.entry_count; i++, task_tick(p->d->task, 10))
        cat_object_unref(p->objects.entries[i].value);
    intmap_done(&p->objects);
    intmap_done(&p->numbers);
    intmap_done(&p->matches);
    intmap_done(&p->extensions);
    intmap_done(&p->bound);
    intmap_done(&p->stricter);
    intmap_done(&p->places);
    intmap_done(&p->shapes);
    intmap_done(&p->names);
    buf_done(&p->used_oids);
    buf_done(&p->foreign_keys);
    buf_done(&p->notes);
    buf_done(&p->losses);
}

struct cat_object *restore_plan_next(const struct intmap *objects, size_t *at)
{
    while (*at < objects->entry_count)
        if (objects->entries[(*at)++].value)
            return objects->entries[*at - 1].value;
    return NULL;
}

const struct cat_object *restore_plan_saved(const struct restore_plan *p, uint32_t oid)
{
    return intmap_get(p->request->backup, oid);
}

bool restore_plan_is_temporary(const struct restore_plan *p, const struct cat_object *saved)
{
    for (int depth = 0; saved && depth < PARENTS_MAX; depth++) {
        if (saved->class_oid == CLASS_NAMESPACE)
            return temp_is_schema_name(saved->name);
        saved =
            restore_plan_saved(p, saved->namespace_oid ? saved->namespace_oid : saved->parent_oid);
    }
    return false;
}

/* A restored database keeps its ICU library if all nodes have it. */
static void choose_library(struct restore_plan *p, struct cat_object *database)
{
    struct ddl *d = p->d;
    struct database_locale locale = database_locale_get(database);
    if (!locale.library || ddl_may_record_library(d, locale.library))
        return;
    restore_plan_note(p,
                      "database %s gets the cluster's ICU library, because a node lacks %s; run "
                      "cairnctl check afterward",
                      database->name, locale.library);
    locale.library = ddl_choose_library(d);
    database_locale_set(database, &locale);
}

struct cat_object *restore_plan_add(struct restore_plan *p, const struct cat_object *saved)
{
    struct cat_object *copy = cat_object_copy(saved);
    task_tick(p->d->task, TICK_OBJECT);
    if (copy->class_oid == CLASS_DATABASE)
        choose_library(p, copy);
    intmap_put(&p->objects, saved->oid, copy);
    return copy;
}

void restore_plan_use(struct restore_plan *p, uint32_t saved_oid, uint32_t oid)
{
    cat_numbers_put(&p->numbers, saved_oid, oid);
    buf_put_le32(&p->used_oids, oid);
}

void restore_plan_note(struct restore_plan *p, const char *format, ...)
{
    char text[NOTE_BYTES];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    buf_put_sized(&p->notes, text, strlen(text));
}

void restore_plan_lose(struct restore_plan *p, const char *format, ...)
{
    char text[NOTE_BYTES];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    restore_plan_note(p, "left out: %s", text);
    buf_printf(&p->losses, "%s%s", p->losses.len ? "\n" : "", text);
}

int restore_plan_check_losses(struct restore_plan *p, struct err *err)
{
    if (!p->losses.len || !p->request->refuses_loss)
        return 0;
    err_set(err, RESTORE_LOSS_ERROR, "the restore would leave out a part of the backup");
    return err_detail(err, "%s", buf_text(&p->losses));
}

const char *restore_plan_noun(const struct cat_object *obj)
{
    const struct object_class *class = object_class_find(obj->class_oid);
    return obj->relation   ? ddl_kind_name(cat_relkind(obj->relation))
           : obj->function ? routine_kind_name(obj->function->kind)
           : class         ? class->noun
                           : "object";
}

void restore_plan_add_fingerprint(struct restore_plan *p, const void *data, size_t len)
{
    uint8_t both[16];
    store_le64(both, p->fingerprint);
    store_le64(both + 8, cat_object_sum(data, len));
    p->fingerprint = cat_object_sum(both, sizeof both);
}

/* ---- roles ---- */

const struct cat_object *restore_plan_find_role(const struct restore_plan *p, uint32_t saved_oid)
{
    const struct cat_object *saved = restore_plan_saved(p, saved_oid);
    const struct cat_object *same = catalog_view_object(p->d->view, saved_oid);
    if (same && same->role && (p->request->is_same_cluster || saved_oid < CATALOG_OID_FIRST))
        return same;
    return saved ? catalog_view_named(p->d->view, CLASS_ROLE, 0, saved->name) : NULL;
}

static void list_roles(struct cat_object *obj, struct intmap *named)
{
    intmap_put(named, obj->owner, obj);
    for (uint32_t i = 0; obj->policy && i < obj->policy->n_roles; i++)
        intmap_put(named, obj->policy->roles[i], obj);
    for (uint32_t i = 0; i < obj->n_acls; i++) {
        for (uint32_t k = 0; k < obj->acls[i].n; k++) {
            intmap_put(named, obj->acls[i].items[k].grantee, obj);
            intmap_put(named, obj->acls[i].items[k].grantor, obj);
        }
    }
}

void restore_plan_add_roles(struct restore_plan *p)
{
    struct cat_object *obj;
    struct intmap named;
    intmap_init(&named);
    for (size_t at = 0; (obj = restore_plan_next(&p->objects, &at));)
        if (restore_plan_is_table(obj))
            list_roles(obj, &named);
    /* Only a bare table can do without its role, so the other objects take precedence. */
    for (size_t at = 0; (obj = restore_plan_next(&p->objects, &at));)
        if (!restore_plan_is_table(obj))
            list_roles(obj, &named);
    for (size_t at = 0; (obj = restore_plan_next(p->request->backup, &at));) {
        if (!obj->role || obj->oid < CATALOG_OID_FIRST)
            continue;
        const struct cat_object *here = restore_plan_find_role(p, obj->oid);
        const struct cat_object *user = intmap_get(&named, obj->oid);
        if (user && here)
            restore_access_check_role(p, obj, here);

        if (!user) { /* It can still own large objects. */
            cat_numbers_put(&p->numbers, obj->oid, here ? here->oid : OID_ROLE_CAIRN);
        } else if (here ||
                   (p->request->scope == RESTORE_BARE_TABLE && restore_plan_is_table(user))) {
            restore_plan_use(p, obj->oid, here ? here->oid : p->d->s->role_oid);
        } else {
            struct cat_object *role = restore_plan_add(p, obj);
            *role->role = (struct cat_role){0};
            role->n_settings = 0;
            role->owner = OID_ROLE_CAIRN;
            restore_plan_note(
                p, "created: missing role \"%s\", without login, attributes or memberships",
                obj->name);
        }
    }
    intmap_done(&named);
}

/* ---- OIDs ---- */

static int allocate_oids(struct restore_plan *p, const struct cat_object *obj,
                         struct intmap *earlier, struct err *err)
{
    bool is_range = obj->type && type_is_user_range(obj->oid);
    struct buf oids = {0};
    int rc = 0;
    if (!is_range || obj->type->kind == 'r')
        cat_list_oids(obj, &oids);
    for (size_t at = 0; !rc && at < oids.len; at += 4) {
        uint32_t saved_oid = load_le32(oids.data + at), oid = 0;
        if (!saved_oid)
            continue;
        if (!cat_numbers_get(earlier, saved_oid))
            rc = is_range ? ddl_renumber_range(p->d, obj, earlier, err) : ddl_oid(p->d, &oid, err);
        if (oid)
            cat_numbers_put(earlier, saved_oid, oid);
        /* The OID of a built-in database can equal that of a built-in object of another class. */
        if (!rc && obj->class_oid != CLASS_DATABASE)
            cat_numbers_put(&p->numbers, saved_oid, cat_numbers_get(earlier, saved_oid));
    }
    buf_done(&oids);
    return rc;
}

int restore_plan_allocate(struct restore_plan *p, struct intmap *earlier, struct err *err)
{
    const struct cat_object *obj;
    for (size_t at = 0; (obj = restore_plan_next(&p->objects, &at));) {
        task_tick(p->d->task, TICK_OBJECT);
        if (allocate_oids(p, obj, earlier, err))
            return err->code;
    }
    return 0;
}

int restore_plan_renumber(struct restore_plan *p, const struct cat_conversion *conversion,
                          const struct intmap *earlier, struct err *err)
{
    const struct restore_request *request = p->request;
    struct cat_object *obj, *copy;
    uint32_t db_oid = request->scope == RESTORE_DATABASE
                          ? cat_numbers_get(earlier, request->root->oid)
                          : p->d->s->db_oid;
    for (size_t at = 0; (obj = restore_plan_next(&p->objects, &at));) {
        task_tick(p->d->task, TICK_OBJECT);
        if (cat_convert(conversion, obj, &copy, err))
            return err->code;
        const struct cat_object *schema = intmap_get(&p->places, obj->oid);
        if (schema)
            copy->namespace_oid = schema->oid;
        if (obj->class_oid == CLASS_DATABASE)
            copy->oid = db_oid;
        else if (obj->db_oid)
            copy->db_oid = db_oid;
        p->objects.entries[at - 1].value = copy;
        cat_object_unref(obj);
    }
    return 0;
}
