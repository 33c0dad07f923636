/* Tests that periodic work visits only the tablets that are in use, and still does all it must. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/config/optimization.h"
#include "base/encoding/key.h"
#include "base/encoding/row.h"
#include "storage/lsm/lsm_int.h"
#include "tests/support/rt_test.h"

enum { TABLETS = 1000, ROWS = 20000, ROUNDS_MAX = 20, PAUSE_NS = 2000000 };

static struct kv_column columns[2] = {{.id = 1, .kind = PHYS_INT64, .dec_scale = -1},
                                      {.id = 2, .kind = PHYS_INT64, .dec_scale = -1}};
static struct kv_key_part key_parts[1] = {{.column = 0}};
static uint32_t groups[1] = {1};
static const struct kv_schema schema = {.id = 1,
                                        .home = 1,
                                        .version = 1,
                                        .n_columns = 2,
                                        .n_key = 1,
                                        .n_shards = 1,
                                        .groups = groups,
                                        .columns = columns,
                                        .key = key_parts};

struct fixture {
    struct lsm_set set;
    struct lsm *tablets[TABLETS];
    hlc_time now, horizon;
};

static hlc_time find_horizon(const struct lsm_set *set, uint64_t storage)
{
    return container_of(set, struct fixture, set)->horizon;
}

static void write_rows(struct fixture *f, struct lsm *lsm, enum lsm_write_op op, int64_t count)
{
    struct buf key = {0}, row = {0};
    for (int64_t id = 0; id < count; id++) {
        struct datum number = datum_i64(id), value = datum_i64(id * id * id % 1000003);
        buf_reset(&key);
        buf_reset(&row);
        key_append(&key, &(struct key_part){.kind = PHYS_INT64, .dec_scale = -1}, &number);
        row_begin(&row);
        row_append(&row, 2, &value);
        struct lsm_write write = {.op = (uint8_t)op,
                                  .key = key.data,
                                  .key_len = (uint32_t)key.len,
                                  .ts = ++f->now,
                                  .row = op == LSM_PUT ? row.data : NULL,
                                  .row_len = op == LSM_PUT ? (uint32_t)row.len : 0};
        lsm_write(NULL, lsm, f->now, &write);
    }
    buf_done(&key);
    buf_done(&row);
}

static uint32_t count_active(const struct fixture *f)
{
    uint32_t count = 0;
    for (const struct lsm *lsm = NULL; (lsm = lsm_set_next_active(&f->set, lsm));)
        count++;
    return count;
}

static void advance_horizon(struct fixture *f)
{
    f->horizon = f->now;
    lsm_set_advance_horizons(&f->set);
}

/* Runs the periodic work often enough for everything that `lsm` needs. */
static void maintain(struct task *task, struct fixture *f, struct lsm *lsm)
{
    struct err err;
    for (int round = 0; round < ROUNDS_MAX; round++) {
        lsm_set_maintain(&f->set);
        do
            rt_ok(task_sleep(task, PAUSE_NS, &err), &err);
        while (atomic_load(&lsm->freeze_posted) || lsm->background);
    }
}

static void check_small_write(struct fixture *f, struct lsm *lsm)
{
    f->now = 100;
    advance_horizon(f);
    rt_check(atomic_load(&lsm->horizon) == 0);
    write_rows(f, lsm, LSM_PUT, 3);
    rt_check(atomic_load(&lsm->horizon) == 100 && count_active(f) == 1);
    rt_check(lsm_set_take_changed(&f->set) == lsm && !lsm_set_take_changed(&f->set));
    lsm_set_maintain(&f->set);
    rt_check(count_active(f) == 0);
}

static void check_space_is_freed(struct task *task, struct fixture *f, struct lsm *lsm)
{
    write_rows(f, lsm, LSM_PUT, ROWS);
    advance_horizon(f);
    maintain(task, f, lsm);
    uint64_t loaded_bytes = lsm_file_bytes(lsm);
    rt_check(loaded_bytes > ROWS && f->set.file_bytes == loaded_bytes && count_active(f) == 0);
    rt_check(lsm_set_take_changed(&f->set) == lsm);
    write_rows(f, lsm, LSM_DELETE, ROWS - 10);
    maintain(task, f, lsm);
    rt_check(count_active(f) == 1); /* The tablet waits for the horizon. */
    advance_horizon(f);
    maintain(task, f, lsm);
    rt_check(f->set.file_bytes < loaded_bytes / 4 && count_active(f) == 0);
}

static void run_set(struct task *task, void *arg)
{
    struct fixture f = {0};
    struct lsm_node_config config = {.memtable_bytes_one = 8 << 20};
    struct lsm_node *node;
    enum fs_result result;
    struct err err;
    rt_ok(fs_mkdir(task, "store", &result, &err), &err);
    rt_ok(lsm_node_open(task, "store", &config, &node, &err), &err);
    lsm_set_init(&f.set, find_horizon);
    for (uint32_t i = 0; i < TABLETS; i++) {
        f.tablets[i] = lsm_create(node, task->core, (struct tablet_id){1, (uint16_t)i}, 1, &schema);
        lsm_set_add(&f.set, f.tablets[i]);
        rt_check(lsm_set_take_changed(&f.set) == f.tablets[i]);
    }
    lsm_set_maintain(&f.set);
    rt_check(count_active(&f) == 0);
    check_small_write(&f, f.tablets[1]);
    check_space_is_freed(task, &f, f.tablets[2]);
    for (uint32_t i = 0; i < TABLETS; i++)
        lsm_close(task, f.tablets[i]);
    rt_check(!f.set.file_bytes && !f.set.changed_count && f.set.removed_count == TABLETS);
    lsm_node_close(task, node);
}

static void test_unused_tablets_rest(void **state)
{
    struct err err;
    assert_int_equal(optimization_configure("idle_tablet_ms=eager", &err), 0);
    rt_test_run_env(NULL, 1, run_set, NULL);
}

int main(void)
{
    columns[0].absent = columns[1].absent = datum_null(PHYS_INT64);
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_unused_tablets_rest)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
