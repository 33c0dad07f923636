/* Upkeep, twice a second on each core that leads groups: what nobody came across by itself.
 *
 *   - unprepared locks of gateways that died, or that do not know the transaction any more
 *   - prepared transactions left open: recovery
 *   - parked rows whose anchor has not parked, and never will
 *   - SERIALIZABLE transactions whose end was not told
 *   - records decided long ago whose groups were perhaps not all told: told again, then dropped
 *   - markers whose record is gone
 *   - bulk rows and spilled rows of transactions that are no more
 *   - the collection threshold: the oldest read in use anywhere, at most `retention` ago
 *   - the gaps between the reads in use
 *
 * This work waits for other nodes and grows with the load. What must be renewed in time therefore
 * has a second fiber, which waits for nothing.
 */
#include <assert.h>

#include "base/cluster_version.h"
#include "base/runtime/periodic.h"
#include "storage/kv_availability.h"
#include "storage/kv_lock_lease.h"
#include "storage/tablet/group_activity.h"
#include "storage/tablet/group_follower.h"
#include "storage/txn/entry/txn_hold.h"
#include "storage/txn/group/clock_service.h"
#include "storage/txn/group/gateway_fence.h"
#include "storage/txn/group/kv_size.h"
#include "storage/txn/group/leader_handover.h"
#include "storage/txn/group/read_leases.h"
#include "storage/txn/group/txn_prepared_set.h"
#include "storage/txn/recovery/gateway_inquiry.h"
#include "storage/txn/recovery/gc_plan.h"
#include "storage/txn/recovery/read_report.h"
#include "storage/txn/recovery/txn_recovery.h"
#include "storage/txn/route/kv_clock.h"
#include "storage/txn/route/nearest_replica.h"
#include "storage/txn/route/read_index_request.h"
#include "storage/txn/route/txn_route.h"

#define UPKEEP_NS (500 * TXN_MS)
#define LOCK_ASK_NS (UINT64_C(5000) * TXN_MS)
#define SILENT_NS (2000 * TXN_MS)
#define RECORD_OLD_US (UINT64_C(10) * 1000000)
#define GC_STEP_US UINT64_C(1000000)
enum { UPKEEP_BATCH = 64 };

static hlc_time ago(hlc_time now, uint64_t us)
{
    uint64_t micros = hlc_micros(now);
    return hlc_make(micros > us ? micros - us : 0, 0);
}

/* ---- state whose transaction may have ended ------------------------------------------------- */

/* Something that a group keeps for a transaction, and that `drop` removes if that has ended. */
struct suspect {
    struct txn_group *g;
    raft_term term;
    struct kv_txn_id id;
    void (*drop)(struct task *task, struct txn_group *g, const struct kv_txn_id *id);
};

/* The suspects of all groups of a core share one inquiry for each turn. */
struct suspects {
    struct buf list;
    struct gateway_inquiry inquiry;
};

static void add_suspect(struct suspects *suspects, struct suspect suspect)
{
    buf_put(&suspects->list, &suspect, sizeof suspect);
    gateway_inquiry_add(&suspects->inquiry, &suspect.id);
}

/* Drops the suspects whose transactions have ended, and frees the list. */
static void settle_suspects(struct task *task, struct kv *kv, struct suspects *suspects)
{
    const struct suspect *list = (const struct suspect *)suspects->list.data;
    gateway_inquiry_run(task, kv, &suspects->inquiry);
    for (size_t i = 0; i < suspects->list.len / sizeof *list; i++) {
        const struct suspect *s = &list[i];
        if (txn_group_is_leading(s->g, s->term) &&
            gateway_inquiry_has_ended(&suspects->inquiry, &s->id))
            s->drop(task, s->g, &s->id);
    }
    gateway_inquiry_done(&suspects->inquiry);
    buf_done(&suspects->list);
}

/* ---- locks and prepared transactions -------------------------------------------------------- */

