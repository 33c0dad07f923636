/* ddl_view_prune.c: binds views again to find the dependencies that they have lost. */
#include "server/schema/ddl_view_prune.h"

#include "base/hashmap.h"
#include "base/runtime/compute.h"
#include "planner/bind/stored/bind_verify.h"
#include "types/stored/stored_text.h"

static bool has_oid(const uint32_t *oids, uint32_t count, uint32_t oid)
{
    for (uint32_t i = 0; i < count; i++)
        if (oids[i] == oid)
            return true;
    return false;
}

/* A primary key is no catalog object, and is listed only by a view that groups by it itself. */
static bool may_be_inherited(const struct ddl *d, const struct cat_relation *view, uint32_t oid)
{
    const struct cat_constraint *key;
    return oid >= CATALOG_OID_FIRST && !catalog_view_constraint(d->view, oid, &key) &&
           !stored_text_has(view->view_query, STORED_OBJECT, oid, 0);
}

/* Sets *out to a corrected copy of the view, or to NULL if its list is right. A view that cannot be
 * bound keeps its list, so that it can still be dropped with what it uses. */
static int correct(struct ddl *d, const struct cat_object *view, struct cat_object **out,
                   struct err *err)
{
    const struct cat_relation *r = view->relation;
    struct arena scratch;
    struct err invalid;
    uint32_t *used, used_count;
    *out = NULL;
    arena_init(&scratch, d->arena->account);
    if (!bind_verify_list_uses(&d->po, r, &scratch, &used, &used_count, &invalid)) {
        uint32_t *kept = arena_array(&scratch, uint32_t, r->n_depends + 1), count = 0;
        for (uint32_t i = 0; i < r->n_depends; i++)
            if (has_oid(used, used_count, r->depends[i]) || !may_be_inherited(d, r, r->depends[i]))
                kept[count++] = r->depends[i];
        if (count < r->n_depends) {
            *out = cat_object_copy(view);
            (*out)->relation->depends = arena_memdup((*out)->arena, kept, count * sizeof *kept);
            (*out)->relation->n_depends = count;
        }
    }
    arena_done(&scratch);
    return *out ? 0 : task_check(d->task, err);
}

static int prune_view(struct ddl *d, uint32_t oid, bool *is_outdated, struct err *err)
{
    const struct cat_object *view = catalog_view_object(d->view, oid);
    struct cat_object *corrected = NULL;
    if (view && correct(d, view, &corrected, err))
        return err->code;
    if (!corrected)
        return 0;
    cat_object_unref(corrected);
    *is_outdated = true;
    /* This lock does not block the view's readers. The view may change during the wait. */
    if (ddl_lock_object(d, oid, KV_SHARE_UPDATE_EXCLUSIVE, err) || ddl_own(d, oid, err))
        return err->code;
    view = catalog_view_object(d->view, oid);
    if (view && correct(d, view, &corrected, err))
        return err->code;
    return view && corrected ? ddl_put(d, view, corrected, err) : 0;
}

int ddl_view_prune(struct ddl *d, const uint32_t *oids, uint32_t count, bool *is_outdated,
                   struct err *err)
{
    struct intmap views;
    int rc = 0;
    intmap_init(&views);
    for (uint32_t i = 0; i < count; i++) {
        const struct cat_object *user;
        for (uint64_t at = 0; (user = catalog_view_next_dependant(d->view, oids[i], &at));) {
            const struct cat_relation *r = user->relation;
            if (r && r->view_query && !intmap_get(&views, user->oid) &&
                has_oid(r->depends, r->n_depends, oids[i]) && may_be_inherited(d, r, oids[i]))
                intmap_put(&views, user->oid, &views);
            compute_tick(5);
        }
    }
    *is_outdated = false;
    for (size_t i = 0; !rc && i < views.count; i++)
        rc = prune_view(d, (uint32_t)views.entries[i].key, is_outdated, err);
    intmap_done(&views);
    return rc;
}

int ddl_view_prune_one(struct ddl *d, uint32_t oid, struct err *err)
{
    const struct cat_object *obj = catalog_view_object(d->view, oid);
    bool is_outdated;
    return obj && obj->relation && obj->relation->view_query ? prune_view(d, oid, &is_outdated, err)
                                                             : 0;
}
