/* txn_range_stats.c: reports, divides and samples the tablets of a replica. */
#include "storage/txn/leader/txn_range_stats.h"

#include <math.h>
#include <stdlib.h>

#include "storage/lsm/transfer/lsm_weigh.h"
#include "storage/txn/entry/txn_batch.h"
#include "storage/txn/entry/txn_stage.h"
#include "storage/txn/group/kv_size.h"
#include "storage/txn/group/owned_stats.h"
#include "storage/txn/group/txn_group.h"

enum { PARTS_MAX = 4096, PIECES_PER_PART = 4, PIECES_MIN = 64, SAMPLE_BYTES_MAX = 8 << 20 };

struct request {
    struct task *task;
    struct txn_group *g;
    struct buf_reader in;
    struct buf *out;
    struct arena arena;
    bool is_rough;
};

void txn_stats_put_range(struct buf *out, const struct kv_range *range)
{
    buf_put_varint(out, range->storage);
    buf_put_varint(out, range->shard);
    range_span_put(out, &range->span);
}

struct kv_range txn_stats_take_range(struct buf_reader *in, uint32_t group)
{
    struct kv_range range = {.storage = buf_take_varint(in), .group = group};
    range.shard = (uint16_t)buf_take_varint(in);
    range.span = range_span_take(in);
    return range;
}

static struct key_uses copy_load(struct request *r)
{
    return key_load_copy(&r->g->load, env_mono_ns(r->task->env), &r->arena);
}

/* Returns NULL if the request is malformed, or if the group does not own the range. */
static struct lsm *find_tree(const struct request *r, const struct kv_range *range)
{
    if (r->in.bad || !owned_ranges_cover(r->g, range->storage, range->shard, &range->span))
        return NULL;
    return group_tablet(r->g->group, range->storage, range->shard);
}

/* ---- REPORT ---- */

/* Returns NULL for the trees of the catalog, the journal, and unfinished transactions and jobs. */
static struct lsm *find_user_tree(struct txn_group *g, struct tablet_id id)
{
    list_each(struct lock_txn, txn, &g->locks.spilled, spill_link)
    {
        if (txn->spill == id.storage)
            return NULL;
    }

    const struct kv_schema *schema = group_tablet_schema(g->group, id.storage, id.shard);
    bool is_table = schema && schema->home >= PLACE_SYSTEM_STORAGES &&
                    id.shard < schema->n_shards && schema->groups[id.shard];
    bool may_move = is_table && schema->n_shards == 1 && txn_stage_may_move(g->group, id.storage);
    if (!is_table || (txn_state_bulk(g->group, id.storage, NULL) && !may_move))
        return NULL;
    return group_tablet(g->group, id.storage, id.shard);
}

/* Appends the tablets of the trees, which may be listed more than once. */
static int measure_trees(struct request *r, struct buf *trees, struct buf *tablets, struct err *err)
{
    size_t count = owned_stats_sort_trees(trees);
    const struct tablet_id *ids = (const struct tablet_id *)trees->data;
    for (size_t i = 0; i < count; i++) {
        struct lsm *lsm = find_user_tree(r->g, ids[i]);
        if (lsm &&
            owned_stats_add_tablets(r->task, r->g, lsm, r->is_rough, &r->arena, tablets, err))
            return err->code;
        task_tick(r->task, 20);
    }
    return 0;
}

static void put_tablet(struct buf *out, const struct kv_range_stats *tablet)
{
    txn_stats_put_range(out, &tablet->range);
    buf_put_varint(out, tablet->table);
    buf_put_varint(out, tablet->bytes);
    buf_put_varint(out, tablet->rows);
    buf_put_varint(out, (uint64_t)(tablet->reads * TXN_STATS_RATE_SECONDS));
    buf_put_varint(out, (uint64_t)(tablet->writes * TXN_STATS_RATE_SECONDS));
    buf_put_varint(out, tablet->grows_at_end);
    buf_put_varint(out, tablet->is_staged);
}

