/* slot_store.c: reads and writes the rows of slots. A slot's key is (JOB_SECTION_REPLICATION, 1,
 * hash of its name), and its value is:
 *
 *     0 u8 version 1, 1 name, 65 plugin (both padded with zeros), 129 key of the restart position,
 *     153 a varint for each entry of `numbers`, and one for refused_lsn unless that is 0
 *
 * A slot with a backlog always has refused_lsn. The backlog's ID, and the
 * LSN, count and key of its end follow. The numbers are varints.
 *
 * The row (JOB_SECTION_REPLICATION, 0, 0) has only the version. Each creation writes it first.
 */
#include "server/replication/slot_store.h"

#include <stdlib.h>

#include "base/hash.h"
#include "base/mem.h"
#include "server/job/job_store.h"
#include "server/replication/slot_owner.h"

enum { FORMAT_VERSION = 1 };

#define AT(member) offsetof(struct slot, member)
static const size_t numbers[] = {AT(id),
                                 AT(db_oid),
                                 AT(flags),
                                 AT(cluster),
                                 AT(recovery_count),
                                 AT(owner_pid),
                                 AT(owner_us),
                                 AT(created_us),
                                 AT(released_us),
                                 AT(reset_us),
                                 AT(reset_txn_count),
                                 AT(reset_bytes),
                                 AT(progress.restart.lsn),
                                 AT(progress.restart.count),
                                 AT(progress.confirmed_lsn),
                                 AT(progress.txn_count),
                                 AT(progress.bytes),
                                 AT(progress.sender.state),
                                 AT(progress.sender.sent_lsn),
                                 AT(progress.sender.reply_us),
                                 AT(progress.sender.lsns[0]),
                                 AT(progress.sender.lsns[1]),
                                 AT(progress.sender.lsns[2]),
                                 AT(progress.sender.lags_us[0]),
                                 AT(progress.sender.lags_us[1]),
                                 AT(progress.sender.lags_us[2])};

void slot_store_encode(const struct slot *slot, struct buf *out)
{
    buf_put_u8(out, FORMAT_VERSION);
    buf_put(out, slot->name, SLOT_NAME_BYTES);
    buf_put(out, slot->plugin, SLOT_NAME_BYTES);
    buf_put(out, slot->progress.restart.key, KV_JOURNAL_KEY_BYTES);
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        buf_put_varint(out, *(const uint64_t *)((const char *)slot + numbers[i]));
    if (slot->progress.refused_lsn || slot->backlog_id)
        buf_put_varint(out, slot->progress.refused_lsn);
    if (!slot->backlog_id)
        return;

    buf_put_varint(out, slot->backlog_id);
    buf_put_varint(out, slot->backlog_end.lsn);
    buf_put_varint(out, slot->backlog_end.count);
    buf_put(out, slot->backlog_end.key, KV_JOURNAL_KEY_BYTES);
}

static void take_backlog(struct buf_reader *in, struct slot *slot)
{
    slot->backlog_id = buf_take_varint(in);
    slot->backlog_end.lsn = buf_take_varint(in);
    slot->backlog_end.count = buf_take_varint(in);
    const uint8_t *key = buf_take(in, KV_JOURNAL_KEY_BYTES);
    if (key)
        memcpy(slot->backlog_end.key, key, KV_JOURNAL_KEY_BYTES);
    in->bad |= !slot->backlog_id;
}

int slot_store_decode(struct buf_reader in, struct slot *slot, struct err *err)
{
    uint8_t version = buf_take_u8(&in);
    const uint8_t *name = buf_take(&in, SLOT_NAME_BYTES), *plugin = buf_take(&in, SLOT_NAME_BYTES);
    const uint8_t *key = buf_take(&in, KV_JOURNAL_KEY_BYTES);
    *slot = (struct slot){0};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        *(uint64_t *)((char *)slot + numbers[i]) = buf_take_varint(&in);
    slot->progress.refused_lsn = buf_reader_left(&in) ? buf_take_varint(&in) : 0;
    if (buf_reader_left(&in))
        take_backlog(&in, slot);
    if (in.bad || !name || !plugin || !key || version != FORMAT_VERSION)
        return err_set(err, ERR_DATA_CORRUPTED, "record of a replication slot is malformed");
    memcpy(slot->name, name, SLOT_NAME_BYTES - 1);
    memcpy(slot->plugin, plugin, SLOT_NAME_BYTES - 1);
    memcpy(slot->progress.restart.key, key, KV_JOURNAL_KEY_BYTES);
    return 0;
}

