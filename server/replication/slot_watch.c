/* slot_watch.c: the periodic check of replication slots. */
#include "server/replication/slot_watch.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/metric.h"
#include "server/catalog/node_catalog.h"
#include "server/replication/lsn_align.h"
#include "server/replication/replication.h"
#include "server/replication/slot_capture.h"
#include "server/replication/slot_space.h"
#include "server/session/session_standby.h"
#include "server/status/replication_status.h"
#include "storage/tablet/store.h"

enum {
    STEP_TIMEOUT_MS = 10000,
    /* The floor stays this far in the past, so that the LSN of a recent snapshot can be
     * computed. */
    FLOOR_AGE_US = 15000000,
};

struct slot_watch {
    struct sql_node *node;
    struct task *fiber;
    bool is_running, has_lost_log, has_failed;
    bool has_journal;   /* Whether anything may ever have been captured. */
    bool tends_ledgers; /* Whether this node leads the system group, and ledgers can exist. */
    _Atomic bool is_due;
    uint64_t catalog_number;
    struct buf capturing; /* The OIDs of the databases that capture changes, a u32 each. */
    mono_ns trim_at;
    _Atomic uint64_t slot_count, lost_count, lag_bytes, end_lsn;
};

bool slot_watch_is_lost(const struct sql_node *node, const struct slot *slot)
{
    return slot_is_lost(node, slot) ||
           (node->slot_watch->has_lost_log && slot->created_us < node->boot_us);
}

static uint64_t find_lag(const struct slot *slot, uint64_t end_lsn)
{
    return end_lsn > slot->progress.restart.lsn ? end_lsn - slot->progress.restart.lsn : 0;
}

static uint64_t find_lag_max(const struct sql_node *node)
{
    int64_t megabytes = node->defaults->s.max_slot_wal_keep_size;
    return megabytes < 0 ? UINT64_MAX : (uint64_t)megabytes << 20;
}

int slot_watch_room(struct task *task, const struct sql_node *node, const struct slot *slot,
                    int64_t *bytes, struct err *err)
{
    uint64_t lag = find_lag(slot, node->slot_watch->end_lsn), limit = find_lag_max(node);
    struct slot_disk disk;
    if (limit != UINT64_MAX) {
        *bytes = (int64_t)limit - (int64_t)lag;
        return 0;
    }
    int rc = slot_space_measure(task, node, false, &disk, err);
    if (!rc && lag > disk.allowed_bytes / 2)
        rc = slot_space_measure(task, node, true, &disk, err);
    *bytes = (int64_t)(disk.allowed_bytes - (lag < disk.journal_bytes ? lag : disk.journal_bytes));
    return rc;
}

static int mark_lost(struct slot *slot, const void *arg, struct err *err)
{
    if (slot->id == ((const struct slot *)arg)->id)
        slot->flags |= SLOT_LOST;
    return 0;
}

static int invalidate(struct task *task, struct sql_node *node, struct slot *slot,
                      const char *reason, struct err *err)
{
    struct slot seen = *slot, stored;
    if (slot_store_update(task, node, seen.name, mark_lost, &seen, &stored, err))
        return err->code;
    if (stored.id != seen.id)
        return 0;
    /* The list is left as it is, because the slot may have been copied since it was read. */
    log_event(node->log, LOG_WARN, "replication_slot_lost", LOG_TEXT("slot", seen.name),
              LOG_TEXT("reason", reason));
    return 0;
}

/* A consumer that left right after the last commit would keep the floor at that commit. */
static bool can_catch_up(const struct slot *slot, const struct kv_journal_position *end)
{
    hlc_time restart_ts = kv_journal_position_ts(&slot->progress.restart);
    return !slot->owner_pid && slot->progress.restart.lsn == end->lsn &&
           restart_ts < kv_journal_position_ts(end) && hlc_micros(restart_ts) <= slot->released_us;
}

static int catch_up(struct slot *slot, const void *arg, struct err *err)
{
    const struct kv_journal_position *end = arg;
    if (can_catch_up(slot, end))
        slot->progress.restart = *end;
    return 0;
}

