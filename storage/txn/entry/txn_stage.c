/* txn_stage.c: encodes and applies the log entries of staged tablets. See txn_stage.h. */
#include "storage/txn/entry/txn_stage.h"

#include <stdlib.h>

#include "base/arena.h"
#include "base/varint.h"
#include "storage/sst/sst_compress.h"
#include "storage/tablet/recovery_record.h"
#include "storage/txn/entry/txn_apply.h"
#include "storage/txn/entry/txn_copy.h"
#include "storage/txn/entry/txn_range.h"
#include "storage/txn/entry/txn_table_hold.h"

#define HOLD_US (KV_STAGE_HOLD_HOURS * UINT64_C(3600000000))

/* What a group knows about a job. */
struct job_state {
    uint32_t epoch, round;
    hlc_time hold;
    storage_id held_table;
    hlc_time stamp; /* When the hold was set or the job was closed. */
    /* Whether tables may have been adopted under this epoch and round. A late copy of the entry
     * that created them must not stage them again. */
    bool is_sealed;
    bool is_closed;
    /* The first log entry of the job. A group that was recovered since may have lost rows. */
    uint64_t first_index;
};

void txn_stage_begin(struct buf *out, const struct kv_stage *stage, enum txn_stage_op op)
{
    bool frees = op == TXN_STAGE_DROP || op == TXN_STAGE_CLOSE;
    struct txn_command head = {.kind = TXN_STAGE,
                               .flags = frees ? TXN_FREES : 0,
                               .txn = {.boot_epoch = stage->epoch, .number = stage->job},
                               .epoch = stage->round,
                               .session = op,
                               .n_items = 1};
    txn_command_begin(out, &head, NULL);
}

size_t txn_stage_put_version(struct buf *out, uint32_t shard, const struct history_version *version,
                             hlc_time previous_ts)
{
    buf_reserve(out, VARINT_BYTES_MAX);
    out->len = (size_t)(varint_put(out->data + out->len, 2 * shard + (version->ts != previous_ts)) -
                        out->data);
    if (version->ts != previous_ts)
        buf_put_le64(out, version->ts);
    return varint_put_pair(out, version->key, version->key_len, version->row, version->row_len);
}

/* Afterwards command->items points to the versions. */
static bool decode_write(const uint8_t *bytes, size_t size, struct txn_command *command,
                         struct txn_item *item)
{
    /* The kind is tested first, because every log entry comes here. */
    return size > 1 && bytes[1] == TXN_STAGE && txn_command_decode(bytes, size, command) &&
           command->session == TXN_STAGE_WRITE && txn_item_take(&command->items, item);
}

struct buf_reader txn_stage_versions(const struct buf *entry)
{
    struct txn_command command;
    struct txn_item item;
    bool is_write = decode_write(entry->data, entry->len, &command, &item);
    return is_write ? command.items : buf_reader_of(NULL, 0);
}

bool txn_stage_take_version(struct buf_reader *in, uint16_t *shard, struct history_version *version)
{
    if (!buf_reader_left(in))
        return false;
    uint64_t head = varint_take(in);
    *shard = (uint16_t)(head / 2);
    version->ts = head % 2 ? buf_take_le64(in) : version->ts;
    version->key = varint_take_sized(in, &version->key_len);
    version->row = varint_take_sized(in, &version->row_len);
    return !in->bad;
}

bool txn_stage_compress(const struct buf *entry, struct buf *out)
{
    enum { BYTES_MAX = 1 << 20 }; /* The codec does not yield. */
    struct txn_command command;
    struct txn_item item;
    if (entry->len > BYTES_MAX || !decode_write(entry->data, entry->len, &command, &item))
        return false;
    struct sst_piece all = {.size_bytes = (uint32_t)buf_reader_left(&command.items)};
    item.mode = 1;
    buf_put(out, entry->data, TXN_COMMAND_HEADER);
    txn_item_put(out, &item);
    return sst_compress(&(struct sst_compressor){.codec = SST_CODEC_LZ4}, command.items.at,
                        all.size_bytes, &all, 1, out);
}

bool txn_stage_is_compressed(const uint8_t *bytes, size_t size)
{
    struct txn_command command;
    struct txn_item item;
    return decode_write(bytes, size, &command, &item) && item.mode;
}

