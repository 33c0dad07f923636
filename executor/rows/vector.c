/* vector.c: gathering, slicing, hashing and comparing rows. */
#include "executor/rows/vector.h"

#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/compute.h"
#include "types/type/numeric/numeric_vec.h"
#include "types/type/type.h"

static struct bytes_view copy_view(const struct bytes_view *v, struct arena *arena)
{
    struct datum d = {.kind = PHYS_BYTES, .u.bytes = *v};
    return compute_copy_datum(&d, arena).u.bytes;
}

#define INLINED static inline __attribute__((always_inline))

INLINED void select_width(char *to, const char *from, const uint16_t *sel, uint32_t n, size_t width)
{
    enum { RUN = 16 };
    size_t i = 0;
    for (; i + RUN <= n; i += RUN) {
        bool is_run = sel[i + RUN - 1] - sel[i] == RUN - 1;
        for (size_t k = 0; is_run && k < RUN; k += 4)
            is_run &= load_le64((const uint8_t *)(sel + i + k)) ==
                      (sel[i] + k) * 0x0001000100010001u + 0x0003000200010000u;
        if (is_run) {
            memcpy(to + i * width, from + sel[i] * width, RUN * width);
            continue;
        }
#pragma GCC unroll 16
        for (size_t k = 0; k < RUN; k++)
            memcpy(to + (i + k) * width, from + sel[i + k] * width, width);
    }
    for (; i < n; i++)
        memcpy(to + i * width, from + sel[i] * width, width);
}

void values_select(void *to, const void *from, size_t width, const uint16_t *sel, uint32_t n)
{
    if (!sel)
        memcpy(to, from, n * width);
    else if (width == 2)
        select_width(to, from, sel, n, 2);
    else if (width == 4)
        select_width(to, from, sel, n, 4);
    else if (width == 8)
        select_width(to, from, sel, n, 8);
    else if (width == 16)
        select_width(to, from, sel, n, 16);
    else
        select_width(to, from, sel, n, width);
}

/* False: it met UINT32_MAX, and gave up. */
INLINED bool gather_width(char *to, const char *from, const uint32_t *idx, uint32_t n, size_t width)
{
#pragma GCC unroll 4
    for (size_t i = 0; i < n; i++) {
        if (idx[i] == UINT32_MAX)
            return false;
        memcpy(to + i * width, from + idx[i] * width, width);
    }
    return true;
}

INLINED void gather_any(struct vec *dst, const struct vec *src, const uint32_t *idx, size_t width,
                        struct arena *arena)
{
    char *to = dst->data;
    const char *from = src->data;
    if (!src->valid && gather_width(to, from, idx, dst->n, width))
        return;
    static const char zeros[sizeof(struct bytes_view)];
    const uint64_t *valid = src->valid;
    for (size_t first = 0, n = dst->n; first < n; first += 64) {
        uint64_t nulls = 0;
        for (size_t i = first, end = first + 64 < n ? first + 64 : n; i < end; i++) {
            bool is_null = idx[i] == UINT32_MAX || (valid && !bit_get(valid, idx[i]));
            memcpy(to + i * width, is_null ? zeros : from + idx[i] * width, width);
            nulls |= (uint64_t)is_null << i % 64;
        }
        if (nulls) {
            vec_need_valid(dst, arena);
            dst->valid[first / 64] = ~nulls;
        }
    }
}

static bool is_short_copy(const struct bytes_view *view)
{
    return view->len > VIEW_INLINE && view->len <= VIEW_SHORT_BYTES;
}

/* Strings from a dictionary or from the build side of a join repeat with the same address. A small
 * cache of addresses finds most repetitions, which then share one copy. */
