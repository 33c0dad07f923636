/* Tests the sequence counters of a leader, and the encoding of their requests. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/prng.h"
#include "storage/txn/entry/txn_counter_call.h"
#include "storage/txn/group/counter_table.h"

#define MS UINT64_C(1000000)

static struct counter_table table;
static struct kv_counter_request request; /* Its `row` is the committed row. */
static struct kv_txn_id txn;
static uint64_t now, commits;

static void start(struct kv_counter_options options, int64_t first)
{
    counter_table_clear(&table);
    request = (struct kv_counter_request){
        .storage = 4, .key_len = 1, .options = options, .wanted = 1, .row = {.last = first}};
    commits = 0;
}

static struct counter *find(void)
{
    return counter_table_find(&table, &request);
}

static void commit(struct kv_counter_answer answer)
{
    if (answer.outcome != KV_COUNTER_MUST_WRITE)
        return;
    request.row = answer.state;
    counter_table_commit(&table, &txn, ++commits);
}

static struct kv_counter_answer reserve(void)
{
    txn.number++;
    return counter_table_reserve(&table, &request, &txn, true, now);
}

static struct kv_counter_range draw(void)
{
    struct kv_counter_answer answer = counter_table_draw(find(), &request, now);
    if (answer.outcome == KV_COUNTER_NONE)
        answer = reserve();
    commit(answer);
    return answer.range;
}

static void write_back(void)
{
    txn.number++;
    commit(counter_table_release(&table, find(), &txn));
}

static void test_reserve_follows_the_load(void **state)
{
    start((struct kv_counter_options){1, 1, INT64_MAX, false}, 1);
    for (int64_t value = 1; value <= 100000; value++) {
        assert_int_equal(draw().first, value);
        assert_true(request.row.last >= value && request.row.last <= 2 * value + 32);
    }
    assert_int_equal(commits, 13);
    for (int i = 0; i < 100000; i++) {
        now += 100 * MS;
        draw();
    }
    assert_int_equal(find()->reserve_size, 32);
    for (int i = 0; i < 20; i++) { /* A reserve that is given up does not grow. */
        write_back();
        draw();
    }
    assert_int_equal(find()->reserve_size, 32);
}

static void test_reservation_needs_its_commit(void **state)
{
    start((struct kv_counter_options){1, 1, 1000, false}, 1);
    struct kv_counter_answer first = reserve();
    assert_int_equal(counter_table_draw(find(), &request, now).outcome, KV_COUNTER_NONE);
    struct kv_counter_answer duplicate = counter_table_reserve(&table, &request, &txn, false, now);
    assert_int_equal(duplicate.state.last, first.state.last);
    counter_table_commit(&table, &(struct kv_txn_id){.number = txn.number + 1}, 1);
    assert_false(counter_has_reserve(find()));
    assert_int_equal(draw().first, 1); /* The first transaction has aborted. */
    request.options.increment = -1;
    assert_int_equal(counter_table_draw(find(), &request, now).outcome, KV_COUNTER_NONE);
}

static void test_extension_counts_meanwhile(void **state)
{
    start((struct kv_counter_options){.increment = 1, .min = 1, .max = 90}, 1);
    int64_t last = 0;
    while (!find() || !counter_table_note_low(&table, find(), now))
        assert_int_equal(draw().first, ++last);
    assert_int_equal(last, 17);
    assert_ptr_equal(counter_table_pop_low(&table), find());
    txn.number++;
    struct kv_counter_answer answer = counter_table_extend(&table, find(), &txn, now);
    assert_int_equal(answer.state.last, 17 + 64);
    assert_true(counter_is_pending_for(find(), &txn));
    while (last < 33)
        assert_int_equal(counter_table_draw(find(), &request, now).range.first, ++last);
    assert_int_equal(counter_table_draw(find(), &request, now).outcome, KV_COUNTER_NONE);
    assert_int_equal(counter_table_extend(&table, find(), &txn, now).state.last, 17 + 64);
    commit(answer);
    assert_int_equal(find()->values.reserved, 17 + 64 - 33);
    while (last < 90) { /* The next extension reaches the limit, and none follows it. */
        assert_int_equal(counter_table_draw(find(), &request, now).range.first, ++last);
        txn.number++;
        if (counter_table_note_low(&table, find(), now))
            commit(counter_table_extend(&table, counter_table_pop_low(&table), &txn, now));
    }
    assert_int_equal(request.row.last, 90);
    assert_int_equal(commits, 3);
}

