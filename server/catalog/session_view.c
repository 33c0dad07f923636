/* session_view.c: maintains the catalog view that a statement uses. The view consists of the newest
 * catalog, the transaction's own changes and the search path. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/hash.h"
#include "base/mem.h"
#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/deparse/partition.h"
#include "server/catalog/catalog_lease.h"
#include "server/catalog/session_catalog.h"
#include "server/session/advisory_lease.h"
#include "server/session/session.h"
#include "server/session/session_locks.h"
#include "server/session/session_role.h"

/* Each array is larger than the one before. All stay until the session ends, because a copy of the
 * view may point to one while a routine uses a longer path. */
struct long_path {
    struct long_path *larger;
    uint32_t oids[];
};

struct path_walk {
    struct session *s;
    uint32_t *oids, n, capacity;
    struct long_path **larger;
};

static void grow_path(struct path_walk *w)
{
    w->capacity *= 4;
    if (!*w->larger)
        *w->larger = mem_zalloc(1, sizeof **w->larger + w->capacity * sizeof *w->oids);
    w->oids = memcpy((*w->larger)->oids, w->oids, w->n * sizeof *w->oids);
    w->larger = &(*w->larger)->larger;
}

void session_view_done(struct session *s)
{
    session_settings_unref(s->view_state.settings);
    catalog_unref(s->view.catalog);
    for (struct long_path *path; (path = s->view_state.long_path);) {
        s->view_state.long_path = path->larger;
        free(path);
    }
}

static void add_schema(void *ctx, const char *name)
{
    struct path_walk *w = ctx;
    struct session *s = w->s;
    if (strcmp(name, "$user") == 0)
        name = role_name(&s->view, s->role_oid);
    if (!name) /* The role was dropped. */
        return;
    s->temp.is_first |= !w->n && strcmp(name, "pg_temp") == 0;
    uint32_t oid = catalog_view_namespace(&s->view, name);
    if (!oid || temp_is_others(&s->view, oid))
        return;
    if (!s->who.is_superuser && !acl_allows(&s->view, s->role_oid, ACL_OF_SCHEMA, oid, ACL_USAGE))
        return;
    for (uint32_t i = 0; i < w->n; i++)
        if (w->oids[i] == oid)
            return;
    w->oids[w->n++] = oid;
    if (w->n == w->capacity)
        grow_path(w);
}

struct catalog_seen {
    struct catalog_seen *next;
    struct catalog *catalog;
};

void session_views_keep(struct session *s)
{
    assert(!s->view_state.keeps_seen);
    s->view_state.keeps_seen = true;
}

void session_views_drop(struct session *s)
{
    for (struct catalog_seen *seen; (seen = s->view_state.seen);) {
        s->view_state.seen = seen->next;
        catalog_unref(seen->catalog);
        free(seen);
    }
    s->view_state.keeps_seen = false;
}

const struct catalog *session_views_first(const struct session *s)
{
    const struct catalog *first = s->view.catalog;
    for (const struct catalog_seen *seen = s->view_state.seen; seen; seen = seen->next)
        first = seen->catalog;
    return first;
}

/* Releases the view's catalog before a newer one replaces it. Between session_views_keep and
 * session_views_drop the reference is retained instead. */
static void leave_catalog(struct session *s)
{
    if (!s->view_state.keeps_seen || !s->view.catalog ||
        (s->view_state.seen && s->view_state.seen->catalog == s->view.catalog)) {
        catalog_unref(s->view.catalog);
        return;
    }
    struct catalog_seen *seen = mem_alloc(sizeof *seen);
    *seen = (struct catalog_seen){s->view_state.seen, s->view.catalog};
    s->view_state.seen = seen;
}

static int follow_role(struct session *s, struct err *err)
{
    char on[8];
    bool role_exists = session_role_follow(s);
    s->view.role_oid = s->role_oid;
    s->view.pg_version = s->settings->env.pg_version;
    s->view.restricted_kinds = s->settings->restricted_kinds;
    s->view.refuses_policies = s->settings->n_custom &&
                               session_settings_plain(s->settings, "row_security", on, sizeof on) &&
                               strcmp(on, "off") == 0;
    if (role_exists)
        return 0;
    s->view_state.number = 0;
    s->terminate = true;
    s->client->ops->terminate(s->client);
    return err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
                   "the role of this session was dropped");
}

static void keep_partition(struct session *s, uint32_t oid)
{
    const uint32_t *old = s->txn.locks->kept_partitions;
    uint32_t count = 0;
    while (old && old[count])
        count++;
    uint32_t *list = arena_array(&s->txn.arena, uint32_t, count + 2);
    for (uint32_t i = 0; i < count; i++)
        list[i] = old[i];
    list[count] = oid;
    s->txn.locks->kept_partitions = list;
}

/* Keeps the partitions below `table` that the session's view includes but that are being detached
 * in the catalog `newer`, so that the transaction's reads stay repeatable. */
