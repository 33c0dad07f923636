/* lsm_scan_patch.c: splices a few rows of other sources into a slice of a block.
 *
 * The result is in key order, as if the sources had been merged row by row. Its columns stay
 * encoded, and keep their dictionaries. Decoding a column decodes its chunk, opens a gap for
 * each inserted row, and stores the patched values.
 */
#include <assert.h>
#include <stdlib.h>

#include "base/column_dictionary.h"
#include "base/mem.h"
#include "storage/lsm/lsm_scan_int.h"

enum { ADDED_ENTRIES_MAX = 16 };

/* The state of an encoded vector with patches. */
struct patched_column {
    struct vec base;
    const struct vec *values; /* One flat value for each patch. */
    const struct scan_patches *patches;
    /* If the vector offers a dictionary, the codes of `values` and the entries that they add. */
    uint16_t *codes;
    struct bytes_view added[ADDED_ENTRIES_MAX];
};

/* The resources of the two batches that a patched batch consists of. */
struct patched_pins {
    struct batch *rows;
    void (*unpin)(void *pins);
    void *pins;
};

/* `data` holds the slice's `n` values, and has room for the inserted ones. */
static inline __attribute__((always_inline)) void splice_width(const struct scan_patches *patches,
                                                               uint8_t *data, size_t n,
                                                               const uint8_t *values, size_t width)
{
    size_t shift = patches->insert_count, end = n;
    for (uint32_t i = patches->count; i-- > 0;) {
        size_t row = patches->items[i].row;
        if (patches->items[i].is_insert) {
            memmove(data + (row + shift) * width, data + row * width, (end - row) * width);
            end = row;
            row += --shift;
        }
        memcpy(data + row * width, values + i * width, width);
    }
}

static void splice(const struct scan_patches *patches, void *data, size_t n, const void *values,
                   size_t width)
{
    if (width == 2)
        splice_width(patches, data, n, values, 2);
    else if (width == 4)
        splice_width(patches, data, n, values, 4);
    else if (width == 8)
        splice_width(patches, data, n, values, 8);
    else
        splice_width(patches, data, n, values, width);
}

/* Copies bits [from, end) into zeroed memory, `shift` places further up. */
static void copy_shifted(uint64_t *out, const uint64_t *bits, uint32_t from, uint32_t end,
                         uint32_t shift)
{
    for (uint32_t count; from < end; from += count) {
        uint32_t to = from + shift;
        count = 64 - (from % 64 > to % 64 ? from % 64 : to % 64);
        count = count < end - from ? count : end - from;
        uint64_t word = bits ? bits[from / 64] >> from % 64 : UINT64_MAX;
        out[to / 64] |= (word & UINT64_MAX >> (64 - count)) << to % 64;
    }
}

/* Acts as splice on bitmaps. NULL stands for a bitmap of ones. */
static uint64_t *splice_bits(const struct scan_patches *patches, const uint64_t *bits, uint32_t n,
                             const uint64_t *values, struct arena *arena)
{
    if (!bits && !values)
        return NULL;
    uint64_t *out = arena_array(arena, uint64_t, BATCH_WORDS);
    uint32_t from = 0, shift = 0;
    for (uint32_t i = 0; shift < patches->insert_count; i++) {
        if (!patches->items[i].is_insert)
            continue;
        copy_shifted(out, bits, from, patches->items[i].row, shift++);
        from = patches->items[i].row;
    }
    copy_shifted(out, bits, from, n, shift);
    shift = 0;
    for (uint32_t i = 0; i < patches->count; i++) {
        struct scan_patch patch = patches->items[i];
        if (!values || bit_get(values, i))
            bit_set(out, patch.row + shift);
        else
            bit_clear(out, patch.row + shift);
        shift += patch.is_insert;
    }
    return out;
}

/* Returns memory for all rows of the patched slice. `out` has room for only v->n values, which are
 * fewer if the batch was truncated. */
static void *begin_decoding(const struct vec *v, void *out, size_t width)
{
    const struct patched_column *column = v->enc;
    size_t row_count = column->base.n + column->patches->insert_count;
    assert(v->n <= row_count);
    return v->n < row_count ? mem_zalloc(row_count, width) : out;
}

static void end_decoding(const struct vec *v, void *take_rows, void *out, size_t width)
{
    if (take_rows == out)
        return;
    memcpy(out, take_rows, v->n * width);
    free(take_rows);
}

static void decode_column(const struct vec *v, const uint16_t *sel, uint32_t n_sel, void *data,
                          struct arena *arena)
{
    const struct patched_column *column = v->enc;
    const struct vec *base = &column->base;
    size_t width = phys_width[v->kind];
    void *rows = begin_decoding(v, data, width);
    if (base->form == VEC_FLAT)
        memcpy(rows, base->data, base->n * width);
    else
        base->codec->decode(base, column->patches->insert_count ? NULL : sel, n_sel, rows, arena);
    splice(column->patches, rows, base->n, column->values->data, width);
    end_decoding(v, rows, data, width);
}

static const struct vec_codec patched_codec = {.decode = decode_column};

static void decode_dictionary(const struct vec *v, void *entries, uint16_t *codes)
{
    const struct patched_column *column = v->enc;
    const struct vec *base = &column->base;
    uint16_t *rows = begin_decoding(v, codes, sizeof *codes);
    ((const struct encoded_dictionary *)base->dict)->decode(base, entries, rows);
    memcpy((struct bytes_view *)entries + base->dict->n, column->added,
           (v->dict->n - base->dict->n) * sizeof *column->added);
    splice(column->patches, rows, base->n, column->codes, sizeof *codes);
    end_decoding(v, rows, codes, sizeof *codes);
}

