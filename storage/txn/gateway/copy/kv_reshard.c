/* kv_reshard.c: assigns shards to Raft groups and runs the copy rounds of resharding. See
 * storage/kv_reshard.h. */
#include <assert.h>

#include "storage/kv_availability.h"
#include "storage/kv_range.h"
#include "storage/kv_reshard.h"
#include "storage/txn/entry/txn_copy.h"
#include "storage/txn/entry/txn_gaps.h"
#include "storage/txn/gateway/copy/kv_stage_int.h"
#include "storage/txn/gateway/kv_groups.h"
#include "storage/txn/gateway/kv_txn.h"

static_assert((int)KV_GROUP_FIRST == (int)PLACE_DATA_GROUP_FIRST, "one numbering of groups");

uint32_t kv_data_group_count(struct kv *kv)
{
    return store_data_group_count(kv->store);
}

void kv_assign_shard_groups(struct kv *kv, struct kv_schema *schema, struct kv_group_list groups,
                            uint32_t first, struct arena *arena)
{
    uint32_t n = groups.count, next = first;
    assert(first < n);
    schema->groups = arena_array(arena, uint32_t, schema->n_shards);
    for (uint32_t shard = 0; shard < schema->n_shards; shard++) {
        for (uint32_t i = 0; i < n && !kv_group_has_quorum(kv, groups.ids[next % n]); i++)
            next++;
        schema->groups[shard] = groups.ids[next++ % n];
    }
}

/* ---- copying ---- */

enum {
    /* The versions of a key that one round copies must fit into one log entry (T7). Older versions
     * beyond this size are left out, and the snapshots that need them fail. */
    KEY_VERSIONS_BYTES_MAX = 64 << 20,
};

/* The state of kv_copy_run_part. */
struct worker {
    struct task *task;
    struct kv_txn *txn;
    struct kv_copy *copy;
    struct kv_copy_part *part;
    struct kv_schema sharding; /* That of the target, which may hash other key parts (H5). */
    struct time_ranges gaps;   /* The gaps of the source that all groups of the target have. */
    struct kv_stage_writer *writer;
    bool has_stopped;
    struct buf page, after; /* `after` is the key of the last row version that was read. */
    struct history_range range;
    /* The size of that key's versions so far, and the timestamp of the oldest that was copied. */
    size_t key_bytes;
    hlc_time key_oldest_ts;
};

static int put_version(struct worker *w, const struct history_version *v, bool is_new_key,
                       struct err *err)
{
    uint32_t shard = kv_schema_shard_of(&w->sharding, v->key, (uint32_t)v->key_len);
    if (!v->row_len && w->txn->kv->faults & TXN_FAULT_COPY_KEEPS_DELETED)
        return 0;
    w->part->key_count += is_new_key;
    return kv_stage_writer_put(w->task, w->writer, shard, v, err);
}

static void raise_age(struct kv_copy *copy, hlc_time complete_from, uint8_t made)
{
    if (complete_from <= copy->complete_from)
        return;
    copy->complete_from = complete_from;
    copy->made = made;
}

/* Returns whether to copy a version of the current key other than its newest one. */
static bool keeps_older_version(struct worker *w)
{
    if (w->txn->kv->faults & TXN_FAULT_COPY_NEWEST_ONLY)
        return false;
    if (w->key_bytes > KEY_VERSIONS_BYTES_MAX)
        raise_age(w->copy, w->key_oldest_ts, TXN_MADE_REWRITTEN);
    return w->key_bytes <= KEY_VERSIONS_BYTES_MAX;
}

/* Versions arrive newest first, and older versions of a key may continue on the next page. */
static int copy_page(struct worker *w, struct buf_reader in, struct err *err)
{
    enum { ITEM_BYTES = 24 }; /* A version takes about this much besides its key and row. */
    struct history_version v;
    int code = 0;
    while (!code && history_take(&in, &v)) {
        task_tick(w->task, 1 + TASK_BYTES(v.row_len));
        w->range.after_ts = v.ts;
        bool is_new_key = key_compare(v.key, v.key_len, w->after.data, w->after.len) != 0;
        w->has_stopped = is_new_key && w->part->should_stop;
        if (w->has_stopped)
            break;
        w->key_bytes = (is_new_key ? 0 : w->key_bytes) + ITEM_BYTES + v.key_len + v.row_len;
        if (!is_new_key && !keeps_older_version(w))
            continue;
        buf_reset(&w->after);
        buf_put(&w->after, v.key, v.key_len);
        w->key_oldest_ts = v.ts;
        code = put_version(w, &v, is_new_key, err);
    }
    w->range.after = w->after.data;
    w->range.after_len = w->after.len;
    if (!code && in.bad)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "a page of row versions is malformed");
    return code;
}

