/* txn_scan.h: reading one shard at its group's leader by the rules of transactions.md,
 * R2 to R7.
 *
 * txn_scan_open does, on the group's core and in this order: checks leadership, lease, read limit,
 * GC threshold and schema; records the timestamp of the read; waits out each published or
 * prepared row at or below the limit in them, looking again from the start after each wait; copies
 * the transaction's own provisional rows and pins the tablet's snapshot with no yield after the
 * last look; checks the lease once more. From then on the scan is a fixed set of rows: it may be
 * read from any core, and neither a leader change nor a commit disturbs it.
 *
 * Own rows are merged by key over the tablet's. A version in (read_ts, uncertain_limit] of a group
 * the statement did not open, or a prepared row at or below read_ts that came out above it, ends
 * the scan with 40001 and KV_RETRY_STATEMENT.
 *
 * Between nodes (TXN_OP_SCAN) a scan is a series of requests without state at the server: each
 * evaluates at the same timestamp, answers whole batches up to a size, and says where to go on.
 *
 *     request := read (sized, kv_read_encode) shard (varint)
 *                flags (u8: 1 reverse, 2 with_key, 4 with_span) rows_max (varint) schema (sized)
 *                columns: n, id x n; tests: n, (id op n values as a row) x n;
 *                spans: n, (flags: 1 point, 2 open end, 4 wants one; start end sized) x n;
 *                unread columns, granted bytes (varints)
 *     answer  := u8 done, resume span (varint), resume key (sized; empty: span not begun),
 *                counters, n batches, batch (sized) x n, wanted bytes (varint)
 *
 * The fields behind the spans and the batches are optional.
 */
#ifndef CAIRN_STORAGE_TXN_TXN_SCAN_H
#define CAIRN_STORAGE_TXN_TXN_SCAN_H

#include "storage/kv.h"
#include "storage/txn/entry/txn_call.h"

struct txn_group;
struct txn_scan;

/* What of one shard is to be read. Everything is borrowed until the scan is closed. */
struct txn_scan_spec {
    const struct kv_schema *schema;
    const uint32_t *column_ids;
    uint16_t n_columns;
    uint16_t n_tests;
    const struct kv_test *tests;
    const struct kv_span *spans; /* at least one */
    uint32_t n_spans;
    bool with_key, with_span, reverse;
    uint16_t shard;
    uint32_t rows_wanted; /* 0 = all. See txn_scan_is_partial. */
    uint16_t peer_count;  /* As in lsm_scan_spec. */
    /* The bytes of long values for which the sender of a request has memory, or 0 for any size. */
    uint64_t granted_bytes;
};

/* result->status OK: *out is open. ELSEWHERE, BUSY, MOVED: nothing happened. On a core other than
 * the group's, BUSY means that the scan must be opened on the group's core (R24). */
int txn_scan_open(struct task *task, struct txn_group *g, const struct kv_read *read,
                  const struct txn_scan_spec *spec, struct txn_scan **out,
                  struct txn_result *result, struct err *err) MUST_CHECK;
/* Opens the scan at any replica, from a closed timestamp. *out stays unchanged if the replica
 * cannot serve it. The reading transaction must not have written the table. */
int txn_scan_open_closed(struct task *task, struct txn_group *g, const struct kv_read *read,
                         const struct txn_scan_spec *spec, struct txn_scan **out,
                         struct err *err) MUST_CHECK;
/* *out NULL at the end. *retry: what to do after an error. */
int txn_scan_next(struct task *task, struct txn_scan *scan, uint32_t rows_max, struct batch **out,
                  enum kv_retry *retry, struct err *err) MUST_CHECK;
/* Returns whether only the first spec->rows_wanted rows may be read from the scan, because it has
 * copied no more of the transaction's own rows than those need. */
bool txn_scan_is_partial(const struct txn_scan *scan);
/* Returns the scan of the tablet's committed rows, or NULL if there is none or `scan` is NULL. */
struct lsm_scan *txn_scan_tablet(const struct txn_scan *scan);
void txn_scan_stats_add(const struct txn_scan *scan, struct kv_scan_stats *to);
void txn_scan_close(struct txn_scan *scan);

/* ---- in parts (storage/kv_scan_split.h) ---- */

/* Its rows are the tablet's alone. */
bool txn_scan_may_split(const struct txn_scan *scan);
/* spec: the whole's, with spans that lie within its spans. From any core. */
int txn_scan_open_part(struct task *task, const struct txn_scan *whole,
                       const struct txn_scan_spec *spec, struct txn_scan **out,
                       struct err *err) MUST_CHECK;

/* ---- between nodes ---- */

void txn_scan_request_encode(const struct kv_read *read, const struct txn_scan_spec *spec,
                             uint32_t rows_max, struct buf *out);

/* A decoded request. The scan always reads the key and span columns, to say where to go on. */
struct txn_scan_request {
    bool is_at_replica; /* The call has TXN_CALL_AT_REPLICA. This is not part of the format. */
    struct kv_read read;
    struct txn_scan_spec spec;
    uint32_t rows_max;
    bool strip_key, strip_span; /* Whether these columns are left out of the response. */
};
/* Allocates from `arena` and borrows from `body`. Fails with protocol_violation (08P01). */
int txn_scan_request_decode(const uint8_t *body, size_t body_len, struct arena *arena,
                            struct txn_scan_request *out, struct err *err) MUST_CHECK;
/* The keys of the rows in a response, encoded as in the body of a TXN_OP_LOCK. */
struct txn_scan_keys {
    struct buf keys;
    uint64_t count;
};
/* Serves a decoded request. Appends the keys of the returned rows to `found` unless it is NULL. */
int txn_scan_serve_request(struct task *task, struct txn_group *g,
                           const struct txn_scan_request *request, struct txn_scan_keys *found,
                           struct txn_result *result, struct err *err) MUST_CHECK;
/* Serves one request. */
int txn_scan_serve(struct task *task, struct txn_group *g, const struct txn_call *call,
                   struct txn_result *result, struct err *err) MUST_CHECK;

struct txn_scan_answer {
    bool done;
    uint32_t resume_span;
    const uint8_t *resume_key; /* borrows from the body */
    uint32_t resume_key_len;
    struct kv_scan_stats stats;
    uint32_t n_batches;
    struct buf_reader batches; /* sized, one after the other: txn_batch_decode */
    uint64_t wanted_bytes;     /* If it is not 0, the next batch needs so large a grant. */
};
bool txn_scan_answer_decode(const uint8_t *body, size_t len, struct txn_scan_answer *out);

#endif
