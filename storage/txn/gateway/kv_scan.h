/* kv_scan.h: a scan at its gateway or in a fragment: one stream of batches a shard, joined. For
 * this folder.
 *
 * A stream reads its shard directly where this node leads the group (no message, batches as the
 * tablet made them), and by requests of several batches elsewhere (txn_scan.h), the next one on its
 * way while the last is consumed. Unordered scans read the streams one after the other, ordered
 * ones of several shards merge them by key. kv_pieces.h divides a shard among several groups.
 *
 * Invariants
 * 1. A stream's rows are those of (read_ts, read_seq), whichever leaders answer its requests.
 * 2. kv_scan belongs to one fiber; the fiber of a request under way is joined before its stream
 * goes.
 */
#ifndef CAIRN_STORAGE_TXN_KV_SCAN_H
#define CAIRN_STORAGE_TXN_KV_SCAN_H

#include "storage/txn/gateway/kv_txn.h"
#include "storage/txn/group/temp_scan.h"
#include "storage/txn/leader/txn_scan.h"

/* One request and its answer. */
struct kv_fetch {
    int code;
    struct err *err; /* in the scan's arena, from the first request on */
    uint8_t retry;
    struct buf body;
    uint64_t charged_bytes; /* See scan_memory.h. */
    struct txn_scan_answer answer;
};

struct kv_stream {
    struct kv_scan *scan;
    struct txn_scan_spec spec; /* spans: what is left to read */
    struct kv_span *spans;
    uint32_t *ordinals; /* of the scan's spans; NULL = the same */
    uint32_t group;
    uint32_t first; /* spans already done: ordinal of spec.spans[0] within `ordinals` */
    bool opened, done;
    /* Whether the next request is a TXN_OP_FIRST_SCAN (kv_first_scan.h). Such a stream is read by
     * requests even if this node has become the leader. */
    bool is_combined;
    uint64_t limit; /* rows still wanted at most; 0 = no bound */
    struct txn_scan *local;
    uint64_t given, skip;  /* rows the local scan gave; that many come again from elsewhere */
    struct temp_scan temp; /* instead of `local` and all that is remote */
    /* remote */
    struct task_group *fetcher; /* It fills `next`, and exists only while `fetching`. */
    bool fetching;
    struct kv_scan_list *list; /* The request that it shares for its first rows, or NULL. */
    struct buf listed_answer;  /* Its part of the answer to that request. */
    struct kv_fetch now, next;
    uint32_t at_batch, batch_first; /* of `now`; first: as when it was asked for */
    /* merging */
    struct batch *batch;
    uint32_t at_row;
    uint32_t merge_rows; /* The size of the next batch to ask for. */
    /* routing */
    bool is_refused; /* The last answer is empty, because the group does not own all keys. */
    bool has_moved;  /* Whether the directory has chosen `group`, and not the catalog. */
    struct kv_pieces *pieces;              /* The streams that read in its place, or NULL. */
    struct kv_stream *parent, *next_piece; /* The `ordinals` of a piece are those of its parent. */
    hlc_time lease_ts; /* The timestamp at which a lease lets the local replica serve it, or 0. */
};

struct kv_ready_batch {
    struct batch *batch;
    struct kv_ready_batch *next;
};

struct kv_scan {
    struct arena arena;
    struct kv *kv;
    struct kv_txn *txn; /* NULL away from the gateway */
    struct kv_read read;
    /* The statement's snapshot while `read` is only its provisional one, or NULL. */
    const struct kv_read *deferred_read;
    uint8_t lock_ahead_mode, lock_ahead_wait; /* As passed to kv_scan_lock_ahead. */
    const struct kv_scan_spec *spec;
    bool with_key; /* asked for, or needed to merge or lock */
    bool merges;
    bool begun; /* kv_scan_next was called */
    uint32_t n_streams, at_stream;
    uint32_t prefetched_streams; /* That many streams need no further prefetch. */
    struct kv_stream *streams;
    /* A binary heap of the unfinished streams of a merge. Only the first may be out of place. */
    struct kv_stream **heap;
    uint32_t heap_count;
    struct kv_scan_stats stats;
    uint32_t piece_count;     /* The pieces that are not closed. */
    uint32_t further_tablets; /* All pieces so far, apart from the first of each stream. */
    bool is_read_ahead;       /* Whether `ready` has all the remaining rows (kv_short_scan.h). */
    struct kv_ready_batch *ready;
    bool may_summarize; /* See kv_scan_summary.h. */
    uint64_t omitted_rows;
};

/* Gets the snapshot, the enrollments and the read indexes that newly routed leaves need. */
int kv_scan_prepare_leaves(struct task *task, struct kv_scan *scan, struct err *err) MUST_CHECK;
/* Discards all that the scan has read, and routes its streams again without opening them. */
void kv_scan_rewind(struct task *task, struct kv_scan *scan);
/* Flattens the batch, and returns the size of its values of variable length. */
uint64_t kv_scan_flatten_batch(struct batch *batch);
/* Returns an empty batch with the columns of a stream and room for `rows` rows. */
struct batch *kv_scan_create_batch(const struct kv_scan *scan, bool with_span, uint32_t rows);
/* Makes `at_row` a row of the stream's flat `batch`, which is NULL at the end. */
int kv_stream_fill(struct task *task, struct kv_stream *s, struct err *err) MUST_CHECK;

/* Sends the first requests of the remote streams, for `rows` rows each unless that is 0. */
void kv_streams_start(struct task *task, struct kv_scan *scan, uint32_t rows);
/* Pins the rows if the shard is led here (`local`), unless it was opened before. */
int kv_stream_open(struct task *task, struct kv_stream *stream, struct err *err) MUST_CHECK;
/* *out NULL at the end. */
int kv_stream_next(struct task *task, struct kv_stream *stream, uint32_t rows_max,
                   struct batch **out, struct err *err) MUST_CHECK;
void kv_stream_close(struct task *task, struct kv_stream *stream);

#endif