static int check_flags(const struct worker *w, uint8_t flags, struct err *err)
{
    /* The needed row versions were garbage collected, because this node was unreachable for a long
     * time (resharding.md, T4). */
    if (flags & HISTORY_COLLECTED)
        return err_set(err, ERR_SNAPSHOT_TOO_OLD, "snapshot too old");
    if (!(flags & (HISTORY_DROPPED | HISTORY_NARROWED)))
        return 0;
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "the tablets of physical table %llu do not match the catalog",
            (unsigned long long)w->copy->from->id);
    return err_hint(err, "REINDEX the table first.");
}

/* Logs the gaps of a page in all groups of the target, so that they refuse the snapshots whose
 * versions the page lacks (transactions.md, R32). */
static int pass_on_gaps(struct worker *w, struct buf_reader *in, struct err *err)
{
    struct time_ranges gaps;
    if (!time_ranges_take(in, &gaps))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "a page of row versions is malformed");

    bool is_known = true;
    for (uint32_t i = 0; i < gaps.count; i++)
        is_known &= time_ranges_contain(&w->gaps, gaps.items[i].first, gaps.items[i].last);
    if (is_known || w->txn->kv->faults & TXN_FAULT_COPY_FORGETS_GAPS)
        return 0;

    /* The entry has the whole union, which may exceed its parts. */
    struct buf entry = {0};
    time_ranges_add_all(&gaps, &w->gaps);
    txn_command_begin(&entry, &(struct txn_command){.kind = TXN_GC}, NULL);
    time_ranges_put(&entry, &(struct time_ranges){0}); /* Other tables keep their snapshots. */
    txn_gaps_put_table(&entry, w->copy->to->id, &gaps);

    const struct kv_schema *to = w->copy->to;
    struct kv *kv = w->txn->kv;
    uint32_t groups[TXN_GROUP_ID_MAX], count = kv_range_add_members(kv, to, groups, 0);
    int code = 0;
    for (uint32_t i = 0; i < count && !code; i++) {
        code = kv_send_entry(w->task, w->txn, groups[i], &entry, err);

        /* A staged tablet may have left its group before the entry arrived. */
        if (!code && i + 1 == count) {
            code = kv_range_refresh(w->task, kv, to, err);
            count = kv_range_add_members(kv, to, groups, count);
        }
    }
    buf_done(&entry);
    if (!code)
        w->gaps = gaps;
    return code;
}

static int pace(struct worker *w, struct err *err)
{
    int code = w->part->pace(w->task, w->part, err);
    kv_stage_writer_set_urgent(w->writer, w->part->is_urgent);
    return code;
}

/* Copies the keys of the part's span that follow w->after. */
static int copy_span(struct worker *w, struct err *err)
{
    const struct kv_span *span = &w->part->span;
    struct kv_copy *copy = w->copy;
    uint8_t flags = 0;
    int code = 0;
    w->range = (struct history_range){.known = copy->known,
                                      .floor = copy->known ? copy->known : w->part->ts,
                                      .ts = w->part->ts,
                                      .after = w->after.data,
                                      .after_len = w->after.len,
                                      .end = span->end,
                                      .end_len = span->end_len};
    if (!w->after.len && span->start_len) {
        /* All versions of the first key follow this position. */
        w->range.after = span->start;
        w->range.after_len = span->start_len;
        w->range.after_ts = HLC_MAX;
    }

    while (!code && !(flags & HISTORY_LAST) && !w->has_stopped) {
        if (kv_history_request(w->task, w->txn, TXN_OP_COPY_READ, NULL, copy->from, w->part->shard,
                               &w->range, &w->page, err))
            return err->code;
        struct buf_reader in = buf_reader_of(w->page.data, w->page.len);
        flags = buf_take_u8(&in);
        code = check_flags(w, flags, err);
        if (!code) {
            hlc_time complete_from = buf_take_le64(&in);
            raise_age(copy, complete_from, buf_take_u8(&in));
        }
        if (!code && flags & HISTORY_HAS_GAPS)
            code = pass_on_gaps(w, &in, err);
        if (!code)
            code = copy_page(w, in, err);
        if (!code)
            code = task_check(w->task, err);
        if (!code)
            code = pace(w, err);
    }
    return code;
}

/* Stores the groups that have had keys of the table as little-endian u32 values, and returns their
 * number. */
static uint32_t list_groups(struct kv *kv, const struct kv_schema *schema, struct buf *out)
{
    uint32_t groups[TXN_GROUP_ID_MAX];
    uint32_t count = kv_groups_with_trees(kv, schema, groups);
    for (uint32_t i = 0; i < count; i++)
        buf_put_le32(out, groups[i]);
    return count;
}

bool kv_copy_is_possible(const struct kv_txn *txn, const struct kv_schema *from)
{
    return !(txn->writes.table_bits & kv_txn_table_bit(from)) && !kv_txn_private(txn, from->id);
}

