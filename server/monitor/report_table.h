/* report_table.h: the newest report of each node and kind, and their form on disk and on the wire.
 *
 *     report    0 node (u16)   2 kind (u8)   3 stamp (u64)   11 records (sized, record_codec.h)
 *     stamps    for each node number and wanted kind, the stamp above which a report is wanted
 *               (varint)
 *
 * A parameter `kinds` holds GATHER bits.
 */
#ifndef CAIRN_SERVER_MONITOR_REPORT_TABLE_H
#define CAIRN_SERVER_MONITOR_REPORT_TABLE_H

#include "server/monitor/gather.h"

enum { REPORT_KIND_COUNT = RECORD_NODE + 1, REPORT_ALL_KINDS = GATHER(REPORT_KIND_COUNT) - 1 };

struct report {
    uint64_t stamp; /* It is 0 if there is no report. */
    struct buf records;
};

/* It starts as zeros. */
struct report_table {
    struct report reports[NODE_SET_MAX + 1][REPORT_KIND_COUNT];
};

void report_table_done(struct report_table *table);
/* Replaces the report if `stamp` is newer. */
void report_table_replace(struct report *report, uint64_t stamp, struct buf *take_records);
/* Appends the reports of one node. */
void report_table_put(const struct report_table *table, uint32_t id, uint32_t kinds,
                      struct buf *out);
/* Keeps the reports that are newer than the table's, except for those of `ignored_id`, and sets
 * *has_changed if there are any. Returns false if the bytes are invalid. */
bool report_table_take(struct report_table *table, struct buf_reader in, uint32_t ignored_id,
                       bool *has_changed);
/* Appends the stamps that ask for newer reports of all nodes that are not `unwanted`. */
void report_table_put_stamps(const struct report_table *table, uint32_t kinds,
                             struct node_set unwanted, struct buf *out);
/* Reads stamps, and appends the reports that are newer. Sets stamps->bad if they are invalid. */
void report_table_put_newer(const struct report_table *table, uint32_t kinds,
                            struct buf_reader *stamps, struct buf *out);

#endif
