/* Fuzzes the messages to a sequence's delegate. An accepted message must survive a round trip, and
 * a delegate that serves any accepted requests must not hand out more values than it was given. */
#include <assert.h>
#include <string.h>

#include "storage/txn/entry/txn_delegate_call.h"
#include "storage/txn/group/delegate_table.h"
#include "tests/fuzz/fuzz_main.h"

static void check_answer(const uint8_t *data, size_t len)
{
    struct kv_delegate_answer answer;
    uint8_t copy[TXN_DELEGATE_ANSWER_BYTES];
    if (!txn_delegate_answer_decode(data, len, &answer))
        return;
    txn_delegate_answer_encode(&answer, copy);
    assert(len == sizeof copy && memcmp(copy, data, len) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct delegate_table *table = delegate_table_create(0);
    struct kv_delegate_request request;
    uint8_t copy[TXN_DELEGATE_REQUEST_BYTES];
    int128 balance = 0;
    check_answer(data, size < TXN_DELEGATE_ANSWER_BYTES ? size : TXN_DELEGATE_ANSWER_BYTES);
    for (size_t at = 0; at + sizeof copy <= size; at += sizeof copy) {
        if (!txn_delegate_request_decode(data + at, sizeof copy, &request))
            continue;
        txn_delegate_request_encode(&request, copy);
        assert(memcmp(copy, data + at, sizeof copy) == 0);
        struct kv_delegate_answer answer = delegate_table_serve(table, &request, 1, at);
        if (request.kind == KV_DELEGATE_FILL)
            balance += request.count;
        else if (request.kind == KV_DELEGATE_TAKE)
            balance -= answer.range.count;
        assert(balance >= 0);
    }
    delegate_table_destroy(table);
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    for (uint64_t left = 1 + prng_below(prng, 12); left; left--) {
        struct kv_delegate_request request = {
            .kind = (uint8_t)(KV_DELEGATE_TAKE + prng_below(prng, KV_DELEGATE_RECALL)),
            .sequence = 1,
            .ticket = prng_below(prng, 3),
            .count = 1 + prng_below(prng, 4),
            .options = {.increment = 1, .min = 1, .max = 10, .cycle = prng_chance(prng, 0.5)},
            .base = {.last = (int64_t)prng_below(prng, 11), .is_called = true},
            .continues = prng_chance(prng, 0.5)};
        txn_delegate_request_encode(&request, buf_extend(out, TXN_DELEGATE_REQUEST_BYTES));
    }
}