/* ---- the state store ---- */

static struct job_state decode_job(const uint8_t *value, size_t len)
{
    struct buf_reader in = buf_reader_of(value, len);
    struct job_state job = {.epoch = buf_take_le32(&in)};
    job.round = buf_take_le32(&in);
    job.hold = buf_take_le64(&in);
    job.held_table = buf_take_le64(&in);
    job.stamp = buf_take_le64(&in);
    job.is_sealed = buf_take_u8(&in);
    job.is_closed = buf_take_u8(&in);
    job.first_index = buf_take_le64(&in);
    return job;
}

static struct job_state load_job(const struct group *group, uint64_t id)
{
    uint8_t key[TXN_KEY_MAX];
    const uint8_t *value;
    size_t len;
    if (!group_state_get(group, key, txn_key_storage(key, 'J', id), &value, &len))
        return (struct job_state){0};
    return decode_job(value, len);
}

static void store_job(struct group_apply *apply, uint64_t id, const struct job_state *job)
{
    uint8_t key[TXN_KEY_MAX];
    struct buf value = {0};
    buf_put_le32(&value, job->epoch);
    buf_put_le32(&value, job->round);
    buf_put_le64(&value, job->hold);
    buf_put_le64(&value, job->held_table);
    buf_put_le64(&value, job->stamp);
    buf_put_u8(&value, job->is_sealed);
    buf_put_u8(&value, job->is_closed);
    buf_put_le64(&value, job->first_index);
    group_state_put(apply, key, txn_key_storage(key, 'J', id), value.data, value.len);
    buf_done(&value);
}

uint64_t txn_stage_find_job(const struct group *group, storage_id table)
{
    struct txn_bulk bulk;
    return txn_state_bulk(group, table, &bulk) && !bulk.txn.gateway ? bulk.txn.number : 0;
}

static bool is_staged(const struct group *group, uint64_t job, storage_id table)
{
    return txn_stage_find_job(group, table) == job;
}

static void mark_staged(struct group_apply *apply, uint64_t job, storage_id table,
                        bool has_versions)
{
    uint8_t key[TXN_KEY_MAX];
    struct buf value = {0};
    struct txn_bulk bulk = {.txn.number = job, .filling = 1, .has_versions = has_versions};
    txn_bulk_put(&value, &bulk);
    group_state_put(apply, key, txn_key_storage(key, 'B', table), value.data, value.len);
    buf_done(&value);
}

/* ---- dropping ---- */

/* Returns whether a prepared transaction adopts or writes a table of the job. That transaction may
 * have committed already (resharding.md, T14). */
static bool has_prepared_user(struct group *group, uint64_t job)
{
    struct group_state_iter it;
    struct group_state_item state;
    group_state_seek(group, &it, "P", 1, NULL, 0);
    while (group_state_next(&it, &state)) {
        struct txn_command prepared;
        struct txn_item item;
        if (!txn_command_decode(state.value, state.value_len, &prepared))
            continue;
        for (uint32_t i = 0; i < prepared.n_items && txn_item_take(&prepared.items, &item); i++)
            if (item.storage && is_staged(group, job, item.storage))
                return true;
    }
    return false;
}

/* Returns whether the target of a move may still need the files of a table of the job. */
static bool has_outgoing_table(const struct group *group, uint64_t job)
{
    struct group_state_iter it;
    struct group_state_item item;
    for (group_state_seek(group, &it, "B", 1, NULL, 0); group_state_next(&it, &item);) {
        storage_id table = load_be64(item.key + 1);
        if (txn_range_phase_of(group, table) != TXN_MOVE_NONE && is_staged(group, job, table))
            return true;
    }
    return false;
}

static void list_shard(void *shards, uint64_t storage, uint16_t shard, struct lsm *lsm)
{
    buf_put_le16(shards, shard);
}

static void drop_if_staged(struct group_apply *apply, uint64_t job, storage_id table)
{
    uint8_t key[TXN_KEY_MAX];
    struct buf shards = {0};
    if (!is_staged(group_apply_group(apply), job, table))
        return;
    group_tablet_each(group_apply_group(apply), table, list_shard, &shards);
    for (size_t at = 0; at < shards.len; at += sizeof(uint16_t))
        group_tablet_drop(apply, table, load_le16(shards.data + at));
    group_state_del(apply, key, txn_key_storage(key, 'B', table));
    txn_range_drop(apply, table);
    buf_done(&shards);
}