static void begin_step(struct task *task)
{
    task_deadline_set(task, env_mono_ns(task->env) + STEP_TIMEOUT_MS * SLOT_MS, ERR_QUERY_CANCELED,
                      "a Raft group did not answer in time");
}

/* Sets *reason if a slot must be given up. `end` is NULL if the end of the journal is unknown. */
static int find_loss(struct task *task, struct slot_space *space, const struct slot *slot,
                     const struct kv_journal_position *end, const char **reason, struct err *err)
{
    const struct sql_node *node = space->node;
    uint64_t lag = end ? find_lag(slot, end->lsn) : UINT64_MAX;
    enum slot_shortage shortage;
    if (slot_space_check(task, space, lag, &shortage, err))
        return err->code;
    if (slot_watch_is_lost(node, slot))
        *reason = "disaster recovery";
    else if (end && (lag > find_lag_max(node) || shortage == SLOT_EXCEEDS_SHARE))
        *reason = "max_slot_wal_keep_size";
    else if (shortage == SLOT_FILLS_DISK && (end || store_is_disk_full(node->store)))
        *reason = "the disk is nearly full";
    return 0;
}

/* The end of the journal at one timestamp. */
struct journal_end {
    hlc_time ts;
    struct kv_journal_position shared;
    struct buf scopes; /* The databases whose LSN can be above the shared one, a u32 each. */
    bool is_known;
};

/* Returns false if the slot needs an unavailable group. *out is then a lower bound. */
static bool find_end(struct task *task, struct sql_node *node, const struct journal_end *end,
                     const struct slot *slot, struct kv_journal_position *out)
{
    *out = end->shared;
    for (size_t at = 0; end->is_known && at < end->scopes.len; at += sizeof(uint32_t)) {
        struct err ignored;
        uint32_t scope = load_le32(end->scopes.data + at);
        if (scope != slot->db_oid)
            continue;

        struct kv_journal_position own;
        bool is_known = !kv_journal_position_at(task, node->kv, scope, end->ts, &own, &ignored);
        *out = is_known ? own : end->shared;
        begin_step(task);
        return is_known;
    }
    return end->is_known;
}

static int check_slots(struct task *task, struct slot_watch *w, struct slot_list *slots,
                       struct err *err)
{
    /* The scopes are listed afterward, so they include all that have a change set up to then. */
    struct sql_node *node = w->node;
    struct journal_end all = {.ts = hlc_now(store_hlc(node->store))};
    all.is_known = slots->count &&
                   !kv_journal_position_at(task, node->kv, 0, all.ts, &all.shared, err) &&
                   !kv_journal_list_scopes(task, node->kv, &all.scopes, err);

    struct slot_space *space = mem_zalloc(1, sizeof *space);
    uint64_t lost_count = 0, lag_max = 0;
    int rc = 0;
    space->node = node;
    begin_step(task);
    for (size_t i = 0; !rc && i < slots->count; i++) {
        struct slot *slot = &slots->items[i];
        if (slot->flags & SLOT_LOST) {
            lost_count++;
            continue;
        }

        struct kv_journal_position end;
        bool is_known = find_end(task, node, &all, slot, &end);
        uint64_t lag = all.is_known ? find_lag(slot, end.lsn) : 0;
        const char *reason = NULL;

        /* While a group is unavailable, the journals of the others still grow for this slot. */
        if ((all.is_known && find_loss(task, space, slot, &end, &reason, err)) ||
            (!is_known && !reason && find_loss(task, space, slot, NULL, &reason, err)))
            rc = err->code;
        else if (reason)
            rc = invalidate(task, node, slot, reason, err);
        else if (is_known && can_catch_up(slot, &end))
            rc = slot_store_update(task, node, slot->name, catch_up, &end, &(struct slot){0}, err);
        else if (lag > lag_max)
            lag_max = lag;
    }
    free(space);
    buf_done(&all.scopes);

