/* kv_reshard.c: assigns shards to Raft groups and runs the copy rounds of resharding. See
 * storage/kv_reshard.h. */
#include <assert.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "storage/kv_availability.h"
#include "storage/kv_range.h"
#include "storage/kv_reshard.h"
#include "storage/tablet/store_stall.h"
#include "storage/txn/entry/txn_copy.h"
#include "storage/txn/entry/txn_gaps.h"
#include "storage/txn/gateway/kv_groups.h"
#include "storage/txn/gateway/kv_stage_int.h"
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
    /* Workers are added only while they have at most this many buffers together. */
    BUFFERS_MAX = 128,
};

/* One round of the copy of one physical table. Its workers are fibers on the caller's core. */
struct round {
    struct kv_txn *txn;
    struct kv_copy *copy;
    struct kv_private *target; /* It is NULL for staged tablets. */
    bool has_versions;
    struct kv_schema sharding; /* That of the target, which may hash other key parts (H5). */
    hlc_time ts;
    uint32_t next;           /* The first of the ranges that no worker has taken. */
    struct time_ranges gaps; /* The gaps of the source that all groups of the target have. */
    struct kv_ranges ranges; /* They cover the source. A copy into staged tablets has none. */
};

/* A worker copies one range of the source at a time. Different ranges have different keys. */
struct worker {
    struct task *task;
    struct round *round;
    /* The rows buffered for each target group, indexed by group ID minus KV_GROUP_FIRST. */
    struct kv_bulk *bulks;
    uint32_t n_bulks;
    /* A copy into staged tablets has these in place of the buffers. */
    struct kv_copy_part *part;
    struct kv_stage_writer *writer;
    bool has_stopped;
    struct buf page, after; /* `after` is the key of the last row version that was read. */
    struct history_range range;
    /* The size of that key's versions so far, and the timestamp of the oldest that was copied. */
    size_t key_bytes;
    hlc_time key_oldest_ts;
};

static int send_rows(struct worker *w, struct kv_bulk *bulk, struct err *err)
{
    const struct round *r = w->round;
    if (!r->has_versions)
        return kv_bulk_send(w->task, r->txn, TXN_OP_COPY, r->target, bulk, NULL, err);
    if (store_stall_wait(w->task, r->txn->kv->store, bulk->group, bulk->body.len, err))
        return err->code;
    txn_command_set_items(&bulk->body, 1 + bulk->n);
    int code = kv_send_entry(w->task, r->txn, bulk->group, &bulk->body, err);
    bulk->n = 0;
    buf_reset(&bulk->body);
    return code;
}

/* A full buffer is sent only before a new key, so that the versions of a key stay together. */
static int buffer_version(struct worker *w, const struct history_version *v, bool is_new_key,
                          struct err *err)
{
    const struct round *r = w->round;
    uint32_t shard = kv_schema_shard_of(&r->sharding, v->key, (uint32_t)v->key_len);
    if (!v->row_len && r->has_versions && r->txn->kv->faults & TXN_FAULT_COPY_KEEPS_DELETED)
        return 0;
    if (w->part) {
        w->part->key_count += is_new_key;
        return kv_stage_writer_put(w->task, w->writer, shard, v, err);
    }
    uint32_t group = r->copy->to->groups[shard];
    assert(group - KV_GROUP_FIRST < w->n_bulks && (v->kind == HISTORY_PUT) == (v->row_len != 0));
    struct kv_bulk *bulk = &w->bulks[group - KV_GROUP_FIRST];
    bulk->group = group;
    bulk->body.task = w->task;
    if (is_new_key && bulk->body.len >= (size_t)OPTIMIZATION(reshard_entry_bytes) &&
        send_rows(w, bulk, err))
        return err->code;
    if (!r->has_versions) {
        buf_put_varint(&bulk->body, shard);
        buf_put_sized(&bulk->body, v->key, v->key_len);
        buf_put_sized(&bulk->body, v->row, v->row_len);
    } else {
        if (!bulk->n)
            txn_copy_begin(&bulk->body, &r->txn->id, r->target->filling, r->target->schema);
        txn_copy_put_version(&bulk->body, r->target->id, (uint16_t)shard, v);
    }
    bulk->n++;
    return 0;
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
    const struct round *r = w->round;
    if (!r->has_versions || r->txn->kv->faults & TXN_FAULT_COPY_NEWEST_ONLY)
        return false;
    if (w->key_bytes > KEY_VERSIONS_BYTES_MAX)
        raise_age(r->copy, w->key_oldest_ts, TXN_MADE_REWRITTEN);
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
        w->has_stopped = is_new_key && w->part && w->part->should_stop;
        if (w->has_stopped)
            break;
        w->key_bytes = (is_new_key ? 0 : w->key_bytes) + ITEM_BYTES + v.key_len + v.row_len;
        if (!is_new_key && !keeps_older_version(w))
            continue;
        buf_reset(&w->after);
        buf_put(&w->after, v.key, v.key_len);
        w->key_oldest_ts = v.ts;
        code = buffer_version(w, &v, is_new_key, err);
    }
    w->range.after = w->after.data;
    w->range.after_len = w->after.len;
    if (!code && in.bad)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "a page of row versions is malformed");
    return code;
}