static void close_job(struct group_apply *apply, uint64_t job, hlc_time stamp)
{
    struct group_state_iter it;
    struct group_state_item item;
    struct buf tables = {0};
    group_state_seek(group_apply_group(apply), &it, "B", 1, NULL, 0);
    while (group_state_next(&it, &item))
        buf_put_le64(&tables, load_be64(item.key + 1));
    for (size_t at = 0; at < tables.len; at += sizeof(storage_id))
        drop_if_staged(apply, job, load_le64(tables.data + at));
    buf_done(&tables);
    txn_table_hold_release_all(apply, job);
    store_job(apply, job, &(struct job_state){.stamp = stamp, .is_closed = true});
}

/* ---- applying ---- */

static uint64_t write_versions(struct group_apply *apply, storage_id table, struct buf_reader in,
                               struct txn_answer *answer)
{
    struct arena arena;
    arena_init(&arena, NULL);
    struct range_map map = txn_range_served_map(group_apply_group(apply), table, &arena);
    struct kv_range point = {.group = group_id(group_apply_group(apply)), .span.point = true};

    uint64_t count = 0;
    for (struct history_version v = {0}; txn_stage_take_version(&in, &point.shard, &v); count++) {
        point.span.start = v.key;
        point.span.start_len = (uint32_t)v.key_len;
        if (map.member_count && range_map_find_owner(&map, &point) != point.group) {
            answer->verdict = TXN_NEWER;
            continue;
        }

        /* During log replay, the tablet may have been dropped already. */
        if (v.row_len)
            (void)group_tablet_put(apply, table, point.shard, v.key, v.key_len, v.ts, v.row,
                                   v.row_len);
        else
            (void)group_tablet_delete(apply, table, point.shard, v.key, v.key_len, v.ts, NULL, 0);
    }
    arena_done(&arena);
    return count;
}

static uint64_t apply_write(struct group_apply *apply, const struct txn_item *item,
                            struct buf_reader in, struct txn_answer *answer)
{
    size_t len;
    if (!item->mode)
        return write_versions(apply, item->storage, in, answer);
    uint8_t *versions = sst_decompress(in.at, buf_reader_left(&in), NULL, 0, &len);
    if (!versions) {
        group_apply_refuse(apply, "its compression");
        return 0;
    }
    uint64_t count = write_versions(apply, item->storage, buf_reader_of(versions, len), answer);
    free(versions);
    return count;
}

/* Returns false if the item's table should be staged and is not. */
static bool apply_item(struct group_apply *apply, const struct txn_command *command,
                       const struct txn_item *item, struct job_state *job,
                       struct txn_answer *answer)
{
    uint64_t id = command->txn.number;
    bool exists = is_staged(group_apply_group(apply), id, item->storage);
    switch (command->session) {
    case TXN_STAGE_CREATE:
        if (exists || job->is_sealed || !item->data_len)
            return exists;
        mark_staged(apply, id, item->storage, false);
        txn_copy_create_tablets(apply, item);
        return true;
    case TXN_STAGE_SEAL:
        job->is_sealed = true;
        if (exists && item->data_len >= sizeof(hlc_time)) {
            mark_staged(apply, id, item->storage, true);
            txn_copy_apply_end(apply, item, answer);
        }
        return exists;
    case TXN_STAGE_DROP:
        drop_if_staged(apply, id, item->storage);
        return true;
    case TXN_STAGE_HOLD:
        job->hold = command->ts;
        job->held_table = item->storage;
        job->stamp = command->stamp;
        return true;
    case TXN_STAGE_HOLD_TABLES:
        job->hold = 0;
        txn_table_hold_set(apply, id, item->storage, command->ts,
                           hlc_make(hlc_micros(command->stamp) + HOLD_US, 0));
        return true;
    default:
        return exists;
    }
}

