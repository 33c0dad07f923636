/* stream_handover.c: lists the streams of a demoted primary, and starts them on its successor.
 *
 *     streams := 0 u8 version 1, 1 cluster ID (32 characters), 33 u64 generation, 41 u64 final_ts,
 *                49 u64 lowest restart LSN, 57 u64 end LSN, 65 entry x n
 *     entry   := u32 OID of a subscription and its control row (sized), or 0 and a slot (sized)
 *
 * The only row of JOB_SECTION_HANDOVER has the staged streams:
 *
 *     0 u64 expiry in microseconds, 8 key of the slots' start, 32 u64 LSN, 40 u64 count, 48 streams
 */
#include "server/replication/stream_handover.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "planner/catalog/cluster_role.h"
#include "server/catalog/node_catalog.h"
#include "server/replication/slot_capture.h"
#include "server/replication/slot_watch.h"
#include "server/subscription/subscription_store.h"
#include "storage/tablet/group_recovery.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_dir.h"

enum { FORMAT_VERSION = 1, CLUSTER_ID_CHARS = 32, POLL_MS = 100 };
/* A command that was suspended for longer may have missed a forced cancellation. */
enum { EXPIRY_US = 120 * 1000000 };
/* A gap occupies fewer than this many LSNs beyond those that were asked for. */
enum { GAP_EXCESS = 32 };

static const struct job_key staged_key = {JOB_SECTION_HANDOVER, 0, 0};

struct streams {
    char cluster[CLUSTER_ID_CHARS + 1];
    uint64_t generation;
    hlc_time final_ts;
    uint64_t restart_lsn, end_lsn; /* Those of the journal. They are 0 if there is no slot. */
    struct buf_reader entries;
};

/* ---- the format ---- */

static void encode(const struct streams *streams, struct buf *out)
{
    buf_put_u8(out, FORMAT_VERSION);
    buf_put(out, streams->cluster, CLUSTER_ID_CHARS);
    buf_put_le64(out, streams->generation);
    buf_put_le64(out, streams->final_ts);
    buf_put_le64(out, streams->restart_lsn);
    buf_put_le64(out, streams->end_lsn);
    buf_put(out, streams->entries.at, buf_reader_left(&streams->entries));
}

static bool take_entry(struct buf_reader *in, uint32_t *oid, struct buf_reader *value)
{
    if (!buf_reader_left(in))
        return false;

    size_t len = 0;
    *oid = buf_take_le32(in);
    const uint8_t *bytes = buf_take_sized(in, &len);
    if (in->bad)
        return false;
    *value = buf_reader_of(bytes, len);
    return true;
}

static int decode(struct buf_reader in, struct streams *out, struct err *err)
{
    uint8_t version = buf_take_u8(&in);
    const uint8_t *cluster = buf_take(&in, CLUSTER_ID_CHARS);
    *out = (struct streams){.generation = buf_take_le64(&in)};
    out->final_ts = buf_take_le64(&in);
    out->restart_lsn = buf_take_le64(&in);
    out->end_lsn = buf_take_le64(&in);
    out->entries = in;

    struct buf_reader value;
    for (uint32_t oid; take_entry(&in, &oid, &value);)
        if (!oid && slot_store_decode(value, &(struct slot){0}, err))
            return err->code;
    if (in.bad || !cluster || version != FORMAT_VERSION)
        return err_set(err, ERR_DATA_CORRUPTED, "list of slots and subscriptions is malformed");
    memcpy(out->cluster, cluster, CLUSTER_ID_CHARS);
    return 0;
}

/* ---- the demoted primary ---- */

/* Sets *is_drained to whether the consumer has confirmed all change sets of its database. */
static int check_drained(struct task *task, struct sql_node *node, const struct slot *slot,
                         uint64_t end_lsn, bool *is_drained, struct err *err)
{
    struct kv_journal_position at = slot->progress.restart;
    struct kv_journal_reader *reader = kv_journal_open(task, node->kv, (uint32_t)slot->db_oid, &at);
    int rc = 0;
    for (*is_drained = true; !rc && *is_drained && at.lsn < end_lsn;) {
        bool found = false;
        rc = task_check(task, err);
        rc = rc ? rc : kv_journal_next(task, reader, TASK_FOREVER, &found, err);
        at = kv_journal_reached(reader);
        *is_drained = !found || slot_lsn(&at) - KV_JOURNAL_MARGIN < slot->progress.confirmed_lsn;
    }
    kv_journal_close(reader);
    return rc;
}

/* Appends the drained slots. Sets *is_draining if another one has a consumer. */
static int list_slots(struct task *task, struct sql_node *node, struct streams *streams,
                      struct buf *entries, bool *is_draining, struct err *err)
{
    struct slot_list slots;
    struct kv_journal_position end = {0};
    int rc = slot_list_live(task, node, &slots, err);
    if (!rc && slots.count)
        rc = slot_current_position(task, node, &end, err);

    streams->restart_lsn = streams->end_lsn = 0;
    for (size_t i = 0; !rc && i < slots.count; i++) {
        const struct slot *slot = &slots.items[i];
        bool is_lasting = (slot->flags & (SLOT_READY | SLOT_TEMPORARY)) == SLOT_READY;
        if (!is_lasting || slot_watch_is_lost(node, slot))
            continue;

        bool is_drained;
        rc = check_drained(task, node, slot, end.lsn, &is_drained, err);
        *is_draining |= !is_drained && slot->owner_pid;
        if (!is_drained)
            continue;

        if (!streams->end_lsn || slot->progress.restart.lsn < streams->restart_lsn)
            streams->restart_lsn = slot->progress.restart.lsn;
        streams->end_lsn = end.lsn;
        buf_put_le32(entries, 0);
        size_t begun = buf_begin_sized(entries);
        slot_store_encode(slot, entries);
        buf_end_sized(entries, begun);
    }
    free(slots.items);
    return rc;
}

