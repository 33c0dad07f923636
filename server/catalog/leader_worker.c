/* leader_worker.c: compares the running workers with the catalog. */
#include "server/catalog/leader_worker.h"

#include <stdlib.h>

#include "base/mem.h"
#include "server/catalog/node_catalog.h"
#include "server/session/session_standby.h"
#include "storage/tablet/store.h"

#define WORKER(kind) extern const struct leader_worker_kind kind;
#include "types/builtin/worker.def"
#undef WORKER

static const struct leader_worker_kind *const extension_kinds[] = {
#define WORKER(kind) &(kind),
#include "types/builtin/worker.def"
#undef WORKER
    NULL};

struct entry {
    struct entry *next;
    struct sql_node *node;
    const struct leader_worker_kind *kind;
    const struct cat_object *object;
    struct task *fiber;
    bool has_ended, is_canceled;
};

struct leader_workers {
    struct sql_node *node;
    const struct leader_worker_kind *own;
    struct entry *entries;
    struct intmap by_oid;
};

struct leader_workers *leader_workers_create(struct sql_node *node,
                                             const struct leader_worker_kind *own)
{
    struct leader_workers *workers = mem_zalloc(1, sizeof *workers);
    workers->node = node;
    workers->own = own;
    return workers;
}

static void run_entry(struct task *task, void *arg)
{
    struct entry *e = arg;
    e->kind->run(task, e->node, e->object);
    e->has_ended = true;
}

static void cancel_entry(struct entry *e)
{
    e->is_canceled = true;
    if (!e->has_ended)
        task_cancel(e->fiber, ERR_QUERY_CANCELED, "the worker is stopping");
}

static void remove_entry(struct task *task, struct entry **link)
{
    struct entry *e = *link;
    *link = e->next;
    task_join(task, e->fiber);
    cat_object_unref(e->object);
    free(e);
}

bool leader_workers_may_run(const struct sql_node *node)
{
    return store_leads_roster(node->store) && !atomic_load(&node->stopping) &&
           !sql_node_is_in_recovery(node);
}

static void start_workers(struct task *task, struct leader_workers *workers,
                          struct catalog *catalog, const struct leader_worker_kind *kind)
{
    const struct cat_object *obj = NULL;
    for (uint64_t at = 0; (obj = kind->next(workers->node, catalog, &at));) {
        if (intmap_get(&workers->by_oid, obj->oid))
            continue;
        struct entry *e = mem_alloc(sizeof *e);
        cat_object_ref(obj);
        *e = (struct entry){workers->entries, workers->node, kind, obj};
        workers->entries = e;
        intmap_put(&workers->by_oid, obj->oid, e);
        e->fiber = task_spawn_joinable(task->core, TASK_TXN, kind->name, run_entry, e);
    }
}

void leader_workers_tick(struct task *task, struct leader_workers *workers)
{
    bool is_leader = leader_workers_may_run(workers->node);
    struct catalog *catalog = node_catalog_get(workers->node->catalog, NULL);
    for (struct entry **link = &workers->entries, *e = NULL; (e = *link);) {
        const struct cat_object *obj = catalog_find(catalog, e->object->oid);
        bool is_over = e->kind->ends_itself
                           ? e->has_ended
                           : !is_leader || !obj || obj->version != e->object->version;
        if (!e->is_canceled && is_over) {
            intmap_remove(&workers->by_oid, e->object->oid);
            cancel_entry(e);
        }
        if (e->is_canceled && e->has_ended)
            remove_entry(task, link);
        else
            link = &e->next;
    }
    if (is_leader)
        start_workers(task, workers, catalog, workers->own);
    for (size_t i = 0; is_leader && extension_kinds[i]; i++)
        start_workers(task, workers, catalog, extension_kinds[i]);
    catalog_unref(catalog);

    bool outlasts_leadership = false;
    for (const struct entry *e = workers->entries; e; e = e->next)
        outlasts_leadership |= e->kind->ends_itself;
    store_set_condition(workers->node->store, NODE_RUNS_WORKERS, outlasts_leadership);
}

void leader_workers_cancel(struct leader_workers *workers)
{
    for (struct entry *e = workers->entries; e; e = e->next)
        cancel_entry(e);
}

void leader_workers_destroy(struct task *task, struct leader_workers *workers)
{
    while (workers->entries)
        remove_entry(task, &workers->entries);
    intmap_done(&workers->by_oid);
    free(workers);
}