static bool is_gateway_gone(struct kv *kv, const struct kv_txn_id *id)
{
    if (id->gateway == kv->self)
        return id->boot_epoch != kv->boot_epoch;
    return !store_node_alive(kv->store, id->gateway) ||
           store_node_epoch(kv->store, id->gateway) > id->boot_epoch;
}

/* Returns whether a session may still rely on the transaction's advisory lock (L9). The commit of
 * a session can also arrive after its node has restarted, unless there is no other node. */
static bool has_lease(struct kv *kv, const struct lock_txn *txn, uint64_t now)
{
    bool has_restarted = store_node_epoch(kv->store, txn->id.gateway) > txn->id.boot_epoch;
    bool is_session_lock = txn->kept && !txn->gated;
    if (has_restarted ? !is_session_lock || node_set_count(store_nodes(kv->store)) == 1
                      : !is_session_lock && !txn->is_leased)
        return false;
    uint64_t lease_us = KV_LOCK_DROP_US + 2 * store_max_clock_offset_us(kv->store) +
                        store_patience_any_us(kv->store);
    return !txn->heard_ns || now - txn->heard_ns < lease_us * 1000;
}

/* Table locks stay for a while, and so do the locks of a node that has just started, until it is
 * heard of. */
static bool is_silent_long(struct kv *kv, struct lock_txn *txn, uint64_t now)
{
    uint32_t epoch = store_node_epoch(kv->store, txn->id.gateway);
    bool is_new = !txn->heard_ns;
    if (is_new)
        txn->heard_ns = now;
    if (has_lease(kv, txn, now))
        return false;

    /* The first requests of a node that returns from a pause can overtake its heartbeats. */
    bool has_fallen_silent = epoch == txn->id.boot_epoch && !is_new &&
                             !store_node_is_appearing(kv->store, txn->id.gateway);
    return (!txn->kept && has_fallen_silent) || epoch > txn->id.boot_epoch ||
           now - txn->heard_ns >= SILENT_NS;
}

/* Releases the locks of a transaction that has ended, or whose gateway is gone. */
static void drop_locks(struct task *task, struct txn_group *g, const struct kv_txn_id *id)
{
    struct lock_txn *txn = lock_table_txn(&g->locks, id);
    if (!txn || txn->parked || txn->phase != LOCK_ACTIVE)
        return;
    /* Since the list was made, the gateway may have gone. */
    if (is_gateway_gone(g->kv, id) && has_lease(g->kv, txn, env_mono_ns(g->kv->env)))
        return;
    assert(txn->kept || !txn->gated); /* what is in the log goes by an entry (S20) */
    if (!txn->kept) {
        txn_group_end(g, txn, ERR_SERIALIZATION_FAILURE);
        return;
    }
    if (txn->gated)
        log_event(g->kv->env->log, LOG_INFO, "table_lock_dropped", LOG_U64("gateway", id->gateway),
                  LOG_U64("number", id->number), LOG_U64("group", group_id(g->group)));
    txn->dropping = true;
    txn_drop_kept(kv_core_of(g->kv, task), id, group_id(g->group));
}

/* Copies the ids of the running transactions whose gateways are gone, since their removal waits and
 * the table moves meanwhile. The others become suspects from time to time. */
static void list_active(struct txn_group *g, struct buf *orphans, struct suspects *suspects)
{
    uint64_t now = env_mono_ns(g->kv->env);
    for (size_t i = 0; i < g->locks.txns.entry_count; i++) {
        struct lock_txn *txn = g->locks.txns.entries[i].value;
        if (!txn || txn->parked || txn->phase != LOCK_ACTIVE)
            continue;
        if (is_gateway_gone(g->kv, &txn->id)) {
            if (is_silent_long(g->kv, txn, now))
                buf_put(orphans, &txn->id, sizeof txn->id);
            continue;
        }
        txn->heard_ns = now;
        if (!txn->published_ns)
            txn->published_ns = now; /* while active: when its gateway was last known to know it */
        if (!txn->in_the_way && now - txn->published_ns < LOCK_ASK_NS)
            continue;
        txn->in_the_way = false;
        txn->published_ns = now;
        add_suspect(suspects, (struct suspect){g, g->term, txn->id, drop_locks});
    }
}

