/* window_input.c: reads a window's input, finds its groups, and pages it to a temporary file. */
#include "executor/window/window_input.h"

#include <assert.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/runtime/compute.h"
#include "executor/spill.h"
#include "types/type/float_rank.h"

enum { RESIDENT_MIN = 3 }; /* The chunks of the current row and of both ends of its frame. */

void window_input_init(struct window_input *input, struct op *op, struct sort_keys partition,
                       struct sort_keys order)
{
    *input = (struct window_input){.op = op, .keys = {partition, order}};
    list_init(&input->resident);
    arena_init(&input->last_arena, op->x->env.account);
}

void window_input_clear(struct window_input *input)
{
    window_input_release(input, INT64_MAX);
    free(input->chunks);
    arena_done(&input->last_arena);
    window_input_init(input, input->op, input->keys[WINDOW_PARTITION], input->keys[WINDOW_PEERS]);
}

void window_copy_rows(struct batch *from, uint32_t first, uint32_t count, struct batch *to)
{
    uint32_t rows[BATCH_ROWS], listed = 0;
    to->n_rows = count;
    for (uint32_t c = 0; count && c < from->n_cols; c++) {
        struct vec *v = &from->cols[c], *copy = &to->cols[c];
        vec_flatten(v, from->sel, from->n_sel, from->arena);
        if (from->sel || first || v->kind == PHYS_BYTES) {
            for (; listed < count; listed++)
                rows[listed] = batch_row(from, first + listed);
            vec_gather(copy, v, rows, count, true, to->arena);
            continue;
        }
        *copy = (struct vec){.kind = v->kind, .dec_scale = v->dec_scale, .n = count};
        copy->data = arena_memdup(to->arena, v->data, (size_t)count * phys_width[v->kind]);
        if (v->valid)
            copy->valid = arena_memdup(to->arena, v->valid, (count + 63) / 64 * sizeof *v->valid);
        compute_tick(1 + count / 64);
    }
}

/* ---- paging ---- */

static void drop_batch(struct window_input *input, struct window_chunk *chunk)
{
    input->resident_count--;
    input->resident_bytes -= chunk->batch->arena->total_bytes;
    list_remove(&chunk->link);
    batch_destroy(chunk->batch);
    chunk->batch = NULL;
}

static int write_chunk(struct window_input *input, struct window_chunk *chunk, struct err *err)
{
    if (!input->file)
        input->file = spill_create(input->op->x);
    input->resident_bytes -= chunk->batch->arena->total_bytes;
    chunk->file_start = spill_offset(input->file);
    int rc = spill_put(input->file, chunk->batch, err);
    input->resident_bytes += chunk->batch->arena->total_bytes;
    if (rc)
        return rc;
    chunk->file_end = spill_offset(input->file);
    input->written_count++;
    input->op->actual.spilled_bytes += chunk->file_end - chunk->file_start;
    return compute_check(BATCH_ROWS / 16, err);
}

static bool must_evict(const struct window_input *input)
{
    const struct exec *x = input->op->x;
    bool is_urgent = input->resident_count > 1 && input->resident_bytes > mem_room(x->env.account);
    return (input->resident_count > RESIDENT_MIN || is_urgent) &&
           spill_wanted(x, input->resident_bytes, 0);
}

/* Registers the chunk's batch, and makes room for it. */
static int add_resident(struct window_input *input, struct window_chunk *chunk, struct err *err)
{
    list_push_back(&input->resident, &chunk->link);
    input->resident_count++;
    input->resident_bytes += chunk->batch->arena->total_bytes;
    if (input->resident_bytes > input->op->actual.memory_bytes)
        input->op->actual.memory_bytes = input->resident_bytes;
    while (must_evict(input)) {
        assert(!list_is_empty(&input->resident));
        struct window_chunk *oldest =
            container_of(list_first(&input->resident), struct window_chunk, link);
        if (!oldest->file_end && write_chunk(input, oldest, err))
            return err->code;
        drop_batch(input, oldest);
    }
    if (mem_is_over(input->op->x->env.account))
        return exec_no_memory(input->op->x, "a window function", err);
    return compute_check(1 + chunk->batch->n_rows / 16, err);
}

