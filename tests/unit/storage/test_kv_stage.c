/* test_kv_stage.c: tests the fences, the adoption and the cleanup of staged tablets. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/encoding/row.h"
#include "storage/txn/entry/txn_stage.h"
#include "tests/unit/storage/kv_cluster.h"

enum { GROUP = 2, JOB = 7, REFUSED = ERR_OBJECT_NOT_IN_PREREQUISITE_STATE };

static int write_key(struct task *task, struct kv_stage stage, const struct kv_schema *table,
                     int64_t id)
{
    struct buf key = {0}, row = {0};
    struct datum value = datum_i64(id);
    key_append(&key, &(struct key_part){.kind = PHYS_INT64, .dec_scale = -1}, &value);
    row_begin(&row);
    struct history_version v = {HISTORY_PUT, KV_STAGE_LOAD_TS, key.data,
                                row.data,    key.len,          row.len};
    struct kv_stage_writer *writer = kv_stage_writer_create(&stage, table);
    rt_ok(kv_stage_writer_put(task, writer, 0, &v, &err), &err);
    int code = kv_stage_writer_flush(task, writer, &err);
    kv_stage_writer_destroy(writer);
    buf_done(&key);
    buf_done(&row);
    return code;
}

static uint32_t count_rows(struct task *task, struct kv *kv, const struct kv_rows_table *t)
{
    struct kv_txn *txn = kv_txn_begin(kv, &(struct kv_txn_options){0});
    const struct kv_schema *schema = &t->schema;
    struct kv_read read;
    struct kv_rows rows = {0};
    rt_ok(kv_stmt_begin(task, txn, &schema, 1, NULL, &read, &err), &err);
    rt_ok(kv_rows_read(task, kv, txn, &read, &(struct kv_rows_query){.table = t}, &rows, &err),
          &err);
    uint32_t count = rows.n;
    kv_rows_done(&rows);
    kv_abort(task, txn);
    return count;
}

static struct kv_txn *adopt(struct task *task, const struct kv_stage *stage,
                            struct kv_tables tables)
{
    struct kv_txn *txn = kv_txn_begin(stage->kv, &(struct kv_txn_options){0});
    struct kv_read read;
    rt_ok(kv_stmt_begin(task, txn, NULL, 0, NULL, &read, &err), &err);
    rt_ok(kv_stage_adopt(task, stage, txn, tables, false, &err), &err);
    return txn;
}

static bool has_hold(struct group *group)
{
    struct group_state_iter it;
    struct group_state_item item;
    group_state_seek(group, &it, "U", 1, NULL, 0);
    return group_state_next(&it, &item);
}

static void life_body(struct task *task, void *arg)
{
    struct cluster c = {0};
    struct kv_rows_table t[2];
    const struct kv_schema *schemas[] = {&t[0].schema, &t[1].schema};
    struct kv_tables both = {schemas, 2}, first = {schemas, 1};
    for (uint32_t i = 0; i < 2; i++) {
        kv_rows_table_init(&t[i], 5000 + i, 1, 1);
        t[i].groups[0] = GROUP;
        t[i].schema.groups = t[i].groups;
    }
    start_cluster(task, &c, 1, 0);
    struct kv_stage old = {.kv = c.nodes[0].kv, .job = JOB, .epoch = 1, .round = 5};
    rt_ok(kv_stage_create(task, &old, both, &err), &err);
    rt_ok(kv_stage_hold(task, &old, first, 99, &err), &err);
    rt_ok(write_key(task, old, schemas[0], 1), &err);
    stop_node(task, &c, 0);
    start_node(task, &c, 0);

    struct kv *kv = old.kv = c.nodes[0].kv;
    struct kv_stage stage = {.kv = kv, .job = JOB, .epoch = 2, .round = 1};
    struct group *group = store_group(c.nodes[0].store, GROUP);
    rt_ok(kv_stage_resume(task, &stage, both, &err), &err);
    rt_check(has_hold(group));
    rt_check(write_key(task, old, schemas[0], 2) == REFUSED);
    rt_check(write_key(task, (struct kv_stage){kv, JOB, 2, 0}, schemas[0], 2) == REFUSED);
    rt_ok(write_key(task, stage, schemas[0], 1), &err);
    rt_check(count_rows(task, kv, &t[0]) == 1);

    kv_abort(task, adopt(task, &stage, first));
    rt_ok(write_key(task, stage, schemas[0], 3), &err);
    rt_ok(kv_commit(task, adopt(task, &stage, first), NULL, &err), &err);
    rt_check(write_key(task, stage, schemas[0], 4) == REFUSED);
    rt_check(kv_stage_create(task, &stage, first, &err) == REFUSED);

    rt_check(group_tablet(group, schemas[1]->id, 0));
    rt_ok(kv_stage_close(task, kv, JOB, (struct kv_tables){0}, &err), &err);
    rt_check(kv_stage_create(task, &(struct kv_stage){kv, JOB, 3, 0}, both, &err) == REFUSED);
    rt_check(!group_tablet(group, schemas[1]->id, 0));
    rt_check(!has_hold(group));
    rt_check(count_rows(task, kv, &t[0]) == 2);
    stop_cluster(task, &c);
}

static void test_life(void **state)
{
    rt_test_run(life_body, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_life)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
