#include "storage/txn/kv_node.h"

#include <assert.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/hash.h"
#include "base/mem.h"
#include "storage/txn/entry/txn_gaps.h"
#include "storage/txn/entry/txn_stage.h"
#include "storage/txn/entry/txn_table_hold.h"
#include "storage/txn/gateway/counter/kv_counter_writer.h"
#include "storage/txn/gateway/kv_txn.h"
#include "storage/txn/group/early_release.h"
#include "storage/txn/group/journal_news.h"
#include "storage/txn/group/kv_size.h"
#include "storage/txn/group/leader_handover.h"
#include "storage/txn/group/range_gossip.h"
#include "storage/txn/group/read_leases.h"
#include "storage/txn/group/txn_group.h"
#include "storage/txn/leader/txn_leader.h"
#include "storage/txn/leader/txn_range_move.h"
#include "storage/txn/leader/txn_reclaim.h"
#include "storage/txn/recovery/commit_notice.h"
#include "storage/txn/recovery/gateway_inquiry.h"
#include "storage/txn/recovery/read_report.h"
#include "storage/txn/recovery/txn_recovery.h"
#include "storage/txn/route/insert_permit.h"
#include "storage/txn/route/kv_clock.h"

/* ---- the machine of every group ------------------------------------------------------------- */

/* Once, with the first group that opens: groups apply and lead before kv_node_start. The store
 * opens them one after another and starts them when all are open: nobody reads this meanwhile. */
static void know_store(struct kv *kv, struct store *store)
{
    if (kv->store)
        return;
    kv->store = store;
    kv->hlc = store_hlc(store);
    kv->self = store_node_id(store);
    kv->boot_epoch = store_boot_epoch(store);
    kv->offset_us = store_max_clock_offset_us(store);
    kv->directory_process = (uint32_t)hash_u64(hlc_wall_us(kv->hlc), kv->boot_epoch);
    assert(kv->self);
}

static void *create_machine(void *factory, struct group *group)
{
    struct kv *kv = factory;
    know_store(kv, group_store(group));
    assert(group_id(group) <= TXN_GROUP_ID_MAX && !atomic_load(&kv->groups[group_id(group)]));
    struct txn_group *g = txn_group_create(kv, group);
    g->counter_writer.run = kv_counter_writer_run;
    atomic_store(&kv->groups[group_id(group)], g);
    return g;
}

static void destroy_machine(void *machine)
{
    struct txn_group *g = machine;
    atomic_store(&g->kv->groups[group_id(g->group)], NULL);
    txn_group_destroy(g);
}

static void apply_machine(void *machine, struct group_apply *apply,
                          const struct group_command *command, struct buf *answer)
{
    txn_group_apply(machine, apply, command, answer);
    txn_range_finish_start(machine);
}

static void state_loaded(void *machine)
{
    /* What the leader derives from the state store it builds when it starts leading. */
    struct txn_group *g = machine;
    g->applied = group_applied(g->group); /* none, of a replica that was shed */
    g->has_loaded_state |= g->applied != 0;
    owned_ranges_load(g);
}

static void leader_started(void *machine, raft_term term)
{
    kv_sizes_note(machine); /* After a restart, statements can come before the first upkeep. */
    txn_group_started(machine, term);
    txn_reclaim_start(machine);
    txn_range_finish_start(machine);
}

static void leader_stopped(void *machine, raft_term term)
{
    assert(txn_group_is_leading(machine, term));
    txn_group_stopped(machine);
}

/* The next leader finds what is published or kept in the log, and restores most other locks. A
 * transaction that it would lose, and that has lasted a second, will hardly end during the pause,
 * so nobody is kept waiting for it. */