static struct window_chunk *find_chunk(struct window_input *input, int64_t row, struct err *err)
{
    if (input->recent && row >= input->recent->first && row < input->recent->end)
        return input->recent;
    size_t low = input->chunk_first, high = input->chunk_end;
    if (bug_if(low == high || row < input->chunks[low]->first || row >= input->row_count, err))
        return NULL;
    while (high - low > 1) {
        size_t middle = low + (high - low) / 2;
        if (input->chunks[middle]->first <= row)
            low = middle;
        else
            high = middle;
    }
    return input->recent = input->chunks[low];
}

const struct window_chunk *window_input_load(struct window_input *input, int64_t row,
                                             struct err *err)
{
    struct window_chunk *chunk = find_chunk(input, row, err);
    if (!chunk || chunk->batch)
        return chunk;
    struct batch *batch;
    if (spill_read_at(input->file, chunk->file_start, chunk->file_end, &batch, err))
        return NULL;
    for (uint32_t c = 0; c < batch->n_cols; c++)
        vec_flatten(&batch->cols[c], NULL, 0, batch->arena);
    chunk->batch = batch;
    return add_resident(input, chunk, err) ? NULL : chunk;
}

void window_input_release(struct window_input *input, int64_t row)
{
    while (input->chunk_first < input->chunk_end && input->chunks[input->chunk_first]->end <= row) {
        struct window_chunk *chunk = input->chunks[input->chunk_first++];
        if (chunk->batch)
            drop_batch(input, chunk);
        input->written_count -= chunk->file_end != 0;
        input->recent = NULL;
        mem_release(input->op->x->env.account, sizeof *chunk);
        free(chunk);
        compute_tick(20);
    }
    if (!input->written_count) {
        spill_destroy(input->file);
        input->file = NULL;
    }
}

/* ---- the starts of groups ---- */

#define MARK_CHANGES(type, value_of)                                                               \
    for (uint32_t i = 1; i < n; i++)                                                               \
        differs[i] =                                                                               \
            value_of(((const type *)v->data)[i]) != value_of(((const type *)v->data)[i - 1]);      \
    break

static bool strings_differ(uint32_t type, bool has_one_form, const struct vec *v, uint32_t row)
{
    const struct bytes_view *view = (const struct bytes_view *)v->data + row;
    if (view->len > VIEW_INLINE && compute_over(COMPUTE_BYTES(view->len)))
        return false;
    if (vec_is_null(v, row) || vec_is_null(v, row - 1) || view_equal(view, view - 1))
        return false;
    if (has_one_form)
        return true;
    struct datum a = vec_datum(v, row), b = vec_datum(v, row - 1);
    return type_compare(type, &a, &b) != 0;
}

/* Sets differs[i] to whether the value of row i is distinct from that of row i - 1. */
static void mark_changes(uint32_t type, const struct vec *v, uint32_t n, uint8_t *restrict differs)
{
    const struct type_info *info = type_info(type);
    bool has_one_form = type != TYPE_NUMERIC && info && (info->flags & TYPE_PHYS_ORDER);
    switch (v->kind) {
    case PHYS_BOOL:
        MARK_CHANGES(uint8_t, +);
    case PHYS_INT16:
        MARK_CHANGES(int16_t, +);
    case PHYS_INT32:
        MARK_CHANGES(int32_t, +);
    case PHYS_INT64:
        MARK_CHANGES(int64_t, +);
    case PHYS_INT128:
        MARK_CHANGES(int128, +);
    case PHYS_FLOAT32:
        MARK_CHANGES(float, float_rank);
    case PHYS_FLOAT64:
        MARK_CHANGES(double, float_rank);
    default:
        for (uint32_t i = 1; i < n; i++)
            differs[i] = strings_differ(type, has_one_form, v, i);
    }
    for (uint32_t i = 1; v->valid && i < n; i++) {
        bool is_valid = bit_get(v->valid, i);
        differs[i] = is_valid != bit_get(v->valid, i - 1) || (is_valid && differs[i]);
    }
    compute_tick(1 + n / 16);
}

static void mark_starts(struct window_input *input, struct window_chunk *chunk)
{
    const struct datum *last = input->last_keys;
    uint32_t n = chunk->batch->n_rows;
    uint64_t starts[BATCH_WORDS] = {last == NULL};
    uint8_t differs[BATCH_ROWS] = {0};
    for (uint32_t level = 0; level < WINDOW_LEVEL_COUNT; level++) {
        for (uint32_t k = 0; k < input->keys[level].count; k++) {
            const struct plan_sort_key *key = &input->keys[level].items[k];
            struct datum first = vec_datum(&chunk->batch->cols[key->column], 0);
            differs[0] = last && sort_key_compare(key, last++, &first) != 0;
            mark_changes(key->type_oid, &chunk->batch->cols[key->column], n, differs);
            /* The multiplication collects the low bits of eight bytes in the top byte. */
            for (uint32_t i = 0; i < n; i += 8)
                starts[i / 64] |= (load_le64(differs + i) * 0x0102040810204080u >> 56) << i % 64;
        }
        memcpy(chunk->starts[level], starts, sizeof starts);
    }
}

