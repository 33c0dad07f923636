/* range_request.c: asks leaders to split, merge and move ranges, and what they have moved. */
#include "storage/txn/route/range_request.h"

#include <assert.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/fan_out.h"
#include "storage/kv_cluster_version.h"
#include "storage/kv_commit_ticket.h"
#include "storage/txn/entry/txn_range.h"
#include "storage/txn/route/txn_route.h"

enum {
    /* The keys of a move are blocked for a time that grows with its trees. */
    MOVE_TREES_MAX = 64,
    SCALED_TREES_MIN = 4,
    /* This exceeds the remnants of a move (txn_range_gaps.c), so that they count in the next. */
    MOVE_RANGES_MAX = 256,
};

int range_request_send(struct task *task, struct kv *kv, uint32_t group, struct buf *take_body,
                       uint64_t *answer, struct err *err)
{
    struct txn_result result = {0};
    struct txn_call call = {.op = TXN_OP_RANGE,
                            .group = group,
                            .txn = {kv->self, kv->boot_epoch, KV_TXN_FOR_OTHER_NODE},
                            .body = take_body->data,
                            .body_len = take_body->len};
    int code = txn_send(task, kv, &call, true, &result, err);
    if (!code && (result.status != TXN_OK || !result.body.len))
        code = err_set(err, ERR_SYSTEM_ERROR, "group %u did not answer", group);

    if (!code) {
        struct buf_reader in = buf_reader_of(result.body.data, result.body.len);
        *answer = buf_take_varint(&in);
    }
    buf_done(&result.body);
    buf_done(take_body);
    return code;
}

static int compare_ranges(const void *left, const void *right)
{
    const struct kv_range *a = left, *b = right;
    if (a->storage != b->storage)
        return a->storage < b->storage ? -1 : 1;
    if (a->shard != b->shard)
        return a->shard - b->shard;
    return key_compare(a->span.start, a->span.start_len, b->span.start, b->span.start_len);
}

/* Returns how many of the sorted ranges one request may name (N17). */
static uint32_t count_next_ranges(struct kv_ranges left)
{
    uint32_t count = 1, tree_count = 1;
    for (; count < left.count && count < MOVE_RANGES_MAX; count++) {
        const struct kv_range *range = &left.items[count], *previous = range - 1;
        tree_count += range->storage != previous->storage || range->shard != previous->shard;
        if (tree_count > optimization_scale(MOVE_TREES_MAX, SCALED_TREES_MIN))
            break;
    }
    return count;
}

/* Adds the ranges that the leader has assigned to *done_count. */
static int send_assign(struct task *task, struct kv *kv, struct kv_ranges sorted, uint32_t target,
                       bool may_divide, uint32_t *done_count, struct err *err)
{
    struct buf body = {0};
    buf_put_u8(&body, TXN_RANGE_ASK_ASSIGN);
    buf_put_varint(&body, target);
    buf_put_u8(&body, may_divide);
    for (const struct kv_range *r = sorted.items; r < sorted.items + sorted.count; r++) {
        assert(r->group == sorted.items[0].group);
        buf_put_varint(&body, r->storage);
        buf_put_varint(&body, r->shard);
        range_span_put(&body, &r->span);
    }

    uint64_t count = 0;
    int code = range_request_send(task, kv, sorted.items[0].group, &body, &count, err);
    *done_count += (uint32_t)count;
    return code;
}

static int request_move(struct task *task, struct kv *kv, struct kv_ranges ranges, uint32_t target,
                        bool may_divide, uint32_t *done_count, struct err *err)
{
    *done_count = 0;
    if (!ranges.count)
        return 0;

    struct kv_range *sorted = mem_alloc(ranges.count * sizeof *sorted);
    memcpy(sorted, ranges.items, ranges.count * sizeof *sorted);
    qsort(sorted, ranges.count, sizeof *sorted, compare_ranges);

    int code = 0;
    for (uint32_t at = 0; at < ranges.count && !code;) {
        struct kv_ranges next = {sorted + at, ranges.count - at};
        next.count = count_next_ranges(next);
        code = send_assign(task, kv, next, target, may_divide, done_count, err);
        at += next.count;
    }
    free(sorted);
    return code;
}

int kv_range_move(struct task *task, struct kv *kv, struct kv_ranges ranges, uint32_t target,
                  uint32_t *done_count, struct err *err)
{
    return request_move(task, kv, ranges, target, false, done_count, err);
}

int kv_range_move_gaps(struct task *task, struct kv *kv, struct kv_ranges ranges, uint32_t target,
                       uint32_t *done_count, struct err *err)
{
    return request_move(task, kv, ranges, target, true, done_count, err);
}

int kv_range_define(struct task *task, struct kv *kv, struct kv_ranges ranges, uint32_t *done_count,
                    struct err *err)
{
    uint32_t group = ranges.count ? ranges.items[0].group : 0;
    return kv_range_move(task, kv, ranges, group, done_count, err);
}

struct refresh {
    struct kv *kv;
    storage_id table;
    const uint32_t *groups;
};

static int refresh_from(struct task *task, void *arg, uint32_t index, struct err *err)
{
    const struct refresh *r = arg;
    struct buf body = {0};
    uint64_t unused;
    buf_put_u8(&body, TXN_RANGE_ASK_REFRESH);
    buf_put_varint(&body, r->table);
    return range_request_send(task, r->kv, r->groups[index], &body, &unused, err);
}

int kv_range_refresh(struct task *task, struct kv *kv, const struct kv_schema *schema,
                     struct err *err)
{
    bool may_move = schema->home >= PLACE_SYSTEM_STORAGES && !kv_is_temp(schema->id);
    if (!may_move)
        return 0;

    uint32_t groups[TXN_GROUP_ID_MAX], asked_count = 0, count;
    while ((count = kv_range_add_members(kv, schema, groups, asked_count)) > asked_count) {
        struct refresh r = {kv, schema->home, groups + asked_count};
        if (fan_out(task, "range_refresh", count - asked_count, refresh_from, &r, err))
            return err->code;
        asked_count = count;
    }
    return 0;
}
