/* test_kv_memory.c: a transaction's memory does not grow with the number of its statements. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "storage/kv_deferred_snapshot.h"
#include "storage/txn/gateway/kv_snapshot.h"
#include "tests/unit/storage/kv_cluster.h"

enum { STORAGE = 20001, TABLES = 3, STATEMENTS = 30000 };

static void run_statement(struct task *task, struct kv_txn *txn, const struct kv_schema *schema,
                          bool defers)
{
    struct kv_read read;
    rt_ok(kv_stmt_begin(task, txn, &schema, 1, NULL, &read, &err), &err);
    if (defers) { /* A single node never chooses a provisional snapshot by itself. */
        kv_txn_set_snapshot(txn, read.read_ts, 0, 0);
        kv_txn_copy_snapshot(txn, &read);
        kv_snapshot_defer(txn, &read);
        rt_ok(kv_snapshot_acquire(task, txn, &err), &err);
    }
    rt_check(read.n_opened == schema->n_shards);
    for (uint32_t shard = 0; shard < schema->n_shards; shard++)
        rt_check(read.opened[shard] == kv_group_of(txn->kv, schema, shard));
}

/* The statements alternate between tables with different groups. */
static void run_many_statements(struct task *task, void *arg)
{
    struct cluster c = {0};
    struct kv_rows_table tables[TABLES];
    size_t bytes = 0;
    start_cluster(task, &c, 1, 0);
    for (uint32_t i = 0; i < TABLES; i++)
        kv_rows_table_init(&tables[i], STORAGE + i, 2, (uint16_t)(i + 1));
    struct kv_txn *txn = kv_txn_begin(c.nodes[0].kv, &(struct kv_txn_options){0});
    for (uint32_t i = 0; i < STATEMENTS; i++) {
        run_statement(task, txn, &tables[i % TABLES].schema, i % 2);
        if (i == 2 * TABLES)
            bytes = txn->arena.total_bytes;
    }
    rt_check(txn->arena.total_bytes == bytes);
    rt_ok(kv_commit(task, txn, NULL, &err), &err);
    stop_cluster(task, &c);
}

static void test_many_statements(void **state)
{
    rt_test_run(run_many_statements, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_many_statements),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