static bool copy_short_batch(struct bytes_view *views, size_t n, struct arena *arena)
{
    enum { CACHE_BITS = 8, PREFETCH_ROWS = 16 };
    uint16_t recent[1 << CACHE_BITS] = {0}, originals[BATCH_ROWS];
    size_t bytes = 0;
    bool are_short = true;
    for (size_t i = 0; i < n; i++) {
        /* After a sort, the strings are scattered. */
        if (i + PREFETCH_ROWS < n && is_short_copy(&views[i + PREFETCH_ROWS])) {
            const struct bytes_view *later = &views[i + PREFETCH_ROWS];
            __builtin_prefetch(later->ptr);
            __builtin_prefetch(later->ptr + later->len - 1);
        }
        are_short &= views[i].len <= VIEW_SHORT_BYTES;
        originals[i] = (uint16_t)i;
        if (!is_short_copy(&views[i]))
            continue;
        /* The slot depends on the text, so that memory use is the same in every run. */
        const uint8_t *text = views[i].ptr;
        uint64_t ends = load_le64(text) + 31 * load_le64(text + views[i].len - 8);
        uint16_t *slot = &recent[ends * 0x9e3779b97f4a7c15u >> (64 - CACHE_BITS)];
        bool is_repeated = *slot < i && memcmp(&views[*slot], &views[i], sizeof *views) == 0;
        originals[i] = *slot = is_repeated ? *slot : (uint16_t)i;
        bytes += is_repeated ? 0 : views[i].len;
    }
    if (!bytes)
        return are_short;
    uint8_t *to = arena_alloc(arena, bytes);
    for (size_t i = 0; i < n; i++) {
        if (originals[i] != i) {
            views[i].ptr = views[originals[i]].ptr;
        } else if (is_short_copy(&views[i])) {
            /* With memcpy and a bounded length, gcc would inline a slow string instruction. */
            views[i].ptr = memmove(to, views[i].ptr, views[i].len);
            to += views[i].len;
        }
    }
    compute_tick(COMPUTE_BYTES(bytes));
    return are_short;
}

bool views_copy_short(struct bytes_view *views, uint32_t n, struct arena *arena)
{
    bool are_short = true;
    for (size_t first = 0; first < n; first += BATCH_ROWS)
        are_short &=
            copy_short_batch(views + first, n - first < BATCH_ROWS ? n - first : BATCH_ROWS, arena);
    return are_short;
}

/* The views of null rows must be empty. */
static void copy_strings(struct bytes_view *views, uint32_t n, struct arena *arena)
{
    if (views_copy_short(views, n, arena))
        return;
    for (uint32_t i = 0; i < n; i++)
        if (views[i].len > VIEW_SHORT_BYTES) /* op_next lets no batch out after a cancellation. */
            views[i] = compute_over(0) ? (struct bytes_view){0} : copy_view(&views[i], arena);
}

void vec_gather(struct vec *dst, const struct vec *src, const uint32_t *idx, uint32_t n, bool copy,
                struct arena *arena)
{
    size_t width = phys_width[src->kind];
    *dst = (struct vec){.kind = src->kind, .form = VEC_FLAT, .dec_scale = src->dec_scale, .n = n};
    dst->data = arena_alloc(arena, width * n);
    if (width == 2)
        gather_any(dst, src, idx, 2, arena);
    else if (width == 4)
        gather_any(dst, src, idx, 4, arena);
    else if (width == 8)
        gather_any(dst, src, idx, 8, arena);
    else if (width == 16)
        gather_any(dst, src, idx, 16, arena);
    else
        gather_any(dst, src, idx, width, arena);
    compute_tick(1 + n / 32);
    if (src->kind == PHYS_BYTES && copy)
        copy_strings(dst->data, n, arena);
}

/* Copies the values of rows that are not null, from a FLAT, CONST or DICT vector. */
static void copy_by_index(struct vec *dst, const struct vec *src, const uint16_t *rows, uint32_t n,
                          struct arena *arena, struct arena *scratch)
{
    const struct vec from = *src;
    struct vec values = {.kind = from.kind, .dec_scale = from.dec_scale};
    values.data = from.form == VEC_DICT ? from.dict->data : from.data;
    uint32_t few[16], *indexes = n <= 16 ? few : arena_alloc(scratch, n * sizeof *indexes);
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = from.form == VEC_CONST ? 0 : rows[i];
        uint32_t index = from.form == VEC_DICT ? from.codes[row] : row;
        indexes[i] = from.valid && !bit_get(from.valid, row) ? UINT32_MAX : index;
    }
    vec_gather(dst, &values, indexes, n, false, arena);
}

