/* stream_handover.c: lists the streams of a demoted primary, and starts them on its successor.
 *
 * The first row of JOB_SECTION_HANDOVER has the staged streams, without the rows of backlogs:
 *
 *     0 u64 expiry in microseconds, 8 key of the slots' start, 32 u64 LSN, 40 u64 count, 48 streams
 */
#include "server/replication/stream_handover.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "planner/catalog/cluster_role.h"
#include "server/catalog/node_catalog.h"
#include "server/replication/lsn_align.h"
#include "server/replication/slot_backlog.h"
#include "server/replication/slot_capture.h"
#include "server/replication/slot_watch.h"
#include "server/replication/stream_list.h"
#include "server/subscription/subscription_store.h"
#include "storage/tablet/group_recovery.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_dir.h"

enum { POLL_MS = 100 };
/* No cluster accepts writes while the backlogs are read. */
enum { EXPORT_MS_MAX = 30000 };
/* A command that was suspended for longer may have missed a forced cancellation. */
enum { EXPIRY_US = 120 * 1000000 };
/* A gap occupies fewer than this many LSNs beyond those that were asked for. */
enum { GAP_EXCESS = 32 };

static const struct job_key staged_key = {JOB_SECTION_HANDOVER, 0, 0};

/* ---- the demoted primary ---- */

static bool is_lasting(const struct sql_node *node, const struct slot *slot)
{
    return (slot->flags & (SLOT_READY | SLOT_TEMPORARY)) == SLOT_READY &&
           !slot_watch_is_lost(node, slot);
}

/* Replaces the entries with the slots whose backlogs fit into `to`. Sets *is_draining if another
 * slot has a consumer. */
static int list_slots(struct task *task, struct sql_node *node, struct stream_list *streams,
                      struct slot_backlog_export to, bool *is_draining, struct err *err)
{
    struct slot_list slots;
    int rc = slot_list_live(task, node, &slots, err);
    buf_reset(to.entries);
    streams->restart_lsn = streams->end_lsn = 0;
    *is_draining = false;
    for (size_t i = 0; !rc && i < slots.count; i++) {
        struct slot *slot = &slots.items[i];
        /* Without room for backlogs, the caller only waits for the consumers. */
        if (!is_lasting(node, slot) || (!to.bytes_max && !slot->owner_pid))
            continue;

        struct kv_journal_position end = {0};
        bool is_complete = false;
        rc = slot_current_position(task, node, slot->db_oid, &end, err);
        to.end_lsn = end.lsn;
        rc = rc ? rc : slot_backlog_export(task, node, slot, &to, &is_complete, err);
        *is_draining |= !is_complete && slot->owner_pid;
        if (!is_complete)
            continue;

        if (!streams->end_lsn)
            streams->restart_lsn = end.lsn;
        if (!slot->backlog_id && slot->progress.restart.lsn < streams->restart_lsn)
            streams->restart_lsn = slot->progress.restart.lsn;
        if (end.lsn > streams->end_lsn)
            streams->end_lsn = end.lsn;
        stream_list_put_slot(to.entries, slot);
    }
    free(slots.items);
    return rc;
}

/* A consumer that confirms in time needs no backlog, and gets no change twice. */
static int await_slots(struct task *task, struct sql_node *node, bool may_wait,
                       struct stream_list *streams, struct buf *entries, struct err *err)
{
    mono_ns until = env_mono_ns(task->env) + (OPTIMIZATION(switchover_drain_ms) * SLOT_MS);
    struct slot_backlog_export to = {.entries = entries};
    bool is_draining = may_wait;
    while (is_draining && env_mono_ns(task->env) < until)
        if (list_slots(task, node, streams, to, &is_draining, err) ||
            (is_draining && task_sleep(task, POLL_MS * SLOT_MS, err)))
            return err->code;

    to.bytes_max = (size_t)OPTIMIZATION(switchover_backlog_bytes);
    to.until = env_mono_ns(task->env) + (EXPORT_MS_MAX * SLOT_MS);
    return list_slots(task, node, streams, to, &is_draining, err);
}

static int list_subscriptions(struct task *task, struct sql_node *node, struct catalog *catalog,
                              struct buf *entries, struct err *err)
{
    const struct cat_object *obj;
    int rc = 0;
    for (uint64_t at = 0; !rc && (obj = catalog_next_of(catalog, CLASS_SUBSCRIPTION, &at));) {
        struct job_key key = {JOB_SECTION_SUBSCRIPTION, obj->oid, SUBSCRIPTION_CONTROL};
        struct buf control = {0};
        rc = job_store_read(task, node, key, &control, err);
        if (control.len) {
            buf_put_le32(entries, obj->oid);
            buf_put_sized(entries, control.data, control.len);
        }
        buf_done(&control);
    }
    return rc;
}

/* Streams that go on must not be staged, so only the names are sent before the handover. */
static int put_response(const struct stream_list *streams, bool has_handed_over, struct buf *out,
                        struct err *err)
{
    struct buf_reader in = streams->entries, value;
    size_t begun = buf_begin_sized(out);
    if (has_handed_over)
        stream_list_encode(streams, out);
    buf_end_sized(out, begun);

