/* kv_read.h: small pure helpers about struct kv_read: which own writes a reading sees, its bytes.
 *
 *   read := format(1 byte, =1) gateway boot_epoch (fixed32) number (fixed64) isolation
 *           flags(1 = has_writes, 2 = omits_committed)
 *           class read_ts uncertain_limit (fixed64) read_seq (fixed32)
 *           time left in ns (fixed64, 0 = none) n_void n_opened n_holds n_pending (fixed16),
 *           from to (fixed32) x n_void, group (fixed32) x n_opened,
 *           group (fixed32) lock_epoch incarnation (fixed64) x n_holds,
 *           group gateway boot_epoch (fixed32) number (fixed64) x n_pending
 *
 * The deadline is a point on the reader's own monotonic clock (its core's); encode and decode turn
 * it into time left and back.
 */
#ifndef CAIRN_STORAGE_TXN_KV_READ_H
#define CAIRN_STORAGE_TXN_KV_READ_H

#include "base/buf.h"
#include "base/encoding/key.h"
#include "storage/kv.h"

/* As the only element of kv_read.opened, this stands for all groups (transactions.md, R12). */
enum { KV_EVERY_GROUP = 0 };

/* The ranges ascend. */
static inline bool kv_read_is_void(const struct kv_seq_range *voided, uint32_t n_void, uint32_t seq)
{
    uint32_t low = 0, high = n_void;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (voided[middle].from <= seq)
            low = middle + 1;
        else
            high = middle;
    }
    return low && seq < voided[low - 1].to;
}
static inline bool kv_read_is_opened(const struct kv_read *read, uint32_t group)
{
    for (uint32_t i = 0; i < read->n_opened; i++)
        if (read->opened[i] == group || read->opened[i] == KV_EVERY_GROUP)
            return true;
    return false;
}
static inline bool kv_span_is_empty(const struct kv_span *span)
{
    return !span->point && span->end &&
           key_compare(span->start, span->start_len, span->end, span->end_len) >= 0;
}
static inline const struct kv_hold *kv_read_hold(const struct kv_read *read, uint32_t group)
{
    for (uint32_t i = 0; i < read->n_holds; i++)
        if (read->holds[i].group == group)
            return &read->holds[i];
    return NULL;
}
static inline bool kv_txn_id_equal(const struct kv_txn_id *a, const struct kv_txn_id *b)
{
    return a->number == b->number && a->gateway == b->gateway && a->boot_epoch == b->boot_epoch;
}
/* Messages and log entries encode an ID in these 16 bytes. */
static inline void kv_txn_id_put(struct buf *out, const struct kv_txn_id *id)
{
    buf_put_le32(out, id->gateway);
    buf_put_le32(out, id->boot_epoch);
    buf_put_le64(out, id->number);
}
static inline struct kv_txn_id kv_txn_id_take(struct buf_reader *in)
{
    struct kv_txn_id id = {.gateway = buf_take_le32(in)};
    id.boot_epoch = buf_take_le32(in);
    id.number = buf_take_le64(in);
    return id;
}

#endif
