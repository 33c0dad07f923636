/* kv_delegate.h: lets the leader of a data group hand out the values of a sequence.
 *
 *     caller                 delegate (a leader)           the sequence's row (system group)
 *       │ TAKE ────────────> values, perhaps a ticket
 *       │ ────────────────────────────────────────────────> lock
 *       │ CLAIM ticket ────> is it still valid?
 *       │ ────────────────────────────────────────────────> advance, commit
 *       │ FILL ticket ─────> adds the values
 *
 * The delegate keeps a range of values in memory that the row already counts as used. It is only a
 * cache, which callers fill: when it runs low, it gives one caller a ticket. It loses everything
 * with its leadership. server/sequence/sequence_delegate.h drives the protocol, and
 * tests/model/delegate_explorer.c checks it.
 *
 * Invariants (transactions.md, S35):
 * 1. The values of a FILL are committed in the row, and a ticket admits one FILL.
 * 2. RECALL ends the ticket, and suspends the values until the next FILL. A ticket is claimed under
 *    the row's lock, and the CLAIM discards the values unless the recall's transaction has aborted.
 */
#ifndef CAIRN_STORAGE_KV_DELEGATE_H
#define CAIRN_STORAGE_KV_DELEGATE_H

#include "storage/kv_counter.h"

enum kv_delegate_kind : uint8_t {
    KV_DELEGATE_TAKE = 1, /* Takes `count` values, or fewer at the sequence's limit. */
    KV_DELEGATE_CLAIM,    /* The answer's range.count says how many values to borrow. */
    KV_DELEGATE_FILL,     /* Adds the `count` values that follow `base`, and ends the ticket. */
    KV_DELEGATE_ABANDON,  /* Ends the ticket without values. */
    KV_DELEGATE_PEEK,     /* Reads the state and the ceiling. */
    KV_DELEGATE_RECALL,   /* Acts as PEEK, and then stops using the values. */
};

struct kv_delegate_request {
    enum kv_delegate_kind kind;
    uint32_t sequence;
    /* TAKE: identifies the reason for choosing this delegate. Values that were borrowed for another
     * reason may be outdated, and are not used before the next FILL. */
    uint64_t tag;
    uint64_t ticket;
    uint64_t count;
    struct kv_counter_options options; /* This and `base` are for FILL. */
    struct kv_counter_state base;
    bool continues; /* CLAIM: this group is still recorded as the delegate. */
};

enum kv_delegate_outcome : uint8_t {
    KV_DELEGATE_NONE, /* There are no values, or the ticket or the sequence is unknown. */
    KV_DELEGATE_DONE, /* After a FILL, this means that the delegate has values. */
    KV_DELEGATE_WAIT, /* Another caller is borrowing values. Repeat the request. */
};

struct kv_delegate_answer {
    enum kv_delegate_outcome outcome;
    uint64_t ticket; /* TAKE: unless it is 0, the caller must borrow values or abandon it. */
    struct kv_counter_range range;
    /* PEEK, RECALL: the last value that was handed out, and the last one that was borrowed. */
    struct kv_counter_state state, ceiling;
};

/* Sends a request to the leader of `group`. A deadline of 0 means none. */
int kv_delegate_send(struct task *task, struct kv *kv, uint32_t group,
                     const struct kv_delegate_request *request, uint64_t deadline_ns,
                     struct kv_delegate_answer *answer, struct err *err) MUST_CHECK;

/* Runs `run` in a fiber on the task's core that the node waits for when it stops. The function must
 * end with kv_delegate_fiber_done. */
void kv_delegate_spawn(struct task *task, struct kv *kv, void (*run)(struct task *, void *),
                       void *arg);
void kv_delegate_fiber_done(struct kv *kv);

#endif