static void select_rows(struct vec *dst, const struct vec *src, const uint16_t *rows, uint32_t n,
                        struct arena *arena)
{
    struct vec from = *src;
    struct arena scratch;
    arena_init(&scratch, NULL);
    if (from.form == VEC_ENCODED) { /* Unlike vec_flatten, this does not clear the other rows. */
        from.form = VEC_FLAT;
        from.data = arena_alloc(&scratch, (size_t)from.n * phys_width[from.kind]);
        src->codec->decode(src, rows, n, from.data, arena);
    }
    if (from.form == VEC_FLAT && !from.valid) {
        *dst = (struct vec){.kind = from.kind, .dec_scale = from.dec_scale, .n = n};
        dst->data = arena_alloc(arena, (size_t)n * phys_width[from.kind]);
        values_select(dst->data, from.data, phys_width[from.kind], rows, n);
        compute_tick(1 + n / 32);
    } else {
        copy_by_index(dst, &from, rows, n, arena, &scratch);
    }
    arena_done(&scratch);
}

/* Copies one value of a FLAT or CONST vector. */
static void copy_one_row(struct vec *dst, const struct vec *src, uint32_t row, struct arena *arena)
{
    size_t width = phys_width[src->kind];
    void *data = memcpy(arena_alloc(arena, width), (const char *)src->data + row * width, width);
    *dst = (struct vec){.kind = src->kind, .dec_scale = src->dec_scale, .n = 1, .data = data};
    if (dst->kind == PHYS_BYTES && ((const struct bytes_view *)data)->len > VIEW_INLINE)
        copy_strings(data, 1, arena);
}

void vec_copy_rows(struct vec *dst, const struct vec *src, const uint16_t *rows, uint32_t n,
                   struct arena *arena)
{
    bool is_direct = !src->valid && (src->form == VEC_FLAT || src->form == VEC_CONST);
    if (n == 1 && is_direct && OPTIMIZATION(single_row_copies)) {
        copy_one_row(dst, src, rows && src->form == VEC_FLAT ? rows[0] : 0, arena);
        return;
    }

    select_rows(dst, src, rows, n, arena);
    if (dst->kind == PHYS_BYTES)
        copy_strings(dst->data, n, arena);
}

void batch_close_gaps(struct batch *b)
{
    uint32_t n = b->n_sel;
    if (!b->sel || !n)
        return;
    struct vec *cols = arena_memdup(b->arena, b->cols, b->n_cols * sizeof *cols);
    for (uint32_t c = 0; c < b->n_cols; c++) {
        struct vec *v = &cols[c];
        v->n = n;
        if (v->form == VEC_DICT && !v->valid && v->dict->n <= n) {
            uint16_t *codes = arena_alloc(b->arena, n * sizeof *codes);
            values_select(codes, v->codes, sizeof *codes, b->sel, n);
            v->codes = codes;
        } else if (v->form != VEC_CONST) {
            select_rows(v, &b->cols[c], b->sel, n, b->arena);
        }
    }
    b->cols = cols;
    b->n_rows = n;
    b->sel = NULL;
    b->n_sel = 0;
}

struct batch batch_view(const struct batch *b, const uint16_t *sel, uint32_t n_sel)
{
    struct batch view = *b;
    view.sel = sel;
    view.n_sel = n_sel;
    view.cols = arena_memdup(b->arena, b->cols, b->n_cols * sizeof *b->cols);
    return view;
}

void batch_cut(struct batch *b, uint32_t n)
{
    uint32_t live = batch_count(b);
    if (n >= live)
        return;
    if (b->sel) {
        b->n_sel = n;
        return;
    }
    b->n_rows = n;
    for (uint32_t c = 0; c < b->n_cols; c++)
        b->cols[c].n = n;
}

/* ---- hashing ---- */

uint64_t hash_text(const uint8_t *p, size_t len)
{
    enum { PIECE = 64 * 1024 };
    uint64_t h = 3;
    for (; len > PIECE && !compute_over(COMPUTE_BYTES(PIECE)); p += PIECE, len -= PIECE)
        h = hash_bytes(p, PIECE, h);
    return hash_bytes(p, len < PIECE ? len : PIECE, h);
}

