/* kv_counter.h: sequence counters, which the leader of the system group keeps in its memory.
 *
 *     values    1 2 3 4 5 6 7 8 . . . . . . . 33
 *                             ^ counter       ^ ceiling, in the row
 *
 * A counter belongs to a row whose two value columns are a struct kv_counter_state. The row holds a
 * ceiling. The leader returns the values up to that ceiling without a transaction, and raises the
 * ceiling in the background. If it has no values, it lets one caller lock the row and commit a
 * higher ceiling while the others wait. If there is no counter, as after a crash, the row is the
 * state. tests/model/sequence_explorer.c checks the protocol.
 *
 * Invariants (transactions.md, S24 to S27):
 * 1. No value beyond the committed row is returned.
 * 2. A counter stands still while another transaction has locked its row for writing, and is
 *    discarded when that writes the row. A writer therefore needs no function of this header.
 * 3. A reader of the row must call kv_counter_read to get the exact state.
 */
#ifndef CAIRN_STORAGE_KV_COUNTER_H
#define CAIRN_STORAGE_KV_COUNTER_H

#include "storage/kv.h"

struct kv_counter_options {
    int64_t increment, min, max;
    bool cycle;
    bool allows_gaps; /* The counter stays in memory while it is idle. It needs ROW_STAMP_LEVEL. */
};

struct kv_counter_state {
    int64_t last;
    bool is_called; /* If false, `last` has not been returned yet and is the next value. */
};

/* `count` values that begin at `first` and are one increment apart. */
struct kv_counter_range {
    int64_t first;
    uint64_t count; /* 0 if the counter has reached its limit. */
};

enum { KV_COUNTER_KEY_BYTES_MAX = 32 };

struct kv_counter_request {
    storage_id storage; /* A table with one tablet, in the system group. */
    uint32_t key_len;
    uint8_t key[KV_COUNTER_KEY_BYTES_MAX];
    struct kv_counter_options options;
    uint64_t wanted;             /* The number of values to take. */
    struct kv_counter_state row; /* What the caller has read from the locked row. */
};

enum kv_counter_outcome : uint8_t {
    KV_COUNTER_NONE,       /* The leader has no counter, or no values in it. */
    KV_COUNTER_SERVED,     /* The answer is valid as it is. */
    KV_COUNTER_MUST_WRITE, /* The range is valid once the state has been committed to the row. */
    /* Another transaction is in the way. Only kv_counter_draw sees this, and never returns it. */
    KV_COUNTER_BLOCKED,
};

struct kv_counter_answer {
    enum kv_counter_outcome outcome;
    struct kv_counter_range range;
    struct kv_counter_state state;
};

/* Takes up to `wanted` values from `state`. A range ends at the limit, even with `cycle`. */
struct kv_counter_range kv_counter_advance(const struct kv_counter_options *options,
                                           struct kv_counter_state *state, uint64_t wanted);

/* Returns whether the counters are on the task's own core, so that a request is a function call. */
bool kv_counters_are_local(struct task *task, struct kv *kv);

/* Takes values from the counter, normally with one request. After KV_COUNTER_NONE, the caller locks
 * the row and calls kv_counter_reserve. A long wait for the row runs in a transaction with
 * `options`, and fails as kv_lock does. `schema` describes the request's table. */
int kv_counter_draw(struct task *task, struct kv *kv, const struct kv_schema *schema,
                    const struct kv_counter_request *request, const struct kv_txn_options *options,
                    struct kv_counter_answer *answer, struct err *err) MUST_CHECK;
/* Takes values for a transaction that has locked and read the row. After KV_COUNTER_MUST_WRITE, the
 * transaction must write answer->state to the row and commit, or else abort. Fails with
 * serialization_failure (40001) if the lock was lost. */
int kv_counter_reserve(struct task *task, struct kv_txn *txn,
                       const struct kv_counter_request *request, struct kv_counter_answer *answer,
                       struct err *err) MUST_CHECK;
/* Returns the exact state of the counter, or KV_COUNTER_NONE if the row is exact. It uses only the
 * request's table and key. */
int kv_counter_read(struct task *task, struct kv *kv, const struct kv_counter_request *request,
                    uint64_t deadline_ns, struct kv_counter_answer *answer,
                    struct err *err) MUST_CHECK;
/* Asks the leader to write the exact state of all counters to their rows, and waits a short time
 * for that. A failure is not reported, because a row that keeps its ceiling only causes a gap. */
void kv_counters_write_back(struct task *task, struct kv *kv);

#endif
