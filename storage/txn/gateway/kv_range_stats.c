/* kv_range_stats.c: sends the requests of txn_range_stats.h and decodes their answers. */
#include "storage/kv_range_stats.h"

#include "storage/kv_commit_ticket.h"
#include "storage/txn/entry/txn_apply.h"
#include "storage/txn/entry/txn_batch.h"
#include "storage/txn/entry/txn_stage.h"
#include "storage/txn/group/txn_group.h"
#include "storage/txn/leader/txn_range_stats.h"
#include "storage/txn/route/txn_route.h"

/* A statement that only wants an estimate waits so long for a leader. */
#define NEAREST_WAIT_NS (2000 * TXN_MS)

enum replica_choice { ASK_LEADER, ASK_NEAREST, ASK_LOCAL };

struct local_call {
    struct kv *kv;
    const struct txn_call *call;
    struct txn_result *result;
    struct err *err;
    int code;
};

static void answer_here(struct task *task, void *arg)
{
    struct local_call *c = arg;
    struct txn_group *g = txn_local_group(c->kv, c->call->group);
    if (g)
        c->code = txn_eval_range_stats(task, g, c->call, c->result, c->err);
}

/* Sets *answer to bytes in the arena. */
static int ask(struct task *task, struct kv *kv, uint32_t group, enum replica_choice choice,
               struct buf *take_body, struct arena *arena, struct buf_reader *answer,
               struct err *err)
{
    struct txn_result result = {0};
    struct txn_call call = {.op = TXN_OP_RANGE_STATS,
                            .class_ = TASK_TXN,
                            .group = group,
                            /* The number keeps the request from attracting the leadership. */
                            .txn = {kv->self, kv->boot_epoch, KV_TXN_FOR_OTHER_NODE},
                            .body = take_body->data,
                            .body_len = take_body->len};
    int code;
    if (choice == ASK_LOCAL || (choice == ASK_NEAREST && store_group(kv->store, group))) {
        struct local_call local = {kv, &call, &result, err};
        core_call(task, store_group_core(kv->store, group), task->cls, answer_here, &local);
        code = local.code;
    } else {
        call.deadline_ns = choice == ASK_NEAREST ? env_mono_ns(kv->env) + NEAREST_WAIT_NS : 0;
        code = txn_send(task, kv, &call, true, &result, err);
    }

    size_t len = result.body.len;
    *answer = buf_reader_of(len ? arena_memdup(arena, result.body.data, len) : "", len);
    buf_done(&result.body);
    buf_done(take_body);
    return code;
}

static int refuse_answer(uint32_t group, struct err *err)
{
    return err_set(err, ERR_PROTOCOL_VIOLATION, "tablet statistics of group %u are malformed",
                   group);
}

/* ---- reports ---- */

static struct kv_range_stats take_tablet(struct buf_reader *in, uint32_t group)
{
    struct kv_range_stats tablet = {.range = txn_stats_take_range(in, group)};
    tablet.table = buf_take_varint(in);
    tablet.bytes = buf_take_varint(in);
    tablet.rows = buf_take_varint(in);
    tablet.reads = (double)buf_take_varint(in) / TXN_STATS_RATE_SECONDS;
    tablet.writes = (double)buf_take_varint(in) / TXN_STATS_RATE_SECONDS;
    tablet.grows_at_end = buf_take_varint(in);
    tablet.is_staged = buf_take_varint(in);
    return tablet;
}

struct report_request {
    enum replica_choice choice;
    uint64_t bytes_min;
    bool is_rough;
};

static int report(struct task *task, struct kv *kv, uint32_t group, struct report_request request,
                  struct arena *arena, struct kv_range_report *out, struct err *err)
{
    struct buf body = {0};
    struct buf_reader in;
    buf_put_u8(&body, TXN_STATS_REPORT);
    buf_put_varint(&body, request.bytes_min);
    buf_put_varint(&body, request.is_rough);
    if (ask(task, kv, group, request.choice, &body, arena, &in, err))
        return err->code;

    struct kv_range_report all = {.other_bytes = buf_take_varint(&in)};
    struct buf_reader tablets = in;
    for (; !in.bad && buf_reader_left(&in); all.count++)
        (void)take_tablet(&in, group);
    if (in.bad)
        return refuse_answer(group, err);