static bool lull(void *machine, bool on, bool anyway)
{
    struct txn_group *g = machine;
    hlc_time long_ago = hlc_make(hlc_wall_us(g->kv->hlc) - 1000000, 0);
    bool is_calm = list_is_empty(&g->serial.open) || handover_preserves_predicates(g);
    g->lull = on;
    resolve_queue_flush(&g->resolves);
    if (!is_calm && !anyway) {
        const struct serial_txn *oldest =
            container_of(g->serial.open.head.next, struct serial_txn, link);
        if (oldest->ticket < long_ago)
            g->lull = false;
    }
    for (size_t i = 0; g->leading && i < g->locks.txns.entry_count; i++) {
        const struct lock_txn *txn = g->locks.txns.entries[i].value;
        if (!txn || txn->phase != LOCK_ACTIVE || (txn->kept && !txn->gated) ||
            handover_preserves(g, txn))
            continue;
        is_calm = false;
        if (txn->started < long_ago && !anyway && !txn->is_unlogged)
            g->lull = false;
    }
    return kv_counter_writer_prepare_transfer(g) && is_calm && g->grace == GRACE_OVER;
}

static bool has_handover(void *machine)
{
    const struct txn_group *g = machine;
    return g->handover.is_awaited;
}

/* Files are adopted from annexes, which share the storage of their side tablet. */
static bool may_adopt_from(void *machine, uint64_t storage)
{
    const struct txn_group *g = machine;
    struct group_state_iter it;
    struct group_state_item item;
    struct txn_held held;
    group_state_seek(g->group, &it, "H", 1, NULL, 0);
    while (group_state_next(&it, &item))
        if (txn_held_decode(item.value, item.value_len, &held) && held.storage == storage)
            return true;
    return false;
}

static bool needs_fiber(const uint8_t *bytes, size_t size)
{
    return txn_command_adopts(bytes, size) || txn_stage_is_compressed(bytes, size) ||
           txn_range_adopts(bytes, size);
}

static bool is_ahead(void *machine)
{
    return early_release_is_ahead(machine);
}

/* R31. Older snapshots read a frozen table at the time of its creation, which no node reports. A
 * table that is still being filled may become such a table. */
static bool ignores_gaps(const struct group *group, uint64_t storage)
{
    /* A set that has joined two gaps would drop versions that a later read is allowed to see. */
    struct time_ranges gaps;
    txn_gaps_get(group, &gaps);
    if (!txn_gaps_add_own(group, storage, &gaps))
        return true;

    uint8_t made = 0;
    bool is_frozen = txn_state_young(group, storage, &made) && made == TXN_MADE_FROZEN;
    bool is_outgoing = txn_range_frozen_threshold(group, storage) != HLC_MAX;
    return is_frozen || is_outgoing || txn_state_bulk(group, storage, NULL);
}

/* The target of a move inherits the threshold of its release, and may take the files later. */
static hlc_time find_gc_threshold(const struct group *group, uint64_t storage)
{
    hlc_time threshold = txn_table_gc_threshold(group, storage);
    hlc_time frozen = txn_range_frozen_threshold(group, storage);
    return frozen < threshold ? frozen : threshold;
}

const struct group_machine_ops kv_machine_ops = {
    .create = create_machine,
    .destroy = destroy_machine,
    .apply = apply_machine,
    .state_loaded = state_loaded,
    .leader_started = leader_started,
    .leader_stopped = leader_stopped,
    .lull = lull,
    .has_handover = has_handover,
    .adopts = needs_fiber,
    .may_adopt_from = may_adopt_from,
    .gc_threshold = find_gc_threshold,
    .is_ahead = is_ahead,
    .find_gaps = txn_table_gaps,
    .ignores_gaps = ignores_gaps,
    .kept_spans = txn_range_kept_spans,
    .is_releasing = txn_range_is_releasing,
};

/* ---- the node's life ------------------------------------------------------------------------ */

static struct kv_core *create_core(struct kv *kv, struct core *core)
{
    struct kv_core *c = mem_zalloc(1, sizeof *c);
    c->kv = kv;
    c->core = core;
    c->index = core->index;
    c->oldest_read = UINT64_MAX;
    intmap_init(&c->txns);
    intmap_init(&c->resolving);
    intmap_init(&c->row_surplus);
    list_init(&c->active);
    list_init(&c->lock_logs);
    mutex_init(&c->id_mutex);
    wait_queue_init(&c->clock.finished);
    wait_queue_init(&c->journal_news);
    return c;
}

