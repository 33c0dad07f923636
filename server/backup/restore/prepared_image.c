/* prepared_image.c: encodes, decodes and stores the images of prepared transactions. */
#include "server/backup/restore/prepared_image.h"

#include <openssl/sha.h>

#include "base/encoding/row.h"
#include "planner/catalog/relation_part.h"

enum { FORMAT = 1, ROW_BYTES = 1 << 20, VALUE_COLUMN = 4 };
enum { KIND_SHIFT = 61, KIND_HEADER = 2, KIND_BODY = 3, SLOT_MARK = 0x8000, ROWS_MAX = 0x8000 };

static const struct job_key headers_start = {JOB_SECTION_REPLICATION,
                                             (uint64_t)KIND_HEADER << KIND_SHIFT};
static const struct job_key headers_end = {JOB_SECTION_REPLICATION,
                                           (uint64_t)KIND_BODY << KIND_SHIFT};

/* ---- codecs ---- */

static int fail_malformed(struct err *err)
{
    return err_set(err, ERR_DATA_CORRUPTED, "image of a prepared transaction is malformed");
}

static struct buf_reader take_list(struct buf_reader *in)
{
    size_t len = 0;
    const uint8_t *bytes = buf_take_sized(in, &len);
    return bytes ? buf_reader_of(bytes, len) : buf_reader_of("", 0);
}

static struct bytes_view take_view(struct buf_reader *in)
{
    struct buf_reader bytes = take_list(in);
    return view_of(bytes.at, (uint32_t)buf_reader_left(&bytes));
}

static uint32_t take_u32(struct buf_reader *in)
{
    uint64_t number = buf_take_varint(in);
    in->bad |= number > UINT32_MAX;
    return (uint32_t)number;
}

static void put_list(struct buf *out, struct buf_reader list)
{
    buf_put_sized(out, list.at, buf_reader_left(&list));
}

static void encode_header(const struct prepared_header *header, uint32_t row_count, struct buf *out)
{
    buf_put_varint(out, FORMAT);
    buf_put_sized(out, view_data(&header->name), header->name.len);
    buf_put_sized(out, view_data(&header->note), header->note.len);
    buf_put_varint(out, row_count);
    put_list(out, header->written_tables);
}

int prepared_header_decode(struct buf_reader in, struct prepared_header *out, struct err *err)
{
    bool is_known = buf_take_varint(&in) == FORMAT;
    out->name = take_view(&in);
    out->note = take_view(&in);
    out->row_count = take_u32(&in);
    out->written_tables = take_list(&in);

    bool has_whole_oids = buf_reader_left(&out->written_tables) % sizeof(uint32_t) == 0;
    bool is_valid = is_known && !in.bad && out->row_count <= ROWS_MAX && has_whole_oids;
    return is_valid ? 0 : fail_malformed(err);
}

bool prepared_header_take(struct buf_reader *list, struct prepared_header *out)
{
    struct err malformed;
    if (list->bad || !buf_reader_left(list))
        return false;
    list->bad |= prepared_header_decode(take_list(list), out, &malformed) != 0;
    return !list->bad;
}

void prepared_body_begin(struct buf *out, uint32_t scope, struct buf_reader records)
{
    buf_put_varint(out, scope);
    put_list(out, records);
}

int prepared_body_decode(struct buf_reader in, struct prepared_body *out, struct err *err)
{
    out->scope = take_u32(&in);
    out->records = take_list(&in);
    out->parts = in;

    struct buf_reader records = out->records, record;
    while (prepared_record_take(&records, &record))
        ;
    for (struct prepared_part part; prepared_part_take(&in, &part);) {
        for (struct kv_prepared_item item; prepared_item_take(&part.items, &item);)
            ;
        in.bad |= part.items.bad;
    }
    return in.bad || records.bad ? fail_malformed(err) : 0;
}

bool prepared_record_take(struct buf_reader *in, struct buf_reader *out)
{
    if (in->bad || !buf_reader_left(in))
        return false;
    uint32_t len = buf_take_le32(in);
    const uint8_t *bytes = buf_take(in, len);
    in->bad |= !len;
    if (!in->bad)
        *out = buf_reader_of(bytes, len);
    return !in->bad;
}

void prepared_part_put(struct buf *out, const struct prepared_part *part)
{
    buf_put_varint(out, part->table_oid);
    buf_put_varint(out, part->index_oid);
    put_list(out, part->items);
}

bool prepared_part_take(struct buf_reader *in, struct prepared_part *out)
{
    if (in->bad || !buf_reader_left(in))
        return false;
    out->table_oid = take_u32(in);
    out->index_oid = take_u32(in);
    out->items = take_list(in);
    return !in->bad;
}

void prepared_item_put(struct buf *out, const struct kv_prepared_item *item)
{
    buf_put_u8(out, item->mode);
    buf_put_u8(out, item->op);
    buf_put_sized(out, view_data(&item->key), item->key.len);
    buf_put_sized(out, view_data(&item->data), item->data.len);
}

bool prepared_item_take(struct buf_reader *in, struct kv_prepared_item *out)
{
    if (in->bad || !buf_reader_left(in))
        return false;
    out->mode = buf_take_u8(in);
    out->op = buf_take_u8(in);
    out->key = take_view(in);
    out->data = take_view(in);

    bool is_lock_mode = out->mode >= KV_LOCK_KEY_SHARE && out->mode <= KV_LOCK_UPDATE;
    in->bad |= !is_lock_mode || out->op > KV_PREPARED_DELETE || !out->key.len;
    return !in->bad;
}

