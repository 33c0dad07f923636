/* Checks how long a node remembers the outcome of a transaction. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/session/txid_status.h"

/* Returns the last ID. */
static uint64_t end_many(struct txid_table *table, int count, enum txid_outcome outcome)
{
    uint64_t txid = 0;
    for (int i = 0; i < count; i++) {
        txid = txid_table_assign(table, 100, 1);
        txid_table_end(table, txid, outcome, 1);
    }
    return txid;
}

static void test_commits_displace_no_outcome(void **state)
{
    struct txid_table *table = txid_table_create(0);
    uint64_t committed = end_many(table, 1, TXID_COMMITTED);
    uint64_t aborted = end_many(table, 1, TXID_ABORTED);
    uint64_t unknown = end_many(table, 1, TXID_UNKNOWN);
    uint64_t prepared = end_many(table, 1, TXID_UNKNOWN);
    txid_table_resume(table, prepared);
    txid_table_end(table, prepared, TXID_COMMITTED, 1);

    uint64_t last = end_many(table, 3 * TXID_TABLE_ENDED_MAX, TXID_COMMITTED);
    assert_int_equal(txid_table_find(table, committed - 1), TXID_UNKNOWN);
    assert_int_equal(txid_table_find(table, committed), TXID_COMMITTED);
    assert_int_equal(txid_table_find(table, aborted), TXID_ABORTED);
    assert_int_equal(txid_table_find(table, unknown), TXID_UNKNOWN);
    assert_int_equal(txid_table_find(table, prepared), TXID_COMMITTED);
    assert_int_equal(txid_table_find(table, last + 1), TXID_NOT_ASSIGNED);

    /* A forgotten abort must not count as a commit. */
    end_many(table, TXID_TABLE_ENDED_MAX, TXID_ABORTED);
    assert_int_equal(txid_table_find(table, aborted), TXID_UNKNOWN);
    assert_int_equal(txid_table_find(table, last), TXID_COMMITTED);
    txid_table_destroy(table);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_commits_displace_no_outcome),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