/* Returns false if the entry is fenced. Otherwise it raises the fence to the entry's. */
static bool pass_fence(struct job_state *job, uint32_t epoch, uint32_t round)
{
    if (job->is_closed || epoch < job->epoch || (epoch == job->epoch && round < job->round))
        return false;
    job->is_sealed &= epoch == job->epoch && round == job->round;
    job->epoch = epoch;
    job->round = round;
    return true;
}

uint64_t txn_stage_apply(struct group_apply *apply, const struct txn_command *command,
                         struct txn_answer *answer)
{
    struct group *group = group_apply_group(apply);
    struct job_state job = load_job(group, command->txn.number);
    struct buf_reader in = command->items;
    struct txn_item item = {0};
    answer->verdict = TXN_DONE;
    if (command->flags & TXN_FREES && (has_prepared_user(group, command->txn.number) ||
                                       has_outgoing_table(group, command->txn.number))) {
        answer->verdict = TXN_PREPARED;
        return 0;
    }
    if (command->session == TXN_STAGE_CLOSE) {
        close_job(apply, command->txn.number, command->stamp);
        return 0;
    }
    if (!pass_fence(&job, command->txn.boot_epoch, command->epoch)) {
        answer->verdict = TXN_STALE;
        return 0;
    }
    for (uint32_t i = 0; i < command->n_items && txn_item_take(&in, &item); i++) {
        if (!apply_item(apply, command, &item, &job, answer))
            answer->verdict = TXN_GONE;

        /* The sender must also reach the target of the move, which it learns only at CONFIRM. */
        bool is_in_transit = txn_range_phase_of(group, item.storage) == TXN_MOVE_RELEASED;
        if (is_in_transit && command->session != TXN_STAGE_WRITE && answer->verdict == TXN_DONE)
            answer->verdict = TXN_PREPARED;
    }
    job.first_index = job.first_index ? job.first_index : command->index;
    if (job.first_index >> RECOVERY_INDEX_SHIFT != command->index >> RECOVERY_INDEX_SHIFT)
        answer->verdict = TXN_GONE;
    store_job(apply, command->txn.number, &job);
    bool writes = command->session == TXN_STAGE_WRITE && answer->verdict == TXN_DONE;
    return writes ? apply_write(apply, &item, in, answer) : 0;
}

bool txn_stage_may_move(const struct group *group, storage_id table)
{
    uint64_t id = txn_stage_find_job(group, table);
    if (!id)
        return false;

    struct job_state job = load_job(group, id);
    bool may_lack_rows = (job.first_index ^ group_applied(group)) >> RECOVERY_INDEX_SHIFT;
    return !job.is_sealed && !may_lack_rows;
}

void txn_stage_inherit(struct group_apply *apply, const struct group_state_item *item)
{
    const struct group *group = group_apply_group(apply);
    uint64_t id = load_be64(item->key + 1);
    struct job_state job = load_job(group, id), other = decode_job(item->value, item->value_len);
    if (job.is_closed) {
        close_job(apply, id, job.stamp);
        return;
    }

    (void)pass_fence(&job, other.epoch, other.round);
    if (!job.first_index)
        job.first_index =
            (group_applied(group) >> RECOVERY_INDEX_SHIFT << RECOVERY_INDEX_SHIFT) + 1;
    store_job(apply, id, &job);
}

bool txn_stage_is_expired(const struct group_state_item *item, hlc_time before)
{
    struct job_state job = decode_job(item->value, item->value_len);
    return job.is_closed && job.stamp < before;
}

static void note_tablet(void *exists, uint64_t storage, uint16_t shard, struct lsm *lsm)
{
    *(bool *)exists = true;
}

hlc_time txn_stage_oldest_hold(struct group *group, hlc_time now)
{
    struct group_state_iter it;
    struct group_state_item item;
    hlc_time oldest = HLC_MAX;
    group_state_seek(group, &it, "J", 1, NULL, 0);
    while (group_state_next(&it, &item)) {
        struct job_state job = decode_job(item.value, item.value_len);
        bool is_lower = false;
        if (job.hold && job.hold < oldest && hlc_micros(job.stamp) + HOLD_US > hlc_micros(now))
            group_tablet_each(group, job.held_table, note_tablet, &is_lower);
        oldest = is_lower ? job.hold : oldest;
    }
    return oldest;
}
