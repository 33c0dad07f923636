/* temp_storage.c: the node-wide registry of temporary tables. */
#include "storage/txn/group/temp_storage.h"

#include <assert.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/runtime/core.h"

void temp_map_init(struct temp_map *map)
{
    lock_init(&map->lock);
    intmap_init(&map->by_id);
}

void temp_map_done(struct temp_map *map)
{
    intmap_done(&map->by_id);
    lock_done(&map->lock);
}

struct temp_storage *temp_storage_create(struct temp_map *map, struct lsm_node *node,
                                         const struct kv_schema *schema, uint64_t session,
                                         struct mem_account *account)
{
    struct temp_storage *t = mem_zalloc(1, sizeof *t);
    assert(kv_is_temp(schema->id) && schema->n_shards == 1);
    t->id = schema->id;
    t->core = core_running();
    t->session = session;
    temp_rows_init(&t->rows, node, schema, account);
    lock_take(&map->lock);
    intmap_put(&map->by_id, t->id, t);
    lock_give(&map->lock);
    return t;
}

void temp_storage_destroy(struct temp_map *map, struct temp_storage *t)
{
    lock_take(&map->lock);
    intmap_remove(&map->by_id, t->id);
    lock_give(&map->lock);
    list_remove(&t->link);
    temp_rows_done(&t->rows);
    free(t);
}

struct temp_storage *temp_storage_find(struct temp_map *map, storage_id id)
{
    lock_take(&map->lock);
    struct temp_storage *t = intmap_get(&map->by_id, id);
    if (t && t->core != core_running())
        t = NULL;
    lock_give(&map->lock);
    return t;
}

int temp_storage_refuse(struct err *err)
{
    return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                   "cannot access temporary tables of other sessions");
}

void temp_storage_note_size(struct temp_map *map, struct temp_storage *t)
{
    struct lsm_stats size = {0};
    if (temp_rows_tablet(&t->rows))
        lsm_stats_get(temp_rows_tablet(&t->rows), &size);
    lock_take(&map->lock);
    t->size = size;
    lock_give(&map->lock);
}

struct lsm_stats temp_storage_size(struct temp_map *map, storage_id id)
{
    struct temp_storage *t = temp_storage_find(map, id);
    /* On the owning core, refresh the size, because the tablet may have been flushed since. */
    if (t)
        temp_storage_note_size(map, t);
    lock_take(&map->lock);
    t = intmap_get(&map->by_id, id);
    struct lsm_stats size = t ? t->size : (struct lsm_stats){0};
    lock_give(&map->lock);
    return size;
}

struct pin_request {
    struct temp_map *map;
    storage_id id;
    uint32_t read_seq;
    struct temp_pin pin;
};

static void pin_here(struct task *task, void *arg)
{
    struct pin_request *p = arg;
    const struct temp_storage *t = temp_storage_find(p->map, p->id);
    struct lsm *lsm = t ? temp_rows_tablet(&t->rows) : NULL;
    p->pin.exists = t != NULL;
    if (!lsm)
        return;
    p->pin.snapshot = lsm_snapshot_take(lsm);
    p->pin.ts = temp_rows_read_ts(&t->rows, p->read_seq);
}

struct temp_pin temp_storage_pin(struct task *task, struct temp_map *map, storage_id id,
                                 uint32_t read_seq)
{
    struct pin_request p = {.map = map, .id = id, .read_seq = read_seq};
    lock_take(&map->lock);
    const struct temp_storage *t = intmap_get(&map->by_id, id);
    struct core *core = t ? t->core : NULL;
    lock_give(&map->lock);
    if (core == task_core(task))
        pin_here(task, &p);
    else if (core)
        core_call(task, core, task->cls, pin_here, &p);
    return p.pin;
}