static int check_flags(const struct round *r, uint8_t flags, struct err *err)
{
    /* The needed row versions were garbage collected, because this node was unreachable for a long
     * time (resharding.md, T4). */
    if (flags & HISTORY_COLLECTED)
        return err_set(err, ERR_SNAPSHOT_TOO_OLD, "snapshot too old");
    if (!(flags & (HISTORY_DROPPED | HISTORY_NARROWED)))
        return 0;
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "the tablets of physical table %llu do not match the catalog",
            (unsigned long long)r->copy->from->id);
    return err_hint(err, "REINDEX the table first.");
}

/* Logs the gaps of a page in all groups of the target, so that they refuse the snapshots whose
 * versions the page lacks (transactions.md, R32). */
static int pass_on_gaps(struct worker *w, struct buf_reader *in, struct err *err)
{
    struct round *r = w->round;
    struct time_ranges gaps;
    if (!time_ranges_take(in, &gaps))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "a page of row versions is malformed");

    bool is_known = true;
    for (uint32_t i = 0; i < gaps.count; i++)
        is_known &= time_ranges_contain(&r->gaps, gaps.items[i].first, gaps.items[i].last);
    if (is_known || r->txn->kv->faults & TXN_FAULT_COPY_FORGETS_GAPS)
        return 0;

    /* The entry has the whole union, which may exceed its parts. */
    struct buf entry = {0};
    time_ranges_add_all(&gaps, &r->gaps);
    txn_command_begin(&entry, &(struct txn_command){.kind = TXN_GC}, NULL);
    time_ranges_put(&entry, &(struct time_ranges){0}); /* Other tables keep their snapshots. */
    txn_gaps_put_table(&entry, r->copy->to->id, &gaps);

    const struct kv_schema *to = r->copy->to;
    struct kv *kv = r->txn->kv;
    uint32_t groups[TXN_GROUP_ID_MAX], count = kv_range_add_members(kv, to, groups, 0);
    int code = 0;
    for (uint32_t i = 0; i < count && !code; i++) {
        code = kv_send_entry(w->task, r->txn, groups[i], &entry, err);

        /* A staged tablet may have left its group before the entry arrived. */
        if (!code && i + 1 == count) {
            code = kv_range_refresh(w->task, kv, to, err);
            count = kv_range_add_members(kv, to, groups, count);
        }
    }
    buf_done(&entry);
    if (!code)
        r->gaps = gaps;
    return code;
}

static int pace(struct worker *w, struct err *err)
{
    const struct kv_copy *copy = w->round->copy;
    if (!w->part)
        return copy->pace ? copy->pace(w->task, copy->arg, err) : 0;
    int code = w->part->pace(w->task, w->part, err);
    kv_stage_writer_set_urgent(w->writer, w->part->is_urgent);
    return code;
}

