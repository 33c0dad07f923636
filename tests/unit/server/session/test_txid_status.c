/* Checks how long a node remembers the outcome of a transaction. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/session/txid_status.h"

/* Returns the last ID. */
static uint64_t commit_many(struct txid_table *table, int count, bool is_implicit)
{
    uint64_t txid = 0;
    for (int i = 0; i < count; i++) {
        txid = txid_table_assign(table, 100, 1);
        if (is_implicit)
            txid_table_mark_implicit(table, txid);
        txid_table_end(table, txid, TXID_COMMITTED, 1);
    }
    return txid;
}

static void test_implicit_ids_displace_no_requested_one(void **state)
{
    struct txid_table *table = txid_table_create(0);
    uint64_t requested = commit_many(table, 1, false);
    uint64_t last = commit_many(table, TXID_TABLE_ENDED_MAX + 1, true);
    assert_int_equal(txid_table_find(table, requested), TXID_COMMITTED);
    assert_int_equal(txid_table_find(table, requested + 1), TXID_UNKNOWN);
    assert_int_equal(txid_table_find(table, last), TXID_COMMITTED);
    commit_many(table, TXID_TABLE_ENDED_MAX, false);
    assert_int_equal(txid_table_find(table, requested), TXID_UNKNOWN);
    txid_table_destroy(table);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_implicit_ids_displace_no_requested_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