static struct job_key key_of(const char *name)
{
    return (struct job_key){JOB_SECTION_REPLICATION, 1, hash_bytes(name, strlen(name), 0)};
}

static int get_slot(struct job_txn *t, const char *name, bool locks, struct slot *out,
                    struct err *err)
{
    struct buf value = {0};
    *out = (struct slot){0};
    int rc = (locks ? job_store_lock : job_store_get)(t, key_of(name), &value, err);
    if (!rc && value.len)
        rc = slot_store_decode(buf_reader_of(value.data, value.len), out, err);
    if (strcmp(out->name, name) != 0)
        *out = (struct slot){0};
    buf_done(&value);
    return rc;
}

int slot_store_put(struct job_txn *t, const struct slot *slot, struct err *err)
{
    struct buf value = {0};
    slot_store_encode(slot, &value);
    int rc = job_store_put(t, key_of(slot->name), slot->id ? &value : NULL, err);
    buf_done(&value);
    return rc;
}

static int add_to_list(void *arg, struct job_key key, struct buf_reader value, struct err *err)
{
    struct slot_list *list = arg;
    list->was_used = true;
    if (!key.id)
        return 0;
    list->items = mem_resize(list->items, (list->count + 1) * sizeof *list->items);
    return slot_store_decode(value, &list->items[list->count++], err);
}

static int read_list(struct job_txn *t, void *arg, struct err *err)
{
    struct slot_list *list = arg;
    list->count = 0;
    return job_store_scan(t, (struct job_key){JOB_SECTION_REPLICATION},
                          (struct job_key){JOB_SECTION_REPLICATION, 2}, add_to_list, list, err);
}

static int compare_ages(const void *a, const void *b)
{
    const struct slot *x = a, *y = b;
    return (x->created_us > y->created_us) - (x->created_us < y->created_us);
}

int slot_store_list(struct task *task, struct sql_node *node, struct slot_list *out,
                    struct err *err)
{
    *out = (struct slot_list){0};
    int rc = job_store_run(task, node, read_list, out, err);
    if (out->count)
        qsort(out->items, out->count, sizeof *out->items, compare_ages);
    return rc;
}

struct request {
    const char *name;
    struct slot *slot;
    slot_update_fn *update;
    const void *arg;
    slot_place_fn *place;
};

static int check_room(const struct job_txn *t, const struct slot_list *list,
                      const struct slot *slot, struct err *err)
{
    int64_t others = 0;
    for (size_t i = 0; i < list->count; i++) {
        if (list->items[i].id == slot->id)
            continue;
        others++;
        if (key_of(list->items[i].name).slot == key_of(slot->name).slot)
            return err_set(err, ERR_DUPLICATE_OBJECT, "replication slot \"%s\" already exists",
                           list->items[i].name);
    }
    if (others < t->node->defaults->s.max_replication_slots)
        return 0;
    err_set(err, ERR_CONFIGURATION_LIMIT_EXCEEDED, "all replication slots are in use");
    return err_hint(err, "Free one or increase max_replication_slots.");
}

/* The lock keeps the source in its place until the copy holds the floor too. */
static int copy_position(struct job_txn *t, const char *name, struct slot *slot, struct err *err)
{
    struct slot source;
    if (get_slot(t, name, true, &source, err))
        return err->code;
    if ((source.flags & (SLOT_READY | SLOT_LOST)) != SLOT_READY || source.db_oid != slot->db_oid)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "could not copy replication slot \"%s\"", name);
    slot->progress = (struct slot_progress){source.progress.restart, source.progress.confirmed_lsn};
    slot->flags |= source.flags & SLOT_FORMAT_2;
    slot->backlog_id = source.backlog_id;
    slot->backlog_end = source.backlog_end;
    slot->cluster = source.cluster;
    slot->recovery_count = source.recovery_count;
    return 0;
}

