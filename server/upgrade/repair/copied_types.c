/* copied_types.c: finds and repairs wrongly copied range types and casts. */
#include "server/upgrade/repair/copied_types.h"

#include <stdlib.h>

#include "planner/catalog/catalog_cast.h"
#include "planner/catalog/codec/catalog_renumber.h"
#include "planner/catalog/collation.h"
#include "server/schema/common/ddl_class.h"
#include "server/schema/common/ddl_int.h"
#include "server/schema/rows/ddl_backfill.h"
#include "server/schema/type/ddl_type.h"
#include "types/type/module/range.h"

enum { TICK_OBJECT = 400 };

static bool is_range(const struct cat_object *obj)
{
    return obj->type && obj->type->kind == 'r';
}

bool ddl_range_has_wrong_oid(const struct cat_object *obj)
{
    return is_range(obj) && range_type_of(obj->oid).subtype != obj->type->base.type_oid;
}

/* ---- references to the template ---- */

/* Returns the correct value for `oid`, a reference in `obj` that may still name an object of the
 * template database. The dependency list obj->uses was renumbered correctly, and lists the
 * user-defined objects in the same order as these references. The result is therefore its next
 * user-defined entry, starting at position *next. */
static uint32_t correct_oid(const struct cat_object *obj, uint32_t oid, uint32_t *next)
{
    if (oid < CATALOG_OID_FIRST)
        return oid;
    while (*next < obj->n_uses && obj->uses[*next] < CATALOG_OID_FIRST)
        ++*next;
    return *next < obj->n_uses ? obj->uses[(*next)++] : oid;
}

static struct cast_info correct_cast(const struct cat_object *cast)
{
    struct cast_info info = cat_cast_info(cast);
    uint32_t next = 0, from = info.from;
    info.from = correct_oid(cast, from, &next);
    info.to = info.to == from ? info.from : correct_oid(cast, info.to, &next);
    info.func = correct_oid(cast, info.func, &next);
    return info;
}

static uint32_t difference_of(const struct cat_object *range)
{
    const char *text = cat_attribute(range, "subtype_diff");
    return text ? (uint32_t)strtoul(text, NULL, 10) : 0;
}

bool ddl_has_foreign_oids(const struct cat_object *obj)
{
    if (is_range(obj))
        return correct_oid(obj, difference_of(obj), &(uint32_t){0}) != difference_of(obj);
    if (obj->class_oid != CLASS_CAST)
        return false;
    struct cast_info stored = cat_cast_info(obj), correct = correct_cast(obj);
    return stored.from != correct.from || stored.to != correct.to || stored.func != correct.func;
}

static int repair_references(struct ddl *d, uint32_t oid, struct err *err)
{
    int rc = ddl_lock_object(d, oid, KV_ACCESS_EXCLUSIVE, err);
    const struct cat_object *old = rc ? NULL : catalog_view_object(d->view, oid);
    if (!old)
        return rc;
    struct cat_object *copy = cat_object_copy(old);
    struct cast_info cast = is_range(old) ? (struct cast_info){0} : correct_cast(old);
    if (is_range(old)) {
        uint32_t function = correct_oid(old, difference_of(old), &(uint32_t){0});
        cat_set_attribute(copy, "subtype_diff", arena_printf(d->arena, "%u", function));
        return ddl_put(d, old, copy, err);
    }
    copy->name = arena_printf(copy->arena, "%u,%u", cast.from, cast.to);
    cat_set_attribute(copy, "function", arena_printf(d->arena, "%u", cast.func));
    const struct cat_object *recreated = catalog_cast(d->view, cast.from, cast.to);
    /* The user has already re-created the missing cast, so drop the broken one. */
    if (recreated && recreated != old) {
        cat_object_unref(copy);
        copy = NULL;
    }
    return ddl_put(d, old, copy, err);
}

/* ---- new OIDs for range types ---- */

struct renumbering {
    struct ddl *d;
    struct intmap numbers;
    struct intmap affected; /* The objects to replace, keyed by their old OIDs. */
};

/* Adds `obj` to r->affected if the new OIDs change it. Renumbering also drops statistics, so the
 * result is compared with a renumbering that maps nothing instead of with `obj`. */
static int note_if_changed(struct renumbering *r, const struct cat_object *obj, struct err *err)
{
    struct cat_object *same = NULL, *changed = NULL;
    struct intmap none;
    intmap_init(&none);
    task_tick(r->d->task, TICK_OBJECT);
    int rc = cat_renumber(&none, obj, &same, err);
    if (!rc)
        rc = cat_renumber(&r->numbers, obj, &changed, err);
    if (!rc && !ddl_is_stored_as(same, changed))
        intmap_put(&r->affected, obj->oid, (void *)obj);
    cat_object_unref(same);
    cat_object_unref(changed);
    intmap_done(&none);
    return rc;
}

