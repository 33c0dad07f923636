/* ddl_admit.c: what is asked of every object before it is stored. */
#include "server/sql/ddl/ddl_class.h"
#include "storage/kv_level.h"

static bool is_known_to_all_versions(const struct cat_object *obj)
{
    return obj->class_oid == CLASS_RELATION || obj->class_oid == CLASS_NAMESPACE ||
           obj->class_oid == CLASS_DATABASE || obj->class_oid == CLASS_ROLE;
}

static int check_level(struct ddl *d, const struct cat_object *obj, struct err *err)
{
    const char *what = arena_printf(d->arena, "store \"%s\"", obj->name);
    return kv_level_known(d->task, d->s->node->kv, KV_LEVEL_OBJECTS, what, err);
}

static int use_object(struct ddl *d, const struct cat_object *user, const struct cat_use *use,
                      struct err *err)
{
    int rc = use->named != use->oid ? check_level(d, user, err) : 0;
    if (!rc)
        rc = ddl_lock_object(d, use->oid, KV_ACCESS_SHARE, err);
    if (!rc && !catalog_view_object(d->view, use->oid))
        rc = err_set(err, ERR_UNDEFINED_OBJECT, "object %u, which \"%s\" uses, was dropped",
                     use->oid, user->name);
    return rc;
}

int ddl_admit(struct ddl *d, const struct cat_object *old, const struct cat_object *new,
              struct err *err)
{
    struct cat_use *had = NULL, *has;
    int rc = old || is_known_to_all_versions(new) ? 0 : check_level(d, new, err);
    uint32_t n_has = d->restores_all ? 0 : cat_uses_list(new, d->arena, &has);
    uint32_t n_had = old && n_has ? cat_uses_list(old, d->arena, &had) : 0;
    for (uint32_t i = 0; i < n_has && !rc; i++) {
        uint32_t k = 0;
        while (k < n_had && had[k].oid != has[i].oid)
            k++;
        if (k == n_had)
            rc = use_object(d, new, &has[i], err);
    }
    return rc;
}