bool prepared_part_is_written(const struct prepared_part *part)
{
    struct buf_reader items = part->items;
    for (struct kv_prepared_item item; prepared_item_take(&items, &item);)
        if (item.op != KV_PREPARED_LOCK)
            return true;
    return false;
}

const struct kv_schema *prepared_part_schema(const struct prepared_part *part,
                                             const struct cat_object *table)
{
    if (!table || !table->relation)
        return NULL;
    if (!part->index_oid)
        return table->relation->schema;
    const struct cat_index *index = cat_index_by_oid(table, part->index_oid);
    return index ? index->schema : NULL;
}

/* ---- rows ---- */

/* SLOT_MARK keeps the slot apart from those of subscriptions that backups leave out. */
static struct job_key make_key(struct bytes_view name, uint64_t kind, uint32_t number)
{
    uint8_t hash[SHA256_DIGEST_LENGTH];
    SHA256(view_data(&name), name.len, hash);
    return (struct job_key){JOB_SECTION_REPLICATION,
                            kind << KIND_SHIFT | load_le64(hash) >> (64 - KIND_SHIFT),
                            load_le64(hash + 8) >> 16 << 16 | SLOT_MARK | number};
}

static int add_header(void *list, struct job_key key, struct buf_reader value, struct err *err)
{
    struct prepared_header header;
    if (prepared_header_decode(value, &header, err))
        return err->code;
    put_list(list, value);
    return 0;
}

int prepared_image_list(struct job_txn *t, struct buf *list, struct err *err)
{
    return job_store_scan(t, headers_start, headers_end, add_header, list, err);
}

static int list_images(struct job_txn *t, void *headers, struct err *err)
{
    buf_reset(headers);
    return prepared_image_list(t, headers, err);
}

int prepared_image_read_list(struct task *task, struct sql_node *node, struct buf *list,
                             struct err *err)
{
    return job_store_run(task, node, list_images, list, err);
}

int prepared_image_select(struct buf_reader versions, struct buf *list, struct err *err)
{
    struct buf start = {0}, end = {0};
    job_store_encode_key(headers_start, &start);
    job_store_encode_key(headers_end, &end);

    int rc = 0;
    for (struct history_version v; !rc && history_take(&versions, &v);) {
        if (key_compare(v.key, v.key_len, start.data, start.len) < 0 ||
            key_compare(v.key, v.key_len, end.data, end.len) >= 0)
            continue;

        struct datum value;
        bool has_value = v.kind == HISTORY_PUT &&
                         row_find(v.row, v.row_len, VALUE_COLUMN, &value) == 1 &&
                         value.kind == PHYS_BYTES && !value.null;
        rc = has_value
                 ? add_header(list, headers_start,
                              buf_reader_of(view_data(&value.u.bytes), value.u.bytes.len), err)
                 : fail_malformed(err);
    }
    buf_done(&start);
    buf_done(&end);
    return rc || !versions.bad ? rc : fail_malformed(err);
}

int prepared_image_read_header(struct task *task, struct sql_node *node, struct bytes_view name,
                               struct buf *value, struct err *err)
{
    buf_reset(value);
    return job_store_read(task, node, make_key(name, KIND_HEADER, 0), value, err);
}

int prepared_image_read_body(struct job_txn *t, const struct prepared_header *header,
                             struct buf *body, struct err *err)
{
    struct buf row = {0};
    int rc = 0;
    buf_reset(body);
    for (uint32_t i = 0; !rc && i < header->row_count; i++) {
        rc = job_store_get(t, make_key(header->name, KIND_BODY, i), &row, err);
        if (!rc && !row.len)
            rc = fail_malformed(err);
        buf_put(body, row.data, row.len);
    }
    buf_done(&row);
    return rc;
}

int prepared_image_replace(struct job_txn *t, const struct prepared_header *header,
                           const struct buf *body, struct err *err)
{
    size_t len = body ? body->len : 0;
    size_t row_count = (len + ROW_BYTES - 1) / ROW_BYTES;
    if (row_count > ROWS_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "prepared transaction is too large");

    struct buf value = {0};
    encode_header(header, (uint32_t)row_count, &value);
    int rc = job_store_put(t, make_key(header->name, KIND_HEADER, 0), body ? &value : NULL, err);
    buf_done(&value);

    for (uint32_t i = 0; !rc && i < row_count; i++) {
        size_t at = (size_t)i * ROW_BYTES;
        struct buf row = {.data = body->data + at,
                          .len = len - at < ROW_BYTES ? len - at : ROW_BYTES};
        rc = job_store_put(t, make_key(header->name, KIND_BODY, i), &row, err);
    }
    for (uint32_t i = (uint32_t)row_count; !rc && i < header->row_count; i++)
        rc = job_store_put(t, make_key(header->name, KIND_BODY, i), NULL, err);
    return rc;
}

int prepared_image_delete(struct job_txn *t, struct bytes_view name, struct err *err)
{
    /* The deletion locks the key even if it has no row, so the header cannot change after it. */
    struct buf value = {0};
    int rc = job_store_put(t, make_key(name, KIND_HEADER, 0), NULL, err);
    if (!rc)
        rc = prepared_image_read_header(t->task, t->node, name, &value, err);

    struct prepared_header header = {0};
    if (!rc && value.len)
        rc = prepared_header_decode(buf_reader_of(value.data, value.len), &header, err);
    for (uint32_t i = 0; !rc && i < header.row_count; i++)
        rc = job_store_put(t, make_key(name, KIND_BODY, i), NULL, err);
    buf_done(&value);
    return rc;
}
