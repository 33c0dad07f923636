/* store_lsm.c: the limits of the LSM engine, and passes over all of its tablets. */
#include "storage/tablet/store_lsm.h"

#include "storage/tablet/group_int.h"

/* Half of the cores stay free for statements, and a node with little memory runs few merges. */
uint32_t store_lsm_compactions_max(const struct store *store)
{
    enum { MEMTABLE_BYTES_PER_COMPACTION = 16 << 20 };
    uint64_t by_memory = store->config.memtable_bytes_max / MEMTABLE_BYTES_PER_COMPACTION;
    uint32_t by_cores = store->runtime->core_count / 2;
    return by_memory < by_cores ? (uint32_t)by_memory : by_cores;
}

/* An open file takes kernel memory, which counts against a container's limit. */
uint32_t store_lsm_open_files_max(const struct store *store)
{
    enum { CACHE_BYTES_PER_FILE = 16 << 10 };
    uint64_t by_memory = store->config.block_cache_bytes / CACHE_BYTES_PER_FILE + 1;
    uint32_t by_limit = store->config.open_files_max;
    return by_memory < by_limit ? (uint32_t)by_memory : by_limit;
}

struct pass {
    struct group *group;
    struct lsm_backlog totals;
};

static void call_groups(struct task *task, struct store *store, task_fn *fn, struct pass *pass)
{
    for (uint32_t i = 0; i < store->n_routes && !atomic_load(&store->stopping); i++) {
        pass->group = store->routes[i].group;
        if (pass->group)
            core_call(task, store->runtime->cores[store->routes[i].core], task->cls, fn, pass);
    }
}

static void maintain_group(struct task *task, void *arg)
{
    struct group *group = ((struct pass *)arg)->group;
    if (!group->stopped && !group->snapshot.is_installing)
        lsm_set_maintain(&group->tablets.lsms);
}

void store_lsm_maintain(struct task *task, struct store *store)
{
    if (!store_disk_is_full(store))
        call_groups(task, store, maintain_group, &(struct pass){0});
}

static void measure_group(struct task *task, void *arg)
{
    struct pass *pass = arg;
    for (size_t i = 0; i < pass->group->tablets.count; i++)
        lsm_backlog_add(pass->group->tablets.items[i]->lsm, &pass->totals);
}

struct lsm_backlog store_lsm_backlog(struct task *task, struct store *store)
{
    struct pass pass = {0};
    call_groups(task, store, measure_group, &pass);
    return pass.totals;
}

uint64_t store_block_cache_bytes(const struct store *store)
{
    return store->config.block_cache_bytes;
}