int slot_store_begin_creation(struct job_txn *t, struct err *err)
{
    uint8_t version = FORMAT_VERSION;
    return job_store_put(t, (struct job_key){JOB_SECTION_REPLICATION}, &(struct buf){&version, 1},
                         err);
}

static int insert_slot(struct job_txn *t, void *arg, struct err *err)
{
    const struct request *r = arg;
    struct slot_list list = {0};
    int rc = slot_store_begin_creation(t, err);
    rc = rc ? rc : read_list(t, &list, err);
    rc = rc ? rc : check_room(t, &list, r->slot, err);
    if (!rc)
        rc = r->name ? copy_position(t, r->name, r->slot, err) : r->place(t, &list, r->slot, err);
    free(list.items);
    return rc ? rc : slot_store_put(t, r->slot, err);
}

int slot_store_insert(struct task *task, struct sql_node *node, struct slot *slot,
                      const char *source, slot_place_fn *place, struct err *err)
{
    struct request request = {.name = source, .slot = slot, .place = place};
    int rc = job_store_prepare(task, node, err);
    return rc ? rc : job_store_run(task, node, insert_slot, &request, err);
}

struct sweep {
    struct job_txn *txn;
    const char *leaver; /* The name of a slot that no longer counts, or "". */
    struct slot_list slots;
};

static int sweep_row(void *arg, struct job_key key, struct buf_reader value, struct err *err)
{
    const struct sweep *sweep = arg;
    for (size_t i = 0; i < sweep->slots.count; i++) {
        const struct slot *slot = &sweep->slots.items[i];
        bool is_current = slot->cluster >= slot_history_id(sweep->txn->node);
        if (slot->backlog_id == key.id && is_current && slot_needs_backlog(slot) &&
            strcmp(slot->name, sweep->leaver) != 0)
            return 0;
    }
    return job_store_put(sweep->txn, key, NULL, err);
}

/* The copies of a slot share its backlog. If two of them leave it at the same moment, it can stay
 * until the next switchover to this cluster. */
static int sweep_backlogs(struct job_txn *t, uint64_t first_id, uint64_t end_id, const char *leaver,
                          struct err *err)
{
    struct sweep sweep = {t, leaver};
    int rc = read_list(t, &sweep.slots, err);
    if (!rc)
        rc = job_store_scan(t, (struct job_key){JOB_SECTION_HANDOVER, first_id},
                            (struct job_key){JOB_SECTION_HANDOVER, end_id}, sweep_row, &sweep, err);
    free(sweep.slots.items);
    return rc;
}

int slot_store_sweep_backlogs(struct job_txn *t, struct err *err)
{
    return sweep_backlogs(t, 1, INT64_MAX, "", err);
}

static int update_slot(struct job_txn *t, void *arg, struct err *err)
{
    const struct request *r = arg;
    int rc = get_slot(t, r->name, r->update != NULL, r->slot, err);
    if (rc || !r->slot->id || !r->update)
        return rc;
    t->changes_job = true;
    bool was_in_backlog = slot_needs_backlog(r->slot);
    rc = r->update(r->slot, r->arg, err);
    rc = rc ? rc : slot_store_put(t, r->slot, err);
    if (rc || !was_in_backlog || slot_needs_backlog(r->slot))
        return rc;
    return sweep_backlogs(t, r->slot->backlog_id, r->slot->backlog_id + 1, r->slot->name, err);
}

int slot_store_update(struct task *task, struct sql_node *node, const char *name,
                      slot_update_fn *update, const void *arg, struct slot *out, struct err *err)
{
    *out = (struct slot){0};
    return job_store_run(task, node, update_slot, &(struct request){name, out, update, arg}, err);
}

int slot_store_lock_list(struct job_txn *t, struct slot_list *out, struct err *err)
{
    *out = (struct slot_list){0};
    int rc = slot_store_begin_creation(t, err);
    return rc ? rc : read_list(t, out, err);
}