int kv_node_create(const struct kv_node_config *config, struct kv **out, struct err *err)
{
    struct kv *kv = calloc(1, sizeof *kv);
    if (!kv)
        return err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
    kv->runtime = config->runtime;
    kv->env = config->runtime->env;
    kv->started_ns = env_mono_ns(kv->env);
    kv->rpc = config->rpc;
    kv->self = config->self;
    kv->faults = config->faults;
    kv->spill_bytes =
        config->spill_bytes ? config->spill_bytes : (uint64_t)OPTIMIZATION(transaction_spill_bytes);
    kv->retention_us = config->retention_us ? config->retention_us : 5000000;
    kv->recover_ns = config->recover_us ? config->recover_us * 1000 : 200 * TXN_MS;
    kv->recover_unasked = config->recover_unasked;
    kv->n_cores = config->runtime->core_count;
    lock_init(&kv->sizes_lock);
    lock_init(&kv->reads_lock);
    range_directory_init(&kv->directory);
    temp_map_init(&kv->temps);
    reference_set_init(&kv->references);
    kv->cores = mem_zalloc(kv->n_cores, sizeof *kv->cores);
    for (uint32_t i = 0; i < kv->n_cores; i++)
        kv->cores[i] = create_core(kv, config->runtime->cores[i]);
    kv->serve = txn_serve_covered;
    txn_serve_register(kv);
    txn_reclaim_register(kv);
    commit_notice_register(kv);
    txn_deadlock_register(kv);
    gateway_inquiry_register(kv);
    read_report_register(kv);
    kv_export_register(kv);
    kv_clock_register(kv);
    kv_sizes_register(kv);
    read_leases_register(kv);
    insert_permit_register(kv);
    journal_news_register(kv);
    range_gossip_register(kv);
    *out = kv;
    return 0;
}

/* A replica can become the leader before the node is ready. */
static void start_grace_periods(struct task *task, void *arg)
{
    struct kv *kv = arg;
    for (uint32_t id = 1; id <= TXN_GROUP_ID_MAX; id++) {
        struct txn_group *g = atomic_load(&kv->groups[id]);
        if (!g || !txn_group_is_here(g))
            continue;
        txn_reclaim_start(g);
        txn_range_finish_start(g);
    }
}

int kv_node_start(struct task *task, struct kv *kv, struct store *store, struct err *err)
{
    assert(!atomic_load(&kv->ready));
    know_store(kv, store);
    assert(kv->self <= TXN_NODES_MAX); /* kv->oldest_read has room for it */
    atomic_store(&kv->ready, true);
    for (uint32_t i = 0; i < kv->n_cores; i++)
        core_call(task, kv->cores[i]->core, TASK_TXN, start_grace_periods, kv);
    txn_maintenance_start(task, kv);
    return 0;
}

void kv_node_end_waits(struct task *task, struct kv *kv)
{
    atomic_store(&kv->stopping, true);
    store_end_waits(task, kv->store);
}

void kv_node_stop(struct task *task, struct kv *kv)
{
    struct err err;
    atomic_store(&kv->stopping, true);
    while (atomic_load(&kv->background))
        if (task_sleep(task, TXN_MS, &err))
            task_yield(task); /* cancelled: its owners still have to end */
    for (uint32_t i = 0; i < kv->n_cores; i++)
        txn_finishers_stop(kv->cores[i]);
}

void kv_node_destroy(struct kv *kv)
{
    assert(!atomic_load(&kv->background)); /* kv_node_stop waited for them */
    kv_sizes_done(kv);
    lock_done(&kv->reads_lock);
    range_directory_done(&kv->directory);
    temp_map_done(&kv->temps);
    reference_set_done(&kv->references);
    for (uint32_t i = 0; i < kv->n_cores; i++) {
        intmap_done(&kv->cores[i]->txns);
        intmap_done(&kv->cores[i]->resolving);
        kv_core_clear_row_surplus(kv->cores[i]);
        intmap_done(&kv->cores[i]->row_surplus);
        free(kv->cores[i]->permits);
        free(kv->cores[i]->free_slots);
        buf_done(&kv->cores[i]->sampler.ended);
        free(kv->cores[i]);
    }
    free(kv->cores);
    free(kv);
}

