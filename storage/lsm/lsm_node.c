#include <assert.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/mem_budget.h"
#include "storage/lsm/lsm_cache_size.h"
#include "storage/lsm/lsm_int.h"

enum { PATH_BYTES = 600 };

static void set_defaults(struct lsm_node_config *c)
{
    c->block_cache_bytes = c->block_cache_bytes ? c->block_cache_bytes : 64ull << 20;
    c->memtable_bytes_max = c->memtable_bytes_max ? c->memtable_bytes_max : 64ull << 20;
    c->memtable_bytes_one =
        c->memtable_bytes_one ? c->memtable_bytes_one : (uint64_t)OPTIMIZATION(memtable_bytes);
    c->file_bytes_max = c->file_bytes_max ? c->file_bytes_max : optimization_scale(64 << 20, 4096);
    c->block_bytes_upper = c->block_bytes_upper ? c->block_bytes_upper : 16 << 10;
    c->block_bytes_last = c->block_bytes_last ? c->block_bytes_last
                                              : (uint32_t)optimization_scale(128 << 10, 16 << 10);
    c->open_files_max = c->open_files_max ? c->open_files_max : 256;
    c->compactions_max = c->compactions_max ? c->compactions_max : 1;
}

/* On any thread: nothing names the file any more. */
static void forget_file(void *arg, uint64_t number, uint64_t size_bytes)
{
    struct lsm_node *node = arg;
    lock_take(&node->lock);
    struct lsm_stored *stored = intmap_get(&node->files, number);
    if (stored)
        sst_file_mark_obsolete(stored->sst);
    lock_give(&node->lock);
    if (stored)
        return;
    /* Not open here (a tablet dropped before it was touched): remove it now. */
    char path[PATH_BYTES];
    manifest_file_path(node->manifest, number, path, sizeof path);
    struct sst_file *sst = sst_file_create(node->store, path, size_bytes, 0, 0);
    sst_file_mark_obsolete(sst);
    sst_file_unref(sst, node->env);
}

int lsm_node_open(struct task *task, const char *dir, const struct lsm_node_config *config,
                  struct lsm_node **out, struct err *err)
{
    struct lsm_node *node = mem_zalloc(1, sizeof *node);
    node->env = task->env;
    node->config = *config;
    set_defaults(&node->config);
    int code = manifest_open(task, dir, &node->manifest, err);
    if (code) {
        free(node);
        return code;
    }
    node->store = sst_store_create(node->config.block_cache_bytes, node->config.open_files_max);
    lock_init(&node->lock);
    list_init(&node->tablets);
    list_init(&node->filled);
    list_init(&node->slot_waiters);
    intmap_init(&node->files);
    node->share_maps = mem_zalloc(node->config.core_count + 1, sizeof *node->share_maps);
    for (uint32_t i = 0; i < node->config.core_count; i++) {
        lock_init(&node->share_maps[i].lock);
        intmap_init(&node->share_maps[i].entries);
    }
    manifest_on_dropped(node->manifest, forget_file, node);
    *out = node;
    return 0;
}

void lsm_node_close(struct task *task, struct lsm_node *node)
{
    struct err canceled;
    while (atomic_load(&node->n_alive))
        if (task_sleep(task, UINT64_C(1000000), &canceled))
            task_yield(task);
    manifest_close(task, node->manifest);
    assert(list_is_empty(&node->tablets) && node->files.count == 0);
    intmap_done(&node->files);
    for (uint32_t i = 0; i < node->config.core_count; i++) {
        assert(!node->share_maps[i].entries.count);
        intmap_done(&node->share_maps[i].entries);
        lock_done(&node->share_maps[i].lock);
    }
    free(node->share_maps);
    sst_store_destroy(task, node->store);
    lock_done(&node->lock);
    free(node);
}

struct manifest *lsm_node_manifest(struct lsm_node *node)
{
    return node->manifest;
}

void lsm_fail(struct lsm_node *node, const struct err *err)
{
    if (!atomic_exchange(&node->failed, true) && node->config.on_fatal)
        node->config.on_fatal(node->config.fatal_arg, err);
}

uint64_t lsm_new_uid(struct lsm_node *node)
{
    uint64_t uid = 0;
    env_random(node->env, &uid, sizeof uid);
    return uid | 1; /* never 0 */
}

/* ---- files ---- */

static struct sst_file *create_sst(struct lsm_node *node, const struct manifest_file *meta)
{
    char path[PATH_BYTES];
    manifest_file_path(node->manifest, meta->number, path, sizeof path);
    return sst_file_create(node->store, path, meta->size_bytes, meta->uid, meta->generation);
}

