/* fragment_codec.h: the messages that start an instance of a fragment and report its statistics.
 *
 * Only nodes with the same build exchange them, so they have no version. Numbers are varints unless
 * a size is given, and "sized" bytes follow their length.
 *
 *     start    := fragment, layout, index, [reader's schema and layout, for a shuffle],
 *                 budget, session, filter count, filter*, input*
 *     layout   := instance count, sized instance of each shard or key range,
 *                 sized start of each key range but the first
 *     session  := parameter count, sized parameters (row.h), sized kv_read, worker count and cost,
 *                 memory limit, environment (portable_env.h)
 *     filter   := column, kind (1), exact (1), min (8), max (8), word count,
 *                 (distance from the previous word that is not zero, bits (4))*, 0
 *     input    := broadcast: error code, [sized message, detail and hint, long texts (err_text.h)]
 *               | shuffle: ticket count, (node, core, ID (8))*
 *     actuals  := (operator ID, counter*)*
 *     report   := time, (operator ID, rows, scanned rows, loops, filtered keys, flags (1),
 *                 millionths of the input that are read)*
 */
#ifndef CAIRN_EXECUTOR_FRAGMENT_CODEC_H
#define CAIRN_EXECUTOR_FRAGMENT_CODEC_H

#include "executor/batch_store.h"
#include "executor/fragment.h"
#include "planner/plan/plan_progress.h"

struct fragment_start {
    struct fragment_instance instance; /* Its broadcast inputs have no rows yet. */
    struct datum *params;
    uint32_t param_count;
    struct kv_read read;
    struct exec_lanes lanes;
    uint64_t memory_limit_bytes;
    int64_t temp_file_limit_kb;
    struct type_env types; /* The caller of the decoder sets the node's defaults. */
};

void fragment_start_encode(const struct exec *x, const struct fragment_instance *instance,
                           struct buf *out);
/* Fails with protocol_violation (08P01) if the message is malformed or does not match the plan, and
 * with connection_failure (08006) if this node does not know the time zone. */
MUST_CHECK int fragment_start_decode(struct buf_reader *in, const struct exec_plan *plan,
                                     struct arena *arena, struct fragment_start *start,
                                     struct err *err);
/* Returns `filter`, or only its bounds if its bitmap would take more than `bytes_max` to send. */
struct key_filter fragment_filter_fit(const struct key_filter *filter, uint64_t bytes_max,
                                      struct arena *arena);

/* Replaces `out` by one encoded batch of a store's rows from *row on, and advances *row. Leaves
 * `out` empty at the end of the store. */
MUST_CHECK int fragment_encode_rows(struct task *task, struct batch_store *rows,
                                    struct batch_reader *reader, uint64_t *row, struct buf *out,
                                    struct err *err);

void fragment_actuals_encode(struct exec *instance, struct buf *out);
/* Adds an instance's statistics to those of the statement. */
void fragment_actuals_add(struct exec *x, struct buf_reader in);

/* The state of an unfinished fragment. Only its own operators are marked as `elsewhere`. */
struct fragment_report {
    uint64_t used_ns;
    struct plan_progress progress;
};

void fragment_report_encode(const struct fragment_report *report, uint32_t op_count,
                            struct buf *out);
/* Fails with protocol_violation (08P01) if the message is malformed. */
MUST_CHECK int fragment_report_decode(struct buf_reader in, uint32_t op_count, struct arena *arena,
                                      struct fragment_report *out, struct err *err);

#endif