    w->slot_count = slots->count;
    w->lost_count = lost_count;
    if (all.is_known || !slots->count) {
        w->lag_bytes = lag_max;
        w->end_lsn = all.shared.lsn;
    }
    return rc;
}

/* Passes the slots to the node's status pages. */
static int report_slots(struct task *task, struct slot_watch *w, const struct slot_list *slots,
                        struct err *err)
{
    struct buf list = {0};
    int rc = 0;
    for (size_t i = 0; !rc && i < slots->count; i++) {
        const struct slot *slot = &slots->items[i];
        struct replication_status_slot entry = {.is_lost = slot->flags & SLOT_LOST};
        int64_t room_bytes = 0;
        memcpy(entry.name, slot->name, sizeof entry.name);
        entry.released_us = slot->owner_pid ? 0 : slot->released_us;
        if (!entry.is_lost && (slot->flags & SLOT_READY)) {
            entry.restart_lsn = slot->progress.restart.lsn;
            entry.lag_bytes = find_lag(slot, w->end_lsn);
            rc = slot_watch_room(task, w->node, slot, &room_bytes, err);
        }
        entry.limit_bytes = entry.lag_bytes + (uint64_t)room_bytes;
        buf_put(&list, &entry, sizeof entry);
    }
    if (!rc)
        replication_status_set_slots(w->node, &list);
    buf_done(&list);
    return rc;
}

static int adjust_capture(struct task *task, struct slot_watch *w, const struct slot_list *slots,
                          struct err *err)
{
    struct catalog *catalog = node_catalog_get(w->node->catalog, NULL);
    int rc = 0;
    for (size_t at = 0; !rc && at < w->capturing.len; at += sizeof(uint32_t)) {
        const struct cat_object *db = catalog_find(catalog, load_le32(w->capturing.data + at));
        if (db && database_attributes_get(db).capture != slot_capture_needed(slots, db->oid))
            rc = slot_capture_update(task, w->node, db->oid, err);
    }
    catalog_unref(catalog);
    return rc;
}

/* While there are slots, the system group's leader trims. Afterward, every node that has known of
 * them goes on until it has seen the journal empty. */
static int trim(struct task *task, struct slot_watch *w, const struct slot_list *slots,
                hlc_time floor, struct err *err)
{
    mono_ns now = env_mono_ns(task->env);
    uint64_t kept_bytes = 1;
    int rc = 0;
    for (size_t i = 0; i < slots->count; i++) {
        hlc_time restart = kv_journal_position_ts(&slots->items[i].progress.restart);
        if (!(slots->items[i].flags & SLOT_LOST) && restart < floor)
            floor = restart;
    }
    if (now >= w->trim_at && (!slots->count || store_leads_roster(w->node->store))) {
        w->trim_at = now + OPTIMIZATION(journal_trim_ms) * SLOT_MS;
        rc = kv_journal_trim(task, w->node->kv, floor, &kept_bytes, err);
    }
    if (kept_bytes || slots->count || w->capturing.len)
        w->is_due = true;
    return rc;
}

/* Without the alignment, the slots of idle databases would never move, and would hold the floor. */
static int tend_ledgers(struct task *task, struct slot_watch *w, const struct slot_list *slots,
                        struct err *err)
{
    bool had_open = false;
    begin_step(task);
    int rc = kv_journal_retire_ledgers(task, w->node->kv, &had_open, err);
    if (had_open)
        w->is_due = true;

    begin_step(task);
    return rc || !slots->count ? rc : lsn_align_all(task, w->node, 0, err);
}

