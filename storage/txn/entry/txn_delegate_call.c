/* txn_delegate_call.c: encodes and decodes the requests to a sequence's delegate. */
#include "storage/txn/entry/txn_delegate_call.h"

static void store_state(uint8_t *out, struct kv_counter_state state)
{
    store_le64(out, (uint64_t)state.last);
    out[8] = state.is_called;
}

static struct kv_counter_state load_state(const uint8_t *bytes)
{
    return (struct kv_counter_state){.last = (int64_t)load_le64(bytes), .is_called = bytes[8]};
}

void txn_delegate_request_encode(const struct kv_delegate_request *request,
                                 uint8_t out[TXN_DELEGATE_REQUEST_BYTES])
{
    out[0] = request->kind;
    out[1] = request->options.cycle;
    out[2] = request->continues;
    store_le32(out + 3, request->sequence);
    store_le64(out + 7, request->tag);
    store_le64(out + 15, request->ticket);
    store_le64(out + 23, request->count);
    store_le64(out + 31, (uint64_t)request->options.increment);
    store_le64(out + 39, (uint64_t)request->options.min);
    store_le64(out + 47, (uint64_t)request->options.max);
    store_state(out + 55, request->base);
}

bool txn_delegate_request_decode(const uint8_t *bytes, size_t len,
                                 struct kv_delegate_request *request)
{
    if (len != TXN_DELEGATE_REQUEST_BYTES || bytes[0] < KV_DELEGATE_TAKE ||
        bytes[0] > KV_DELEGATE_RECALL || bytes[1] > 1 || bytes[2] > 1 || bytes[63] > 1)
        return false;
    *request = (struct kv_delegate_request){.kind = bytes[0],
                                            .continues = bytes[2],
                                            .sequence = load_le32(bytes + 3),
                                            .tag = load_le64(bytes + 7),
                                            .ticket = load_le64(bytes + 15),
                                            .count = load_le64(bytes + 23),
                                            .options = {.increment = (int64_t)load_le64(bytes + 31),
                                                        .min = (int64_t)load_le64(bytes + 39),
                                                        .max = (int64_t)load_le64(bytes + 47),
                                                        .cycle = bytes[1]},
                                            .base = load_state(bytes + 55)};
    return request->sequence && (request->kind != KV_DELEGATE_TAKE || request->count) &&
           (request->kind != KV_DELEGATE_FILL || request->options.increment);
}

void txn_delegate_answer_encode(const struct kv_delegate_answer *answer,
                                uint8_t out[TXN_DELEGATE_ANSWER_BYTES])
{
    out[0] = answer->outcome;
    store_le64(out + 1, answer->ticket);
    store_le64(out + 9, (uint64_t)answer->range.first);
    store_le64(out + 17, answer->range.count);
    store_state(out + 25, answer->state);
    store_state(out + 34, answer->ceiling);
}

bool txn_delegate_answer_decode(const uint8_t *bytes, size_t len, struct kv_delegate_answer *answer)
{
    if (len != TXN_DELEGATE_ANSWER_BYTES || bytes[0] > KV_DELEGATE_WAIT || bytes[33] > 1 ||
        bytes[42] > 1)
        return false;
    *answer = (struct kv_delegate_answer){
        .outcome = bytes[0],
        .ticket = load_le64(bytes + 1),
        .range = {.first = (int64_t)load_le64(bytes + 9), .count = load_le64(bytes + 17)},
        .state = load_state(bytes + 25),
        .ceiling = load_state(bytes + 34)};
    return true;
}