    for (uint32_t tag; stream_list_take_entry(&in, &tag, &value);) {
        struct slot slot;
        if (tag != STREAM_SLOT)
            continue;
        if (slot_store_decode(value, &slot, err))
            return err->code;
        buf_put_sized(out, slot.name, strlen(slot.name));
    }
    return 0;
}

int stream_handover_list(struct task *task, struct sql_node *node, struct buf *out, struct err *err)
{
    struct catalog *catalog = node_catalog_get(node->catalog, NULL);
    struct cluster_role role;
    cluster_role_read(catalog, &role);
    struct stream_list streams = {.generation = role.generation, .final_ts = role.final_ts};
    store_cluster_text(store_cluster_id(node->store), streams.cluster);

    struct buf entries = {0};
    bool has_handed_over = role.kind == CLUSTER_DEMOTED && role.final_ts && role.is_replaced;
    int rc = await_slots(task, node, has_handed_over, &streams, &entries, err);
    rc = rc ? rc : list_subscriptions(task, node, catalog, &entries, err);
    catalog_unref(catalog);

    streams.entries = buf_reader_of(buf_text(&entries), entries.len);
    rc = rc ? rc : put_response(&streams, has_handed_over, out, err);
    buf_done(&entries);
    return rc;
}

/* ---- the standby ---- */

/* Returns whether this cluster is a standby with exactly the data at which the streams ended. */
static bool can_continue(struct sql_node *node, const struct stream_list *streams)
{
    struct catalog *catalog = node_catalog_get(node->catalog, NULL);
    struct cluster_role role;
    cluster_role_read(catalog, &role);
    bool has_data = role.kind == CLUSTER_STANDBY && strcmp(role.origin, streams->cluster) == 0 &&
                    role.generation == streams->generation && role.applied_ts >= streams->final_ts;
    catalog_unref(catalog);
    return has_data;
}

static int raise_lsn(struct job_txn *t, void *lsn, struct err *err)
{
    uint64_t target = *(const uint64_t *)lsn;
    struct kv_journal_position end;
    if (slot_store_begin_creation(t, err) || slot_current_position(t->task, t->node, 0, &end, err))
        return err->code;
    return target > end.lsn ? kv_journal_skip(t->task, t->kv, target - end.lsn, err) : 0;
}

struct staging {
    struct stream_list streams;
    struct kv_journal_position start, backlog_end;
};

/* The slots without a backlog start between two gaps. Their restart LSN thus does not pass their
 * consumers, which would take that for a loss. The backlogs end after the second gap, which puts
 * them and every new change above all LSNs of the old primary. */
static int choose_start(struct task *task, struct sql_node *node, struct staging *s,
                        struct err *err)
{
    uint64_t first = s->streams.restart_lsn > GAP_EXCESS ? s->streams.restart_lsn - GAP_EXCESS : 0;
    uint64_t last = s->streams.end_lsn + 1;

    /* The positions must hold for all databases, also if this cluster was a primary before. */
    int rc = lsn_align_all(task, node, LSN_ALIGN_NEEDS_ALL, err);
    rc = rc ? rc : job_store_run(task, node, raise_lsn, &first, err);
    rc = rc ? rc : slot_current_position(task, node, 0, &s->start, err);
    rc = rc ? rc : job_store_run(task, node, raise_lsn, &last, err);
    return rc ? rc : slot_current_position(task, node, 0, &s->backlog_end, err);
}

/* Stores the rows of the backlogs, and appends the other entries. */
static int stage_entries(struct job_txn *t, const struct staging *s, struct buf *out,
                         struct err *err)
{
    struct buf_reader in = s->streams.entries, value;
    int rc = 0;
    for (uint32_t tag; !rc && stream_list_take_entry(&in, &tag, &value);) {
        if (tag == STREAM_BACKLOG_ROW) {
            rc = slot_backlog_put_row(t, value, err);
        } else if (tag == STREAM_SLOT) {
            struct slot slot;
            rc = slot_store_decode(value, &slot, err);
            slot.backlog_end = s->backlog_end;
            stream_list_put_slot(out, &slot);
        } else {
            buf_put_le32(out, tag);
            buf_put_sized(out, value.at, buf_reader_left(&value));
        }
    }
    return rc;
}

static int put_staged(struct job_txn *t, void *staging, struct err *err)
{
    const struct staging *s = staging;
    struct stream_list head = s->streams;
    struct buf value = {0};
    head.entries = buf_reader_of("", 0);
    buf_put_le64(&value, env_wall_us(t->task->env) + EXPIRY_US);
    buf_put(&value, s->start.key, sizeof s->start.key);
    buf_put_le64(&value, s->start.lsn);
    buf_put_le64(&value, s->start.count);
    stream_list_encode(&head, &value);

    /* The first write locks the row, so no promotion adopts a backlog that is being deleted. */
    int rc = job_store_put(t, staged_key, &value, err);
    rc = rc ? rc : slot_store_sweep_backlogs(t, err);
    rc = rc ? rc : stage_entries(t, s, &value, err);
    rc = rc ? rc : job_store_put(t, staged_key, &value, err);
    buf_done(&value);
    return rc;
}