static void keep_partitions(struct session *s, const struct cat_object *table,
                            const struct catalog *newer)
{
    const struct catalog_view older = {.catalog = s->view.catalog, .db_oid = s->db_oid};
    const struct cat_object *below;
    for (uint64_t at = 0; (below = partition_next(&older, table, &at));) {
        const struct cat_object *now = catalog_find(newer, below->oid);
        s->txn.locks->has_lost_partition |= !now || now->parent_oid != table->oid;
        if (!partition_is_detaching(below) && partition_is_detaching(now))
            keep_partition(s, below->oid);
        keep_partitions(s, below, newer);
    }
}

int session_view_take(struct task *task, struct session *s, struct err *err)
{
    struct session_txn *t = &s->txn;
    int rc = catalog_lease_hold_for(task, s, err);
    if (!rc)
        rc = advisory_lease_check(task, s, err);
    if (!rc && (t->locks || s->view_state.awaited_commit)) {
        /* A lapse of the lease can end the wait, because the marks then expire. */
        rc = s->above->await_schema_commit(task, s, err);
        if (!rc)
            rc = catalog_lease_hold_for(task, s, err);
    }
    if (rc)
        return rc;
    uint64_t number = session_catalog_number(s);
    bool same = s->view_state.settings == s->settings && s->view_state.role_oid == s->role_oid &&
                s->view.overlay == t->overlay &&
                s->view_state.changes == catalog_overlay_stamp(t->overlay);
    if (same && s->view_state.number == number && number != UINT64_MAX)
        return 0;
    struct catalog *c = session_catalog_get(s, &number);
    if (!c)
        return err_set(err, ERR_CANNOT_CONNECT_NOW, "the catalog is not loaded yet");
    if (t->locks && t->isolation != KV_READ_COMMITTED && s->view.catalog && s->view.catalog != c)
        for (uint32_t i = 0; i < t->locks->n; i++)
            keep_partitions(s, catalog_find(s->view.catalog, t->locks->held[i].oid), c);
    leave_catalog(s);
    s->view = (struct catalog_view){
        .catalog = c, .overlay = t->overlay, .db_oid = s->db_oid, .role_oid = s->role_oid};
    if (follow_role(s, err))
        return err->code;
    if (s->temp.oid && catalog_view_object(&s->view, s->temp.oid))
        s->view.temp_oid = s->temp.oid;
    struct path_walk walk = {.s = s,
                             .oids = s->view_state.search_path,
                             .capacity = sizeof s->view_state.search_path /
                                         sizeof *s->view_state.search_path,
                             .larger = &s->view_state.long_path};
    s->temp.is_first = false;
    session_settings_list(session_settings_search_path(s->settings), add_schema, &walk);
    s->view.search_path = walk.oids;
    s->view.n_search_path = walk.n;
    s->view_state.number = number;
    session_settings_unref(s->view_state.settings);
    s->view_state.settings = session_settings_ref(s->settings);
    s->view_state.role_oid = s->role_oid;
    s->view_state.changes = catalog_overlay_stamp(t->overlay);
    s->view_state.stamp++;
    return 0;
}

/* Returns true if the session's private (temporary) objects must be adapted to changes in the
 * shared objects that they depend on. This never happens in the middle of DDL, and only inside a
 * transaction, because the adaptation becomes part of that transaction. */
static bool must_adapt_private_objects(const struct session *s)
{
    const struct session_catalog *own = s->temp.catalog;
    return own && own->n_users && own->fitted_number != own->node_number &&
           own->fitted_stamp != s->view_state.stamp && !s->view_state.keeps_seen &&
           s->txn.settings && s->txn.block != TXN_FAILED;
}

int session_view_refresh(struct task *task, struct session *s, struct err *err)
{
    int rc = session_view_take(task, s, err);
    while (!rc && must_adapt_private_objects(s)) {
        uint64_t stamp = s->view_state.stamp;
        rc = s->above->follow_shared(task, s, err);
        if (rc)
            return rc;
        s->temp.catalog->fitted_stamp = stamp;
        rc = session_view_take(task, s, err);
    }
    return rc;
}

uint64_t session_view_key(const struct session *s)
{
    /* Each transaction counts its uncommitted catalog changes (`view_changes`) from 0, so the key
     * must also identify the transaction. */
    const uint64_t parts[] = {s->view_state.number,
                              s->view_state.changes,
                              s->view_state.changes ? (uint64_t)s->txn.start_us : 0,
                              s->view_state.changes ? s->txn.portals : 0,
                              s->settings->plan_hash,
                              s->role_oid,
                              s->view.refuses_policies,
                              s->view.temp_oid,
                              object_locks_kept(s->txn.locks) ? (uint64_t)s->txn.start_us : 0,
                              s->txn.tables_only};
    uint64_t key = hash_bytes(parts, sizeof parts, 0);
    return hash_bytes(s->view.search_path, s->view.n_search_path * sizeof(uint32_t), key) | 1;
}
