/* key_filter.c: builds and applies runtime join filters, and pushes them down to scans. */
#include "executor/key_filter.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "base/simd/simd.h"
#include "executor/exec_int.h"
#include "types/type/type.h"

#define INLINED static inline __attribute__((always_inline))

enum { HASHED_BITS = 16 }; /* The number of bits per key in a hashed filter. */

bool key_filter_suits(uint32_t type)
{
    const struct type_info *t = type_info(type);
    return t && (t->flags & TYPE_PHYS_ORDER) && t->phys >= PHYS_INT16 && t->phys <= PHYS_INT64;
}

INLINED int64_t value_at(const void *data, uint32_t row, size_t width)
{
    return width == 2   ? ((const int16_t *)data)[row]
           : width == 4 ? ((const int32_t *)data)[row]
                        : ((const int64_t *)data)[row];
}

/* Counts the set bits without the POPCNT instruction, which the oldest supported processors lack.
 */
INLINED uint32_t count_bits(uint32_t x)
{
    x -= x >> 1 & 0x55555555u;
    x = (x & 0x33333333u) + (x >> 2 & 0x33333333u);
    return ((x + (x >> 4)) & 0x0f0f0f0fu) * 0x01010101u >> 24;
}

/* Returns the index of the bitmap word for `key` and sets *bits to the key's bits in that word. In
 * an exact filter, an out-of-range key maps to an extra last word in which no bit is set. */
INLINED uint32_t find_word(const struct key_filter *filter, int64_t key, bool exact, uint32_t *bits)
{
    if (exact) {
        uint64_t offset = (uint64_t)key - (uint64_t)filter->min;
        *bits = 1u << offset % 32;
        return offset / 32 < filter->n_words ? (uint32_t)(offset / 32) : filter->n_words;
    }
    uint64_t hash = hash_u64((uint64_t)key, 0);
    *bits = 1u << hash % 32 | 1u << hash / 32 % 32;
    return (uint32_t)((hash >> 32) * filter->n_words >> 32);
}

static bool find_bounds(struct key_filter *filter, const struct vec *keys)
{
    size_t width = phys_width[keys->kind];
    int64_t min = INT64_MAX, max = INT64_MIN;
    for (uint32_t row = 0; !keys->valid && row < keys->n; row += BATCH_ROWS) {
        uint32_t n = keys->n - row < BATCH_ROWS ? keys->n - row : BATCH_ROWS;
        simd_integers(width)->extend_bounds((const char *)keys->data + row * width, n, &min, &max);
        compute_tick(1 + n / 128);
    }
    for (uint32_t row = 0; keys->valid && row < keys->n; row++) {
        int64_t key = value_at(keys->data, row, width);
        if (row % 4096 == 4095)
            compute_tick(100);
        if (!bit_get(keys->valid, row))
            continue;
        min = key < min ? key : min;
        max = key > max ? key : max;
    }
    filter->min = min;
    filter->max = max;
    return min <= max;
}

INLINED void add_keys(struct key_filter filter, struct vec keys, size_t width)
{
    for (uint32_t row = 0; row < keys.n; row++) {
        uint32_t bits;
        if (row % 4096 == 4095)
            compute_tick(200);
        if (keys.valid && !bit_get(keys.valid, row))
            continue;
        uint32_t at = find_word(&filter, value_at(keys.data, row, width), filter.exact, &bits);
        filter.words[at].bits |= bits;
    }
}

static void set_bits(struct key_filter *filter, const struct vec *keys)
{
    if (keys->kind == PHYS_INT16)
        add_keys(*filter, *keys, 2);
    else if (keys->kind == PHYS_INT32)
        add_keys(*filter, *keys, 4);
    else
        add_keys(*filter, *keys, 8);
    for (uint32_t at = 0; filter->exact && at < filter->n_words; at++) {
        if (at % 8192 == 8191)
            compute_tick(100);
        filter->words[at].before = filter->n_keys;
        filter->n_keys += count_bits(filter->words[at].bits);
    }
}

void key_filter_init(struct key_filter *filter, const struct vec *keys, double rows_probed,
                     struct mem_account *account)
{
    *filter = (struct key_filter){0};
    if (keys->kind < PHYS_INT16 || keys->kind > PHYS_INT64 || !find_bounds(filter, keys))
        return;
    uint64_t words = ((uint64_t)filter->max - (uint64_t)filter->min) / 32 + 1;
    filter->kind = keys->kind;
    filter->exact = words <= 2 * (uint64_t)keys->n ||
                    (words <= KEY_FILTER_SPARSE_WORDS_MAX && (double)words <= rows_probed &&
                     (!account || !account->limit_bytes ||
                      words * sizeof *filter->words <= account->limit_bytes / 64));
    filter->n_words = filter->exact ? (uint32_t)words : keys->n / (32 / HASHED_BITS) + 64;
    filter->charged_bytes = (filter->n_words + UINT64_C(1)) * sizeof *filter->words;
    filter->words = alloc_filled(filter->charged_bytes, 0);
    mem_charge_always(account, filter->charged_bytes);
    set_bits(filter, keys);
}