    all.items = arena_array(arena, struct kv_range_stats, all.count + 1);
    for (uint32_t i = 0; i < all.count; i++)
        all.items[i] = take_tablet(&tablets, group);
    *out = all;
    return 0;
}

int kv_range_report(struct task *task, struct kv *kv, uint32_t group, uint64_t bytes_min,
                    struct arena *arena, struct kv_range_report *out, struct err *err)
{
    struct report_request request = {ASK_LEADER, bytes_min};
    return report(task, kv, group, request, arena, out, err);
}

int kv_range_report_local(struct task *task, struct kv *kv, uint32_t group, bool is_rough,
                          struct arena *arena, struct kv_range_report *out, struct err *err)
{
    struct report_request request = {ASK_LOCAL, UINT64_MAX, is_rough};
    return report(task, kv, group, request, arena, out, err);
}

struct filling_check {
    struct kv *kv;
    uint32_t group;
    storage_id storage;
    bool is_filling;
    uint64_t job;
};

static void check_filling(struct task *task, void *arg)
{
    struct filling_check *c = arg;
    const struct txn_group *g = txn_local_group(c->kv, c->group);
    struct txn_bulk bulk;
    c->is_filling = g && store_group(c->kv->store, c->group) &&
                    txn_state_bulk(g->group, c->storage, &bulk) && bulk.filling != TXN_BULK_DROPPED;
    if (c->is_filling)
        c->job = txn_stage_find_job(g->group, c->storage);
}

bool kv_range_is_filling(struct task *task, struct kv *kv, uint32_t group, storage_id storage,
                         uint64_t *job)
{
    struct filling_check check = {kv, group, storage};
    core_call(task, store_group_core(kv->store, group), task->cls, check_filling, &check);
    *job = check.job;
    return check.is_filling;
}

bool kv_range_is_reported(struct kv *kv, uint32_t group, storage_id storage)
{
    struct txn_group *g = txn_local_group(kv, group);
    return g && range_directory_has_members(&g->ranges.served, storage);
}

uint64_t kv_range_settled_ms(struct kv *kv, uint32_t group)
{
    const struct txn_group *g = txn_local_group(kv, group);
    if (g && g->ranges.has_released)
        return 0;

    mono_ns moved_at = g ? g->ranges.moved_at : 0;
    return moved_at ? (env_mono_ns(kv->env) - moved_at) / TXN_MS : UINT64_MAX;
}

/* ---- counting ---- */

uint32_t kv_range_count_before(struct kv *kv, const struct kv_range *tablet)
{
    if (!tablet->span.start_len)
        return 0;

    struct kv_range before = *tablet;
    before.span = (struct kv_span){.end = tablet->span.start, .end_len = tablet->span.start_len};
    return kv_range_count(kv, &before);
}

uint32_t kv_range_count(struct kv *kv, const struct kv_range *range)
{
    uint32_t count = range_map_count(range_directory_lock(&kv->directory, range->storage), range);
    range_directory_unlock(&kv->directory);
    return count;
}

uint32_t kv_range_list_owners(struct kv *kv, const struct kv_schema *schema, uint16_t shard,
                              uint32_t *groups)
{
    groups[0] = kv_group_of(kv, schema, shard);
    if (!kv_range_has_moved(kv, schema->id))
        return 1;

    struct arena arena;
    arena_init(&arena, NULL);
    struct kv_ranges pieces = kv_range_route(kv, schema, shard, NULL, &arena);
    bool is_listed[TXN_GROUP_ID_MAX + 1] = {0};
    uint32_t count = 0;
    for (const struct kv_range *r = pieces.items; r < pieces.items + pieces.count; r++) {
        if (!is_listed[r->group])
            groups[count++] = r->group;
        is_listed[r->group] = true;
    }
    arena_done(&arena);
    return count;
}

/* ---- dividing ---- */

int kv_range_divide(struct task *task, struct kv *kv, const struct kv_range *range,
                    enum kv_range_measure measure, uint32_t part_count, struct arena *arena,
                    struct kv_ranges *out, struct err *err)
{
    struct buf body = {0};
    struct buf_reader in;
    buf_put_u8(&body, TXN_STATS_DIVIDE);
    txn_stats_put_range(&body, range);
    buf_put_varint(&body, measure);
    buf_put_varint(&body, part_count);
    enum replica_choice choice = measure == KV_RANGE_BY_SIZE_NEARBY ? ASK_NEAREST : ASK_LEADER;
    if (ask(task, kv, range->group, choice, &body, arena, &in, err))
        return err->code;

