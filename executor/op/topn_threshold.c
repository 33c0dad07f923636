/* topn_threshold.c: filters the input of a top-N sort by its first key. */
#include "executor/op/topn_threshold.h"

#include <stdlib.h>

#include "base/buf.h"
#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/compute.h"
#include "executor/rows/key_table.h"
#include "executor/rows/vector.h"
#include "types/type/float_rank.h"
#include "types/type/type.h"

enum { KEEP_MAX = 1 << 16 };

void topn_threshold_init(struct topn_threshold *bar, const struct plan_sort_key *key, uint64_t keep,
                         struct arena *arena)
{
    *bar = (struct topn_threshold){.key = key, .keep = (uint32_t)keep};
    if (OPTIMIZATION(top_n_threshold) && keep && keep <= KEEP_MAX)
        bar->heap = arena_alloc(arena, keep * sizeof *bar->heap);
}

static bool has_ranks(uint32_t type, const struct vec *v)
{
    const struct type_info *info = type_info(type);
    if (type == TYPE_NUMERIC)
        return v->kind == PHYS_INT64;
    if (type == TYPE_FLOAT8)
        return true;
    return info && (info->flags & TYPE_PHYS_ORDER) &&
           (v->kind == PHYS_INT16 || v->kind == PHYS_INT32 || v->kind == PHYS_INT64 ||
            v->kind == PHYS_BYTES);
}

static uint64_t rank_integer(int64_t value)
{
    return (uint64_t)value ^ (uint64_t)1 << 63;
}

static uint64_t rank_bytes(const struct bytes_view *value)
{
    return load_be64(view_data(value)); /* A short string is padded with zeros in its view. */
}

static uint64_t rank_value(const struct vec *v, uint32_t row)
{
    switch (v->kind) {
    case PHYS_INT16:
        return rank_integer(((const int16_t *)v->data)[row]);
    case PHYS_INT32:
        return rank_integer(((const int32_t *)v->data)[row]);
    case PHYS_INT64:
        return rank_integer(((const int64_t *)v->data)[row]);
    case PHYS_FLOAT64:
        return float_rank(((const double *)v->data)[row]);
    default:
        return rank_bytes((const struct bytes_view *)v->data + row);
    }
}

static void add_rank(struct topn_threshold *bar, uint64_t rank)
{
    uint64_t *heap = bar->heap;
    uint32_t at = 0;
    if (bar->n < bar->keep) {
        for (at = bar->n++; at && heap[(at - 1) / 2] < rank; at = (at - 1) / 2)
            heap[at] = heap[(at - 1) / 2];
    } else {
        for (uint32_t child = 1; child < bar->n; at = child, child = 2 * at + 1) {
            child += child + 1 < bar->n && heap[child + 1] > heap[child];
            if (heap[child] <= rank)
                break;
            heap[at] = heap[child];
        }
    }
    heap[at] = rank;
}

/* Returns the ranks of the live rows, or NULL if they cannot be compared with the earlier ones. */
static uint64_t *rank_rows(struct topn_threshold *bar, struct batch *b)
{
    struct vec *v = &b->cols[bar->key->column];
    if (!has_ranks(bar->key->type_oid, v) ||
        (bar->kind && (v->kind != bar->kind || v->dec_scale != bar->dec_scale)))
        return NULL;
    bar->kind = v->kind;
    bar->dec_scale = v->dec_scale;
    vec_flatten(v, b->sel, b->n_sel, b->arena);
    uint32_t live = batch_count(b);
    uint64_t *ranks = arena_alloc(b->arena, live * sizeof *ranks);
    uint64_t flip = bar->key->desc ? UINT64_MAX : 0, null = bar->key->nulls_first ? 0 : UINT64_MAX;
    for (uint32_t i = 0; i < live; i++) {
        uint32_t row = batch_row(b, i);
        ranks[i] = vec_is_null(v, row) ? null : rank_value(v, row) ^ flip;
    }
    return ranks;
}

/* Returns true if a live row may be among the first N, given that the heap is full. */
static bool has_candidate(const struct topn_threshold *bar, const struct batch *b,
                          const uint64_t *ranks)
{
    uint64_t best = UINT64_MAX, worst_kept = bar->heap[0];
    for (uint32_t i = 0, live = batch_count(b); i < live; i++)
        best = ranks[i] < best ? ranks[i] : best;
    /* Different strings can have one rank, and nulls share theirs with an extreme value. */
    bool ties_lose =
        bar->is_only_key && bar->kind != PHYS_BYTES && worst_kept != 0 && worst_kept != UINT64_MAX;
    return ties_lose ? best < worst_kept : best <= worst_kept;
}

bool topn_threshold_bound(const struct topn_threshold *bar, struct datum *out)
{
    if (!bar->heap || bar->n < bar->keep || bar->key->nulls_first || bar->heap[0] == UINT64_MAX)
        return false;
    int64_t value = (int64_t)((bar->key->desc ? ~bar->heap[0] : bar->heap[0]) ^ rank_integer(0));
    *out = (struct datum){.kind = bar->kind, .dec_scale = bar->dec_scale};
    if (bar->kind == PHYS_INT16)
        out->u.i16 = (int16_t)value;
    else if (bar->kind == PHYS_INT32)
        out->u.i32 = (int32_t)value;
    else
        out->u.i64 = value;
    return bar->kind == PHYS_INT16 || bar->kind == PHYS_INT32 || bar->kind == PHYS_INT64;
}

