#include "server/monitor/report_table.h"

void report_table_done(struct report_table *table)
{
    for (uint32_t id = 1; id <= NODE_SET_MAX; id++)
        for (uint32_t kind = 0; kind < REPORT_KIND_COUNT; kind++)
            buf_done(&table->reports[id][kind].records);
}

void report_table_replace(struct report *report, uint64_t stamp, struct buf *take_records)
{
    if (stamp <= report->stamp) {
        buf_done(take_records);
        return;
    }
    buf_done(&report->records);
    *report = (struct report){stamp, *take_records};
}

void report_table_put(const struct report_table *table, uint32_t id, uint32_t kinds,
                      struct buf *out)
{
    for (uint32_t kind = 0; kind < REPORT_KIND_COUNT; kind++) {
        const struct report *report = &table->reports[id][kind];
        if (!(kinds & GATHER(kind)) || !report->stamp)
            continue;
        buf_put_le16(out, (uint16_t)id);
        buf_put_u8(out, (uint8_t)kind);
        buf_put_le64(out, report->stamp);
        buf_put_sized(out, report->records.data, report->records.len);
    }
}

bool report_table_take(struct report_table *table, struct buf_reader in, uint32_t ignored_id,
                       bool *has_changed)
{
    while (!in.bad && buf_reader_left(&in)) {
        uint32_t id = buf_take_le16(&in), kind = buf_take_u8(&in);
        uint64_t stamp = buf_take_le64(&in);
        size_t len;
        const uint8_t *bytes = buf_take_sized(&in, &len);
        if (in.bad || !id || id > NODE_SET_MAX || kind >= REPORT_KIND_COUNT)
            return false;
        if (id == ignored_id || stamp <= table->reports[id][kind].stamp)
            continue;
        struct buf records = {0};
        buf_put(&records, bytes, len);
        report_table_replace(&table->reports[id][kind], stamp, &records);
        *has_changed = true;
    }
    return !in.bad;
}

void report_table_put_stamps(const struct report_table *table, uint32_t kinds,
                             struct node_set unwanted, struct buf *out)
{
    for (uint32_t id = 1; id <= NODE_SET_MAX; id++)
        for (uint32_t kind = 0; kind < REPORT_KIND_COUNT; kind++)
            if (kinds & GATHER(kind))
                buf_put_varint(out, node_set_has(unwanted, id) ? UINT64_MAX
                                                               : table->reports[id][kind].stamp);
}

void report_table_put_newer(const struct report_table *table, uint32_t kinds,
                            struct buf_reader *stamps, struct buf *out)
{
    for (uint32_t id = 1; id <= NODE_SET_MAX; id++)
        for (uint32_t kind = 0; kind < REPORT_KIND_COUNT; kind++)
            if (kinds & GATHER(kind) && table->reports[id][kind].stamp > buf_take_varint(stamps))
                report_table_put(table, id, GATHER(kind), out);
}
