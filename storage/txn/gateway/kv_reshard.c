/* kv_reshard.c: assigns shards to Raft groups and runs the copy rounds of resharding. See
 * storage/kv_reshard.h. */
#include <assert.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "storage/kv_availability.h"
#include "storage/kv_history.h"
#include "storage/kv_reshard.h"
#include "storage/txn/gateway/kv_txn.h"

static_assert((int)KV_GROUP_FIRST == (int)PLACE_DATA_GROUP_FIRST, "one numbering of groups");

uint32_t kv_data_group_count(struct kv *kv)
{
    return store_data_group_count(kv->store);
}

void kv_assign_shard_groups(struct kv *kv, struct kv_schema *schema, uint32_t first,
                            struct arena *arena)
{
    uint32_t n = kv_data_group_count(kv);
    assert(n && first >= KV_GROUP_FIRST);
    schema->groups = arena_array(arena, uint32_t, schema->n_shards);
    uint32_t next = first - KV_GROUP_FIRST;
    for (uint32_t shard = 0; shard < schema->n_shards; shard++) {
        for (uint32_t i = 0; i < n && !kv_group_has_quorum(kv, KV_GROUP_FIRST + next % n); i++)
            next++;
        schema->groups[shard] = KV_GROUP_FIRST + next++ % n;
    }
}

/* ---- copying ---- */

struct round {
    struct task *task;
    struct kv_txn *txn;
    const struct kv_copy *copy;
    struct kv_private *target;
    struct kv_schema sharding; /* That of the target, which may hash other key parts (H5). */
    /* The rows buffered for each target group, indexed by group ID minus KV_GROUP_FIRST. */
    struct kv_bulk *bulks;
    uint32_t n_bulks;
    struct buf page, after; /* `after` is the key of the last row version that was read. */
    struct history_range range;
};

static int send_rows(struct round *r, struct kv_bulk *bulk, struct err *err)
{
    return kv_bulk_send(r->task, r->txn, TXN_OP_COPY, r->target, bulk, NULL, err);
}

static int buffer_row(struct round *r, const struct history_version *v, struct err *err)
{
    uint32_t shard = kv_schema_shard_of(&r->sharding, v->key, (uint32_t)v->key_len);
    uint32_t group = r->copy->to->groups[shard];
    assert(group - KV_GROUP_FIRST < r->n_bulks && (v->kind == HISTORY_PUT) == (v->row_len != 0));
    struct kv_bulk *bulk = &r->bulks[group - KV_GROUP_FIRST];
    bulk->group = group;
    bulk->body.task = r->task;
    bulk->n++;
    buf_put_varint(&bulk->body, shard);
    buf_put_sized(&bulk->body, v->key, v->key_len);
    buf_put_sized(&bulk->body, v->row, v->row_len);
    return bulk->body.len >= (size_t)OPTIMIZATION(reshard_entry_bytes) ? send_rows(r, bulk, err)
                                                                       : 0;
}

/* Copies the newest version of each key in a page. Versions arrive newest first, and older versions
 * of a key may continue on the next page. */
static int copy_page(struct round *r, struct buf_reader in, struct err *err)
{
    struct history_version v;
    int code = 0;
    while (!code && history_take(&in, &v)) {
        task_tick(r->task, 1 + TASK_BYTES(v.row_len));
        r->range.after_ts = v.ts;
        if (key_compare(v.key, v.key_len, r->after.data, r->after.len) == 0)
            continue;
        buf_reset(&r->after);
        buf_put(&r->after, v.key, v.key_len);
        code = buffer_row(r, &v, err);
    }
    r->range.after = r->after.data;
    r->range.after_len = r->after.len;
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

static int copy_shard(struct round *r, uint16_t shard, hlc_time ts, struct err *err)
{
    const struct kv_copy *copy = r->copy;
    uint8_t flags = 0;
    int code = 0;
    buf_reset(&r->after);
    r->range = (struct history_range){
        .known = copy->known, .floor = copy->known ? copy->known : ts, .ts = ts};
    while (!code && !(flags & HISTORY_LAST)) {
        if (kv_history_read(r->task, r->txn, copy->from, shard, &r->range, &r->page, err))
            return err->code;
        struct buf_reader in = buf_reader_of(r->page.data, r->page.len);
        flags = buf_take_u8(&in);
        code = check_flags(r, flags, err);
        if (!code)
            code = copy_page(r, in, err);
        if (!code)
            code = task_check(r->task, err);
        if (!code && copy->pace)
            code = copy->pace(r->task, copy->arg, err);
    }
    return code;
}

bool kv_copy_is_possible(const struct kv_txn *txn, const struct kv_schema *from)
{
    return !(txn->written & kv_txn_table_bit(from)) && !kv_txn_private(txn, from->id);
}

int kv_copy_round(struct task *task, struct kv_txn *txn, struct kv_copy *copy, hlc_time ts,
                  struct err *err)
{
    struct round r = {.task = task,
                      .txn = txn,
                      .copy = copy,
                      .target = kv_txn_private(txn, copy->to->id),
                      .sharding = *copy->to,
                      .n_bulks = kv_data_group_count(txn->kv)};
    int code = 0;
    assert(r.target && !r.target->filling == !copy->known);
    assert(kv_copy_is_possible(txn, copy->from));
    if (txn->kv->faults & TXN_FAULT_COPY_KEEPS_HASH && copy->to->n_hash_parts)
        r.sharding.hash_method = copy->from->hash_method;
    txn->retry = KV_RETRY_NONE;
    ts = ts > copy->known ? ts : copy->known;
    r.bulks = mem_zalloc(r.n_bulks, sizeof *r.bulks);
    /* Each copy round writes its rows under a new sequence number of the transaction
     * (resharding.md, T3). */
    r.target->bulk_seq = r.target->filling = txn->used_seq = ++txn->seq;
    /* Forbid bulk loads into the target, because their rows would sort below this round's
     * tombstones and be hidden. */
    r.target->plain_rows = true;
    for (uint16_t shard = 0; shard < copy->from->n_shards && !code; shard++)
        code = copy_shard(&r, shard, ts, err);
    for (uint32_t i = 0; i < r.n_bulks; i++) {
        if (!code && r.bulks[i].n)
            code = send_rows(&r, &r.bulks[i], err);
        buf_done(&r.bulks[i].body);
    }
    free(r.bulks);
    buf_done(&r.page);
    buf_done(&r.after);
    copy->known = ts;
    return code;
}
