/* history_codec.h: the format of a node's history, both in the file HISTORY and between nodes.
 *
 *     0   u8   version, which is 1
 *     1   four tables: the tiers of node_series.h, and then the usage log
 *     end u32  CRC-32C of all preceding bytes, little-endian
 *
 *     table    varint rows, varint fields, and for each field of each row, its difference from the
 *              previous row as a signed varint
 *
 * A reader skips the fields and the kinds of usage that it does not know.
 */
#ifndef CAIRN_SERVER_MONITOR_HISTORY_HISTORY_CODEC_H
#define CAIRN_SERVER_MONITOR_HISTORY_HISTORY_CODEC_H

#include "base/runtime/task.h"
#include "server/monitor/history/usage_log.h"

/* A zeroed struct is an empty history. */
struct history_tables {
    struct node_series tiers[NODE_TIER_COUNT];
    struct usage_log usage;
};

/* The bits that select tables. They are sent between nodes. */
#define HISTORY_TIER(tier) (1U << (tier))
enum { HISTORY_USAGE = HISTORY_TIER(NODE_TIER_COUNT), HISTORY_ALL = 2 * HISTORY_USAGE - 1 };

void history_tables_done(struct history_tables *tables);
/* Appends the selected tables, and writes the others as empty. Yields unless `task` is NULL. */
void history_codec_put(struct task *task, const struct history_tables *tables, uint32_t parts,
                       struct buf *out);
/* Decodes into an empty history, which stays empty if the bytes are invalid. */
MUST_CHECK bool history_codec_take(struct task *task, const uint8_t *data, size_t len,
                                   struct history_tables *out);

#endif