    struct kv_ranges parts = {arena_array(arena, struct kv_range, part_count + 1), 1};
    parts.items[0] = *range;
    for (; buf_reader_left(&in) && parts.count < part_count; parts.count++) {
        struct kv_span *last = &parts.items[parts.count - 1].span;
        size_t len = 0;
        const uint8_t *key = buf_take_sized(&in, &len);
        if (in.bad || key_compare(key, len, last->start, last->start_len) <= 0 ||
            (last->end && key_compare(key, len, last->end, last->end_len) >= 0))
            return refuse_answer(range->group, err);

        struct kv_range *next = &parts.items[parts.count];
        *next = *range;
        last->end = next->span.start = key;
        last->end_len = next->span.start_len = (uint32_t)len;
    }
    *out = parts;
    return 0;
}

/* ---- sampling ---- */

static int take_batches(struct task *task, struct buf_reader in, const struct lsm_sample *sample,
                        uint32_t group, struct err *err)
{
    while (buf_reader_left(&in)) {
        size_t len = 0;
        const uint8_t *bytes = buf_take_sized(&in, &len);
        struct batch *batch;
        if (in.bad)
            return refuse_answer(group, err);
        if (txn_batch_decode(task, bytes, len, &batch, err) ||
            sample->take(sample->ctx, batch, err))
            return err->code;
    }
    return 0;
}

/* `table_rows` counts the rows of all sampled ranges. Sets *has_failed if there is no answer. */
static int sample_range(struct task *task, struct kv *kv, const struct lsm_sample *sample,
                        const struct kv_range *range, uint64_t table_rows, bool *has_failed,
                        struct err *err)
{
    struct buf body = {0}, schema = {0};
    kv_schema_encode(sample->schema, &schema);
    buf_put_u8(&body, TXN_STATS_SAMPLE);
    txn_stats_put_range(&body, range);
    buf_put_sized(&body, schema.data, schema.len);
    buf_put_varint(&body, table_rows);
    buf_put_varint(&body, sample->rows_max);
    for (uint32_t i = 0; i < sample->n_columns; i++)
        buf_put_varint(&body, sample->column_ids[i]);
    buf_done(&schema);

    struct arena arena;
    struct buf_reader in;
    struct err ignored;
    arena_init(&arena, NULL);
    bool is_answered = !ask(task, kv, range->group, ASK_NEAREST, &body, &arena, &in, &ignored);
    *has_failed |= !is_answered;
    int code = is_answered ? take_batches(task, in, sample, range->group, err) : 0;
    arena_done(&arena);
    return code ? code : task_check(task, err);
}

int kv_range_sample(struct task *task, struct kv *kv, const struct lsm_sample *sample,
                    struct err *err)
{
    struct arena arena;
    struct buf list = {0};
    arena_init(&arena, NULL);
    for (uint16_t shard = 0; shard < sample->schema->n_shards; shard++) {
        struct kv_ranges tablets = kv_range_list(kv, sample->schema, shard, &arena);
        buf_put(&list, tablets.items, tablets.count * sizeof *tablets.items);
    }

    uint64_t rows, bytes;
    kv_size_est(kv, sample->schema, &rows, &bytes);
    const struct kv_range *tablets = (const struct kv_range *)list.data;
    size_t count = list.len / sizeof *tablets;
    bool reads_all = count <= TXN_STATS_SAMPLE_RUNS || rows <= sample->rows_max;
    size_t chosen_count = reads_all ? count : TXN_STATS_SAMPLE_RUNS;

    /* The choice includes the first and the last tablet, which bound the key's histogram. */
    int code = 0;
    bool has_failed = false;
    for (size_t i = 0; !code && i < chosen_count; i++) {
        const struct kv_range *tablet = &tablets[i ? i * (count - 1) / (chosen_count - 1) : 0];
        if (!has_failed || store_group(kv->store, tablet->group))
            code = sample_range(task, kv, sample, tablet, rows * chosen_count / count, &has_failed,
                                err);
    }
    buf_done(&list);
    arena_done(&arena);
    return code;
}