static void put_report(struct request *r, struct kv_range_report report, struct key_uses uses)
{
    key_load_describe(uses, &report, &r->arena);
    buf_put_varint(r->out, kv_sizes_sum_others(r->g, &report));
    task_tick(r->task, uses.count);

    for (struct kv_range_stats *t = report.items; report.count--; t++) {
        t->is_staged = txn_stage_find_job(r->g->group, t->range.storage) != 0;
        put_tablet(r->out, t);
        task_tick(r->task, 1);
    }
}

static int report(struct request *r, struct err *err)
{
    uint64_t bytes_min = buf_take_varint(&r->in);
    r->is_rough = buf_take_varint(&r->in);

    struct buf trees = {0};
    kv_sizes_list_large(r->g, bytes_min, &trees);
    if (trees.len && r->g->leading)
        key_load_want(&r->g->load, env_mono_ns(r->task->env));

    owned_stats_list_trees(r->g, &trees);
    struct key_uses uses = copy_load(r);
    for (uint32_t i = 0; i < uses.count; i++) {
        struct tablet_id id = {uses.items[i].storage, uses.items[i].shard};
        buf_put(&trees, &id, sizeof id);
    }

    struct buf tablets = {0};
    int code = measure_trees(r, &trees, &tablets, err);
    struct kv_range_report all = {(struct kv_range_stats *)tablets.data,
                                  (uint32_t)(tablets.len / sizeof *all.items)};
    if (!code)
        put_report(r, all, uses);
    buf_done(&tablets);
    buf_done(&trees);
    return code;
}

/* ---- DIVIDE ---- */

struct piece {
    const uint8_t *key;
    uint32_t key_len;
    double weight;
};

struct pieces {
    struct arena *arena;
    struct buf items;
    double weight;
};

static void add_piece(void *ctx, const uint8_t *key, uint32_t key_len, double weight)
{
    struct pieces *pieces = ctx;
    struct piece piece = {arena_memdup(pieces->arena, key, key_len), key_len, weight};
    buf_put(&pieces->items, &piece, sizeof piece);
    pieces->weight += weight;
}

static int compare_pieces(const void *a, const void *b)
{
    const struct piece *x = a, *y = b;
    return key_compare(x->key, x->key_len, y->key, y->key_len);
}

/* A piece belongs to the part in which its middle lies. Equal keys stay together. */
static void put_cuts(struct buf *out, struct pieces *pieces, uint32_t part_count)
{
    struct piece *items = (struct piece *)pieces->items.data;
    size_t count = pieces->items.len / sizeof *items;
    if (count)
        qsort(items, count, sizeof *items, compare_pieces);

    double before = 0;
    uint32_t current = 0;
    for (size_t i = 1; i < count; i++) {
        before += items[i - 1].weight;
        uint32_t part = (uint32_t)((before + items[i].weight / 2) / pieces->weight * part_count);
        if (part > current && part < part_count && compare_pieces(&items[i - 1], &items[i]) < 0) {
            buf_put_sized(out, items[i].key, items[i].key_len);
            current = part;
        }
    }
}

static int divide(struct request *r, struct err *err)
{
    struct kv_range range = txn_stats_take_range(&r->in, 0);
    uint64_t measure = buf_take_varint(&r->in);
    uint64_t wanted_count = buf_take_varint(&r->in);
    uint32_t part_count = wanted_count < PARTS_MAX ? (uint32_t)wanted_count : PARTS_MAX;
    struct lsm *lsm = find_tree(r, &range);
    if (!lsm)
        return 0;

    struct pieces pieces = {.arena = &r->arena};
    int code = 0;
    if (measure == KV_RANGE_BY_LOAD) {
        struct key_uses uses = copy_load(r);
        for (const struct key_use *use = uses.items; use < uses.items + uses.count; use++)
            if (key_use_is_in(use, &range))
                add_piece(&pieces, use->key, use->key_len, use->rate);
    } else {
        struct lsm_snapshot *snapshot = lsm_snapshot_take(lsm);
        code = lsm_weigh_pieces(r->task, snapshot, &range.span,
                                PIECES_MIN + part_count * PIECES_PER_PART, add_piece, &pieces, err);
        lsm_snapshot_release(snapshot);
    }

    if (!code)
        put_cuts(r->out, &pieces, part_count);
    buf_done(&pieces.items);
    return code;
}

