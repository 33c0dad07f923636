/* test_txn_admit.c: what a leader records about a transaction from its requests. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "storage/txn/leader/txn_leader.h"

static void admit(struct txn_group *g, struct lock_txn *txn, enum kv_isolation level)
{
    struct txn_call call = {.txn = txn->id, .request = 1, .isolation = (uint8_t)level};
    struct txn_result result = {0};
    struct err err;
    assert_ptr_equal(txn_find_or_add(g, &call, &result, &err), txn);
    txn->running = 0;
}

/* Foreign keys and vector indexes lock at READ COMMITTED, before or after a transaction's writes.
 * The leader must still know a SERIALIZABLE writer when it applies the commit. */
static void test_highest_isolation_level_is_kept(void **state)
{
    struct txn_group g = {0};
    lock_table_init(&g.locks);
    struct lock_txn *txn =
        lock_table_txn_add(&g.locks, &(struct kv_txn_id){.gateway = 1, .number = 1});
    admit(&g, txn, KV_READ_COMMITTED);
    assert_int_equal(txn->isolation, KV_READ_COMMITTED);
    admit(&g, txn, KV_SERIALIZABLE);
    assert_int_equal(txn->isolation, KV_SERIALIZABLE);
    admit(&g, txn, KV_READ_COMMITTED);
    admit(&g, txn, KV_REPEATABLE_READ);
    assert_int_equal(txn->isolation, KV_SERIALIZABLE);
    lock_table_done(&g.locks);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_highest_isolation_level_is_kept)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