/* Returns the code of a value in the chunk's sorted dictionary, or the number of its entries. */
static uint32_t find_code(const struct enc_chunk *chunk, const struct bytes_view *value)
{
    for (uint32_t low = 0, high = chunk->count; low < high;) {
        uint32_t code = low + (high - low) / 2;
        int order =
            key_compare(chunk->values + chunk->ends[code],
                        chunk->ends[code + 1] - chunk->ends[code], view_data(value), value->len);
        if (order == 0)
            return code;
        if (order < 0)
            low = code + 1;
        else
            high = code;
    }
    return chunk->count;
}

/* Returns the chunk's dictionary extended by the patched values, or NULL if too many are new. */
static const struct vec *extend_dictionary(struct patched_column *column,
                                           const struct enc_chunk *chunk, struct arena *arena)
{
    const struct bytes_view *values = column->values->data;
    uint32_t size = chunk->count;
    column->codes = arena_array(arena, uint16_t, column->values->n);
    for (uint32_t i = 0; i < column->values->n; i++) {
        uint32_t code = vec_is_null(column->values, i) ? 0 : find_code(chunk, &values[i]);
        while (code >= chunk->count && code < size &&
               !view_equal(&column->added[code - chunk->count], &values[i]))
            code++;
        if (code == chunk->count + ADDED_ENTRIES_MAX || code > UINT16_MAX)
            return NULL;
        if (code == size)
            column->added[size++ - chunk->count] = values[i];
        column->codes[i] = (uint16_t)code;
    }
    struct encoded_dictionary *dictionary = arena_alloc(arena, sizeof *dictionary);
    *dictionary = (struct encoded_dictionary){*column->base.dict, decode_dictionary};
    dictionary->entries.n = size;
    return &dictionary->entries;
}

/* Returns whether all `values` are identical to the constant vector's value. */
static bool keeps_constant(const struct vec *constant, const struct vec *values)
{
    size_t width = phys_width[constant->kind];
    for (uint32_t i = 0; i < values->n; i++) {
        const void *value = (const uint8_t *)values->data + i * width;
        if (vec_is_null(values, i) != vec_is_null(constant, 0))
            return false;
        if (!vec_is_null(values, i) &&
            !(constant->kind == PHYS_BYTES ? view_equal(value, constant->data)
                                           : memcmp(value, constant->data, width) == 0))
            return false;
    }
    return true;
}

/* `chunk` is the origin of `v` if that has a dictionary, and NULL otherwise. */
static void patch_column(struct vec *v, const struct vec *values, const struct enc_chunk *chunk,
                         const struct scan_patches *patches, struct arena *arena)
{
    assert(values->form == VEC_FLAT && values->kind == v->kind && values->n == patches->count);
    if (v->form == VEC_CONST && keeps_constant(v, values)) {
        v->n += patches->insert_count;
        return;
    }
    if (v->form == VEC_CONST)
        vec_flatten(v, NULL, 0, arena);
    struct patched_column *column = arena_alloc(arena, sizeof *column);
    *column = (struct patched_column){.base = *v, .values = values, .patches = patches};
    *v = (struct vec){.kind = v->kind,
                      .form = VEC_ENCODED,
                      .dec_scale = v->dec_scale,
                      .n = v->n + patches->insert_count,
                      .valid = splice_bits(patches, v->valid, v->n, values->valid, arena),
                      .dict = chunk ? extend_dictionary(column, chunk, arena) : NULL,
                      .codec = &patched_codec,
                      .enc = column};
    if (column->base.form == VEC_FLAT)
        vec_flatten(v, NULL, 0, arena);
}

static void unpin_patched(void *arg)
{
    struct patched_pins both = *(struct patched_pins *)arg;
    both.unpin(both.pins);
    batch_destroy(both.rows);
}

int scan_emit_patched(struct task *task, struct lsm_scan *scan, struct scan_source *s, uint32_t n,
                      const uint64_t *live, const struct scan_patches *patches,
                      struct mem_account *account, struct batch **out, struct err *err)
{
    assert(patches->count == scan->n_pending && n + patches->insert_count <= BATCH_ROWS);
    struct batch *rows = NULL, *b = NULL;
    int code = scan_emit_pending(task, scan, account, &rows, err);
    if (code == 0)
        code = scan_emit_in_order(task, scan, s, n, live, account, &b, err);
    if (code) {
        batch_destroy(rows);
        return code;
    }
    struct scan_patches *kept = arena_memdup(b->arena, patches, sizeof *patches);
    kept->items = arena_memdup(b->arena, patches->items, patches->count * sizeof *kept->items);
    for (uint32_t i = 0; i < b->n_cols; i++) {
        const struct enc_chunk *chunk =
            b->cols[i].dict ? sst_block_column(s->block, scan->columns[i].id) : NULL;
        patch_column(&b->cols[i], &rows->cols[i], chunk, kept, b->arena);
    }
    b->n_rows += patches->insert_count;
    scan_set_selection(b, splice_bits(patches, live, n, NULL, b->arena), b->n_rows);
    struct patched_pins both = {rows, b->unpin, b->pins};
    b->pins = arena_memdup(rows->arena, &both, sizeof both);
    b->unpin = unpin_patched;
    *out = b;
    return 0;
}