static void keep_last_keys(struct window_input *input, const struct batch *batch)
{
    uint32_t count = input->keys[WINDOW_PARTITION].count + input->keys[WINDOW_PEERS].count;
    arena_reset(&input->last_arena);
    struct datum *to = input->last_keys = arena_array(&input->last_arena, struct datum, count + 1);
    for (uint32_t level = 0; level < WINDOW_LEVEL_COUNT; level++) {
        for (uint32_t k = 0; k < input->keys[level].count; k++) {
            const struct vec *v = &batch->cols[input->keys[level].items[k].column];
            struct datum value = vec_datum(v, batch->n_rows - 1);
            *to++ = compute_copy_datum(&value, &input->last_arena);
        }
    }
}

int window_input_find_start(struct window_input *input, enum window_level level, int64_t limit,
                            int64_t *row, struct err *err)
{
    while (*row < limit) {
        if (*row == input->row_count && window_input_read(input, err))
            return err->code;
        if (*row == input->row_count)
            return 0;
        const struct window_chunk *chunk = find_chunk(input, *row, err);
        if (!chunk || compute_check(1, err))
            return err->code;
        int64_t end = chunk->end < limit ? chunk->end : limit;
        while (*row < end) {
            int64_t at = *row - chunk->first;
            uint64_t bits = chunk->starts[level][at / 64] >> at % 64;
            if (bits & 1)
                return 0;
            *row += bits ? __builtin_ctzll(bits) : 64 - at % 64;
        }
        *row = end;
    }
    return 0;
}

/* ---- reading ---- */

static struct window_chunk *add_chunk(struct window_input *input, struct batch *take_batch)
{
    if (input->chunk_end == input->chunk_capacity) {
        size_t count = input->chunk_end - input->chunk_first, size = sizeof(struct window_chunk *);
        if (count)
            memmove(input->chunks, input->chunks + input->chunk_first, count * size);
        input->chunk_first = 0;
        input->chunk_end = count;
        input->chunk_capacity = 2 * count + 16;
        input->chunks = mem_resize(input->chunks, input->chunk_capacity * size);
    }
    struct window_chunk *chunk = input->chunks[input->chunk_end++] = mem_zalloc(1, sizeof *chunk);
    mem_charge_always(input->op->x->env.account, sizeof *chunk);
    chunk->batch = take_batch;
    chunk->first = input->row_count;
    chunk->end = input->row_count += take_batch->n_rows;
    return chunk;
}

static struct batch *read_range(struct window_input *input)
{
    struct window_range *range = &input->range;
    uint32_t left = range->end - range->first, count = left < BATCH_ROWS ? left : BATCH_ROWS;
    if (!count)
        return NULL;
    struct batch *batch = batch_for(input->op->x, range->sorter->rows.n_cols);
    sorter_gather(range->sorter, range->first, count, batch);
    range->first += count;
    return batch;
}

int window_input_read(struct window_input *input, struct err *err)
{
    struct op *child = input->op->child[0];
    struct batch *batch = child ? NULL : read_range(input);
    if (child && !input->has_ended && op_next(child, BATCH_ROWS, &batch, err))
        return err->code;
    input->has_ended = !batch;
    if (!batch)
        return 0;
    /* Only a sort's batches are known to be flat, to own their values and to be charged. */
    if (child && (batch->sel || child->plan->kind != PLAN_OP_SORT)) {
        struct batch *copy = batch_for(input->op->x, batch->n_cols);
        window_copy_rows(batch, 0, batch_count(batch), copy);
        batch_destroy(batch);
        batch = copy;
    }
    if (compute_check(0, err)) {
        batch_destroy(batch);
        return err->code;
    }
    struct window_chunk *chunk = add_chunk(input, batch);
    mark_starts(input, chunk);
    keep_last_keys(input, batch);
    return add_resident(input, chunk, err);
}