static int await_slots(struct task *task, struct sql_node *node, struct streams *streams,
                       struct buf *entries, struct err *err)
{
    mono_ns until = env_mono_ns(task->env) + (OPTIMIZATION(switchover_drain_ms) * SLOT_MS);
    do {
        bool is_draining = false;
        buf_reset(entries);
        int rc = list_slots(task, node, streams, entries, &is_draining, err);
        if (rc || !is_draining || env_mono_ns(task->env) >= until)
            return rc;
    } while (!task_sleep(task, POLL_MS * SLOT_MS, err));
    return err->code;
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

static int put_response(const struct streams *streams, struct buf *out, struct err *err)
{
    struct buf_reader in = streams->entries, value;
    size_t begun = buf_begin_sized(out);
    if (buf_reader_left(&in))
        encode(streams, out);
    buf_end_sized(out, begun);

    for (uint32_t oid; take_entry(&in, &oid, &value);) {
        struct slot slot;
        if (oid)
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
    struct streams streams = {.generation = role.generation, .final_ts = role.final_ts};
    store_cluster_text(store_cluster_id(node->store), streams.cluster);

    struct buf entries = {0};
    int rc = role.kind == CLUSTER_DEMOTED && role.final_ts && role.is_replaced
                 ? await_slots(task, node, &streams, &entries, err)
                 : err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                           "the cluster has not handed over to a standby");
    rc = rc ? rc : list_subscriptions(task, node, catalog, &entries, err);
    catalog_unref(catalog);

    streams.entries = buf_reader_of(buf_text(&entries), entries.len);
    rc = rc ? rc : put_response(&streams, out, err);
    buf_done(&entries);
    return rc;
}

/* ---- the standby ---- */

/* Returns whether this cluster is a standby with exactly the data at which the streams ended. */
static bool can_continue(struct sql_node *node, const struct streams *streams)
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
    if (slot_store_begin_creation(t, err) || slot_current_position(t->task, t->node, &end, err))
        return err->code;
    return target > end.lsn ? kv_journal_skip(t->task, t->kv, target - end.lsn, err) : 0;
}

/* The slots start between two gaps. Their restart LSN thus does not pass their consumers, which
 * would take that for a loss, and every new change is above all LSNs of the old primary. */
static int choose_start(struct task *task, struct sql_node *node, const struct streams *streams,
                        struct kv_journal_position *start, struct err *err)
{
    uint64_t first = streams->restart_lsn > GAP_EXCESS ? streams->restart_lsn - GAP_EXCESS : 0;
    uint64_t last = streams->end_lsn;
    int rc = job_store_run(task, node, raise_lsn, &first, err);
    rc = rc ? rc : slot_current_position(task, node, start, err);
    return rc ? rc : job_store_run(task, node, raise_lsn, &last, err);
}

static int put_staged(struct job_txn *t, void *value, struct err *err)
{
    return job_store_put(t, staged_key, value, err);
}

int stream_handover_stage(struct task *task, struct sql_node *node, struct buf_reader streams,
                          struct err *err)
{
    struct streams decoded;
    if (decode(streams, &decoded, err))
        return err->code;
    if (!can_continue(node, &decoded))
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "this cluster is not a standby with all writes of the old primary");

    struct kv_journal_position start = {0};
    if (decoded.end_lsn && choose_start(task, node, &decoded, &start, err))
        return err->code;

    struct buf value = {0};
    buf_put_le64(&value, env_wall_us(task->env) + EXPIRY_US);
    buf_put(&value, start.key, sizeof start.key);
    buf_put_le64(&value, start.lsn);
    buf_put_le64(&value, start.count);
    encode(&decoded, &value);
    int rc = job_store_run(task, node, put_staged, &value, err);
    buf_done(&value);
    return rc;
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
    slot->progress.restart = a->start;
    if (slot->progress.confirmed_lsn < slot_lsn(&a->start))
        slot->progress.confirmed_lsn = slot_lsn(&a->start);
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

static int adopt_staged(struct adoption *a, struct ddl *d, struct buf_reader in, struct err *err)
{
    uint64_t expiry_us = buf_take_le64(&in);
    const uint8_t *key = buf_take(&in, sizeof a->start.key);
    a->start.lsn = buf_take_le64(&in);
    a->start.count = buf_take_le64(&in);
    if (key)
        memcpy(a->start.key, key, sizeof a->start.key);

    struct streams streams;
    if (decode(in, &streams, err) || job_store_put(&a->txn, staged_key, NULL, err))
        return err->code;
    if (env_wall_us(a->txn.node->env) > expiry_us || !can_continue(a->txn.node, &streams))
        return 0;

    struct buf_reader value;
    for (uint32_t oid; take_entry(&streams.entries, &oid, &value);)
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
    int rc = job_store_get(&a.txn, staged_key, &value, err);
    if (!rc && value.len)
        rc = adopt_staged(&a, d, buf_reader_of(value.data, value.len), err);
    free(a.slots.items);
    buf_done(&value);
    return rc;
}
