/* restore_uses.c: compares the objects that a backed-up table uses with those of this cluster.
 */
#include "server/sql/ddl/restore/restore_uses.h"

#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/dependency.h"
#include "planner/catalog/routine.h"
#include "types/stored/stored_text.h"

/* Returns whether the enum `here` has all labels of the backup's enum `then` at the same positions.
 * It may have additional labels. Both lists are sorted by position. */
static bool has_labels(const struct user_labels *here, const struct user_labels *then)
{
    uint32_t found = 0;
    for (uint32_t i = 0; i < here->n && found < then->n; i++)
        found += here->items[i].place == then->items[found].place &&
                 strcmp(here->items[i].name, then->items[found].name) == 0;
    return found == then->n;
}

static bool has_fields(const struct cat_relation *here, const struct cat_relation *then)
{
    for (uint32_t i = 0; here->n_columns == then->n_columns && i < here->n_columns; i++)
        if (here->columns[i].type_oid != then->columns[i].type_oid ||
            here->columns[i].typmod != then->columns[i].typmod ||
            here->columns[i].dropped != then->columns[i].dropped)
            return false;
    return here->n_columns == then->n_columns;
}

static bool is_same(const struct cat_object *here, const struct cat_object *then)
{
    if (here->class_oid != then->class_oid || strcmp(here->name, then->name) != 0 ||
        strcmp(here->signature ? here->signature : "", then->signature ? then->signature : "") != 0)
        return false;
    if (here->type && then->type)
        return here->type->kind == then->type->kind &&
               has_labels(&here->type->labels, &then->type->labels) &&
               here->type->base.type_oid == then->type->base.type_oid;
    return !here->relation || !then->relation || has_fields(here->relation, then->relation);
}

static int refuse(const struct cat_object *table, const char *used, struct err *err)
{
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "cannot restore table \"%s\" by itself: it depends on \"%s\", which is missing or has "
            "changed since the backup",
            table->name, used);
    return err_hint(err, "Restore its database under another name with --database and --as, and "
                         "copy the table from there.");
}

/* Checks the objects that `table` uses and, recursively, the types of their fields. The map `seen`
 * holds the objects found so far and also serves as the work queue. */
int restore_uses_require(struct restore_plan *p, const struct cat_object *table, struct err *err)
{
    struct ddl *d = p->d;
    struct intmap seen;
    int rc = 0;
    intmap_init(&seen);
    intmap_put(&seen, table->oid, (void *)table);
    for (size_t at = 0; !rc && at < seen.entry_count; at++) {
        struct cat_use *uses;
        uint32_t n = cat_uses_list(seen.entries[at].value, d->arena, &uses);
        for (uint32_t i = 0; !rc && i < n; i++) {
            if (uses[i].is_constant || intmap_get(&p->objects, uses[i].oid))
                continue;
            const struct cat_object *then = restore_plan_saved(p, uses[i].oid);
            const struct cat_object *here = catalog_view_object(d->view, uses[i].oid);
            const struct extension *extension = extension_of(uses[i].oid);
            if (extension)
                rc = catalog_extension(d->view, uses[i].oid) ? 0
                                                             : refuse(table, extension->name, err);
            else if (!then || !here || here->db_oid != d->s->db_oid || !is_same(here, then))
                rc = refuse(table, then ? then->name : "?", err);
            else if (then->type || then->relation)
                intmap_put(&seen, then->oid, (void *)then);
            if (!rc)
                buf_put_le32(&p->used_oids, extension ? catalog_extension(d->view, uses[i].oid)->oid
                                                      : uses[i].oid);
        }
    }
    intmap_done(&seen);
    return rc;
}

const struct cat_object *restore_uses_find(const struct restore_plan *p, uint32_t saved_oid)
{
    const struct catalog_view *view = p->d->view;
    const struct cat_object *then = restore_plan_saved(p, saved_oid);
    const struct cat_object *here = catalog_view_object(view, saved_oid);
    if (!then)
        return NULL;
    if (here && here->class_oid == then->class_oid &&
        (p->request->is_same_cluster || (!then->relation && is_same(here, then))))
        return here;
    const struct cat_object *schema = restore_plan_saved(p, then->namespace_oid);
    uint32_t namespace_oid =
        schema ? catalog_view_namespace(view, schema->name) : then->namespace_oid;
    for (uint64_t at = 0;
         (here = catalog_view_next_named(view, then->class_oid, namespace_oid, then->name, &at));)
        if (!then->signature || is_same(here, then))
            return here;
    return NULL;
}

bool restore_uses_has_column(const struct restore_plan *p, const struct cat_object *here,
                             const struct cat_object *saved, int32_t attnum)
{
    const struct cat_column *a = cat_column_at(here->relation, attnum);
    const struct cat_column *b = cat_column_at(saved->relation, attnum);
    return a && b && !a->dropped && a->type_oid == b->type_oid &&
           ((p->request->is_same_cluster && here->oid == saved->oid) ||
            strcmp(a->name, b->name) == 0);
}

static bool may_replace(const struct restore_plan *p, const struct cat_object *here,
                        const struct cat_object *then)
{
    const struct cat_relation *r = then->relation;
    if (then->function)
        return here->function->result == then->function->result;
    if (!r)
        return is_same(here, then);
    for (uint32_t i = 0; i < r->n_columns; i++)
        if (!r->columns[i].dropped && !restore_uses_has_column(p, here, then, r->columns[i].attnum))
            return false;
    return here->relation->kind == r->kind;
}

const char *restore_uses_bind(struct restore_plan *p, uint32_t saved_oid)
{
    const struct extension *extension = extension_of(saved_oid);
    if (extension) {
        const struct cat_object *installed = catalog_extension(p->d->view, saved_oid);
        if (installed)
            buf_put_le32(&p->used_oids, installed->oid);
        return installed ? NULL : extension->name;
    }
    const struct cat_object *then = restore_plan_saved(p, user_type_object(saved_oid));
    if (!then || !then->namespace_oid || intmap_get(&p->objects, then->oid))
        return NULL;
    const struct cat_object *here = restore_uses_find(p, then->oid);
    if (!here || !may_replace(p, here, then))
        return then->name;
    restore_plan_use(p, then->oid, here->oid);
    return NULL;
}

const char *restore_uses_bind_text(struct restore_plan *p, const char *text)
{
    const char *missing = NULL;
    for (struct stored_ref ref = stored_text_refs(text); !missing && stored_text_next(&ref);)
        missing = restore_uses_bind(p, ref.oid);
    return missing;
}

const char *restore_uses_bind_object(struct restore_plan *p, const struct cat_object *obj)
{
    struct cat_use *uses;
    const char *missing = obj->trigger ? restore_uses_bind(p, obj->trigger->function) : NULL;
    for (uint32_t n = cat_uses_list(obj, p->d->arena, &uses); !missing && n-- > 0;)
        missing = restore_uses_bind(p, uses[n].oid);
    return missing;
}
