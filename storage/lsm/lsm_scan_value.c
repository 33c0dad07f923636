/* lsm_scan_value.c: measures the long values of a scan's rows, and fetches or omits them. */
#include "storage/lsm/lsm_scan_int.h"

static bool is_unread(const struct lsm_scan *scan, uint32_t column_id, uint64_t len)
{
    return (scan->spec.unread_columns & row_column_bit(column_id)) &&
           len >= (uint64_t)OPTIMIZATION(inherited_value_bytes);
}

static bool is_returned(const struct lsm_scan *scan, uint32_t column_id)
{
    return scan->returned_bytes & sst_column_bit(column_id);
}

static uint64_t count_fetched(const struct lsm_scan *scan, uint32_t column_id, struct datum ref)
{
    uint64_t len = sst_blob_length(&ref);
    return is_unread(scan, column_id, len) ? 0 : len;
}

uint64_t scan_long_bytes(const struct lsm_scan *scan, const struct sst_block *block, uint32_t row)
{
    uint64_t bytes = 0;
    for (const struct enc_chunk *c = block->cols; c < block->cols + block->n_cols; c++)
        if (enc_is_blob(c, row) && !c->in_pages && is_returned(scan, c->column_id))
            bytes += count_fetched(scan, c->column_id, enc_get(c, row));
    return bytes;
}

bool scan_has_paged_blobs(const struct lsm_scan *scan, const struct sst_block *block)
{
    for (const struct enc_chunk *c = block->cols; c < block->cols + block->n_cols; c++)
        if (c->blobs && c->in_pages && is_returned(scan, c->column_id))
            return true;
    return false;
}

int scan_add_paged_bytes(struct task *task, struct lsm_scan *scan, const struct scan_row *row,
                         struct err *err)
{
    const struct sst_block *block = row->block;
    for (const struct enc_chunk *c = block->cols; c < block->cols + block->n_cols; c++) {
        if (!c->in_pages || !enc_is_blob(c, row->row) || !is_returned(scan, c->column_id))
            continue;
        struct datum ref;
        arena_reset(&scan->scratch);
        if (sst_file_stored(task, &scan->values, row->file->sst, block, c, row->row, &scan->scratch,
                            &ref, err))
            return err->code;
        scan->long_bytes += count_fetched(scan, c->column_id, ref);
    }
    return 0;
}

/* An uncommitted value has to be copied into each new version of its row. It passes through the
 * statement, which limits the size of its write requests. */
static bool may_omit(const struct lsm_scan *scan, const struct mem_node *node, uint32_t column_id,
                     uint64_t len)
{
    return is_unread(scan, column_id, len) &&
           !(scan->snapshot->mems[0]->is_overlay && node->ts == scan->spec.ts);
}

uint64_t scan_node_bytes(const struct lsm_scan *scan, const struct mem_node *node)
{
    if (node->deleted || (node->row_len <= SST_BLOB_THRESHOLD_BYTES && !mem_node_inherits(node)))
        return scan->spec.may_pause ? node->row_len : 0;
    struct row_parts row = row_split(mem_node_row(node), node->row_len);
    struct row_reader reader;
    struct datum value;
    uint64_t bytes = 0;
    uint32_t id;
    if (!row_reader_init(&reader, row.body, row.body_len))
        return 0;
    while (row_next(&reader, &id, &value) > 0) {
        if (value.null || value.kind != PHYS_BYTES || !is_returned(scan, id))
            continue;
        if (row_inherits_column(&row, id))
            bytes += count_fetched(scan, id, value);
        else if (scan->spec.may_pause && !may_omit(scan, node, id, value.u.bytes.len))
            bytes += value.u.bytes.len;
    }
    return bytes;
}

int scan_reserve(struct task *task, struct lsm_scan *scan, uint64_t bytes, uint64_t *charged_bytes,
                 struct err *err)
{
    if (scan->spec.waits_for_memory)
        return scan_memory_reserve(task, bytes, charged_bytes, err);
    scan_memory_set(charged_bytes, *charged_bytes + bytes);
    return 0;
}

int scan_fetch(struct task *task, struct lsm_scan *scan, const struct scan_row *row,
               uint32_t column_id, struct arena *arena, struct datum *value, struct err *err)
{
    if (is_unread(scan, column_id, sst_blob_length(value))) {
        value->u.bytes = row_placeholder();
        return 0;
    }
    if (row->block && value->u.bytes.len != ROW_REFERENCE_BYTES)
        return sst_file_blob(task, row->file->sst, value, arena, &scan->reads, &value->u.bytes,
                             err);
    struct lsm_found f = {.node = row->node, .block = row->block, .row = row->row};
    return lsm_found_resolve(task, scan->snapshot, &f, column_id, &scan->reads, arena, value, err);
}

void scan_detach_value(struct task *task, const struct lsm_scan *scan, const struct mem_node *node,
                       uint32_t column_id, struct arena *arena, struct bytes_view *value)
{
    if (may_omit(scan, node, column_id, value->len))
        *value = row_placeholder();
    else if (scan->spec.may_pause && value->len > VIEW_INLINE)
        *value = view_copy_slowly(task, arena, value->ptr, value->len);
}
