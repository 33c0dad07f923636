/* row_inherit.c: encodes and decodes rows with inherited values. */
#include "base/encoding/row_inherit.h"

#include "base/crc32c.h"
#include "base/hash.h"
#include "base/runtime/task.h"

enum { CHECKSUM_TAG = 0x31435243 };

struct row_reference row_reference_of_checksum(uint32_t len, uint32_t checksum, uint64_t origin)
{
    return (struct row_reference){len, origin, (uint64_t)CHECKSUM_TAG << 32 | checksum};
}

uint32_t row_value_checksum(struct task *task, const struct bytes_view *value)
{
    uint32_t checksum = 0;
    for (size_t at = 0; at < value->len; at += ROW_HASH_PART_BYTES) {
        size_t len = value->len - at < ROW_HASH_PART_BYTES ? value->len - at : ROW_HASH_PART_BYTES;
        checksum = crc32c(checksum, view_data(value) + at, len);
        if (task)
            task_tick(task, TASK_BYTES(len));
    }
    return checksum;
}

struct row_reference row_reference_of(struct task *task, const struct bytes_view *value,
                                      uint64_t origin)
{
    uint64_t hash = 0;
    for (size_t at = 0; at < value->len; at += ROW_HASH_PART_BYTES) {
        size_t len = value->len - at < ROW_HASH_PART_BYTES ? value->len - at : ROW_HASH_PART_BYTES;
        hash = hash_bytes(view_data(value) + at, len, hash);
        if (task)
            task_tick(task, TASK_BYTES(len));
    }
    return (struct row_reference){value->len, origin, hash};
}

void row_reference_write(const struct row_reference *reference, uint8_t out[ROW_REFERENCE_BYTES])
{
    store_le32(out, reference->len);
    store_le64(out + 4, reference->origin);
    store_le64(out + 12, reference->hash);
}

bool row_reference_read(const struct datum *stored, struct row_reference *out)
{
    if (stored->null || stored->kind != PHYS_BYTES || stored->u.bytes.len != ROW_REFERENCE_BYTES)
        return false;
    const uint8_t *at = view_data(&stored->u.bytes);
    *out = (struct row_reference){load_le32(at), load_le64(at + 4), load_le64(at + 12)};
    return true;
}

bool row_reference_matches(struct task *task, const struct row_reference *reference,
                           const struct datum *value)
{
    if (value->null || value->kind != PHYS_BYTES || value->u.bytes.len != reference->len)
        return false;
    /* An ordinary hash can have the tag by chance. */
    return (reference->hash >> 32 == CHECKSUM_TAG &&
            row_value_checksum(task, &value->u.bytes) == (uint32_t)reference->hash) ||
           row_reference_of(task, &value->u.bytes, 0).hash == reference->hash;
}

struct bytes_view row_placeholder(void)
{
    static const char bytes[] = "\xff(unread)";
    return view_of(bytes, sizeof bytes - 1);
}

bool row_is_placeholder(const struct datum *value)
{
    struct bytes_view placeholder = row_placeholder();
    return value->kind == PHYS_BYTES && !value->null && view_equal(&value->u.bytes, &placeholder);
}

void row_encode_unread(const struct row_columns *columns, uint32_t at, uint64_t unread,
                       struct buf *out)
{
    size_t start = out->len;
    for (uint32_t i = 0, count = 0; unread && i < columns->n; i++) {
        const struct row_column *column = &columns->items[i];
        if (!(unread & row_column_bit(column->id)))
            continue;
        struct datum value = vec_datum(column->from, at);
        if (!row_is_placeholder(&value))
            continue;
        if (!count) {
            buf_put_u8(out, ROW_VERSION_INHERITING);
            buf_put_le32(out, 0);
        }
        buf_put_le32(out, column->id);
        store_le32(out->data + start + 1, ++count);
    }
    row_encode(columns, at, out);
}

void row_join(const struct row_parts *parts, struct buf *out)
{
    buf_put_u8(out, ROW_VERSION_INHERITING);
    buf_put_le32(out, parts->count);
    buf_put(out, parts->ids, (size_t)4 * parts->count);
    buf_put(out, parts->body, parts->body_len);
}

bool row_inherits_column(const struct row_parts *parts, uint32_t column_id)
{
    for (size_t i = 0; i < parts->count; i++)
        if (load_le32(parts->ids + 4 * i) == column_id)
            return true;
    return false;
}

bool row_has_long_value(const uint8_t *row, size_t len, uint64_t len_min)
{
    struct row_reader reader;
    struct datum value;
    uint32_t id;
    if (!row_reader_init(&reader, row, len))
        return false;
    while (row_next(&reader, &id, &value) > 0)
        if (value.kind == PHYS_BYTES && !value.null && value.u.bytes.len >= len_min)
            return true;
    return false;
}
