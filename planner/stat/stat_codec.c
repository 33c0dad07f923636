/* stat_codec.c: statistics as bytes, for the table's stored descriptor.
 *
 *     u8 version = 1   u64 rows   u64 rows sampled   u32 columns, then per column
 *     u32 attnum   u32 type   f64 share of nulls, width, distinct
 *     u32 n common values   u32 n bounds   u32 bytes of the row that follows
 *     row (base/encoding/row.h): value i under id i, the common ones first   f32 share of each
 *         common one
 *     then, for each column again: u32 n classes, their bytes. This part may be missing or lost.
 */
#include <string.h>

#include "base/buf.h"
#include "base/encoding/row.h"
#include "planner/stat/stat.h"

enum { STAT_FORMAT = 1, HEAD_BYTES = 21, COLUMN_BYTES = 44 };

static void put_double(struct buf *out, double x)
{
    uint64_t bits;
    memcpy(&bits, &x, sizeof bits);
    buf_put_le64(out, bits);
}

static double get_double(const uint8_t *at)
{
    uint64_t bits = load_le64(at);
    double x;
    memcpy(&x, &bits, sizeof x);
    return x == x ? x : 0;
}

void stat_encode(const struct stat_table *t, struct buf *out)
{
    buf_put_u8(out, STAT_FORMAT);
    buf_put_le64(out, t->rows);
    buf_put_le64(out, t->sampled);
    buf_put_le32(out, t->n_columns);
    for (uint32_t i = 0; i < t->n_columns; i++) {
        const struct stat_column *c = &t->columns[i];
        struct buf row = {0};
        row_begin(&row);
        for (uint32_t k = 0; k < c->n_common + c->n_bounds; k++)
            row_append(&row, k, k < c->n_common ? &c->common[k] : &c->bounds[k - c->n_common]);
        buf_put_le32(out, (uint32_t)c->attnum);
        buf_put_le32(out, c->type);
        put_double(out, c->null_frac);
        put_double(out, c->width);
        put_double(out, c->distinct);
        buf_put_le32(out, c->n_common);
        buf_put_le32(out, c->n_bounds);
        buf_put_le32(out, (uint32_t)row.len);
        buf_put(out, row.data, row.len);
        buf_put(out, c->common_frac, c->n_common * sizeof *c->common_frac);
        buf_done(&row);
    }
    for (uint32_t i = 0; i < t->n_columns; i++) {
        buf_put_le32(out, t->columns[i].n_classes);
        buf_put(out, t->columns[i].classes, t->columns[i].n_classes);
    }
}

static bool read_values(const uint8_t *row, uint32_t len, struct arena *arena,
                        struct stat_column *c)
{
    struct row_reader r;
    uint32_t n = c->n_common + c->n_bounds;
    struct datum *values = arena_array(arena, struct datum, n + 1);
    if (!row_reader_init(&r, row, len))
        return false;
    for (uint32_t i = 0; i < n; i++) {
        uint32_t id;
        struct datum d;
        if (row_next(&r, &id, &d) != 1 || id != i || d.null)
            return false;
        values[i] = datum_copy(&d, arena);
    }
    c->common = values;
    c->bounds = values + c->n_common;
    return true;
}

/* Bytes read; 0 = malformed. */
static size_t read_column(const uint8_t *at, size_t left, struct arena *arena,
                          struct stat_column *c)
{
    if (left < COLUMN_BYTES)
        return 0;
    *c = (struct stat_column){.attnum = (int32_t)load_le32(at),
                              .type = load_le32(at + 4),
                              .null_frac = get_double(at + 8),
                              .width = get_double(at + 16),
                              .distinct = get_double(at + 24),
                              .n_common = load_le32(at + 32),
                              .n_bounds = load_le32(at + 36)};
    uint64_t len = load_le32(at + 40);
    if (c->n_common > STAT_COMMON_MAX || c->n_bounds > STAT_BUCKETS_MAX + 1 ||
        left - COLUMN_BYTES < len + c->n_common * sizeof *c->common_frac ||
        !read_values(at + COLUMN_BYTES, (uint32_t)len, arena, c))
        return 0;
    c->common_frac = arena_array(arena, float, c->n_common + 1);
    memcpy(c->common_frac, at + COLUMN_BYTES + len, c->n_common * sizeof *c->common_frac);
    return COLUMN_BYTES + len + c->n_common * sizeof *c->common_frac;
}

static bool read_classes(const uint8_t *at, size_t left, struct arena *arena, struct stat_table *t)
{
    for (uint32_t i = 0; left && i < t->n_columns; i++) {
        uint32_t n = left >= 4 ? load_le32(at) : UINT32_MAX;
        if (n > STAT_ROWS_KEPT || n > left - 4)
            return false;
        for (uint32_t k = 0; k < n; k++)
            if (at[4 + k] >= STAT_CLASSES)
                return false;
        t->columns[i].n_classes = n;
        t->columns[i].classes = arena_memdup(arena, at + 4, n);
        at += 4 + n;
        left -= 4 + n;
    }
    return true;
}

struct stat_table *stat_decode(const uint8_t *data, size_t len, struct arena *arena)
{
    if (len < HEAD_BYTES || data[0] != STAT_FORMAT)
        return NULL;
    struct stat_table *t = arena_new(arena, struct stat_table);
    uint32_t n = load_le32(data + 17);
    t->rows = load_le64(data + 1);
    t->sampled = load_le64(data + 9);
    t->analyzed = true;
    if (n > len / COLUMN_BYTES)
        return NULL;
    t->columns = arena_array(arena, struct stat_column, n + 1);
    size_t at = HEAD_BYTES;
    while (t->n_columns < n) {
        size_t used = read_column(data + at, len - at, arena, &t->columns[t->n_columns]);
        if (!used)
            return NULL;
        at += used;
        t->n_columns++;
    }
    return read_classes(data + at, len - at, arena, t) ? t : NULL;
}
