/* apply_launcher.c: compares the running workers with the catalog. */
#include <stdlib.h>

#include "base/mem.h"
#include "server/catalog/node_catalog.h"
#include "server/replication/apply/apply_int.h"
#include "server/replication/replication.h"
#include "server/session/session_standby.h"
#include "server/status/replication_status.h"
#include "storage/tablet/store.h"

/* The entry of a disabled subscription stays, with a fiber that has ended, until it is altered. */
struct entry {
    struct entry *next;
    struct sql_node *node;
    const struct cat_object *subscription;
    struct task *fiber;
    bool has_ended, is_canceled;
};

struct apply_launcher {
    struct sql_node *node;
    struct entry *entries;
    struct intmap by_oid;
};

struct apply_launcher *apply_launcher_create(struct sql_node *node)
{
    struct apply_launcher *launcher = mem_zalloc(1, sizeof *launcher);
    launcher->node = node;
    replication_status_open(node);
    return launcher;
}

static void run_entry(struct task *task, void *arg)
{
    struct entry *e = arg;
    apply_worker_run(task, e->node, e->subscription);
    e->has_ended = true;
}

static void cancel_entry(struct entry *e)
{
    e->is_canceled = true;
    if (!e->has_ended)
        task_cancel(e->fiber, ERR_QUERY_CANCELED, "the subscription's worker is stopping");
}

static void remove_entry(struct task *task, struct entry **link)
{
    struct entry *e = *link;
    *link = e->next;
    task_join(task, e->fiber);
    cat_object_unref(e->subscription);
    free(e);
}

void apply_launcher_tick(struct task *task, struct apply_launcher *launcher)
{
    struct sql_node *node = launcher->node;
    bool is_leader = store_leads_roster(node->store) && !atomic_load(&node->stopping) &&
                     !sql_node_is_in_recovery(node);
    uint64_t number;
    struct catalog *catalog = node_catalog_get(node->catalog, &number);
    const struct cat_object *obj;
    for (struct entry **link = &launcher->entries, *e; (e = *link);) {
        obj = catalog_find(catalog, e->subscription->oid);
        if (!e->is_canceled && (!is_leader || !obj || obj->version != e->subscription->version)) {
            intmap_remove(&launcher->by_oid, e->subscription->oid);
            cancel_entry(e);
        }
        if (e->is_canceled && e->has_ended)
            remove_entry(task, link);
        else
            link = &e->next;
    }
    for (uint64_t at = 0; is_leader && (obj = catalog_next_of(catalog, CLASS_SUBSCRIPTION, &at));) {
        if (intmap_get(&launcher->by_oid, obj->oid))
            continue;
        struct entry *e = mem_alloc(sizeof *e);
        cat_object_ref(obj);
        *e = (struct entry){launcher->entries, node, obj};
        launcher->entries = e;
        intmap_put(&launcher->by_oid, obj->oid, e);
        e->fiber = task_spawn_joinable(task->core, TASK_TXN, "subscription", run_entry, e);
    }
    catalog_unref(catalog);
    replication_status_tick(task, node);
}

void apply_launcher_cancel(struct apply_launcher *launcher)
{
    for (struct entry *e = launcher ? launcher->entries : NULL; e; e = e->next)
        cancel_entry(e);
}

void apply_launcher_destroy(struct task *task, struct apply_launcher *launcher)
{
    if (!launcher)
        return;
    while (launcher->entries)
        remove_entry(task, &launcher->entries);
    replication_status_close(task, launcher->node);
    intmap_done(&launcher->by_oid);
    free(launcher);
}
