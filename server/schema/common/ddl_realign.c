/* ddl_realign.c: finds, locks and replaces the users of a changed row type. */
#include "server/schema/common/ddl_realign.h"

#include "base/hashmap.h"
#include "planner/bind/stored/realign.h"

/* The meaning stays the same, so the change needs no privileges. */
static int put_adjusted(struct ddl *d, const struct cat_object *user, struct cat_object *take_copy,
                        struct err *err)
{
    bool restores_all = d->restores_all;
    d->restores_all = true;
    int rc = ddl_put(d, user, take_copy, err);
    d->restores_all = restores_all;
    return rc;
}

static int realign_user(struct ddl *d, const struct planner_options *options, uint32_t oid,
                        const struct cat_object *changed, struct err *err)
{
    for (bool is_locked = false;; is_locked = true) {
        const struct cat_object *user = catalog_view_object(d->view, oid);
        struct cat_object *copy = NULL;
        struct arena scratch;
        arena_init(&scratch, d->arena->account);
        int rc = user ? realign_object(options, user, changed, &scratch, &copy, err) : 0;
        arena_done(&scratch);
        if (rc == ERR_DEPENDENT_OBJECTS_STILL_EXIST)
            return err_detail(err, "\"%s\" depends on the column.", user->name);
        if (!copy)
            return rc;
        if (is_locked)
            return put_adjusted(d, user, copy, err);
        cat_object_unref(copy);
        if (ddl_lock_object(d, oid, KV_ACCESS_EXCLUSIVE, err) || ddl_own(d, oid, err))
            return err->code;
    }
}

static void add_users(struct ddl *d, uint32_t oid, struct intmap *users)
{
    const struct cat_object *user;
    for (uint64_t at = 0; (user = catalog_view_next_dependant(d->view, oid, &at));
         task_tick(d->task, 5))
        intmap_put(users, user->oid, (void *)user);
}

int ddl_realign_users(struct ddl *d, const struct cat_object *changed,
                      const struct cat_object *const *holders, uint32_t count, struct err *err)
{
    struct intmap users;
    int rc = 0;
    intmap_init(&users);
    for (uint32_t i = 0; i < count; i++)
        add_users(d, holders[i]->oid, &users);
    for (size_t i = 0, direct_count = users.count; i < direct_count; i++) {
        const struct cat_object *user = users.entries[i].value;
        if (user->function)
            add_users(d, user->oid, &users);
    }
    for (size_t i = 0; !rc && i < users.count; i++)
        if (users.entries[i].key != changed->oid)
            rc = realign_user(d, &d->po, (uint32_t)users.entries[i].key, changed, err);
    intmap_done(&users);
    return rc;
}

int ddl_realign_late(struct ddl *d, uint32_t oid, const struct cat_object *const *altered,
                     uint32_t count, struct err *err)
{
    struct catalog_change *undone = arena_array(d->arena, struct catalog_change, count + 1);
    int rc = 0;
    for (uint32_t i = 0; i < count; i++)
        undone[i] = (struct catalog_change){altered[i]->oid, altered[i]};
    for (uint32_t i = 0; !rc && i < count; i++) {
        const struct cat_object *changed = catalog_view_object(d->view, altered[i]->oid);
        struct catalog_view before = *d->view;
        struct planner_options options = d->po;
        options.view = &before;
        before.catalog =
            catalog_apply(before.catalog, undone + i, count - i, catalog_version(before.catalog));
        rc = changed ? realign_user(d, &options, oid, changed, err) : 0;
        catalog_unref(before.catalog);
    }
    return rc;
}
