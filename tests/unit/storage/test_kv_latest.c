/* Tests that kv_read_latest needs no read restart, although commits are undecided (R17). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "storage/kv_statement_snapshot.h"
#include "tests/unit/storage/kv_cluster.h"

enum { TABLE_ID = 20001, SHARD_COUNT = 3, ROW_COUNT = 12, ROUND_COUNT = 20 };

static struct kv_txn *begin(struct task *task, struct kv *kv)
{
    struct kv_txn *txn = kv_txn_begin(kv, &(struct kv_txn_options){0});
    struct kv_read read;
    rt_ok(kv_stmt_begin(task, txn, NULL, 0, NULL, &read, &err), &err);
    return txn;
}

/* The commit spans several groups, which learn its outcome only after it has returned. */
static hlc_time insert_rows(struct task *task, struct kv *kv, const struct kv_rows_table *table,
                            int64_t first_key)
{
    struct kv_txn *txn = begin(task, kv);
    for (int64_t key = first_key; key < first_key + ROW_COUNT; key++) {
        uint8_t result;
        rt_ok(kv_rows_write(task, txn, table, KV_INSERT, (int64_t[]){key, 0}, &result, &err), &err);
    }

    hlc_time commit_ts = 0;
    rt_ok(kv_commit(task, txn, &commit_ts, &err), &err);
    return commit_ts;
}

static void run_final(struct task *task, void *arg)
{
    struct cluster cluster = {0};
    struct kv_rows_table table;
    struct arena arena;
    arena_init(&arena, NULL);
    start_cluster(task, &cluster, 1, 0);
    kv_rows_table_init(&table, TABLE_ID, 2, SHARD_COUNT);

    struct kv *kv = cluster.nodes[0].kv;
    struct kv_txn *txn = begin(task, kv);
    rt_ok(kv_storage_create(task, txn, &table.schema, false, &arena, &err), &err);
    rt_ok(kv_commit(task, txn, NULL, &err), &err);

    const struct kv_schema *schema = &table.schema;
    txn = begin(task, kv);
    for (int64_t round = 0; round < ROUND_COUNT; round++) {
        hlc_time commit_ts = insert_rows(task, kv, &table, round * ROW_COUNT);
        struct kv_read read;
        rt_ok(kv_read_latest(task, txn, &schema, 1, &read, &err), &err);
        rt_check(kv_read_is_final(&read) && read.read_ts >= commit_ts);
    }

    kv_abort(task, txn);
    stop_cluster(task, &cluster);
    arena_done(&arena);
}

static void test_final(void **state)
{
    rt_test_run(run_final, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_final)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
