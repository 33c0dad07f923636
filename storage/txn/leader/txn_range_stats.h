/* txn_range_stats.h: answers TXN_OP_RANGE_STATS, the requests for estimates of tablets.
 *
 * The operation's body begins with an enum txn_stats_kind (u8). All numbers
 * are varints, and a span is encoded as in range_map.h.
 *
 *     range   := storage, shard, span
 *     REPORT  bytes_min, is_rough.    Answer: other_bytes, and for each tablet: range, table,
 *             bytes, rows, reads and writes in 1,000 seconds, grows_at_end, is_staged
 *     DIVIDE  range, measure, part count.    Answer: the ascending keys (sized) between the parts
 *     SAMPLE  range, schema (sized), table rows, sample rows, column ID x n. The range gives its
 *             share of the sample.           Answer: batches (sized; txn_batch.h)
 *
 * DIVIDE and SAMPLE have an empty answer if the group does not own the range.
 */
#ifndef CAIRN_STORAGE_TXN_LEADER_TXN_RANGE_STATS_H
#define CAIRN_STORAGE_TXN_LEADER_TXN_RANGE_STATS_H

#include "storage/kv_range.h"
#include "storage/txn/entry/txn_call.h"

struct txn_group;

enum txn_stats_kind { TXN_STATS_REPORT = 1, TXN_STATS_DIVIDE, TXN_STATS_SAMPLE };
enum {
    TXN_STATS_RATE_SECONDS = 1000,
    TXN_STATS_SAMPLE_RUNS = 64, /* A table's sample has so many runs of neighboring rows. */
};

void txn_stats_put_range(struct buf *out, const struct kv_range *range);
struct kv_range txn_stats_take_range(struct buf_reader *in, uint32_t group);

/* Any replica can answer, on the group's core. Only the leader knows the load. */
int txn_eval_range_stats(struct task *task, struct txn_group *g, const struct txn_call *call,
                         struct txn_result *result, struct err *err) MUST_CHECK;

#endif
