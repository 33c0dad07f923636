/* kv_change_set.h: the change set of a running transaction (journal.md, J2 and J3). */
#ifndef CAIRN_STORAGE_TXN_KV_CHANGE_SET_H
#define CAIRN_STORAGE_TXN_KV_CHANGE_SET_H

#include "storage/txn/entry/txn_journal.h"
#include "storage/txn/gateway/kv_txn.h"

enum { KV_DEFINITION_SLOTS = 61 };

struct kv_change_set {
    uint32_t scope, group, chunk_number;
    enum txn_audience audience;
    uint64_t len;      /* Of all records. */
    struct buf chunks; /* In the format of txn_journal.h. */
    struct buf tail;
    bool is_adopted;  /* The chunks have another transaction's ID, so none can be added. */
    struct buf marks; /* Where the records of each sequence number begin. */
    uint64_t definitions[KV_DEFINITION_SLOTS]; /* The hashes of kv_journal_define, or 0. */
};

/* Chooses the group that will file the change set, if there is one. A tail above `tail_max` bytes
 * is stored as a chunk. */
int kv_change_set_seal(struct task *task, struct kv_txn *txn, size_t tail_max,
                       struct err *err) MUST_CHECK;
/* Ensures that readers will find the change set in its group (J13, J14). It must succeed before the
 * commit, and is a part of kv_change_set_seal. */
int kv_change_set_enlist(struct task *task, struct kv_txn *txn, struct err *err) MUST_CHECK;
/* Returns the group that files the change set, or 0 if there is none. It is the anchor group for a
 * change set that was not sealed. */
uint32_t kv_change_set_group(const struct kv_txn *txn);
void kv_change_set_encode(const struct kv_txn *txn, struct buf *out);
/* Gives the encoded change set of a prepared transaction to the transaction that commits it. */
int kv_change_set_adopt(struct kv_txn *txn, uint32_t group, const struct bytes_view *encoded,
                        struct err *err) MUST_CHECK;
/* Notes that the next record has this sequence number. */
void kv_change_set_mark(struct kv_change_set *set, uint32_t seq);
void kv_change_set_cut(struct kv_change_set *set, uint64_t len);
void kv_change_set_roll_back(struct kv_txn *txn, uint32_t savepoint);
void kv_change_set_done(struct kv_txn *txn);

#endif
