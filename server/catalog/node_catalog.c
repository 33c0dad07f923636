#include "server/catalog/node_catalog.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "planner/catalog/catalog_trait.h"
#include "planner/catalog/cluster_role.h"
#include "server/catalog/catalog_store.h"
#include "server/session/node_settings.h"
#include "server/session/session.h"
#include "server/session/tenant_setting.h"
#include "storage/tablet/store.h"

struct node_catalog *node_catalog_create(struct node_settings *settings,
                                         struct tenant_registry *tenants)
{
    struct node_catalog *nc = mem_zalloc(1, sizeof *nc);
    lock_init(&nc->lock);
    nc->settings = settings;
    nc->tenants = tenants;
    return nc;
}

void node_catalog_destroy(struct node_catalog *nc)
{
    catalog_unref(nc->current);
    lock_done(&nc->lock);
    free(nc);
}

struct catalog *node_catalog_get(struct node_catalog *nc, uint64_t *number)
{
    lock_take(&nc->lock);
    struct catalog *c = nc->current ? catalog_ref(nc->current) : NULL;
    if (number)
        *number = nc->number;
    lock_give(&nc->lock);
    return c;
}

uint64_t node_catalog_generation(struct node_catalog *nc)
{
    struct catalog *current = node_catalog_get(nc, NULL);
    struct cluster_role role;
    cluster_role_read(current, &role);
    catalog_unref(current);
    return role.generation;
}

static uint32_t find_database(void *nc, storage_id storage)
{
    struct catalog *current = node_catalog_get(nc, NULL);
    if (!current)
        return KV_ALL_DATABASES;

    uint64_t at = storage;
    const struct cat_object *table = catalog_next_by_trait(current, TRAIT_STORAGE, &at);
    uint32_t database = table && at == storage + 1 ? table->db_oid : KV_ALL_DATABASES;
    catalog_unref(current);
    return database;
}

struct kv_database_lookup node_catalog_database_lookup(struct node_catalog *nc)
{
    return (struct kv_database_lookup){find_database, nc};
}

static void swap_locked(struct node_catalog *nc, struct catalog *next)
{
    struct catalog *old = nc->current;
    nc->current = next;
    atomic_fetch_add_explicit(&nc->number, 1, memory_order_release);
    catalog_unref(old);
}

static bool read_tenant(void *nc, uint64_t id, enum tenant_scope scope,
                        struct tenant_config *config)
{
    struct catalog *current = node_catalog_get(nc, NULL);
    bool is_found = current && tenant_setting_read(current, id, scope, config);
    catalog_unref(current);
    return is_found;
}

static void follow_settings(struct node_catalog *nc)
{
    struct catalog *current = node_catalog_get(nc, NULL);
    if (current)
        node_settings_follow(nc->settings, current);
    tenant_registry_configure(nc->tenants, read_tenant, nc);
    catalog_unref(current);
}

static bool was_dropped(const struct node_catalog *nc, uint32_t oid, hlc_time version)
{
    uint32_t n = nc->n_dropped < NODE_CATALOG_DROPPED ? nc->n_dropped : NODE_CATALOG_DROPPED;
    for (uint32_t i = 0; i < n; i++)
        if (nc->dropped[i] == oid && nc->dropped_at[i] >= version)
            return true;
    return false;
}

/* Those of the changes that are news, in `news`; the caller holds the lock. */
static uint32_t pick_news(struct node_catalog *nc, const struct catalog_change *changes, uint32_t n,
                          hlc_time version, struct catalog_change *news)
{
    uint32_t n_news = 0;
    for (uint32_t i = 0; i < n && version > nc->read_ts; i++) {
        uint32_t oid = changes[i].oid;
        const struct cat_object *have = nc->current ? catalog_find(nc->current, oid) : NULL;
        if (have && have->version >= version)
            continue;
        if (!changes[i].object) {
            nc->dropped_at[nc->n_dropped % NODE_CATALOG_DROPPED] = version;
            nc->dropped[nc->n_dropped++ % NODE_CATALOG_DROPPED] = oid;
        } else if (was_dropped(nc, oid, version)) {
            continue;
        }
        news[n_news++] = changes[i];
    }
    return n_news;
}

void node_catalog_apply(struct node_catalog *nc, const struct catalog_change *changes, uint32_t n,
                        hlc_time version)
{
    struct catalog_change *news = mem_zalloc(n + 1, sizeof *news);
    lock_take(&nc->lock);
    uint32_t n_news = pick_news(nc, changes, n, version, news);
    hlc_time at = catalog_version(nc->current);
    if (n_news)
        swap_locked(nc, catalog_apply(nc->current, news, n_news, version > at ? version : at));
    lock_give(&nc->lock);
    free(news);
    follow_settings(nc);
}

/* ---- reading it whole ---- */

/* What the storage has and this node does not know; the first time that is all, so it is put in
 * while others use the core, and once more when DDL was faster. */
static void put_read(struct task *task, struct node_catalog *nc, const struct catalog_news *read,
                     uint64_t read_at_us)
{
    struct catalog_news news = {.version = read->version};
    news.changes = mem_zalloc(read->n + 1, sizeof *news.changes);
    for (bool done = false; !done;) {
        lock_take(&nc->lock);
        uint64_t number = nc->number;
        struct catalog *old = nc->current ? catalog_ref(nc->current) : catalog_create(0);
        news.n = pick_news(nc, read->changes, read->n, read->version, news.changes);
        lock_give(&nc->lock);
        if (catalog_version(old) > news.version)
            news.version = catalog_version(old);
        struct catalog *next = catalog_news_apply(task, old, &news);
        lock_take(&nc->lock);
        done = nc->number == number;
        if (done) {
            swap_locked(nc, catalog_ref(next));
            nc->read_ts = read->version > nc->read_ts ? read->version : nc->read_ts;
            if (read_at_us > nc->read_at_us)
                atomic_store(&nc->read_at_us, read_at_us);
        }
        lock_give(&nc->lock);
        catalog_unref(next);
        catalog_unref(old);
    }
    free(news.changes);
    follow_settings(nc);
}

static int read_once(struct task *task, struct sql_node *node, struct kv_txn *txn, struct err *err)
{
    uint64_t begun_us = node->store ? store_clock_us(node->store) : 1, number;
    struct catalog *known = node_catalog_get(node->catalog, &number);
    if (!known)
        known = catalog_create(0);
    struct catalog_news news;
    int rc = catalog_store_read(task, node->kv, txn, known, &news, err);
    if (!rc) {
        put_read(task, node->catalog, &news, begun_us);
        catalog_news_done(&news);
    }
    catalog_unref(known);
    return rc;
}

int node_catalog_load(struct task *task, struct sql_node *node, struct err *err)
{
    /* One scan reads the catalog. A REPEATABLE READ snapshot would need a leader in every group. */
    struct kv_txn_options options = {
        .isolation = KV_READ_COMMITTED, .read_only = true, .class_ = TASK_TXN};
    uint64_t asked_us = node->store ? store_clock_us(node->store) : 1;
    for (int attempt = 0;; attempt++) {
        if (node->store && node_catalog_read_at(node->catalog) > asked_us)
            return 0; /* somebody else's reading began after this was asked for */
        struct kv_txn *txn = kv_txn_begin(node->kv, &options);
        int rc = read_once(task, node, txn, err);
        enum kv_retry retry = kv_txn_retry(txn);
        kv_abort(task, txn);
        if (!rc || retry == KV_RETRY_NONE || attempt >= 20)
            return rc;
        rc = task_sleep(task, UINT64_C(5000000), err);
        if (rc)
            return rc;
    }
}