int stream_handover_stage(struct task *task, struct sql_node *node, struct buf_reader streams,
                          struct err *err)
{
    struct stream_list decoded;
    if (stream_list_decode(streams, &decoded, err))
        return err->code;
    if (!can_continue(node, &decoded))
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "this cluster is not a standby with all writes of the old primary");

    struct staging staging = {decoded};
    if (decoded.end_lsn && choose_start(task, node, &staging, err))
        return err->code;
    return job_store_run(task, node, put_staged, &staging, err);
}

/* ---- the promotion ---- */

struct adoption {
    struct job_txn txn;
    uint64_t generation;
    struct kv_journal_position start;
    struct slot_list slots;
};

static int adopt_slot(struct adoption *a, struct buf_reader value, struct err *err)
{
    const struct sql_node *node = a->txn.node;
    a->slots.items = mem_resize(a->slots.items, (a->slots.count + 1) * sizeof *a->slots.items);
    struct slot *slot = &a->slots.items[a->slots.count++];
    if (slot_store_decode(value, slot, err))
        return err->code;

    slot->cluster = slot_history_id_at(node, a->generation);
    slot->recovery_count = store_recovery_count(node->store);
    slot->owner_pid = slot->owner_us = 0;
    slot->created_us = slot->released_us = env_wall_us(node->env);
    slot->progress.sender = (struct sender_status){0};

    struct kv_journal_position *restart = &slot->progress.restart;
    if (!slot->backlog_id)
        *restart = a->start;
    else if (memcmp(restart->key, a->start.key, sizeof restart->key) > 0)
        memcpy(restart->key, a->start.key, sizeof restart->key); /* It must hold the floor (J7). */
    if (slot->progress.confirmed_lsn < slot_lsn(restart))
        slot->progress.confirmed_lsn = slot_lsn(restart);
    return slot_store_put(&a->txn, slot, err);
}

/* The position has come with the rows, unless the last file is of an earlier cluster version. */
static int adopt_subscription(struct job_txn *t, uint32_t oid, struct buf_reader control,
                              struct err *err)
{
    struct job_key key = {JOB_SECTION_SUBSCRIPTION, oid, SUBSCRIPTION_PROGRESS};
    struct buf value = {0};
    int rc = job_store_get(t, key, &value, err);
    if (!rc && value.len) {
        key.slot = SUBSCRIPTION_CONTROL;
        buf_reset(&value);
        buf_put(&value, control.at, buf_reader_left(&control));
        rc = job_store_put(t, key, &value, err);
    }
    buf_done(&value);
    return rc;
}

/* These slots are from this cluster's last time as a primary, and may have been dropped since. */
static int drop_former_slots(struct job_txn *t, struct err *err)
{
    struct slot_list slots;
    int rc = slot_store_lock_list(t, &slots, err);
    for (size_t i = 0; !rc && i < slots.count; i++) {
        slots.items[i].id = 0;
        rc = slot_store_put(t, &slots.items[i], err);
    }
    free(slots.items);
    return rc;
}

static int adopt_staged(struct adoption *a, struct ddl *d, struct buf_reader in, struct err *err)
{
    uint64_t expiry_us = buf_take_le64(&in);
    const uint8_t *key = buf_take(&in, sizeof a->start.key);
    a->start.lsn = buf_take_le64(&in);
    a->start.count = buf_take_le64(&in);
    if (key)
        memcpy(a->start.key, key, sizeof a->start.key);

    struct stream_list streams;
    if (stream_list_decode(in, &streams, err) || job_store_put(&a->txn, staged_key, NULL, err))
        return err->code;
    if (env_wall_us(a->txn.node->env) > expiry_us || !can_continue(a->txn.node, &streams))
        return 0;
    if (drop_former_slots(&a->txn, err))
        return err->code;

    struct buf_reader value;
    for (uint32_t oid; stream_list_take_entry(&streams.entries, &oid, &value);)
        if (oid ? adopt_subscription(&a->txn, oid, value, err) : adopt_slot(a, value, err))
            return err->code;

    /* Each node learns of the capture together with the role, so it misses no write. */
    for (size_t i = 0; i < a->slots.count; i++)
        if (slot_capture_store(d, &a->slots, (uint32_t)a->slots.items[i].db_oid, err))
            return err->code;
    return 0;
}

int stream_handover_adopt(struct session *s, struct ddl *d, uint64_t generation, struct err *err)
{
    struct adoption a = {.txn = {task_running(), s->node, session_kv(s)}, .generation = generation};
    struct buf value = {0};
    int rc = job_store_lock(&a.txn, staged_key, &value, err);
    if (!rc && value.len)
        rc = adopt_staged(&a, d, buf_reader_of(value.data, value.len), err);
    free(a.slots.items);
    buf_done(&value);
    return rc;
}
