/* txn_counter_call.c: encodes and decodes the requests for sequence counters and their answers. */
#include "storage/txn/entry/txn_counter_call.h"

#include <assert.h>
#include <string.h>

enum { KEY_AT = TXN_COUNTER_REQUEST_BYTES_MAX - KV_COUNTER_KEY_BYTES_MAX, ANSWER_BYTES = 26 };

enum { FLAG_CYCLE = 1, FLAG_GAPS = 2 };

size_t txn_counter_request_encode(enum txn_counter_kind kind,
                                  const struct kv_counter_request *request,
                                  uint8_t out[TXN_COUNTER_REQUEST_BYTES_MAX])
{
    assert(request->key_len <= KV_COUNTER_KEY_BYTES_MAX);
    out[0] = (uint8_t)kind;
    out[1] =
        (request->options.cycle ? FLAG_CYCLE : 0) | (request->options.allows_gaps ? FLAG_GAPS : 0);
    out[2] = request->row.is_called;
    store_le64(out + 3, (uint64_t)request->options.increment);
    store_le64(out + 11, (uint64_t)request->options.min);
    store_le64(out + 19, (uint64_t)request->options.max);
    store_le64(out + 27, request->wanted);
    store_le64(out + 35, (uint64_t)request->row.last);
    store_le64(out + 43, request->storage);
    memcpy(out + KEY_AT, request->key, request->key_len);
    return KEY_AT + request->key_len;
}

bool txn_counter_request_decode(const uint8_t *bytes, size_t len, enum txn_counter_kind *kind,
                                struct kv_counter_request *request)
{
    if (len < KEY_AT || len > TXN_COUNTER_REQUEST_BYTES_MAX || bytes[0] < TXN_COUNTER_DRAW ||
        bytes[0] > TXN_COUNTER_EXTEND || bytes[1] > (FLAG_CYCLE | FLAG_GAPS) || bytes[2] > 1)
        return false;
    *kind = bytes[0];
    *request = (struct kv_counter_request){
        .storage = load_le64(bytes + 43),
        .key_len = (uint32_t)(len - KEY_AT),
        .options = {.increment = (int64_t)load_le64(bytes + 3),
                    .min = (int64_t)load_le64(bytes + 11),
                    .max = (int64_t)load_le64(bytes + 19),
                    .cycle = bytes[1] & FLAG_CYCLE,
                    .allows_gaps = bytes[1] & FLAG_GAPS},
        .wanted = load_le64(bytes + 27),
        .row = {.last = (int64_t)load_le64(bytes + 35), .is_called = bytes[2]}};
    memcpy(request->key, bytes + KEY_AT, request->key_len);
    bool takes_values = *kind == TXN_COUNTER_DRAW || *kind == TXN_COUNTER_RESERVE;
    return !takes_values || (request->wanted && request->options.increment);
}

void txn_counter_answer_encode(const struct kv_counter_answer *answer, struct buf *out)
{
    uint8_t *bytes = buf_extend(out, ANSWER_BYTES);
    bytes[0] = answer->outcome;
    bytes[1] = answer->state.is_called;
    store_le64(bytes + 2, (uint64_t)answer->state.last);
    store_le64(bytes + 10, (uint64_t)answer->range.first);
    store_le64(bytes + 18, answer->range.count);
}

bool txn_counter_answer_decode(const uint8_t *bytes, size_t len, struct kv_counter_answer *answer)
{
    if (len != ANSWER_BYTES || bytes[0] > KV_COUNTER_BLOCKED || bytes[1] > 1)
        return false;
    *answer = (struct kv_counter_answer){
        .outcome = bytes[0],
        .state = {.last = (int64_t)load_le64(bytes + 2), .is_called = bytes[1]},
        .range = {.first = (int64_t)load_le64(bytes + 10), .count = load_le64(bytes + 18)}};
    return true;
}