void topn_threshold_apply(struct topn_threshold *bar, struct batch *b)
{
    const uint64_t *ranks = bar->heap ? rank_rows(bar, b) : NULL;
    uint32_t live = batch_count(b), n = 0;
    if (!ranks)
        return;
    if (bar->n == bar->keep && !has_candidate(bar, b, ranks)) {
        batch_cut(b, 0);
        return;
    }
    /* If the batch's last row sorts before its first, add the rows from the end, which needs fewer
     * heap updates. This is common when a query wants the newest rows, which are stored last. */
    bool backwards = ranks[live - 1] < ranks[0];
    for (uint32_t i = 0; i < live; i++) {
        uint64_t rank = ranks[backwards ? live - 1 - i : i];
        if (bar->n < bar->keep || rank < bar->heap[0])
            add_rank(bar, rank);
    }
    uint16_t *sel = arena_alloc(b->arena, live * sizeof *sel);
    for (uint32_t i = 0; i < live; i++) {
        sel[n] = (uint16_t)batch_row(b, i);
        n += ranks[i] <= bar->heap[0];
    }
    b->sel = sel;
    b->n_sel = n;
    compute_tick(1 + live / 16);
}

/* ---- a threshold for each partition ---- */

enum { PARTITIONS_BYTES_MAX = 64 << 20, PARTITIONS_ROOM_SHARE = 8 };

struct topn_partitions {
    struct topn_threshold bar; /* Its heap is that of the current row's partition. */
    struct arena arena;
    uint32_t *columns;
    struct key_codec codec;
    struct key_table table;
    /* The heaps of the first heap_count entries of the table. They start full of the highest rank.
     * Later partitions have no threshold. */
    uint64_t *heaps;
    uint32_t heap_count, heap_capacity, heap_count_max;
    uint64_t bytes_max;
};

struct topn_partitions *topn_partitions_create(const struct plan_sort_key *keys,
                                               uint32_t partition_key_count, uint64_t keep,
                                               struct mem_account *account)
{
    if (keep > KEEP_MAX || !partition_key_count)
        return NULL;
    struct topn_partitions *p = mem_zalloc(1, sizeof *p);
    p->bar.key = &keys[partition_key_count];
    p->bar.n = p->bar.keep = (uint32_t)keep;
    arena_init(&p->arena, account);
    uint32_t *types = arena_array(&p->arena, uint32_t, partition_key_count);
    p->columns = arena_array(&p->arena, uint32_t, partition_key_count);
    for (uint32_t i = 0; i < partition_key_count; i++) {
        p->columns[i] = keys[i].column;
        types[i] = keys[i].type_oid;
    }
    key_codec_init(&p->codec, types, partition_key_count, true, &p->arena);
    key_table_init(&p->table, &p->codec, account);
    uint64_t share = mem_room(account) / PARTITIONS_ROOM_SHARE;
    p->bytes_max = (share < PARTITIONS_BYTES_MAX ? share : PARTITIONS_BYTES_MAX) / 2;
    p->heap_count_max = (uint32_t)(p->bytes_max / (keep * sizeof *p->heaps));
    return p;
}

static size_t heap_bytes(const struct topn_partitions *p, uint32_t count)
{
    return (size_t)count * p->bar.keep * sizeof *p->heaps;
}

void topn_partitions_destroy(struct topn_partitions *partitions)
{
    if (!partitions)
        return;
    key_table_clear(&partitions->table);
    mem_release(partitions->arena.account, heap_bytes(partitions, partitions->heap_capacity));
    arena_done(&partitions->arena);
    free(partitions->heaps);
    free(partitions);
}

static void add_heaps(struct topn_partitions *p)
{
    uint32_t count = p->table.n < p->heap_count_max ? p->table.n : p->heap_count_max;
    if (count > p->heap_capacity) {
        uint32_t capacity = 2 * count < p->heap_count_max ? 2 * count : p->heap_count_max;
        mem_charge_always(p->arena.account, heap_bytes(p, capacity - p->heap_capacity));
        p->heaps = grow_array(p->heaps, heap_bytes(p, p->heap_count), heap_bytes(p, capacity));
        p->heap_capacity = capacity;
    }
    for (; p->heap_count < count; p->heap_count++) {
        memset((char *)p->heaps + heap_bytes(p, p->heap_count), 0xff, heap_bytes(p, 1));
        compute_tick(COMPUTE_BYTES(heap_bytes(p, 1)));
    }
}

static int find_partitions(struct topn_partitions *p, struct batch *b, uint32_t *entries,
                           struct err *err)
{
    struct key_rows keys;
    if (p->table.n < p->heap_count_max && key_table_bytes(&p->table) < p->bytes_max)
        return key_table_add_batch(&p->table, b, p->columns, entries, err);
    if (key_rows_of(&p->codec, b, p->columns, &keys, err))
        return err->code;
    key_table_find(&p->table, &keys, entries);
    return 0;
}

int topn_partitions_apply(struct topn_partitions *partitions, struct batch *b, struct err *err)
{
    struct topn_threshold *bar = &partitions->bar;
    const uint64_t *ranks = rank_rows(bar, b);
    if (!ranks)
        return 0;
    uint32_t live = batch_count(b), n = 0, *entries = arena_alloc(b->arena, live * sizeof *entries);
    uint16_t *sel = arena_alloc(b->arena, live * sizeof *sel);
    if (find_partitions(partitions, b, entries, err))
        return err->code;
    add_heaps(partitions);
    for (uint32_t i = 0; i < live; i++) {
        if (entries[i] < partitions->heap_count) {
            bar->heap = partitions->heaps + (size_t)entries[i] * bar->keep;
            if (ranks[i] > bar->heap[0])
                continue;
            add_rank(bar, ranks[i]);
        }
        sel[n++] = (uint16_t)batch_row(b, i);
    }
    b->sel = sel;
    b->n_sel = n;
    return compute_check(1 + live / 8, err);
}