static void tend_locks(struct task *task, struct txn_group *g, raft_term term,
                       struct suspects *suspects)
{
    struct buf orphans = {0};
    list_active(g, &orphans, suspects);
    const struct kv_txn_id *ids = (const struct kv_txn_id *)orphans.data;
    for (size_t i = 0; i < orphans.len / sizeof *ids; i++) {
        if (i % UPKEEP_BATCH == UPKEEP_BATCH - 1) /* A node that dies may leave thousands. */
            task_yield(task);
        if (!txn_group_is_leading(g, term))
            break;
        if (!is_gateway_gone(g->kv, &ids[i]) || !gateway_fence_exclude(task, g, &ids[i]) ||
            !txn_group_is_leading(g, term))
            continue;
        /* Since the list was made, the gateway may have returned and renewed the lock. */
        const struct lock_txn *txn = lock_table_txn(&g->locks, &ids[i]);
        if (txn && !has_lease(g->kv, txn, env_mono_ns(g->kv->env)))
            drop_locks(task, g, &ids[i]);
    }
    buf_done(&orphans);
}

static void tend_prepared(struct txn_group *g)
{
    struct kv_txn_id ids[UPKEEP_BATCH];
    uint64_t now = env_mono_ns(g->kv->env);
    uint32_t n = 0;
    for (size_t i = 0; i < g->locks.txns.entry_count && n < UPKEEP_BATCH; i++) {
        const struct lock_txn *txn = g->locks.txns.entries[i].value;
        if (txn && !txn->parked && txn->phase != LOCK_ACTIVE)
            ids[n++] = txn->id;
    }
    for (uint32_t i = 0; i < n; i++) {
        struct lock_txn *txn = lock_table_txn(&g->locks, &ids[i]);
        if (!txn->published_ns)
            txn->published_ns = now;
        if (is_gateway_gone(g->kv, &ids[i]) || now - txn->published_ns > 2 * UPKEEP_NS)
            txn_recover_start(g, txn);
    }
}

/* The first that was not asked about for long. */
static struct lock_txn *find_parked(struct txn_group *g)
{
    uint64_t now = env_mono_ns(g->kv->env);
    for (size_t i = 0; i < g->locks.txns.entry_count; i++) {
        struct lock_txn *txn = g->locks.txns.entries[i].value;
        if (!txn || !txn->parked || (txn->parked_anchor == group_id(g->group) && !txn->dropping))
            continue;
        uint64_t patience_ns = txn->in_the_way ? UPKEEP_NS : LOCK_ASK_NS;
        bool is_due = txn->heard_ns && now - txn->heard_ns >= patience_ns;
        if (is_due || !txn->heard_ns)
            txn->heard_ns = now;
        txn->in_the_way &= !is_due;
        if (is_due)
            return txn;
    }
    return NULL;
}

/* K3 */
static void tend_parked(struct task *task, struct txn_group *g, raft_term term)
{
    struct txn_result result = {0};
    struct lock_txn *txn;
    struct err err;
    for (int n = 0; n < UPKEEP_BATCH && txn_group_is_leading(g, term) && (txn = find_parked(g));
         n++) {
        struct txn_call call = {.op = TXN_OP_PARKED,
                                .group = txn->parked_anchor,
                                .txn = txn->id,
                                .deadline_ns = env_mono_ns(g->kv->env) + 1000 * TXN_MS,
                                .body = (const uint8_t *)"?",
                                .body_len = 1};
        bool goes = txn->dropping;
        if (!goes && (txn_send(task, g->kv, &call, true, &result, &err) || !result.body.len))
            break; /* all the others wait for this fiber */
        goes = goes || !result.body.data[0];
        txn = goes ? lock_table_txn(&g->locks, &call.txn) : NULL;
        if (!txn || !txn_group_is_leading(g, term))
            continue;
        txn->dropping = true;
        txn_drop_kept(kv_core_of(g->kv, task), &call.txn, group_id(g->group));
    }
    buf_done(&result.body);
}

