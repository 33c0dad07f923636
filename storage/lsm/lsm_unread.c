/* lsm_unread.c: builds a row with placeholders or references for its unread values. */
#include "storage/lsm/lsm_unread.h"

#include "base/config/optimization.h"
#include "base/runtime/scan_memory.h"
#include "storage/kv_schema.h"
#include "storage/lsm/lsm_read.h"

struct builder {
    struct task *task;
    const struct lsm_unread *request;
    struct lsm_snapshot *snapshot;
    struct lsm_found found;
    struct arena arena;
    struct buf *body;
    struct buf ids; /* The columns that got a reference. */
    uint64_t charged_bytes;
};

enum value_form { FORM_PLAIN, FORM_BLOB, FORM_INHERITED };

static int fail_malformed(const struct builder *b, struct err *err)
{
    return err_set(err, ERR_DATA_CORRUPTED, "a row of physical table %llu is malformed",
                   (unsigned long long)b->snapshot->schema->schema->id);
}

static bool is_wanted(const struct builder *b, uint32_t id)
{
    const struct kv_schema *schema = b->snapshot->schema->schema;
    if (b->request->wants_references && !(b->request->columns & row_column_bit(id)))
        return false;
    int at = kv_schema_column(schema, id);
    return at >= 0 && !kv_schema_is_key(schema, (uint32_t)at);
}

static struct bytes_view make_reference(struct builder *b, const struct bytes_view *stored,
                                        enum value_form form)
{
    struct sst_blob_ref blob = {.len = stored->len};
    if (form == FORM_INHERITED)
        return *stored;
    if (form == FORM_PLAIN)
        blob.crc = row_value_checksum(b->task, stored);
    else
        (void)sst_blob_ref_read(view_data(stored), stored->len, &blob);
    struct row_reference reference =
        row_reference_of_checksum((uint32_t)blob.len, blob.crc, b->found.ts);
    uint8_t *bytes = arena_alloc(&b->arena, ROW_REFERENCE_BYTES);
    row_reference_write(&reference, bytes);
    return view_of(bytes, ROW_REFERENCE_BYTES);
}

static int fetch_value(struct builder *b, uint32_t id, struct datum *value, enum value_form form,
                       struct err *err)
{
    if (form == FORM_BLOB)
        return sst_file_blob(b->task, b->found.file->sst, value, &b->arena, NULL, &value->u.bytes,
                             err);
    if (form == FORM_INHERITED)
        return lsm_found_resolve(b->task, b->snapshot, &b->found, id, NULL, &b->arena, value, err);
    return 0;
}

static int add_value(struct builder *b, uint32_t id, struct datum value, enum value_form form,
                     struct err *err)
{
    uint64_t len = 0;
    if (!value.null && value.kind == PHYS_BYTES)
        len = form == FORM_PLAIN ? value.u.bytes.len : sst_blob_length(&value);
    if (!(b->request->columns & row_column_bit(id)) ||
        len < (uint64_t)OPTIMIZATION(inherited_value_bytes)) {
        if (scan_memory_reserve(b->task, len, &b->charged_bytes, err) ||
            fetch_value(b, id, &value, form, err))
            return err->code;
    } else if (b->request->wants_references) {
        value.u.bytes = make_reference(b, &value.u.bytes, form);
        buf_put_le32(&b->ids, id);
    } else {
        value.u.bytes = row_placeholder();
    }
    row_append(b->body, id, &value);
    arena_reset(&b->arena);
    return 0;
}

static int add_node(struct builder *b, const struct mem_node *node, struct err *err)
{
    struct row_parts row = row_split(mem_node_row(node), node->row_len);
    struct row_reader reader;
    struct datum value;
    uint32_t id;
    int got;
    if (!row_reader_init(&reader, row.body, row.body_len))
        return fail_malformed(b, err);
    while ((got = row_next(&reader, &id, &value)) > 0) {
        enum value_form form = row_inherits_column(&row, id) ? FORM_INHERITED : FORM_PLAIN;
        if (is_wanted(b, id) && add_value(b, id, value, form, err))
            return err->code;
    }
    return got < 0 ? fail_malformed(b, err) : 0;
}

static int add_block_row(struct builder *b, const struct lsm_found *f, struct err *err)
{
    struct sst_value_reader reader = {0};
    int code = 0;
    for (uint32_t i = 0; i < f->block->n_cols && !code; i++) {
        const struct enc_chunk *c = &f->block->cols[i];
        struct datum value;
        if (c->column_id >= SST_COLUMN_MOVED || !is_wanted(b, c->column_id))
            continue;
        code = sst_file_stored(b->task, &reader, f->file->sst, f->block, c, f->row, &b->arena,
                               &value, err);
        if (code)
            break;
        enum value_form form = !value.null && enc_is_blob(c, f->row) ? FORM_BLOB : FORM_PLAIN;
        code = add_value(b, c->column_id, value,
                         sst_is_inherited(c, f->row, &value) ? FORM_INHERITED : form, err);
    }
    sst_value_reader_done(&reader);
    return code;
}

static int build_row(struct builder *b, struct buf *row, struct err *err)
{
    const struct mem_node *node = b->found.node;
    if (lsm_found_deleted(&b->found) ||
        (node && node->row_len < OPTIMIZATION(inherited_value_bytes) && !mem_node_inherits(node)))
        return lsm_found_append(b->task, b->snapshot, &b->found, b->snapshot->schema->schema, NULL,
                                row, err);
    struct buf body = {.task = b->task};
    b->body = b->request->wants_references ? &body : row;
    arena_init(&b->arena, NULL);
    row_begin(b->body);
    int code = node ? add_node(b, node, err) : add_block_row(b, &b->found, err);
    if (!code && body.len)
        row_join(&(struct row_parts){b->ids.data, (uint32_t)(b->ids.len / 4), body.data, body.len},
                 row);
    b->body = NULL;
    buf_done(&body);
    buf_done(&b->ids);
    arena_done(&b->arena);
    scan_memory_set(&b->charged_bytes, 0);
    return code;
}

int lsm_unread_get(struct task *task, struct lsm *lsm, const struct lsm_unread *request,
                   struct lsm_version_info *info, struct buf *row, struct err *err)
{
    struct builder b = {.task = task, .request = request, .snapshot = lsm_snapshot_take(lsm)};
    int code = lsm_find(task, b.snapshot, request->key, request->key_len, HLC_MAX, SST_ALL_COLUMNS,
                        NULL, &b.found, err);
    *info = (struct lsm_version_info){.found = lsm_found_any(&b.found), .ts = b.found.ts};
    if (!code && info->found) {
        info->deleted = lsm_found_deleted(&b.found);
        code = build_row(&b, row, err);
    }
    lsm_found_done(&b.found);
    lsm_snapshot_release(b.snapshot);
    return code;
}