static void test_one_caller_is_chosen(void **state)
{
    start((struct kv_counter_options){.increment = 1, .min = 1, .max = 90}, 1);
    assert_true(counter_table_choose_caller(&table, &request, now, now + MS));
    assert_false(counter_table_choose_caller(&table, &request, now, now + MS));
    assert_true(counter_table_choose_caller(&table, &request, now + MS, now + 2 * MS));
    assert_int_equal(reserve().outcome, KV_COUNTER_MUST_WRITE);
    assert_true(counter_table_choose_caller(&table, &request, now + MS, now + 2 * MS));
}

/* A counter must return the same ranges as a row that is written for every call. */
static void test_same_values_as_a_row(void **state)
{
    for (uint64_t seed = 1; seed <= 300; seed++) {
        struct prng prng;
        prng_init(&prng, seed);
        int64_t span = 1 + (int64_t)prng_below(&prng, 500);
        int64_t min = seed % 3 == 0 ? INT64_MIN : seed % 3 == 1 ? INT64_MAX - span : -7;
        int64_t step = 1 + (int64_t)prng_below(&prng, 4);
        struct kv_counter_options options = {seed % 2 ? step : -step, min, min + span,
                                             prng_chance(&prng, 0.7)};
        start(options, min + span / 2);
        struct kv_counter_state exact = request.row;
        for (int i = 0; i < 300; i++) {
            request.wanted = prng_chance(&prng, 0.9) ? 1 : 1 + prng_below(&prng, 100);
            struct kv_counter_range expected = kv_counter_advance(&options, &exact, request.wanted);
            struct kv_counter_range range = draw();
            assert_int_equal(range.count, expected.count);
            assert_int_equal(range.first, expected.first);
            if (prng_chance(&prng, 0.02)) {
                write_back();
                assert_int_equal(request.row.last, exact.last);
            }
        }
    }
}

static void test_damaged_requests(void **state)
{
    struct prng prng;
    prng_init(&prng, 1);
    start((struct kv_counter_options){-3, -9, 9, true}, 5);
    for (int i = 0; i < 20000; i++) {
        uint8_t bytes[TXN_COUNTER_REQUEST_BYTES_MAX + 1] = {0}, again[sizeof bytes];
        struct kv_counter_request decoded;
        enum txn_counter_kind kind;
        size_t len = txn_counter_request_encode(TXN_COUNTER_DRAW, &request, bytes);
        assert_true(txn_counter_request_decode(bytes, len, &kind, &decoded));
        bytes[prng_below(&prng, len)] = (uint8_t)prng_below(&prng, i % 2 ? 2 : 256);
        len = prng_below(&prng, sizeof bytes + 1);
        if (!txn_counter_request_decode(bytes, len, &kind, &decoded))
            continue;
        assert_int_equal(txn_counter_request_encode(kind, &decoded, again), len);
        assert_memory_equal(bytes, again, len);
        if (kind == TXN_COUNTER_DRAW)
            assert_true(kv_counter_advance(&decoded.options, &decoded.row, decoded.wanted).count);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_reserve_follows_the_load),
        cmocka_unit_test(test_reservation_needs_its_commit),
        cmocka_unit_test(test_extension_counts_meanwhile),
        cmocka_unit_test(test_one_caller_is_chosen),
        cmocka_unit_test(test_same_values_as_a_row),
        cmocka_unit_test(test_damaged_requests),
    };
    counter_table_init(&table);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    counter_table_clear(&table);
    return failed;
}