/* Copies the keys of the span that follow w->after. */
static int copy_span(struct worker *w, uint16_t shard, const struct kv_span *span, struct err *err)
{
    const struct round *r = w->round;
    struct kv_copy *copy = r->copy;
    uint8_t op = r->has_versions ? TXN_OP_COPY_READ : TXN_OP_HISTORY;
    uint8_t flags = 0;
    int code = 0;
    w->range = (struct history_range){.known = copy->known,
                                      .floor = copy->known ? copy->known : r->ts,
                                      .ts = r->ts,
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
        if (kv_history_request(w->task, r->txn, op, NULL, copy->from, shard, &w->range, &w->page,
                               err))
            return err->code;
        struct buf_reader in = buf_reader_of(w->page.data, w->page.len);
        flags = buf_take_u8(&in);
        code = check_flags(r, flags, err);
        if (!code && op == TXN_OP_COPY_READ) {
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

static int copy_ranges(struct task *task, void *round, uint32_t index, struct err *err)
{
    struct round *r = round;
    struct worker w = {.task = task, .round = r, .n_bulks = kv_data_group_count(r->txn->kv)};
    int code = 0;
    w.bulks = mem_zalloc(w.n_bulks, sizeof *w.bulks);
    while (!code && r->next < r->ranges.count) {
        const struct kv_range *range = &r->ranges.items[r->next++];
        buf_reset(&w.after);
        code = copy_span(&w, range->shard, &range->span, err);
    }
    for (uint32_t i = 0; i < w.n_bulks; i++) {
        if (!code && w.bulks[i].n)
            code = send_rows(&w, &w.bulks[i], err);
        buf_done(&w.bulks[i].body);
    }
    free(w.bulks);
    buf_done(&w.page);
    buf_done(&w.after);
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

/* The first round is divided by tablets. A later one reads little, and is divided by groups. */
static struct kv_ranges list_ranges(struct kv *kv, const struct kv_copy *copy, struct arena *arena)
{
    struct buf all = {0};
    for (uint16_t shard = 0; shard < copy->from->n_shards; shard++) {
        struct kv_ranges own = copy->known ? kv_range_route(kv, copy->from, shard, NULL, arena)
                                           : kv_range_list(kv, copy->from, shard, arena);
        buf_put(&all, own.items, own.count * sizeof *own.items);
    }

    struct kv_ranges ranges = {arena_memdup(arena, all.data, all.len),
                               (uint32_t)(all.len / sizeof(struct kv_range))};
    buf_done(&all);
    return ranges;
}

/* A throttled copy has one worker. So does one that cannot cancel a request without aborting. */
static uint32_t count_workers(const struct round *r)
{
    uint32_t n_groups = kv_data_group_count(r->txn->kv);
    uint32_t n_buffers = r->copy->to->n_shards < n_groups ? r->copy->to->n_shards : n_groups;
    uint32_t n = (uint32_t)OPTIMIZATION(reshard_parallel_tablets);
    if (r->copy->pace || !r->has_versions)
        return 1;
    while (n > 1 && (n > r->ranges.count || n * n_buffers > BUFFERS_MAX))
        n--;
    return n;
}

bool kv_copy_is_possible(const struct kv_txn *txn, const struct kv_schema *from)
{
    return !(txn->writes.table_bits & kv_txn_table_bit(from)) && !kv_txn_private(txn, from->id);
}

int kv_copy_create_target(struct task *task, struct kv_txn *txn, struct kv_schema *schema,
                          struct arena *arena, struct err *err)
{
    bool has_versions = schema->home == schema->id
                            ? store_level(txn->kv->store) >= KV_LEVEL_SCALE_OUT
                            : kv_copy_has_versions(txn, schema->home);
    if (!has_versions)
        return kv_storage_create(task, txn, schema, true, arena, err);
    /* The replicated lock keeps every leader from dropping the tablets as abandoned, and the commit
     * fails if it was lost (T9). An index is covered by the lock on its table. */
    assert(schema->groups);
    if (kv_table_lock_acquire(task, txn, schema, KV_ACCESS_EXCLUSIVE, KV_WAIT, err))
        return err->code;
    kv_txn_add_private(txn, schema)->has_versions = true;
    return 0;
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
    struct round r = {.txn = txn,
                      .copy = copy,
                      .has_versions = true,
                      .sharding = choose_sharding(txn, copy),
                      .ts = part->ts};
    struct worker w = {.task = task,
                       .round = &r,
                       .part = part,
                       .writer = kv_stage_writer_create(part->stage, copy->to),
                       .after = part->after};
    part->should_stop = false;
    kv_stage_writer_set_urgent(w.writer, part->is_urgent);
    int code = copy_span(&w, part->shard, &part->span, err);
    if (!code)
        code = kv_stage_writer_flush(task, w.writer, err);
    part->after = w.after;
    part->is_done = !code && !w.has_stopped;
    kv_stage_writer_destroy(w.writer);
    buf_done(&w.page);
    return code;
}

int kv_copy_round(struct task *task, struct kv_txn *txn, struct kv_copy *copy, hlc_time ts,
                  struct err *err)
{
    struct round r = {.txn = txn,
                      .copy = copy,
                      .target = kv_txn_private(txn, copy->to->id),
                      .has_versions = kv_copy_has_versions(txn, copy->to->id),
                      .sharding = choose_sharding(txn, copy),
                      .ts = ts > copy->known ? ts : copy->known};
    assert(r.target && !r.target->filling == !copy->known);
    assert(kv_copy_is_possible(txn, copy->from));
    txn->retry = KV_RETRY_NONE;
    /* Each copy round writes its rows under a new sequence number of the transaction
     * (resharding.md, T3 and T7). */
    r.target->bulk_seq = r.target->filling = txn->used_seq = ++txn->seq;
    /* Forbid bulk loads into the target, because their rows would sort below this round's
     * tombstones and be hidden. */
    r.target->plain_rows = true;

    struct arena arena;
    arena_init(&arena, NULL);
    r.ranges = list_ranges(txn->kv, copy, &arena);
    int code = fan_out(task, "kv_copy", count_workers(&r), copy_ranges, &r, err);
    arena_done(&arena);
    copy->known = r.ts;
    return code;
}

/* ---- finishing ---- */

struct ending {
    struct kv_txn *txn;
    struct buf entry, groups;
};

static int send_end(struct task *task, void *arg, uint32_t index, struct err *err)
{
    struct ending *e = arg;
    return kv_send_entry(task, e->txn, load_le32(e->groups.data + index * sizeof(uint32_t)),
                         &e->entry, err);
}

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

int kv_copy_finish(struct task *task, struct kv_txn *txn, const struct kv_copy *copy,
                   struct err *err)
{
    const struct kv_private *target = kv_txn_private(txn, copy->to->id);
    assert(target && copy->known);
    if (!target->has_versions)
        return 0;
    struct ending e = {.txn = txn};
    txn_copy_begin(&e.entry, &txn->id, target->filling, target->schema);
    put_end(txn->kv, &e.entry, copy);
    txn_command_set_items(&e.entry, 2);

    uint32_t group_count = list_groups(txn->kv, copy->to, &e.groups);
    int code = fan_out(task, "kv_copy_end", group_count, send_end, &e, err);
    buf_done(&e.entry);
    buf_done(&e.groups);
    return code ? code : kv_storage_announce(task, txn, target->schema, true, err);
}

int kv_copy_forget_lost_locks(struct task *task, struct kv_txn *txn, bool *is_lost, struct err *err)
{
    struct kv_part *part = kv_txn_find_part(txn, PLACE_SYSTEM_GROUP);
    *is_lost = false;
    if (!part || !part->incarnation || part->rows || part->gated)
        return 0;
    struct txn_result result = {0};
    struct txn_call call;
    kv_txn_call_init(txn, part, TXN_OP_OPEN, PLACE_SYSTEM_GROUP, &call);
    int code = txn_send(task, txn->kv, &call, true, &result, err);
    buf_done(&result.body);
    if (code != ERR_SERIALIZATION_FAILURE || result.retry != KV_RETRY_TXN)
        return code;
    err_clear(err);
    part->incarnation = part->lock_epoch = 0;
    lock_log_close(part);
    *is_lost = true;
    return 0;
}

/* ---- resharding by a rewrite (T11) ---- */

/* Sets *has_changed unless the shard is known to have no row version in `range`. */
static int find_change(struct task *task, struct kv_txn *txn, const struct kv_schema *table,
                       uint16_t shard, const struct history_range *range, bool *has_changed,
                       struct err *err)
{
    bool tells_age = store_level(txn->kv->store) >= KV_LEVEL_SCALE_OUT;
    struct buf page = {0};
    int code = kv_history_request(task, txn, tells_age ? TXN_OP_COPY_READ : TXN_OP_HISTORY, NULL,
                                  table, shard, range, &page, err);
    struct buf_reader in = buf_reader_of(page.data, page.len);
    uint8_t flags = buf_take_u8(&in);
    /* A table that the transaction has created has no tablet until rows are loaded into it. */
    if (!code && !(flags & HISTORY_DROPPED)) {
        hlc_time complete_from = tells_age ? buf_take_le64(&in) : 0;
        if (tells_age)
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
