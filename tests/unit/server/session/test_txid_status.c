/* Checks how long a node remembers the outcome of a transaction. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/session/txid_status.h"

/* Each transaction takes a millisecond. No table keeps TOO_MANY of them. */
enum { STEP = 2000, MANY = 1000000, TOO_MANY = 2 * MANY };

static hlc_time end_of(uint64_t txid)
{
    return hlc_make(txid / 2, 0);
}

/* Returns the last ID. */
static uint64_t end_many(struct txid_table *table, int count, enum txid_outcome outcome,
                         bool is_implicit)
{
    uint64_t txid = 0;
    for (int i = 0; i < count; i++) {
        txid = txid_table_assign(table, 100, STEP);
        if (!is_implicit)
            txid_table_mark_requested(table, txid);
        txid_table_end(table, txid, outcome, end_of(txid));
    }
    return txid;
}

static void test_old_outcomes(void **state)
{
    struct txid_table *table = txid_table_create(0);
    uint64_t committed = end_many(table, 1, TXID_COMMITTED, false);
    uint64_t aborted = end_many(table, 1, TXID_ABORTED, false);
    uint64_t unknown = end_many(table, 1, TXID_UNKNOWN, false);
    uint64_t prepared = end_many(table, 1, TXID_UNKNOWN, false);
    txid_table_resume(table, prepared);
    txid_table_end(table, prepared, TXID_COMMITTED, 1);

    end_many(table, MANY, TXID_ABORTED, false);
    uint64_t last = end_many(table, MANY, TXID_COMMITTED, true);
    assert_int_equal(txid_table_find(table, committed), TXID_COMMITTED);
    assert_int_equal(txid_table_find(table, committed + 1), TXID_UNKNOWN);
    assert_int_equal(txid_table_find(table, aborted), TXID_ABORTED);
    assert_int_equal(txid_table_find(table, unknown), TXID_UNKNOWN);
    assert_int_equal(txid_table_find(table, prepared), TXID_COMMITTED);
    assert_int_equal(txid_table_find(table, last), TXID_COMMITTED);
    assert_int_equal(txid_table_find(table, last + 1), TXID_NOT_ASSIGNED);

    end_many(table, MANY, TXID_COMMITTED, false);
    assert_int_equal(txid_table_find(table, aborted), TXID_UNKNOWN);
    txid_table_destroy(table);
}

static void test_old_snapshot(void **state)
{
    struct txid_table *table = txid_table_create(0);
    txid_table_forget(table, 0, 0);
    uint64_t slow = txid_table_assign(table, 100, STEP);
    uint64_t seen = end_many(table, 1000, TXID_COMMITTED, true);
    uint64_t later = end_many(table, MANY / 2, TXID_COMMITTED, true);
    txid_table_end(table, slow, TXID_COMMITTED, end_of(later));
    end_many(table, MANY / 2, TXID_COMMITTED, true);

    struct buf words = {0};
    assert_true(txid_table_report(table, end_of(seen), seen + 1, &words));
    assert_int_equal(words.len, 2 * sizeof slow);
    assert_int_equal(load_le64(words.data), slow);
    assert_int_equal(load_le64(words.data + sizeof slow), seen);

    end_many(table, TOO_MANY - MANY, TXID_COMMITTED, true);
    assert_false(txid_table_report(table, end_of(seen), seen + 1, &words));
    buf_done(&words);
    txid_table_destroy(table);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_old_outcomes),
        cmocka_unit_test(test_old_snapshot),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
