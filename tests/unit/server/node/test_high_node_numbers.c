/* Tests the forms of process IDs and transaction IDs for node numbers above 64. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/session/activity.h"
#include "server/session/session_txid.h"
#include "storage/tablet/node_set.h"

/* The nodes' ranges follow each other without a gap, and all fit into a positive integer. */
static void test_process_ids(void **state)
{
    uint32_t pid = 10000000;
    for (uint32_t node = 1; node <= NODE_SET_MAX; node++) {
        assert_int_equal(activity_pid_node(pid), node);
        pid += node <= NODE_MASK_MAX ? 10000000 : 5000000;
        assert_int_equal(activity_pid_node(pid - 1), node);
    }
    assert_true(pid <= INT32_MAX);
}

static void test_transaction_ids(void **state)
{
    const uint64_t ticks_per_year = UINT64_C(365) * 86400 * 1000000 / 32;
    const uint64_t tick = 6 * ticks_per_year;
    uint64_t last = session_txid_make(tick, NODE_MASK_MAX, false);
    assert_int_equal(last, tick * 64 + 63);
    for (uint64_t at = tick; at <= tick + 2; at += 2) {
        for (uint32_t node = 1; node <= NODE_SET_MAX; node++) {
            uint64_t txid = session_txid_make(at, node, true);
            assert_true(txid > last);
            assert_int_equal(txid % NODE_SET_MAX + 1, node);
            last = txid;
        }
    }
    assert_true(session_txid_make(57 * ticks_per_year, NODE_SET_MAX, true) < UINT64_C(1) << 53);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_process_ids),
                                       cmocka_unit_test(test_transaction_ids)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