/* V6. While it has locks here it may yet commit rows here. */
static void drop_enrolled(struct task *task, struct txn_group *g, const struct kv_txn_id *id)
{
    struct serial_txn *txn = serial_find(&g->serial, id);
    bool was_just_stamped = txn && !txn->asked_ns;
    if (!txn || was_just_stamped || lock_table_txn(&g->locks, id))
        return;
    serial_abandon(&g->serial, txn, hlc_now(g->kv->hlc));
    wait_queue_wake_all(&g->serial_news);
}

static void tend_enrolled(struct task *task, struct txn_group *g, raft_term term,
                          struct suspects *suspects)
{
    uint64_t now = env_mono_ns(g->kv->env);
    struct buf orphans = {0};
    list_each(struct serial_txn, txn, &g->serial.open, link)
    {
        uint64_t patience_ns = txn->phase == SERIAL_STAMPED ? UPKEEP_NS / 2 : LOCK_ASK_NS;
        bool is_gone = is_gateway_gone(g->kv, &txn->id);
        if (!txn->asked_ns)
            txn->asked_ns = now;
        if (now - txn->asked_ns < patience_ns && !is_gone)
            continue;
        txn->asked_ns = now;
        if (is_gone)
            buf_put(&orphans, &txn->id, sizeof txn->id);
        else
            add_suspect(suspects, (struct suspect){g, term, txn->id, drop_enrolled});
    }
    const struct kv_txn_id *ids = (const struct kv_txn_id *)orphans.data;
    for (size_t i = 0; i < orphans.len / sizeof *ids && txn_group_is_leading(g, term); i++)
        drop_enrolled(task, g, &ids[i]);
    buf_done(&orphans);
}

void txn_upkeep_check_carried(struct task *task, struct txn_group *g)
{
    list_each(struct serial_txn, txn, &g->serial.open, link)
    {
        if (txn->moves.len && txn->phase == SERIAL_ENROLLED)
            txn->asked_ns = SERIAL_ASK_SOON;
    }
    struct suspects suspects = {0};
    tend_enrolled(task, g, g->term, &suspects);
    settle_suspects(task, g->kv, &suspects);
}

/* ---- records and markers -------------------------------------------------------------------- */

/* Returns whether the gateway has probably failed to remove what its commit left at `stamp`. After
 * a clock has jumped, the timestamps stand still ahead of the wall clock, and so tell no age. */
static bool is_left_over(struct kv *kv, hlc_time stamp, hlc_time now)
{
    bool is_far_ahead = hlc_micros(stamp) > hlc_wall_us(kv->hlc) + RECORD_OLD_US;
    return is_far_ahead || stamp < ago(now, RECORD_OLD_US);
}