static struct lsm_stored *get_stored(struct lsm_node *node, const struct manifest_file *meta)
{
    lock_take(&node->lock);
    struct lsm_stored *stored = intmap_get(&node->files, meta->number);
    if (!stored) {
        stored = mem_zalloc(1, sizeof *stored);
        stored->sst = create_sst(node, meta);
        intmap_put(&node->files, meta->number, stored);
    }
    stored->refs++;
    lock_give(&node->lock);
    return stored;
}

struct lsm_file *lsm_file_get(struct lsm_node *node, const struct manifest_file *meta)
{
    struct lsm_file *f = mem_budget_zalloc(BUDGET_TABLETS, 1, sizeof *f);
    f->node = node;
    f->refs = 1;
    f->meta = *meta;
    uint8_t *keys = mem_alloc((size_t)meta->min_key_len + meta->max_key_len + 1);
    memcpy(keys, meta->min_key, meta->min_key_len);
    memcpy(keys + meta->min_key_len, meta->max_key, meta->max_key_len);
    f->meta.min_key = keys;
    f->meta.max_key = keys + meta->min_key_len;
    f->stored = get_stored(node, meta);
    f->sst = meta->stamped ? create_sst(node, meta) : f->stored->sst;
    if (meta->stamped)
        sst_file_stamp(f->sst, f->stored->sst, meta->max_ts);
    return f;
}

void lsm_file_ref(struct lsm_file *f)
{
    lock_take(&f->node->lock);
    f->refs++;
    lock_give(&f->node->lock);
}

void lsm_file_unref(struct lsm_file *f)
{
    struct lsm_node *node = f->node;
    lock_take(&node->lock);
    bool last = --f->refs == 0;
    bool last_of_all = last && --f->stored->refs == 0;
    if (last_of_all)
        intmap_remove(&node->files, f->meta.number);
    lock_give(&node->lock);
    if (!last)
        return;
    if (f->meta.stamped)
        sst_file_unref(f->sst, node->env);
    if (last_of_all) {
        sst_file_unref(f->stored->sst, node->env);
        free(f->stored);
    }
    free((void *)(uintptr_t)f->meta.min_key);
    mem_budget_free(BUDGET_TABLETS, f);
}

/* ---- the memtable budget: above it the biggest memtable is frozen, on its own core ---- */

void lsm_freeze_soon(struct lsm *lsm)
{
    atomic_store(&lsm->freeze_deferred, lsm->held);
    if (lsm->held || atomic_load(&lsm->dropped) || lsm->closing)
        return;
    if (lsm_freeze(lsm))
        lsm_schedule_flush(lsm);
    else if (lsm->purge_wanted)
        lsm_schedule_compaction(lsm);
}

static void freeze_there(struct core *core, struct core_msg *msg)
{
    struct lsm *lsm = container_of(msg, struct lsm, freeze_msg);
    atomic_store(&lsm->freeze_posted, false);
    lsm_freeze_soon(lsm);
    lsm_unref(lsm);
}

void lsm_post_freeze(struct lsm *lsm)
{
    if (atomic_exchange(&lsm->freeze_posted, true))
        return;
    lsm_ref(lsm);
    core_post(lsm->core, &lsm->freeze_msg, freeze_there);
}

void lsm_enforce_budget(struct lsm_node *node)
{
    uint64_t bytes_max =
        lsm_memtable_budget(node) / (mem_budget_should_shrink(BUDGET_MEMTABLES) ? 4 : 1);
    if (atomic_load(&node->mem_bytes) <= bytes_max)
        return;
    lock_take(&node->lock);
    struct lsm *biggest = NULL;
    uint64_t most = 0, leaving = 0;
    list_each(struct lsm, lsm, &node->filled, filled_link)
    {
        uint64_t bytes = atomic_load_explicit(&lsm->mem_bytes, memory_order_relaxed);
        bool is_leaving = atomic_load(&lsm->freeze_posted) || atomic_load(&lsm->freeze_deferred);
        leaving += is_leaving ? bytes : 0;
        if (is_leaving || bytes <= most)
            continue;
        biggest = lsm;
        most = bytes;
    }
    if (biggest && atomic_load(&node->mem_bytes) > bytes_max + leaving)
        lsm_post_freeze(biggest);
    lock_give(&node->lock);
}

void lsm_account_memory(struct lsm *lsm)
{
    uint64_t bytes = memtable_bytes(lsm->mem);
    if (bytes == lsm->mem_charged)
        return;
    struct lsm_node *node = lsm->node;
    if (!lsm->mem_charged) {
        lock_take(&node->lock);
        if (list_node_is_in(&lsm->link) && !list_node_is_in(&lsm->filled_link))
            list_push_back(&node->filled, &lsm->filled_link);
        lock_give(&node->lock);
    }
    atomic_fetch_add(&node->mem_bytes, bytes - lsm->mem_charged);
    lsm->mem_charged = bytes;
    atomic_store_explicit(&lsm->mem_bytes, bytes, memory_order_relaxed);
    if (bytes > node->config.memtable_bytes_one)
        lsm_post_freeze(lsm);
    else
        lsm_enforce_budget(node);
}

