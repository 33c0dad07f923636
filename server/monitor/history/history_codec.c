#include "server/monitor/history/history_codec.h"

#include "base/crc32c.h"

enum { VERSION = 1, FIELDS_MAX = 64, CHECKSUM_BYTES = 4, ROW_WORK_UNITS = 3 };

void history_tables_done(struct history_tables *tables)
{
    for (int tier = 0; tier < NODE_TIER_COUNT; tier++)
        buf_done(&tables->tiers[tier].samples);
    buf_done(&tables->usage.entries);
    *tables = (struct history_tables){0};
}

static void put_table(struct task *task, const struct buf *rows, size_t row_bytes, bool is_selected,
                      struct buf *out)
{
    uint64_t previous[FIELDS_MAX] = {0}, row[FIELDS_MAX] = {0};
    size_t count = is_selected ? rows->len / row_bytes : 0, fields = row_bytes / sizeof *row;
    buf_put_varint(out, count);
    buf_put_varint(out, fields);
    for (size_t i = 0; i < count; i++) {
        memcpy(row, rows->data + i * row_bytes, row_bytes);
        for (size_t field = 0; field < fields; field++)
            buf_put_svarint(out, (int64_t)(row[field] - previous[field]));
        memcpy(previous, row, row_bytes);
        if (task)
            task_tick(task, ROW_WORK_UNITS);
    }
}

void history_codec_put(struct task *task, const struct history_tables *tables, uint32_t parts,
                       struct buf *out)
{
    size_t start = out->len;
    buf_put_u8(out, VERSION);
    for (int tier = 0; tier < NODE_TIER_COUNT; tier++)
        put_table(task, &tables->tiers[tier].samples, sizeof(struct node_sample),
                  parts & HISTORY_TIER(tier), out);
    put_table(task, &tables->usage.entries, sizeof(struct usage), parts & HISTORY_USAGE, out);
    buf_put_le32(out, crc32c(0, out->data + start, out->len - start));
}

/* Skips the rows whose first field is `first_limit` or more. */
static void take_table(struct task *task, struct buf_reader *in, size_t row_bytes,
                       uint64_t first_limit, struct buf *rows)
{
    uint64_t row[FIELDS_MAX] = {0};
    uint64_t count = buf_take_varint(in), fields = buf_take_varint(in);
    in->bad |= fields < row_bytes / sizeof *row || fields > FIELDS_MAX;
    for (uint64_t i = 0; i < count && !in->bad; i++) {
        for (size_t field = 0; field < fields; field++)
            row[field] += (uint64_t)buf_take_svarint(in);
        if (row[0] < first_limit)
            buf_put(rows, row, row_bytes);
        if (task)
            task_tick(task, ROW_WORK_UNITS);
    }
}

bool history_codec_take(struct task *task, const uint8_t *data, size_t len,
                        struct history_tables *out)
{
    if (len <= CHECKSUM_BYTES || data[0] != VERSION ||
        load_le32(data + len - CHECKSUM_BYTES) != crc32c(0, data, len - CHECKSUM_BYTES))
        return false;
    struct buf_reader in = buf_reader_of(data + 1, len - 1 - CHECKSUM_BYTES);
    for (int tier = 0; tier < NODE_TIER_COUNT; tier++)
        take_table(task, &in, sizeof(struct node_sample), INT64_MAX, &out->tiers[tier].samples);
    take_table(task, &in, sizeof(struct usage), USAGE_KIND_COUNT, &out->usage.entries);
    if (!in.bad && !buf_reader_left(&in))
        return true;
    history_tables_done(out);
    return false;
}
