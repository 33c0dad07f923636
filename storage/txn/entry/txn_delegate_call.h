/* txn_delegate_call.h: the body of a TXN_OP_DELEGATE request and of its answer (kv_delegate.h).
 * Integers are little endian, and a state is an i64 value
 * followed by the u8 is_called.
 *
 *     request   0  u8 kind        1  u8 cycle       2  u8 continues   3  u32 sequence
 *               7  u64 tag       15  u64 ticket    23  u64 count     31  i64 increment
 *              39  i64 min       47  i64 max       55  state base
 *     answer    0  u8 outcome     1  u64 ticket     9  i64 first     17  u64 count
 *              25  state         34  state ceiling
 */
#ifndef CAIRN_STORAGE_TXN_ENTRY_TXN_DELEGATE_CALL_H
#define CAIRN_STORAGE_TXN_ENTRY_TXN_DELEGATE_CALL_H

#include "base/buf.h"
#include "storage/kv_delegate.h"

enum { TXN_DELEGATE_REQUEST_BYTES = 64, TXN_DELEGATE_ANSWER_BYTES = 43 };

void txn_delegate_request_encode(const struct kv_delegate_request *request,
                                 uint8_t out[TXN_DELEGATE_REQUEST_BYTES]);
void txn_delegate_answer_encode(const struct kv_delegate_answer *answer,
                                uint8_t out[TXN_DELEGATE_ANSWER_BYTES]);
/* The decoders return false if the bytes are malformed. */
bool txn_delegate_request_decode(const uint8_t *bytes, size_t len,
                                 struct kv_delegate_request *request) MUST_CHECK;
bool txn_delegate_answer_decode(const uint8_t *bytes, size_t len,
                                struct kv_delegate_answer *answer) MUST_CHECK;

#endif