static void tend_records(struct task *task, struct txn_group *g)
{
    struct group_state_iter it;
    struct group_state_item item;
    struct txn_record record;
    hlc_time now = hlc_now(g->kv->hlc);
    uint32_t n = 0;
    group_state_seek(g->group, &it, "R", 1, NULL, 0);
    while (n < UPKEEP_BATCH && group_state_next(&it, &item)) {
        struct kv_txn_id id;
        if (!txn_key_read(item.key, item.key_len, &id) ||
            !txn_record_decode(item.value, item.value_len, &record) ||
            record.status != TXN_COMMITTED || !record.n_groups ||
            !is_left_over(g->kv, record.stamp, now))
            continue;
        uint32_t groups[record.n_groups];
        bool is_reachable = true;
        for (uint32_t i = 0; i < record.n_groups; i++) {
            groups[i] = load_le32(record.groups + 4 * i) & ~(uint32_t)TXN_GROUP_EARLY;
            is_reachable &= kv_group_has_quorum(g->kv, groups[i]);
        }
        if (!is_reachable) /* The requests for a lost group would queue up without limit. */
            continue;
        txn_finish_start(kv_core_of(g->kv, task),
                         &(struct txn_decided){.txn = id,
                                               .session = record.session,
                                               .anchor_group = group_id(g->group),
                                               .epoch = record.epoch,
                                               .outcome = TXN_COMMITTED,
                                               .all = true,
                                               .n_groups = record.n_groups,
                                               .ts = record.ts},
                         groups);
        n++;
    }
}

struct old_marker {
    struct kv_txn_id id;
    uint32_t anchor_group;
};

static uint32_t list_markers(struct txn_group *g, struct old_marker *out)
{
    struct group_state_iter it;
    struct group_state_item item;
    struct txn_marker marker;
    hlc_time now = hlc_now(g->kv->hlc);
    uint32_t n = 0;
    group_state_seek(g->group, &it, "M", 1, NULL, 0);
    while (n < UPKEEP_BATCH && group_state_next(&it, &item))
        if (txn_marker_decode(item.value, item.value_len, &marker) &&
            marker.outcome == TXN_COMMITTED && is_left_over(g->kv, marker.stamp, now) &&
            kv_group_has_quorum(g->kv, marker.anchor_group) &&
            txn_key_read(item.key, item.key_len, &out[n].id))
            out[n++].anchor_group = marker.anchor_group;
    return n;
}

/* A record, and nothing else, has a list of groups. *silent: nobody leads its group. */
static bool is_record_gone(struct task *task, struct kv *kv, const struct old_marker *marker,
                           bool *silent)
{
    struct txn_result result = {0};
    struct txn_answer answer;
    struct err err;
    struct txn_call call = {
        .op = TXN_OP_LOOK,
        .group = marker->anchor_group,
        .txn = marker->id,
        .deadline_ns = env_mono_ns(kv->env) + 1000 * TXN_MS,
    };
    *silent = txn_send(task, kv, &call, true, &result, &err) || result.status != TXN_OK;
    bool gone = !*silent && txn_answer_decode(result.body.data, result.body.len, &answer) &&
                answer.n_groups == 0;
    buf_done(&result.body);
    return gone;
}

static void tend_markers(struct task *task, struct txn_group *g, raft_term term)
{
    struct old_marker markers[UPKEEP_BATCH];
    struct buf command = {0};
    uint32_t n = list_markers(g, markers), dropped = 0, silent_group = 0;
    txn_command_begin(&command, &(struct txn_command){.kind = TXN_FINISH}, NULL);
    for (uint32_t i = 0; i < n && txn_group_is_leading(g, term); i++) {
        bool silent;
        if (markers[i].anchor_group == silent_group) /* all the others wait for this fiber */
            continue;
        if (!is_record_gone(task, g->kv, &markers[i], &silent)) {
            silent_group = silent ? markers[i].anchor_group : silent_group;
            continue;
        }
        txn_finish_put(&command,
                       &(struct txn_finish){.what = TXN_DROP_MARKER, .txn = markers[i].id});
        dropped++;
    }
    txn_command_set_items(&command, dropped);
    if (dropped && txn_group_is_leading(g, term))
        txn_group_try_propose(task, g, &command);
    else
        buf_done(&command);
}

/* ---- bulk rows ------------------------------------------------------------------------------ */