void key_filter_done(struct key_filter *filter, struct mem_account *account)
{
    free(filter->words);
    mem_release(account, filter->charged_bytes);
    *filter = (struct key_filter){0};
}

struct datum key_filter_bound(const struct key_filter *filter, bool upper)
{
    int64_t value = upper ? filter->max : filter->min;
    struct datum d = {.kind = filter->kind, .dec_scale = -1};
    if (filter->kind == PHYS_INT16)
        d.u.i16 = (int16_t)value;
    else if (filter->kind == PHYS_INT32)
        d.u.i32 = (int32_t)value;
    else
        d.u.i64 = value;
    return d;
}

/* ---- testing rows against a filter ---- */

bool key_filter_admits(const struct key_filter *filter, const struct datum *key)
{
    if (key->null || key->kind != filter->kind)
        return false;

    uint32_t bits;
    int64_t value = value_at(&key->u, 0, phys_width[key->kind]);
    uint32_t at = find_word(filter, value, filter->exact, &bits);
    return value >= filter->min && value <= filter->max && (filter->words[at].bits & bits) == bits;
}

/* Writes the rows that pass the filter to `out` and returns their number. The loop does not branch
 * on the values, because the processor cannot predict which rows pass. */
INLINED uint32_t select_rows(struct key_filter filter, const void *data, const uint16_t *sel,
                             uint32_t n, uint16_t *out, bool exact, size_t width)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel ? sel[i] : i, bits;
        uint32_t at = find_word(&filter, value_at(data, row, width), exact, &bits);
        out[kept] = (uint16_t)row;
        kept += (filter.words[at].bits & bits) == bits;
    }
    return kept;
}

INLINED uint32_t select_by_width(const struct key_filter *filter, const struct vec *v,
                                 const struct batch *b, uint16_t *out, bool exact)
{
    uint32_t n = batch_count(b);
    if (v->kind == PHYS_INT16)
        return select_rows(*filter, v->data, b->sel, n, out, exact, 2);
    if (v->kind == PHYS_INT32)
        return select_rows(*filter, v->data, b->sel, n, out, exact, 4);
    return select_rows(*filter, v->data, b->sel, n, out, exact, 8);
}

/* Returns true if find_positions can be used for `n` rows. The position after the bitmap must fit
 * into the keys' width. */
static bool has_positions(const struct key_filter *filter, uint32_t n)
{
    uint32_t words_max = (filter->kind == PHYS_INT16 ? UINT16_MAX : UINT32_MAX) / 32;
    return filter->exact && filter->n_words <= words_max && n >= OPTIMIZATION(dense_kernel_rows) &&
           n <= BATCH_ROWS;
}

/* Computes the keys' positions in an exact bitmap. A key outside the filter's bounds gets a
 * position whose bit is not set. */
static void find_positions(const struct key_filter *filter, const void *keys, const uint16_t *sel,
                           uint32_t n, uint32_t *positions)
{
    size_t width = phys_width[filter->kind];
    int64_t selected[BATCH_ROWS];
    if (sel)
        values_select(selected, keys, width, sel, n);
    simd_integers(width)->subtract_base(sel ? selected : keys, n, filter->min, filter->n_words * 32,
                                        positions);
}

static uint32_t select_by_positions(const struct key_filter *filter, const struct vec *v,
                                    const struct batch *b, uint16_t *out)
{
    const uint16_t *sel = b->sel;
    uint32_t n = batch_count(b), positions[BATCH_ROWS];
    uint64_t mask[BATCH_WORDS];
    find_positions(filter, v->data, sel, n, positions);
    simd()->mask_members(positions, n, (const uint32_t *)filter->words,
                         sizeof *filter->words / sizeof(uint32_t), mask);
    uint32_t kept = (uint32_t)simd()->select_marked(mask, n, out);
    for (uint32_t i = 0; sel && i < kept; i++)
        out[i] = sel[out[i]];
    return kept;
}