/* ---- SAMPLE ---- */

static int put_batch(void *ctx, struct batch *take_batch, struct err *err)
{
    struct request *r = ctx;
    struct buf bytes = {.task = r->task};
    if (r->out->len < SAMPLE_BYTES_MAX)
        txn_batch_encode(take_batch, &bytes);
    if (bytes.len && bytes.len <= SAMPLE_BYTES_MAX)
        buf_put_sized(r->out, bytes.data, bytes.len);

    task_tick(r->task, batch_count(take_batch));
    buf_done(&bytes);
    batch_destroy(take_batch);
    return 0;
}

static void take_columns(struct request *r, struct lsm_sample *spec)
{
    uint32_t *ids = arena_array(&r->arena, uint32_t, spec->schema->n_columns);
    spec->column_ids = ids;
    while (!r->in.bad && buf_reader_left(&r->in) && spec->n_columns < spec->schema->n_columns) {
        uint32_t id = ids[spec->n_columns++] = (uint32_t)buf_take_varint(&r->in);
        r->in.bad |= kv_schema_column(spec->schema, id) < 0;
    }
}

static int sample(struct request *r, struct err *err)
{
    struct kv_range range = txn_stats_take_range(&r->in, 0);
    size_t len = 0;
    const uint8_t *encoded = buf_take_sized(&r->in, &len);
    struct kv_schema *schema;
    if (kv_schema_decode(encoded, len, &r->arena, &schema, err))
        return err->code;

    double table_rows = (double)buf_take_varint(&r->in);
    uint32_t sample_rows = (uint32_t)buf_take_varint(&r->in);
    struct lsm_sample spec = {.schema = schema, .take = put_batch, .ctx = r, .span = range.span};
    take_columns(r, &spec);
    struct lsm *lsm = find_tree(r, &range);
    if (!lsm)
        return 0;

    struct lsm_stats whole;
    lsm_stats_get(lsm, &whole);
    struct lsm_snapshot *snapshot = lsm_snapshot_take(lsm);
    struct lsm_weight weight = {0};
    int code = lsm_weigh(r->task, snapshot, &range.span, &weight, err);

    double rows = weight.versions * (double)(1 - whole.outdated_share);
    double share = fmin(rows / fmax(table_rows, 1), 1);
    spec.rows_max = (uint32_t)(share * sample_rows);
    spec.n_parts = (uint32_t)(share * TXN_STATS_SAMPLE_RUNS) + 1;
    if (!code)
        code = lsm_sample(r->task, snapshot, &spec, err);
    lsm_snapshot_release(snapshot);
    return code;
}

int txn_eval_range_stats(struct task *task, struct txn_group *g, const struct txn_call *call,
                         struct txn_result *result, struct err *err)
{
    struct request r = {task, g, buf_reader_of(call->body, call->body_len), &result->body};
    arena_init(&r.arena, NULL);

    int code = 0;
    uint8_t kind = buf_take_u8(&r.in);
    if (kind == TXN_STATS_REPORT)
        code = report(&r, err);
    else if (kind == TXN_STATS_DIVIDE)
        code = divide(&r, err);
    else if (kind == TXN_STATS_SAMPLE)
        code = sample(&r, err);
    else
        r.in.bad = true;
    arena_done(&r.arena);

    if (!code && r.in.bad)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "request for tablet statistics is malformed");
    return code;
}