static uint64_t hash_value(const struct vec *v, uint32_t row)
{
    switch ((enum phys_kind)v->kind) {
    case PHYS_BOOL:
        return hash_u64(((const uint8_t *)v->data)[row], 1);
    case PHYS_INT16:
        return hash_u64((uint64_t)((const int16_t *)v->data)[row], 2);
    case PHYS_INT32:
        return hash_u64((uint64_t)((const int32_t *)v->data)[row], 2);
    case PHYS_INT64:
        return hash_u64((uint64_t)((const int64_t *)v->data)[row], 2);
    case PHYS_BYTES: {
        const struct bytes_view *b = &((const struct bytes_view *)v->data)[row];
        return hash_text(view_data(b), b->len);
    }
    default:
        return hash_bytes((const char *)v->data + (size_t)row * phys_width[v->kind],
                          phys_width[v->kind], 4);
    }
}

void keys_hash(const struct vec *keys, uint32_t n_keys, uint32_t n_rows, uint64_t *hashes)
{
    for (uint32_t i = 0; i < n_rows; i++)
        hashes[i] = 0x9e3779b97f4a7c15u;
    for (uint32_t k = 0; k < n_keys; k++)
        for (uint32_t i = 0; i < n_rows; i++)
            hashes[i] =
                hash_combine(hashes[i], vec_is_null(&keys[k], i) ? 7 : hash_value(&keys[k], i));
}

static bool values_equal(const struct vec *a, uint32_t i, const struct vec *b, uint32_t j)
{
    if (a->kind != b->kind)
        return false;
    if (a->kind == PHYS_BYTES)
        return view_equal(&((const struct bytes_view *)a->data)[i],
                          &((const struct bytes_view *)b->data)[j]);
    size_t width = phys_width[a->kind];
    return memcmp((const char *)a->data + i * width, (const char *)b->data + j * width, width) == 0;
}

bool keys_equal(const struct vec *a, uint32_t i, const struct vec *b, uint32_t j, uint32_t n_keys,
                bool nulls_equal)
{
    for (uint32_t k = 0; k < n_keys; k++) {
        bool an = vec_is_null(&a[k], i), bn = vec_is_null(&b[k], j);
        if (an || bn) {
            if (!(an && bn && nulls_equal))
                return false;
            continue;
        }
        if (!values_equal(&a[k], i, &b[k], j))
            return false;
    }
    return true;
}

/* ---- row table ---- */

/* realloc that gives way: a table of millions of rows is hundreds of megabytes. */
void *grow_array(void *old, size_t used, size_t bytes)
{
    if (used < 1024 * 1024)
        return mem_resize(old, bytes);
    void *bigger = malloc(bytes);
    if (!bigger)
        return mem_resize(old, bytes);
    compute_copy(bigger, old, used);
    free(old);
    return bigger;
}

void *alloc_filled(size_t bytes, uint8_t fill)
{
    enum { PIECE = 128 * 1024 };
    char *memory = mem_alloc(bytes ? bytes : 1);
    for (size_t at = 0, n; at < bytes; at += n) {
        n = bytes - at < PIECE ? bytes - at : PIECE;
        memset(memory + at, fill, n);
        compute_tick(COMPUTE_BYTES(n));
    }
    return memory;
}

/* The table grew: its account learns of it. */
static void charge_table(struct row_table *t)
{
    uint64_t bytes = ((uint64_t)t->mask + 1) * sizeof *t->slots +
                     (uint64_t)t->cap * (sizeof *t->hashes + (t->n_keys + 1) * sizeof *t->keys);
    mem_charge_always(t->arena->account, bytes - t->charged_bytes);
    t->charged_bytes = bytes;
}

void row_table_init(struct row_table *t, uint32_t n_keys, struct arena *arena)
{
    *t = (struct row_table){.n_keys = n_keys, .arena = arena, .mask = 63};
    t->slots = mem_zalloc(t->mask + 1, sizeof *t->slots);
    charge_table(t);
}

void row_table_done(struct row_table *t)
{
    free(t->slots);
    free(t->hashes);
    free(t->keys);
    if (t->arena)
        mem_release(t->arena->account, t->charged_bytes);
    *t = (struct row_table){0};
}