/* A row with a null key may pass the filter. The join discards that row later. */
void key_filter_apply(const struct key_filter *filter, struct batch *b, uint32_t column)
{
    struct vec *v = &b->cols[column];
    if (v->kind != filter->kind)
        return;
    uint16_t *sel = arena_alloc(b->arena, batch_count(b) * sizeof *sel);
    vec_flatten(v, b->sel, b->n_sel, b->arena);
    compute_tick(1 + batch_count(b) / 64);
    uint32_t kept = has_positions(filter, batch_count(b)) ? select_by_positions(filter, v, b, sel)
                    : filter->exact ? select_by_width(filter, v, b, sel, true)
                                    : select_by_width(filter, v, b, sel, false);
    if (kept == batch_count(b))
        return;
    b->n_sel = kept;
    b->sel = sel;
}

void key_filter_keep_admitted(const struct key_filter *filter, struct batch *b, uint32_t column)
{
    key_filter_apply(filter, b, column);
    const struct vec *v = &b->cols[column];
    if (filter->exact || v->kind != filter->kind)
        return;

    /* A hashed bitmap passes some keys that the storage layer has rejected by the bounds. */
    uint16_t *sel = arena_alloc(b->arena, batch_count(b) * sizeof *sel);
    uint32_t kept = 0;
    for (uint32_t i = 0; i < batch_count(b); i++) {
        uint32_t row = batch_row(b, i);
        int64_t value = value_at(v->data, row, phys_width[v->kind]);
        sel[kept] = (uint16_t)row;
        kept += value >= filter->min && value <= filter->max;
    }
    b->sel = sel;
    b->n_sel = kept;
}

INLINED void rank_rows(struct key_filter filter, const void *data, const uint16_t *sel, uint32_t n,
                       uint32_t *ranks, size_t width)
{
    /* Without gaps between the keys, a key's rank is its distance from the first. */
    if ((uint64_t)filter.max - (uint64_t)filter.min < filter.n_keys) {
        for (uint32_t i = 0; i < n; i++) {
            uint64_t key = (uint64_t)value_at(data, sel ? sel[i] : i, width);
            uint64_t offset = key - (uint64_t)filter.min;
            ranks[i] = (uint32_t)offset | -(uint32_t)(offset >= filter.n_keys);
        }
        return;
    }
    for (uint32_t i = 0; i < n; i++) {
        uint32_t bit, at = find_word(&filter, value_at(data, sel ? sel[i] : i, width), true, &bit);
        struct key_word word = filter.words[at];
        uint32_t absent = (uint32_t)-!(word.bits & bit);
        ranks[i] = (word.before + count_bits(word.bits & (bit - 1))) | absent;
    }
}

void key_filter_rank(const struct key_filter *filter, const struct vec *keys, uint32_t first,
                     const uint16_t *sel, uint32_t n, uint32_t *ranks)
{
    const char *data = (const char *)keys->data + (size_t)first * phys_width[keys->kind];
    if (keys->kind == PHYS_INT16)
        rank_rows(*filter, data, sel, n, ranks, 2);
    else if (keys->kind == PHYS_INT32)
        rank_rows(*filter, data, sel, n, ranks, 4);
    else if (keys->kind == PHYS_INT64)
        rank_rows(*filter, data, sel, n, ranks, 8);
    else /* A vector of only nulls can have any kind. */
        memset(ranks, 0xff, n * sizeof *ranks);
    const uint64_t *valid = keys->valid;
    for (uint32_t i = 0; valid && i < n; i++) /* KEY_NONE has all bits set. */
        ranks[i] |= (uint32_t)bit_get(valid, first + (sel ? sel[i] : i)) - 1;
    compute_tick(1 + n / 32);
}

/* ---- pushing a filter down to a scan ---- */

static struct op *trace_projection(struct op *op, uint32_t *column)
{
    const struct plan *plan = &op->x->plan->plan;
    const struct plan_project *project = (const struct plan_project *)op->plan;
    struct expr_program_info info;
    uint32_t len;
    const void *code =
        plan_program_code(plan, plan_list_get(plan, project->programs, *column), &len);
    /* A plain column reference has two instructions: one load and one output. */
    if (!expr_program_info(code, len, &info) || info.n_instructions != 2 || info.n_columns != 1)
        return NULL;
    *column = info.columns[0];
    return op->child[0];
}

static struct op *trace_groups(struct op *op, uint32_t *column)
{
    const struct plan_aggregate *aggregate = (const struct plan_aggregate *)op->plan;
    if (aggregate->sets.n || *column >= aggregate->groups.n)
        return NULL;
    *column = plan_list_get(&op->x->plan->plan, aggregate->groups, *column);
    return op->child[0];
}

