/* Checks when a node draws transaction IDs, and how many. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/session/txid_block.h"

enum { LIFETIME_US = 1000000, FIRST_ID = 1000, IDS_MIN = 32 };

struct counter {
    uint64_t next, draw_count;
};

static uint64_t assign(struct txid_block *block, struct counter *counter, uint64_t now_us)
{
    struct txid_grant grant = txid_block_take(block, now_us, LIFETIME_US);
    if (grant.txid)
        return grant.txid;

    uint64_t first = counter->next;
    counter->next += grant.wanted;
    counter->draw_count++;
    if (grant.refills)
        txid_block_refill(block, &grant, first + 1, counter->next);
    return first;
}

static void test_blocks_follow_the_rate(void **state)
{
    enum { COUNT = 1000000, PAUSE_US = 100, SECONDS = COUNT / (LIFETIME_US / PAUSE_US) };
    struct txid_block *block = txid_block_create();
    struct counter counter = {FIRST_ID};
    uint64_t now_us = 0;
    for (uint64_t i = 0, last = 0; i < COUNT; i++) {
        uint64_t txid = assign(block, &counter, now_us += PAUSE_US);
        assert_true(txid > last);
        last = txid;
    }
    assert_true(counter.draw_count <= (uint64_t)2 * SECONDS + 10);
    assert_true(counter.next - FIRST_ID <= COUNT + COUNT / 10);

    uint64_t before = counter.next;
    assert_int_equal(assign(block, &counter, now_us + (uint64_t)3 * LIFETIME_US), before);
    assert_int_equal(counter.next, before + IDS_MIN);
    txid_block_destroy(block);
}

static void test_one_caller_refills(void **state)
{
    struct txid_block *block = txid_block_create();
    struct txid_grant first = txid_block_take(block, 1, LIFETIME_US);
    struct txid_grant second = txid_block_take(block, 2, LIFETIME_US);
    assert_true(first.refills && !second.refills);
    assert_int_equal(second.wanted, 1);

    txid_block_refill(block, &first, FIRST_ID, FIRST_ID + 2);
    struct txid_grant third = txid_block_take(block, 3, LIFETIME_US);
    assert_int_equal(third.txid, FIRST_ID);
    assert_int_equal(third.since_us, 1);
    txid_block_destroy(block);
}

static void test_discarding(void **state)
{
    enum { UNTIL_US = 10 };
    struct txid_block *block = txid_block_create();
    struct txid_grant running = txid_block_take(block, 1, LIFETIME_US);
    txid_block_discard(block, UNTIL_US);
    txid_block_refill(block, &running, FIRST_ID, FIRST_ID + IDS_MIN);

    struct txid_grant single = txid_block_take(block, UNTIL_US - 1, LIFETIME_US);
    assert_true(!single.txid && !single.refills && single.wanted == 1);
    assert_true(txid_block_take(block, UNTIL_US, LIFETIME_US).refills);
    txid_block_destroy(block);
}

static void test_renewal(void **state)
{
    struct txid_block *block = txid_block_create();
    struct txid_grant first = txid_block_renew(block, 1, LIFETIME_US);
    txid_block_refill(block, &first, FIRST_ID, FIRST_ID + first.wanted);
    assert_false(txid_block_renew(block, 2, LIFETIME_US).refills);
    assert_int_equal(txid_block_take(block, 3, LIFETIME_US).txid, FIRST_ID);

    struct txid_grant failing = txid_block_renew(block, 4, LIFETIME_US);
    assert_true(failing.refills);
    txid_block_refill(block, &failing, 0, 0);
    assert_int_equal(txid_block_take(block, 5, LIFETIME_US).txid, FIRST_ID + 1);
    txid_block_destroy(block);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_blocks_follow_the_rate), cmocka_unit_test(test_one_caller_refills),
        cmocka_unit_test(test_discarding), cmocka_unit_test(test_renewal)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