bool lsm_node_is_throttling(const struct lsm_node *node)
{
    uint64_t bytes = atomic_load_explicit(&node->mem_bytes, memory_order_relaxed) +
                     atomic_load_explicit(&node->frozen_bytes, memory_order_relaxed);
    return bytes > 2 * lsm_memtable_budget(node);
}

bool lsm_node_is_full(const struct lsm_node *node)
{
    return atomic_load_explicit(&node->disk_full, memory_order_relaxed) &&
           atomic_load_explicit(&node->frozen_bytes, memory_order_relaxed) > 0;
}

/* ---- compaction slots ---- */

static void grant_slot(struct core *core, struct core_msg *msg)
{
    struct lsm *lsm = container_of(msg, struct lsm, slot_msg);
    lsm->slot_granted = true;
    wait_queue_wake_all(&lsm->idle);
    lsm_unref(lsm);
}

static void wait_for_slot(struct task *task, struct lsm *lsm)
{
    while (!lsm->slot_granted)
        wait_queue_wait_always(task, &lsm->idle);
    lsm->slot_granted = false;
}

void lsm_slot_take(struct task *task, struct lsm *lsm)
{
    struct lsm_node *node = lsm->node;
    lock_take(&node->lock);
    bool free_slot = node->slots_used < node->config.compactions_max;
    if (free_slot)
        node->slots_used++;
    else
        list_push_back(&node->slot_waiters, &lsm->slot_link);
    lock_give(&node->lock);
    if (!free_slot)
        wait_for_slot(task, lsm);
}

/* Finds the tablet that slows writers down the most, or else the one that has waited longest. */
static struct lsm *find_slot_waiter(struct lsm_node *node)
{
    struct lsm *best = NULL;
    list_each(struct lsm, lsm, &node->slot_waiters, slot_link)
    {
        if (!best || lsm->excess_runs > best->excess_runs)
            best = lsm;
        if (best->excess_runs >= atomic_load(&node->excess_runs))
            break;
    }
    return best;
}

void lsm_slot_give(struct lsm_node *node)
{
    lock_take(&node->lock);
    struct lsm *lsm = find_slot_waiter(node);
    if (lsm) {
        list_remove(&lsm->slot_link);
        lsm_ref(lsm); /* the slot passes on */
    } else {
        node->slots_used--;
    }
    lock_give(&node->lock);
    if (lsm)
        core_post(lsm->core, &lsm->slot_msg, grant_slot);
}

void lsm_slot_lend(struct task *task, struct lsm *lsm)
{
    enum { PAUSED_PER_SLOT = 2 }; /* A paused compaction keeps its memory and its output files. */
    struct lsm_node *node = lsm->node;
    lock_take(&node->lock);
    const struct lsm *waiter = find_slot_waiter(node);
    bool is_needed = waiter && waiter->excess_runs > lsm->excess_runs;
    bool is_lent = is_needed && node->paused_count < PAUSED_PER_SLOT * node->config.compactions_max;
    if (is_lent) {
        node->paused_count++;
        list_push_front(&node->slot_waiters, &lsm->slot_link);
    }
    lock_give(&node->lock);
    if (!is_lent)
        return;

    lsm_slot_give(node);
    wait_for_slot(task, lsm);

    lock_take(&node->lock);
    node->paused_count--;
    lock_give(&node->lock);
}

void lsm_cache_size_set(struct lsm_node *node, uint32_t percent)
{
    sst_cache_resize(sst_store_cache(node->store), percent);
}

void lsm_memtable_budget_set(struct lsm_node *node, uint64_t bytes)
{
    __atomic_store_n(&node->config.memtable_bytes_max, bytes, __ATOMIC_RELAXED);
}

uint64_t lsm_memtable_budget(const struct lsm_node *node)
{
    return __atomic_load_n(&node->config.memtable_bytes_max, __ATOMIC_RELAXED);
}

void lsm_node_stats_get(struct lsm_node *node, struct lsm_node_stats *out)
{
    struct sst_store_stats s;
    sst_store_stats_get(node->store, &s);
    *out = (struct lsm_node_stats){
        .cache_bytes = s.cache.bytes,
        .cache_hits = s.cache.hits,
        .cache_misses = s.cache.misses,
        .memtable_bytes = atomic_load(&node->mem_bytes),
        .frozen_bytes = atomic_load(&node->frozen_bytes),
        .flushes = atomic_load(&node->flushes),
        .flushed_bytes = atomic_load(&node->flushed_bytes),
        .compactions = atomic_load(&node->compactions),
        .compacted_bytes_in = atomic_load(&node->compacted_in),
        .compacted_bytes_out = atomic_load(&node->compacted_out),
        .open_files = s.open_files,
        .corrupt_blocks = s.corrupt_blocks,
    };
}