static void run_check(struct task *task, void *arg)
{
    struct slot_watch *w = arg;
    uint64_t now_us = hlc_micros(hlc_now(store_hlc(w->node->store)));
    hlc_time floor = hlc_make(now_us > FLOOR_AGE_US ? now_us - FLOOR_AGE_US : 0, 0);
    struct slot_list slots;
    struct err err;
    begin_step(task);
    bool has_failed = slot_list_live(task, w->node, &slots, &err) != 0;
    w->has_journal |= slots.was_used || w->capturing.len;
    if (!has_failed && w->has_journal) {
        has_failed = check_slots(task, w, &slots, &err) != 0;
        begin_step(task);
        has_failed |= report_slots(task, w, &slots, &err) != 0;
        has_failed |= store_leads_roster(w->node->store) && adjust_capture(task, w, &slots, &err);
        begin_step(task);
        has_failed |= trim(task, w, &slots, floor, &err) != 0;
    }
    if (w->tends_ledgers)
        has_failed |= tend_ledgers(task, w, &slots, &err) != 0;
    if (has_failed && w->has_journal && !w->has_failed && !w->node->stopping)
        log_event(w->node->log, LOG_WARN, "replication_slots_unchecked", LOG_ERR(&err));
    if (has_failed)
        w->is_due = true;
    free(slots.items);
    w->has_failed = has_failed;
    w->is_running = false;
}

static void list_capturing(struct task *task, struct slot_watch *w)
{
    struct catalog *catalog = node_catalog_get(w->node->catalog, &w->catalog_number);
    struct catalog_view view = {.catalog = catalog};
    const struct cat_object *db;
    buf_reset(&w->capturing);
    for (uint64_t at = 0; (db = catalog_view_next(&view, CLASS_DATABASE, &at)); task_tick(task, 1))
        if (database_attributes_get(db).capture != CAPTURE_NONE)
            buf_put_le32(&w->capturing, db->oid);
    catalog_unref(catalog);
}

void slot_watch_tick(struct task *task, struct sql_node *node)
{
    struct slot_watch *w = node->slot_watch;
    if (w->is_running || sql_node_is_in_recovery(node))
        return;
    if (w->fiber)
        task_join(task, w->fiber);
    w->fiber = NULL;
    if (w->catalog_number != node_catalog_number(node->catalog))
        list_capturing(task, w);

    /* A new leader, or the first one at this cluster version, looks for ledgers to retire. */
    bool tended_ledgers = w->tends_ledgers;
    w->tends_ledgers =
        store_level(node->store) >= JOURNAL_DATABASE_LEVEL && store_leads_roster(node->store);
    if (w->tends_ledgers && !tended_ledgers)
        w->is_due = true;

    w->is_running = atomic_exchange(&w->is_due, false) || w->capturing.len;
    if (w->is_running)
        w->fiber = task_spawn_joinable(task->core, TASK_TXN, "slot_watch", run_check, w);
}

void slot_watch_open(struct sql_node *node, bool has_lost_log)
{
    node->slot_watch = mem_zalloc(1, sizeof *node->slot_watch);
    node->slot_watch->node = node;
    node->slot_watch->has_lost_log = has_lost_log;
    slot_space_serve(node);
    slot_watch_wake(node);
}

void slot_watch_wake(struct sql_node *node)
{
    node->slot_watch->is_due = true;
}

void slot_watch_cancel(struct sql_node *node)
{
    if (node->slot_watch && node->slot_watch->is_running)
        task_cancel(node->slot_watch->fiber, ERR_ADMIN_SHUTDOWN, "the server is shutting down");
}

void slot_watch_close(struct task *task, struct sql_node *node)
{
    struct slot_watch *w = node->slot_watch;
    if (!w)
        return;
    if (w->fiber)
        task_join(task, w->fiber);
    buf_done(&w->capturing);
    free(w);
    node->slot_watch = NULL;
}

void slot_watch_put_metrics(const struct sql_node *node, struct buf *out)
{
    const struct slot_watch *w = node->slot_watch;
    if (!w)
        return;
    metric_print(out, "replication_slots", "Logical replication slots in the cluster", METRIC_GAUGE,
                 (double)w->slot_count);
    metric_print(out, "replication_slots_lost", "Logical replication slots that are invalidated",
                 METRIC_GAUGE, (double)w->lost_count);
    metric_print(out, "replication_slot_lag_bytes",
                 "Changes that the slowest valid replication slot has not confirmed", METRIC_GAUGE,
                 (double)w->lag_bytes);
}