static bool find_orphan(struct txn_group *g, struct kv_txn_id *owner, uint32_t *filling,
                        uint64_t *storage)
{
    struct group_state_iter it;
    struct group_state_item item;
    struct txn_command prepared;
    group_state_seek(g->group, &it, "B", 1, NULL, 0);
    while (group_state_next(&it, &item)) {
        struct txn_bulk bulk;
        if (item.key_len != 9 || !txn_bulk_decode(item.value, item.value_len, &bulk) ||
            bulk.filling == TXN_BULK_DROPPED || !bulk.txn.gateway) /* The latter is staged. */
            continue;
        *owner = bulk.txn;
        *filling = bulk.filling;
        *storage = load_be64(item.key + 1);
        if (!lock_table_txn(&g->locks, owner) && !txn_state_prepared(g->group, owner, &prepared))
            return true;
    }
    return false;
}

static void drop_bulk(struct task *task, struct txn_group *g, const struct kv_txn_id *id)
{
    struct kv_txn_id owner;
    uint64_t storage;
    uint32_t filling;
    if (!find_orphan(g, &owner, &filling, &storage) || !kv_txn_id_equal(&owner, id))
        return;
    struct buf command = {0}, bytes = {0};
    for (uint32_t shard = 0; shard < UINT16_MAX && !bytes.len; shard++) {
        const struct kv_schema *schema = group_tablet_schema(g->group, storage, (uint16_t)shard);
        if (schema)
            kv_schema_encode(schema, &bytes);
    }
    txn_command_begin(&command,
                      &(struct txn_command){.kind = TXN_BULK_DROP,
                                            .txn = owner,
                                            .epoch = filling,
                                            .stamp = hlc_now(g->kv->hlc),
                                            .n_items = 1},
                      NULL);
    txn_item_put(&command, &(struct txn_item){.storage = storage,
                                              .op = LOCK_OP_DROP,
                                              .data = bytes.data,
                                              .data_len = (uint32_t)bytes.len});
    txn_group_try_propose(task, g, &command);
    buf_done(&bytes);
}

static void tend_bulk(struct task *task, struct txn_group *g, struct suspects *suspects)
{
    struct kv_txn_id owner;
    uint64_t storage;
    uint32_t filling;
    if (!find_orphan(g, &owner, &filling, &storage))
        return;
    if (is_gateway_gone(g->kv, &owner))
        drop_bulk(task, g, &owner);
    else
        add_suspect(suspects, (struct suspect){g, g->term, owner, drop_bulk});
}

/* A transaction without locks here cannot commit what it spilled here. */
static bool find_spilled(struct txn_group *g, struct kv_txn_id *id)
{
    struct group_state_iter it;
    struct group_state_item item;
    struct txn_command prepared;
    struct txn_held held;
    group_state_seek(g->group, &it, "H", 1, NULL, 0);
    while (group_state_next(&it, &item))
        if (txn_held_decode(item.value, item.value_len, &held) && !held.ts &&
            txn_key_read(item.key, item.key_len, id) && !lock_table_txn(&g->locks, id) &&
            !txn_state_prepared(g->group, id, &prepared))
            return true;
    return false;
}

static void tend_spilled(struct task *task, struct txn_group *g, raft_term term)
{
    struct txn_command drop = {.kind = TXN_SPILL_DROP};
    uint8_t status = TXN_OK;
    while (status == TXN_OK && txn_group_is_leading(g, term) && find_spilled(g, &drop.txn)) {
        struct buf command = {0};
        txn_command_begin(&command, &drop, NULL);
        status = txn_group_try_propose(task, g, &command);
    }
}

/* ---- the collection threshold --------------------------------------------------------------- */

/* What was stamped before the answer was so ten minutes of this leadership ago. Not by the wall
 * clock: where it jumps (a machine that slept), traces of what is still on its way would go, and a
 * commit asked for again would be taken for unknown. */
static hlc_time find_old_traces(struct txn_group *g)
{
    uint64_t now_ns = env_mono_ns(g->kv->env);
    if (g->traces_mark_ns && now_ns - g->traces_mark_ns < TXN_KEEP_TRACES_NS)
        return g->traces_old;
    if (g->traces_mark_ns)
        g->traces_old = g->traces_mark;
    g->traces_mark = hlc_now(g->kv->hlc);
    g->traces_mark_ns = now_ns;
    return g->traces_old;
}