static void grow_table(struct row_table *t)
{
    free(t->slots);
    t->mask = t->mask * 2 + 1;
    t->slots = alloc_filled(((size_t)t->mask + 1) * sizeof *t->slots, 0);
    for (uint32_t e = 0; e < t->n; e++) {
        if (e % 1024 == 1023)
            compute_tick(300);
        uint32_t at = (uint32_t)t->hashes[e] & t->mask;
        while (t->slots[at])
            at = (at + 1) & t->mask;
        t->slots[at] = e + 1;
    }
    charge_table(t);
}

static bool entry_equals(const struct row_table *t, uint32_t e, const struct vec *keys,
                         uint32_t row)
{
    for (uint32_t k = 0; k < t->n_keys; k++) {
        const struct datum *d = &t->keys[(size_t)e * t->n_keys + k];
        bool null = vec_is_null(&keys[k], row);
        if (null || d->null) {
            if (null != d->null)
                return false;
            continue;
        }
        struct datum v = vec_datum(&keys[k], row);
        if (v.kind != d->kind || v.dec_scale != d->dec_scale ||
            (v.kind == PHYS_BYTES ? !view_equal(&v.u.bytes, &d->u.bytes)
                                  : datum_compare(&v, d) != 0))
            return false;
    }
    return true;
}

uint32_t row_table_find(struct row_table *t, const struct vec *keys, uint32_t row, uint64_t hash,
                        bool add, bool *added)
{
    uint32_t at = (uint32_t)hash & t->mask;
    *added = false;
    for (; t->slots[at]; at = (at + 1) & t->mask) {
        uint32_t e = t->slots[at] - 1;
        if (t->hashes[e] == hash && entry_equals(t, e, keys, row))
            return e;
    }
    if (!add)
        return UINT32_MAX;
    if (t->n == t->cap) {
        t->cap = t->cap ? t->cap * 2 : 64;
        t->hashes = grow_array(t->hashes, t->n * sizeof *t->hashes, t->cap * sizeof *t->hashes);
        size_t width = t->n_keys * sizeof *t->keys;
        t->keys = grow_array(t->keys, t->n * width, t->cap * (width + sizeof *t->keys));
        charge_table(t);
    }
    uint32_t e = t->n++;
    t->hashes[e] = hash;
    for (uint32_t k = 0; k < t->n_keys; k++) {
        struct datum v = vec_datum(&keys[k], row);
        t->keys[(size_t)e * t->n_keys + k] = compute_copy_datum(&v, t->arena);
    }
    t->slots[at] = e + 1;
    *added = true;
    if (t->n * 2 > t->mask)
        grow_table(t);
    return e;
}

/* ---- mixed numeric forms ---- */

void vec_put_value(struct vec *v, uint32_t row, uint32_t type, const struct datum *value,
                   struct arena *arena)
{
    if (value->null || (value->kind == v->kind && value->dec_scale == v->dec_scale)) {
        if (value->null || v->kind != PHYS_BYTES) {
            vec_put(v, row, value, arena);
            return;
        }
        if (v->valid)
            bit_set(v->valid, row);
        ((struct bytes_view *)v->data)[row] = copy_view(&value->u.bytes, arena);
        return;
    }
    bool first = true;
    for (uint32_t i = 0; i < row && first; i++)
        first = vec_is_null(v, i);
    if (first) {
        uint64_t *valid = v->valid;
        vec_alloc(v, (enum phys_kind)value->kind, v->n, arena);
        v->valid = valid;
        v->dec_scale = value->dec_scale;
        vec_put(v, row, value, arena);
        return;
    }
    if (v->kind != PHYS_BYTES) {
        struct vec num;
        numeric_vec_to_num(v, NULL, row, arena, &num);
        struct vec whole;
        vec_alloc(&whole, PHYS_BYTES, v->n, arena);
        memcpy(whole.data, num.data, row * sizeof(struct bytes_view));
        whole.valid = v->valid;
        *v = whole;
    }
    struct numeric n;
    numeric_open(value, arena, &n);
    struct datum num = numeric_close_num(&n, arena);
    vec_put(v, row, &num, arena);
}
