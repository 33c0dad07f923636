/* kv_core.c: lookups in a node's transaction state, background fibers and cluster version checks.
 */
#include "storage/txn/group/kv_core.h"

#include <assert.h>
#include <stdlib.h>

#include "storage/kv_cluster_version.h"

struct txn_group *txn_local_group(struct kv *kv, uint32_t id)
{
    /* Requests can arrive as soon as the groups are open, which is before kv_node_start. */
    if (!atomic_load(&kv->ready) || id > PLACE_DATA_GROUPS_MAX + 1)
        return NULL;
    return atomic_load(&kv->groups[id]);
}

struct kv_core *kv_core_of(struct kv *kv, struct task *task)
{
    return kv->cores[task_core(task)->index];
}

uint32_t kv_group_of(struct kv *kv, const struct kv_schema *schema, uint32_t shard)
{
    assert(shard < schema->n_shards);
    return schema->groups && schema->groups[shard]
               ? schema->groups[shard]
               : place_shard(schema->home, shard, store_data_group_count(kv->store));
}

void txn_background(struct kv *kv, struct core *core, const char *name, task_fn *fn, void *arg)
{
    atomic_fetch_add(&kv->background, 1);
    task_spawn(core, TASK_TXN, name, fn, arg);
}

void txn_background_done(struct kv *kv)
{
    uint32_t running = atomic_fetch_sub(&kv->background, 1);
    /* kv_node_stop waits for this count to reach zero, so it must not underflow. */
    assert(running);
}

static int check_node_versions(struct kv *kv, uint32_t level, const char *what, struct err *err)
{
    for (uint32_t node = 0; (node = node_set_next(store_nodes(kv->store), node));) {
        uint32_t known = rpc_version_of(kv->rpc, node).level;
        if (!known || known >= level)
            continue;
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "cannot %s while node %u runs an older version of Cairn", what, node);
        return err_hint(err, "Upgrade that node first. Reading and writing rows is not affected.");
    }
    return 0;
}

int kv_level_known(struct task *task, struct kv *kv, uint32_t level, const char *what,
                   struct err *err)
{
    assert(level <= RPC_LEVEL);
    bool is_alone = node_set_count(store_nodes(kv->store)) == 1;
    if (is_alone && store_level(kv->store) < level) {
        if (store_level_raise_alone(task, kv->store, err))
            return err->code;
        if (store_level(kv->store) >= level)
            kv->finalizer = task;
    }
    if (store_level(kv->store) >= level)
        return 0;
    if (check_node_versions(kv, level, what, err))
        return err->code;
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "cannot %s before the upgrade is finalized",
            what);
    return err_hint(err, "Run \"cairnctl upgrade finalize\". You cannot downgrade afterward.");
}

bool kv_level_take_finalization(const struct task *task, struct kv *kv)
{
    return kv->finalizer == task && atomic_exchange(&kv->finalizer, NULL);
}

void kv_core_clear_row_surplus(struct kv_core *core)
{
    for (size_t i = 0; i < core->row_surplus.entry_count; i++)
        free(core->row_surplus.entries[i].value);
    intmap_clear(&core->row_surplus);
}