/* An idle group moves its threshold only as long as that can free space. Any step is then worth
 * taking, because the snapshot of a waiting VACUUM may be just above the dead rows. */
static bool needs_new_threshold(struct txn_group *g, hlc_time threshold)
{
    hlc_time current = group_gc_threshold(g->group);
    bool is_needed = group_applied(g->group) != g->gc_applied &&
                     hlc_micros(threshold) >= hlc_micros(current) + GC_STEP_US;
    return is_needed || (threshold > current && (group_awaits_horizon(g->group) ||
                                                 txn_hold_has_due_changes(g->group, threshold)));
}

/* Returns whether the group has the holds that were set before it existed (kv_hold.h, rule 5). */
static bool inherit_holds(struct task *task, struct txn_group *g)
{
    if (!txn_hold_is_new_group(g->group))
        return true;

    struct txn_call call = {.op = TXN_OP_HOLDS,
                            .group = PLACE_SYSTEM_GROUP,
                            .deadline_ns = env_mono_ns(g->kv->env) + 1000 * TXN_MS};
    struct txn_result result = {0};
    struct err ignored;
    bool is_done = kv_group_has_quorum(g->kv, call.group) &&
                   !txn_send(task, g->kv, &call, true, &result, &ignored) &&
                   result.status == TXN_OK && g->leading;
    if (is_done && result.body.len) {
        struct txn_command head = {.kind = TXN_HOLD, .session = TXN_HOLD_INHERITED};
        struct buf command = {0};
        txn_command_begin(&command, &head, NULL);
        buf_put(&command, result.body.data, result.body.len);
        is_done = txn_group_try_propose(task, g, &command) == TXN_OK;
    }
    buf_done(&result.body);
    return is_done;
}

static void tend_threshold(struct task *task, struct txn_group *g)
{
    hlc_time traces_old = find_old_traces(g);
    struct buf command = {0};
    struct buf gaps = {0};
    hlc_time threshold = gc_plan_make(g, &gaps);
    struct txn_command head = {.kind = TXN_GC, .ts = threshold, .stamp = traces_old};
    /* A full disk can stall a backup, which must not keep the tables dropped to make room. */
    if (txn_hold_has_due_changes(g->group, HLC_MAX) && store_is_disk_full(g->kv->store)) {
        head.flags = TXN_FREES;
        head.ts = group_gc_threshold(g->group);
    } else if (!needs_new_threshold(g, threshold)) {
        if (!gaps.len)
            return;
        head.ts = 0;
    }

    txn_command_begin(&command, &head, NULL);
    buf_put(&command, gaps.data, gaps.len);
    buf_done(&gaps);
    if (txn_group_try_propose(task, g, &command) == TXN_OK && head.ts)
        g->gc_applied = group_applied(g->group);
}

/* ---- the fibers ----------------------------------------------------------------------------- */

/* A quiescent group has no lease, and the first statement after a pause would wait for one from
 * another region. */
static void keep_awake(const struct txn_group *g)
{
    struct store_route route = {0};
    bool is_spread = false;
    store_route(g->kv->store, group_id(g->group), &route);
    for (uint32_t i = 0; i < route.n_replicas; i++)
        is_spread |= txn_node_is_far(g->kv, route.nodes[i]);
    if (is_spread)
        group_keep_awake(g->group);
}