static struct op *trace_join(struct op *op, uint16_t type, uint32_t *column)
{
    uint32_t n_left = op->child[0]->plan->n_cols;
    if (type == PLAN_JOIN_RIGHT_SEMI || type == PLAN_JOIN_RIGHT_ANTI)
        return op->child[1];
    if (type == PLAN_JOIN_FULL || type == PLAN_JOIN_SINGLE)
        return NULL;
    if (*column < n_left)
        return op->child[0];
    *column -= n_left;
    return type == PLAN_JOIN_INNER ? op->child[1] : NULL;
}

static struct op *trace_column(struct op *op, uint32_t *column)
{
    switch (op->plan->kind) {
    case PLAN_OP_FILTER:
        return op->child[0];
    case PLAN_OP_PROJECT:
        return trace_projection(op, column);
    case PLAN_OP_AGGREGATE:
        return trace_groups(op, column);
    case PLAN_OP_HASH_JOIN:
        return trace_join(op, ((const struct plan_hash_join *)op->plan)->join_type, column);
    case PLAN_OP_LOOKUP_JOIN:
        return trace_join(op, ((const struct plan_lookup_join *)op->plan)->join_type, column);
    case PLAN_OP_EXCHANGE:
        return op->vt->in_place(op);
    default:
        return NULL;
    }
}

/* An exchange whose fragment runs on other nodes takes filters in place of its scans. */
static bool takes_filters(struct op *op)
{
    return op->plan->kind == PLAN_OP_SCAN ||
           (op->plan->kind == PLAN_OP_EXCHANGE && !op->vt->in_place(op));
}

struct op *key_filter_target(struct op *op, uint32_t *column)
{
    /* Stop at an operator that calls functions with side effects (`in_turn`), because those calls
     * must also run for the rows that the filter would remove. */
    while (op && !op->in_turn && !takes_filters(op))
        op = trace_column(op, column);
    return op && !op->in_turn ? op : NULL;
}

/* If *column of `op` is a key of an inner hash join, returns the input that does not supply it, and
 * sets *column to the equal key of that input. Returns NULL otherwise. */
static struct op *trace_equal_key(struct op *op, uint32_t *column)
{
    const struct plan_hash_join *join = (const struct plan_hash_join *)op->plan;
    if (op->plan->kind != PLAN_OP_HASH_JOIN || join->join_type != PLAN_JOIN_INNER ||
        !OPTIMIZATION(join_filter_equal_keys))
        return NULL;

    const struct plan *plan = &op->x->plan->plan;
    uint32_t left_count = op->child[0]->plan->n_cols;
    for (uint32_t k = 0; k < join->left_keys.n; k++) {
        uint32_t left = plan_list_get(plan, join->left_keys, k);
        uint32_t right = plan_list_get(plan, join->right_keys, k);
        if (*column != left && *column != left_count + right)
            continue;
        bool is_left = *column == left;
        *column = is_left ? right : left;
        return op->child[is_left];
    }
    return NULL;
}

static void visit_branches(struct op *op, uint32_t column, uint32_t depth,
                           key_filter_visit_fn *visit, void *ctx)
{
    enum { DEPTH_MAX = 64 };
    while (op && !op->in_turn && !takes_filters(op)) {
        uint32_t equal_column = column;
        struct op *other = depth < DEPTH_MAX ? trace_equal_key(op, &equal_column) : NULL;
        if (other)
            visit_branches(other, equal_column, depth + 1, visit, ctx);

        if (op->plan->kind == PLAN_OP_AGGREGATE && trace_groups(op, &(uint32_t){column}))
            visit(ctx, op, column);

        if (op->plan->kind == PLAN_OP_APPEND && depth < DEPTH_MAX) {
            visit_branches(op->child[1], column, depth + 1, visit, ctx);
            op = op->child[0];
        } else {
            op = trace_column(op, &column);
        }
    }
    if (op && !op->in_turn)
        visit(ctx, op, column);
}

void key_filter_visit_targets(struct op *op, uint32_t column, key_filter_visit_fn *visit, void *ctx)
{
    visit_branches(op, column, 0, visit, ctx);
}

static void add_scanned_rows(void *total, struct op *op, uint32_t column)
{
    if (takes_filters(op))
        *(double *)total += 1 + (double)op->plan->work.scanned;
}

double key_filter_estimate_tests(struct op *op, uint32_t column)
{
    double rows = 0;
    visit_branches(op, column, 0, add_scanned_rows, &rows);
    return rows;
}
