/* ddl_restore_uses.c: compares the objects that a backed-up table uses with those of this cluster.
 */
#include "server/sql/ddl/ddl_restore_uses.h"

#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/dependency.h"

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
    return err_hint(err,
                    "Restore the full backup into a new cluster, and copy the table from there.");
}

/* Checks the objects that `table` uses and, recursively, the types of their fields. The map `seen`
 * holds the objects found so far and also serves as the work queue. */
int ddl_restore_check_uses(struct ddl *d, const struct intmap *backup,
                           const struct cat_object *table, struct err *err)
{
    struct intmap seen;
    int rc = 0;
    intmap_init(&seen);
    intmap_put(&seen, table->oid, (void *)table);
    for (size_t at = 0; !rc && at < seen.entry_count; at++) {
        struct cat_use *uses;
        uint32_t n = cat_uses_list(seen.entries[at].value, d->arena, &uses);
        for (uint32_t i = 0; !rc && i < n; i++) {
            if (uses[i].is_constant)
                continue;
            const struct cat_object *then = intmap_get(backup, uses[i].oid);
            const struct cat_object *here = catalog_view_object(d->view, uses[i].oid);
            const struct extension *extension = extension_of(uses[i].oid);
            if (extension)
                rc = catalog_extension(d->view, uses[i].oid) ? 0
                                                             : refuse(table, extension->name, err);
            else if (!then || !here || here->db_oid != d->s->db_oid || !is_same(here, then))
                rc = refuse(table, then ? then->name : "?", err);
            else if (then->type || then->relation)
                intmap_put(&seen, then->oid, (void *)then);
        }
    }
    intmap_done(&seen);
    return rc;
}
