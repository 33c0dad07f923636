/* sst_rows.c: decodes rows into vectors, and appends those to the columns of a block. */
#include "storage/sst/sst_rows.h"

#include "base/encoding/row.h"
#include "storage/kv_schema.h"

enum { MARK_VALUE = 2, TIMESTAMP_BYTES = 8 };

/* Decodes one key part of all rows, and advances their positions in `at`. */
static bool decode_part(const struct sst_rows *rows, struct key_part part, const uint8_t **at,
                        struct vec *column, struct arena *arena)
{
    size_t width = part.desc ? 0 : part.kind == PHYS_INT64 ? 8 : part.kind == PHYS_INT32 ? 4 : 0;
    void *data = column->data;
    for (uint32_t i = 0, count = rows->count; i < count; i++) {
        const uint8_t *p = at[i], *end = rows->versions[i].key + rows->versions[i].key_len;
        struct datum value;
        if (width && (size_t)(end - p) > width && *p == MARK_VALUE) {
            if (width == 8)
                ((uint64_t *)data)[i] = load_be64(p + 1) ^ UINT64_C(1) << 63;
            else
                ((uint32_t *)data)[i] = load_be32(p + 1) ^ UINT32_C(1) << 31;
            at[i] = p + 1 + width;
        } else if (!key_decode(&at[i], end, &part, &value, arena)) {
            return false;
        } else if (value.kind == PHYS_BYTES && !value.null) {
            ((struct bytes_view *)data)[i] = value.u.bytes;
        } else {
            vec_put(column, i, &value, arena);
        }
    }
    return true;
}

static bool measure_column(struct sst_rows *rows, const struct vec *column)
{
    const struct bytes_view *views = column->kind == PHYS_BYTES ? column->data : NULL;
    const uint64_t *valid = column->valid;
    for (uint32_t i = 0, count = rows->count, width = phys_width[column->kind]; i < count; i++) {
        if (valid && !bit_get(valid, i))
            continue;
        if (views && views[i].len > SST_BLOB_THRESHOLD_BYTES)
            return false;
        rows->bytes[i] += views ? views[i].len + 2 : width;
        if (views && views[i].len > SST_WIDE_BYTES_MIN)
            rows->wide_bytes[i] += views[i].len;
    }
    return true;
}

bool sst_rows_decode(struct sst_rows *rows, const struct kv_schema *schema, struct arena *arena)
{
    struct row_columns values = {arena_array(arena, struct row_column, schema->n_columns)};
    const uint8_t **at = arena_alloc(arena, SST_ROWS_MAX * sizeof *at);
    rows->columns = arena_array(arena, struct vec, schema->n_columns);
    for (uint32_t c = 0; c < schema->n_columns; c++) {
        vec_alloc(&rows->columns[c], schema->columns[c].kind, rows->count, arena);
        rows->columns[c].dec_scale = schema->columns[c].dec_scale;
        if (!kv_schema_is_key(schema, c))
            values.items[values.n++] = (struct row_column){
                schema->columns[c].id, NULL, &rows->columns[c], &schema->columns[c].absent};
    }
    if (values.n + schema->n_key != schema->n_columns) /* The key names a column twice. */
        return false;
    row_columns_sort(&values);
    for (uint32_t i = 0; i < rows->count; i++) {
        const struct history_version *v = &rows->versions[i];
        if ((values.n || v->row_len != 1) &&
            !row_decode_whole(&values, i, v->row, v->row_len, arena) &&
            !row_decode(&values, i, v->row, v->row_len, arena))
            return false;
        at[i] = v->key;
        rows->bytes[i] = (uint32_t)v->key_len + TIMESTAMP_BYTES;
        rows->wide_bytes[i] = 0;
    }
    for (uint32_t k = 0; k < schema->n_key; k++)
        if (!decode_part(rows, kv_schema_key_part(schema, k), at,
                         &rows->columns[schema->key[k].column], arena))
            return false;
    for (uint32_t i = 0; i < rows->count; i++)
        if (at[i] != rows->versions[i].key + rows->versions[i].key_len)
            return false;
    for (uint32_t c = 0; c < values.n; c++)
        if (!measure_column(rows, values.items[c].to))
            return false;
    return true;
}

void sst_rows_put_column(const struct vec *column, uint32_t from, uint32_t to,
                         struct enc_build *out)
{
    bool is_plain = !column->valid && !out->null_count && !out->blob_count;
    bool is_wide = column->kind == PHYS_INT64;
    const void *data = column->data;
    if (is_plain && (is_wide || column->kind == PHYS_INT32)) {
        uint8_t *at = buf_extend(&out->values, sizeof(uint64_t) * (to - from));
        for (uint32_t i = from; i < to; i++, at += sizeof(uint64_t))
            store_le64(
                at, (uint64_t)(is_wide ? ((const int64_t *)data)[i] : ((const int32_t *)data)[i]));
        out->n += to - from;
    } else if (is_plain && column->kind == PHYS_BYTES) {
        const struct bytes_view *views = data;
        uint8_t *at = buf_extend(&out->values, sizeof(uint32_t) * (to - from));
        for (uint32_t i = from; i < to; i++, at += sizeof(uint32_t)) {
            buf_put(&out->heap, view_data(&views[i]), views[i].len);
            store_le32(at, (uint32_t)out->heap.len);
        }
        out->n += to - from;
    } else {
        for (uint32_t i = from; i < to; i++) {
            struct datum value = vec_datum(column, i);
            enc_build_put(out, &value);
        }
    }
}
