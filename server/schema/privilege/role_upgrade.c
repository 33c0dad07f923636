/* role_upgrade.c: turns the CREATEROLE of earlier releases into ADMIN options. */
#include "server/schema/privilege/role_upgrade.h"

#include "base/cluster_version.h"
#include "storage/tablet/store.h"

bool role_upgrade_is_possible(const struct sql_node *node)
{
    return !node->store || store_level(node->store) >= ROLE_ADMIN_LEVEL;
}

/* Returns true if version 18 has limited the holder in every database, so that it never managed the
 * roles of others. */
static bool was_limited(const struct ddl *d, const struct cat_object *holder)
{
    const struct cat_object *database;
    if (d->s->node->defaults->env.pg_version >= PG_18)
        return true;

    for (uint64_t at = 0; (database = catalog_view_next(d->view, CLASS_DATABASE, &at));)
        if (!ddl_is_set_to_18(database, database->oid) && !ddl_is_set_to_18(holder, database->oid))
            return false;
    return true;
}

static void add_admin_options(struct ddl *d, struct cat_object *holder)
{
    const struct cat_object *role;
    struct cat_role *r = holder->role;
    struct buf all = {0};
    buf_put(&all, r->memberships, r->n_memberships * sizeof *r->memberships);
    for (uint64_t at = 0; (role = catalog_view_next(d->view, CLASS_ROLE, &at));) {
        task_tick(d->task, 1 + r->n_memberships + role->role->n_memberships);
        if (role_holds_admin(d->view, holder->oid, role->oid) ||
            !role_is_ordinary(d->view, role->oid))
            continue;

        /* A member has at most one grant from the cluster's first role, which gains the option. */
        struct cat_membership *own = (struct cat_membership *)all.data;
        uint32_t i = 0;
        while (i < r->n_memberships &&
               (own[i].role != role->oid || role_find_grantor(d->view, &own[i]) != OID_ROLE_CAIRN))
            i++;
        struct cat_membership option = {
            .role = role->oid, .admin = true, .never_inherits = true, .forbids_set = true};
        if (i < r->n_memberships)
            own[i].admin = true;
        else
            buf_put(&all, &option, sizeof option);
    }

    r->n_memberships = (uint32_t)(all.len / sizeof *r->memberships);
    if (all.len)
        r->memberships = arena_memdup(holder->arena, all.data, all.len);
    buf_done(&all);
}

static int confine(struct ddl *d, uint32_t oid, struct err *err)
{
    const struct cat_object *holder;
    if (ddl_take(d, oid, &holder, err))
        return err->code;
    /* Another transaction may have been first. */
    if (!holder || !role_is_unconfined(holder->role))
        return 0;

    struct cat_object *copy = cat_object_copy(holder);
    copy->role->is_confined = true;
    if (!was_limited(d, holder))
        add_admin_options(d, copy);
    return ddl_put(d, holder, copy, err);
}

int role_upgrade_run(struct ddl *d, struct err *err)
{
    const struct cat_object *role;
    if (!role_upgrade_is_possible(d->s->node))
        return 0;

    for (uint64_t at = 0; (role = catalog_view_next(d->view, CLASS_ROLE, &at));) {
        if (role_is_unconfined(role->role) && confine(d, role->oid, err))
            return err->code;
        task_tick(d->task, 1);
    }
    return 0;
}