static void tend_group(struct task *task, struct txn_group *g, uint32_t turn,
                       struct suspects *suspects)
{
    raft_term term = g->term;
    if (turn % 2 == 0)
        kv_sizes_tell(g, task_core(task));
    replaced_log_expire(&g->replaced, group_gc_threshold(g->group));
    if (g->serial.expects_late)
        serial_table_set_horizon(&g->serial, read_report_find_oldest(g->kv));
    tend_prepared(g);
    if (g->grace != GRACE_OVER || !gateway_fence_raise(task, g, gateway_fence_missing(g)))
        return;
    tend_locks(task, g, term, suspects);
    tend_parked(task, g, term);
    tend_enrolled(task, g, term, suspects);
    tend_spilled(task, g, term);
    read_leases_maintain(task, g);
    if (turn % 8 || !txn_group_is_leading(g, term))
        return;
    tend_records(task, g);
    tend_markers(task, g, term);
    if (txn_group_is_leading(g, term))
        tend_bulk(task, g, suspects);
    if (txn_group_is_leading(g, term) && inherit_holds(task, g) && txn_group_is_leading(g, term))
        tend_threshold(task, g);
}

static void await_turn(struct task *task, struct kv *kv)
{
    struct err err;
    for (uint32_t i = 0; i < UPKEEP_NS / (100 * TXN_MS) && !atomic_load(&kv->stopping); i++)
        (void)!periodic_sleep(task, 100 * TXN_MS, &err);
}

/* Renews what expires. Nothing here may wait: the other nodes drop the row versions of a node whose
 * read reports are late (R27). */
static void run_renewals(struct task *task, void *arg)
{
    struct kv_core *core = arg;
    struct kv *kv = core->kv;
    for (uint32_t turn = 1; !atomic_load(&kv->stopping); turn++) {
        await_turn(task, kv);
        if (clock_service_is_used(kv))
            core->clock.required_until_ns = env_mono_ns(kv->env) + READ_REPORT_NS;
        kv_clock_maintain(core);
        read_report_sample(core, read_index_maintain(core));
        if (core->index == 0 && turn % 2 == 0)
            read_report_send(kv, core->core);

        uint32_t n_groups = store_group_count(kv->store);
        for (uint32_t id = 1; id <= n_groups && !atomic_load(&kv->stopping); id++) {
            struct txn_group *g = atomic_load(&kv->groups[id]);
            if (!g || store_group_core(kv->store, id) != core->core || !g->leading)
                continue;
            keep_awake(g);
            if (id == PLACE_SYSTEM_GROUP)
                clock_service_maintain(g);
        }
    }
    txn_background_done(kv);
}

static void run_upkeep(struct task *task, void *arg)
{
    struct kv_core *core = arg;
    struct kv *kv = core->kv;
    for (uint32_t turn = 1; !atomic_load(&kv->stopping); turn++) {
        await_turn(task, kv);
        struct suspects suspects = {0};
        uint32_t n_groups = store_group_count(kv->store);
        for (uint32_t id = 1; id <= n_groups && !atomic_load(&kv->stopping); id++) {
            struct txn_group *g = atomic_load(&kv->groups[id]);
            if (!g || store_group_core(kv->store, id) != core->core)
                continue;
            kv_sizes_note(g);
            if (g->leading && g->ranges.served.tables.count)
                key_load_want(&g->load, env_mono_ns(kv->env));
            key_load_age(&g->load, env_mono_ns(kv->env));
            handover_expire(g);
            if (turn % 8 == 0)
                owned_ranges_prune(g);
            if (g->leading)
                tend_group(task, g, turn, &suspects);
        }
        settle_suspects(task, kv, &suspects);
    }
    txn_background_done(kv);
}

static void start_here(struct task *task, void *arg)
{
    struct kv_core *core = arg;
    txn_background(core->kv, task_core(task), "kv_renewals", run_renewals, core);
    txn_background(core->kv, task_core(task), "kv_upkeep", run_upkeep, core);
}

void txn_maintenance_start(struct task *task, struct kv *kv)
{
    for (uint32_t i = 0; i < kv->n_cores; i++)
        core_call(task, kv->cores[i]->core, TASK_TXN, start_here, kv->cores[i]);
}