/* Finds the objects that refer to a renumbered type, and the tables that store its values nested
 * inside other types. */
static int find_affected(struct renumbering *r, struct err *err)
{
    struct ddl *d = r->d;
    const struct cat_object *obj, **holders;
    int rc = 0;
    intmap_done(&r->affected);
    intmap_init(&r->affected);
    for (uint64_t at = 0; !rc && (obj = catalog_next(d->view->catalog, &at));)
        if (obj->db_oid == d->s->db_oid && (obj = catalog_view_object(d->view, obj->oid)))
            rc = note_if_changed(r, obj, err);
    for (size_t i = 0, n = r->affected.entry_count; !rc && i < n; i++) {
        obj = r->affected.entries[i].value;
        for (uint32_t k = obj->type ? catalog_type_holders(d->view, obj, d->arena, &holders) : 0;
             k-- > 0;)
            intmap_put(&r->affected, holders[k]->oid, (void *)holders[k]);
    }
    return rc;
}

static int lock_affected(struct renumbering *r, struct err *err)
{
    uint32_t lock_count;
    int rc;
    do { /* Repeat until no new object has appeared while waiting for a lock. */
        lock_count = object_lock_count(r->d->s);
        rc = find_affected(r, err);
        for (size_t i = 0; !rc && i < r->affected.entry_count; i++)
            rc = ddl_lock_object(r->d, (uint32_t)r->affected.entries[i].key, KV_ACCESS_EXCLUSIVE,
                                 err);
    } while (!rc && lock_count != object_lock_count(r->d->s));
    return rc;
}

static bool has_rows(const struct cat_object *obj)
{
    return obj->relation && obj->relation->schema;
}

static int put_renumbered(struct renumbering *r, const struct cat_object *old, struct err *err)
{
    struct cat_object *copy;
    if (cat_renumber(&r->numbers, old, &copy, err))
        return err->code;
    return ddl_put_unless(has_rows(copy) ? ddl_create_storages(r->d, copy, true, err) : 0, r->d,
                          NULL, copy, err);
}

static int move_rows(struct renumbering *r, const struct cat_object *old, struct err *err)
{
    struct ddl *d = r->d;
    struct kv_read read;
    if (d->s->above->check_unused(d->s, old, "rewrite table", err) ||
        ddl_read_latest(d, old->relation->schema, &read, err) ||
        ddl_copy_rows(d, old->relation, catalog_view_object(d->view, old->oid), &read, &r->numbers,
                      err))
        return err->code;
    return ddl_drop_storages(d, old, err);
}

/* Drops the affected objects and re-creates them with the new OIDs, as a restore would. An in-place
 * update would look like a change of a column's type, which is rejected if other objects depend on
 * the column. */
static int replace_affected(struct renumbering *r, struct err *err)
{
    const struct intmap *all = &r->affected;
    int rc = 0;
    r->d->restores_all = true;
    for (size_t i = 0; i < all->entry_count; i++)
        cat_object_ref(all->entries[i].value);
    for (size_t i = 0; !rc && i < all->entry_count; i++)
        rc = ddl_put(r->d, all->entries[i].value, NULL, err);
    for (size_t i = 0; !rc && i < all->entry_count; i++)
        rc = put_renumbered(r, all->entries[i].value, err);
    for (size_t i = 0; !rc && i < all->entry_count; i++)
        if (has_rows(all->entries[i].value))
            rc = move_rows(r, all->entries[i].value, err);
    for (size_t i = 0; i < all->entry_count; i++)
        cat_object_unref(all->entries[i].value);
    return rc;
}

int ddl_repair_types(struct ddl *d, uint32_t *count, struct err *err)
{
    struct renumbering r = {.d = d};
    const struct catalog *catalog = d->view->catalog;
    const struct cat_object *obj;
    int rc = 0;
    intmap_init(&r.numbers);
    intmap_init(&r.affected);
    *count = 0;
    for (uint64_t at = 0; !rc && (obj = catalog_next(catalog, &at));) {
        if (obj->db_oid != d->s->db_oid)
            continue;
        *count += ddl_has_foreign_oids(obj) || ddl_range_has_wrong_oid(obj);
        if (ddl_has_foreign_oids(obj))
            rc = repair_references(d, obj->oid, err);
        if (!rc && ddl_range_has_wrong_oid(obj))
            rc = ddl_renumber_range(d, obj, &r.numbers, err);
    }
    if (!rc && r.numbers.entry_count && !(rc = lock_affected(&r, err)))
        rc = replace_affected(&r, err);
    intmap_done(&r.numbers);
    intmap_done(&r.affected);
    return rc;
}
