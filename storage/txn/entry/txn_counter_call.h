/* txn_counter_call.h: the body of a TXN_OP_COUNTER request and of its answer (kv_counter.h).
 * Integers are little endian.
 *
 *     request   0  u8 kind      1  u8 flags       2  u8 is_called   3  i64 increment
 *              11  i64 min     19  i64 max       27  u64 wanted    35  i64 last
 *              43  u64 table   51  the key
 *     answer    0  u8 outcome   1  u8 is_called   2  i64 last      10  i64 first   18  u64 count
 */
#ifndef CAIRN_STORAGE_TXN_ENTRY_TXN_COUNTER_CALL_H
#define CAIRN_STORAGE_TXN_ENTRY_TXN_COUNTER_CALL_H

#include "base/buf.h"
#include "storage/kv_counter.h"

enum txn_counter_kind {
    TXN_COUNTER_DRAW = 1,
    TXN_COUNTER_RESERVE,
    TXN_COUNTER_READ,
    TXN_COUNTER_RELEASE, /* Like TXN_COUNTER_RESERVE, but gives the reserved values up. */
    TXN_COUNTER_WRITE_BACK,
    TXN_COUNTER_EXTEND, /* Like TXN_COUNTER_RESERVE, but only adds to the reserved values. */
};

enum { TXN_COUNTER_REQUEST_BYTES_MAX = 51 + KV_COUNTER_KEY_BYTES_MAX };

/* Returns the number of bytes written. */
size_t txn_counter_request_encode(enum txn_counter_kind kind,
                                  const struct kv_counter_request *request,
                                  uint8_t out[TXN_COUNTER_REQUEST_BYTES_MAX]);
void txn_counter_answer_encode(const struct kv_counter_answer *answer, struct buf *out);
/* The decoders return false if the bytes are malformed. */
bool txn_counter_request_decode(const uint8_t *bytes, size_t len, enum txn_counter_kind *kind,
                                struct kv_counter_request *request) MUST_CHECK;
bool txn_counter_answer_decode(const uint8_t *bytes, size_t len,
                               struct kv_counter_answer *answer) MUST_CHECK;

#endif