/* ---- where things are ----------------------------------------------------------------------- */

void kv_place(struct kv *kv, const struct kv_schema *schema, node_id *nodes)
{
    struct store_route route;
    if (kv_is_temp(schema->id)) {
        nodes[0] = kv->self;
        return;
    }
    for (uint32_t i = 0; i < schema->n_shards; i++)
        nodes[i] =
            store_route(kv->store, kv_group_of(kv, schema, i), &route) ? route.leader_node : 0;
}

node_id kv_self(struct kv *kv)
{
    return kv->self;
}

struct pinning {
    struct kv *kv;
    uint32_t group;
    storage_id storage;
    uint16_t shard;
    struct lsm_snapshot *snapshot;
};

/* On the group's core; no wait. */
static void pin_here(struct task *task, void *arg)
{
    struct pinning *p = arg;
    struct group *local = store_group(p->kv->store, p->group);
    struct lsm *lsm = local ? group_tablet(local, p->storage, p->shard) : NULL;
    p->snapshot = lsm ? lsm_snapshot_take(lsm) : NULL;
    if (local) /* The caller scales its sample to the table's size. */
        kv_sizes_note(group_machine(local));
}

/* Returns a snapshot of a shard's tree in a group, or in its root group if `group` is 0. Any core
 * may read it. It is NULL if this node has no such tree. */
static struct lsm_snapshot *pin_tablet(struct task *task, struct kv *kv,
                                       const struct kv_schema *schema, uint32_t shard,
                                       uint32_t group)
{
    if (kv_is_temp(schema->id))
        return temp_storage_pin(task, &kv->temps, schema->id, UINT32_MAX).snapshot;
    struct pinning p = {.kv = kv,
                        .group = group ? group : kv_group_of(kv, schema, shard),
                        .storage = schema->id,
                        .shard = (uint16_t)shard};
    if (store_group(kv->store, p.group))
        core_call(task, store_group_core(kv->store, p.group), task->cls, pin_here, &p);
    return p.snapshot;
}

int kv_sample(struct task *task, struct kv *kv, const struct kv_schema *schema,
              const uint32_t *column_ids, uint16_t n_columns, uint32_t rows_max,
              int (*take)(void *ctx, struct batch *take_batch, struct err *err), void *ctx,
              struct err *err)
{
    enum { PARTS = 64, TABLETS_MAX = 16 };
    uint32_t step = schema->n_shards / TABLETS_MAX + 1, n = (schema->n_shards + step - 1) / step;
    struct lsm_sample sample = {.schema = schema,
                                .column_ids = column_ids,
                                .n_columns = n_columns,
                                .rows_max = rows_max / n + 1,
                                .n_parts = PARTS / n + 1,
                                .take = take,
                                .ctx = ctx};
    if (kv_range_has_moved(kv, schema->id)) {
        sample.rows_max = rows_max;
        return kv_range_sample(task, kv, &sample, err);
    }
    int code = 0;
    for (uint32_t i = 0; !code && i < schema->n_shards; i += step) {
        struct lsm_snapshot *snapshot = pin_tablet(task, kv, schema, i, 0);
        if (!snapshot)
            continue;
        code = lsm_sample(task, snapshot, &sample, err);
        lsm_snapshot_release(snapshot);
    }
    return code;
}

int kv_zone(struct task *task, struct kv *kv, const struct kv_schema *schema, uint32_t column_id,
            struct arena *arena, struct kv_zone *out, struct err *err)
{
    int code = 0;
    *out = (struct kv_zone){0};
    for (uint16_t shard = 0; !code && shard < schema->n_shards; shard++) {
        uint32_t groups[TXN_GROUP_ID_MAX + 1];
        uint32_t count = kv_range_list_owners(kv, schema, shard, groups);
        for (uint32_t i = 0; !code && i < count; i++) {
            struct lsm_snapshot *snapshot = pin_tablet(task, kv, schema, shard, groups[i]);
            code = snapshot ? lsm_zone_add(task, snapshot, column_id, arena, out, err) : 0;
            lsm_snapshot_release(snapshot);
        }
    }
    return code;
}