bool kv_copy_has_versions(const struct kv_txn *txn, storage_id storage)
{
    const struct kv_private *p = kv_txn_private(txn, storage);
    return p && p->has_versions;
}

static struct kv_schema choose_sharding(const struct kv_txn *txn, const struct kv_copy *copy)
{
    struct kv_schema sharding = *copy->to;
    if (txn->kv->faults & TXN_FAULT_COPY_KEEPS_HASH && sharding.n_hash_parts)
        sharding.hash_method = copy->from->hash_method;
    return sharding;
}

int kv_copy_run_part(struct task *task, struct kv_txn *txn, struct kv_copy *copy,
                     struct kv_copy_part *part, struct err *err)
{
    struct worker w = {.task = task,
                       .txn = txn,
                       .copy = copy,
                       .sharding = choose_sharding(txn, copy),
                       .part = part,
                       .writer = kv_stage_writer_create(part->stage, copy->to),
                       .after = part->after};
    part->should_stop = false;
    kv_stage_writer_set_urgent(w.writer, part->is_urgent);
    int code = copy_span(&w, err);
    if (!code)
        code = kv_stage_writer_flush(task, w.writer, err);
    part->after = w.after;
    part->is_done = !code && !w.has_stopped;
    kv_stage_writer_destroy(w.writer);
    buf_done(&w.page);
    return code;
}

/* ---- finishing ---- */

static void put_end(struct kv *kv, struct buf *out, const struct kv_copy *copy)
{
    struct buf sources = {0};
    struct txn_copy_origin origin = {.until = copy->known, .source = copy->from->id};
    origin.n_groups = list_groups(kv, copy->from, &sources);
    origin.groups = sources.data;
    txn_copy_put_end(out, copy->to->id, copy->complete_from, copy->made, &origin);
    buf_done(&sources);
}

int kv_copy_adopt(struct task *task, const struct kv_stage *stage, struct kv_txn *txn,
                  const struct kv_copy *copies, uint32_t count, struct err *err)
{
    const struct kv_schema **targets = arena_array(&txn->arena, const struct kv_schema *, count);
    struct buf *ends = arena_array(&txn->arena, struct buf, count);
    for (uint32_t i = 0; i < count; i++) {
        targets[i] = copies[i].to;
        put_end(txn->kv, &ends[i], &copies[i]);
    }
    int code =
        kv_stage_adopt_copies(task, stage, txn, (struct kv_tables){targets, count}, ends, err);
    for (uint32_t i = 0; i < count; i++)
        buf_done(&ends[i]);
    return code;
}

/* ---- resharding by a rewrite (T11) ---- */

/* Sets *has_changed unless the shard is known to have no row version in `range`. */
static int find_change(struct task *task, struct kv_txn *txn, const struct kv_schema *table,
                       uint16_t shard, const struct history_range *range, bool *has_changed,
                       struct err *err)
{
    struct buf page = {0};
    int code =
        kv_history_request(task, txn, TXN_OP_COPY_READ, NULL, table, shard, range, &page, err);
    struct buf_reader in = buf_reader_of(page.data, page.len);
    uint8_t flags = buf_take_u8(&in);
    /* A table that the transaction has created has no tablet until rows are loaded into it. */
    if (!code && !(flags & HISTORY_DROPPED)) {
        hlc_time complete_from = buf_take_le64(&in);
        (void)buf_take_u8(&in);
        /* A gap hides only rows that were inserted and deleted again. */
        if (flags & HISTORY_HAS_GAPS)
            (void)time_ranges_take(&in, &(struct time_ranges){0});
        *has_changed =
            flags & HISTORY_COLLECTED || complete_from > range->known || buf_reader_left(&in);
    }
    buf_done(&page);
    return code;
}

int kv_note_rewrite(struct task *task, struct kv_txn *txn, const struct kv_schema *from,
                    const struct kv_schema *to, struct err *err)
{
    if (txn->options.isolation == KV_READ_COMMITTED || kv_is_temp(from->id))
        return 0;
    const struct kv_private *source = kv_txn_private(txn, from->id);
    struct kv_private *target = kv_txn_private(txn, to->id);
    struct kv_read latest;
    assert(target && txn->snapshot.read_ts);
    if (source && !source->has_versions) {
        target->is_newer_than_snapshot = source->is_newer_than_snapshot;
        return 0;
    }
    if (kv_read_latest(task, txn, &from, 1, &latest, err))
        return err->code;
    struct history_range range = {.known = txn->snapshot.read_ts, .floor = txn->snapshot.read_ts};
    range.ts = latest.read_ts > range.known ? latest.read_ts : range.known;
    for (uint16_t shard = 0; shard < from->n_shards && !target->is_newer_than_snapshot; shard++)
        if (find_change(task, txn, from, shard, &range, &target->is_newer_than_snapshot, err))
            return err->code;
    return 0;
}
