/* test_kv_clock.c: timestamps against clocks that jump, and what readings may rely on beside
 * transactions without an outcome. One node, real stores; the wall clock is the test's. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "storage/txn/group/txn_group.h"
#include "tests/support/group_propose.h"
#include "tests/unit/storage/kv_cluster.h"

enum { STORAGE = 20001 };
#define HOUR_US (UINT64_C(3600) * 1000000)

/* ---- a wall clock that jumps ---- */

static _Atomic uint64_t wall_ahead_us, boot_ahead_ns; /* other threads log with these clocks */
static const struct env_ops *real_ops;

static uint64_t read_wall(struct env *env)
{
    return real_ops->wall_us(env) + wall_ahead_us;
}

static uint64_t read_boot(struct env *env)
{
    return real_ops->boot_ns(env) + boot_ahead_ns;
}

static void take_wall(struct env *env)
{
    static struct env_ops ops;
    real_ops = env->ops;
    ops = *env->ops;
    ops.wall_us = read_wall;
    ops.boot_ns = read_boot;
    env->ops = &ops;
}

/* ---- a table of one group ---- */

struct fixture {
    struct cluster c;
    struct task *task;
    struct arena arena;
    struct kv_rows_table t;
};

static struct kv_txn *begin(struct fixture *f, struct task *task, struct kv_read *read)
{
    const struct kv_schema *schemas[] = {&f->t.schema};
    struct kv_txn *txn = kv_txn_begin(f->c.nodes[0].kv, &(struct kv_txn_options){0});
    struct err e;
    rt_ok(kv_stmt_begin(task, txn, schemas, 1, NULL, read, &e), &e);
    return txn;
}

static void put(struct fixture *f, struct task *task, int64_t key, int64_t value)
{
    struct kv_read read;
    struct err e;
    uint8_t result;
    struct kv_txn *txn = begin(f, task, &read);
    rt_ok(kv_rows_write(task, txn, &f->t, KV_PUT, (int64_t[]){key, value, 0, 0}, &result, &e), &e);
    rt_ok(kv_commit(task, txn, NULL, &e), &e);
}

static void init_fixture(struct task *task, struct fixture *f)
{
    struct kv_read read;
    f->task = task;
    wall_ahead_us = 0;
    arena_init(&f->arena, NULL);
    start_cluster(task, &f->c, 1, 0);
    kv_rows_table_init(&f->t, STORAGE, 2, 1);
    struct kv_txn *txn = kv_txn_begin(f->c.nodes[0].kv, &(struct kv_txn_options){0});
    rt_ok(kv_stmt_begin(task, txn, NULL, 0, NULL, &read, &err), &err);
    rt_ok(kv_storage_create(task, txn, &f->t.schema, false, &f->arena, &err), &err);
    rt_ok(kv_commit(task, txn, NULL, &err), &err);
}

static void free_fixture(struct fixture *f)
{
    stop_cluster(f->task, &f->c);
    arena_done(&f->arena);
}

static struct group *group_of(struct fixture *f)
{
    return store_group(f->c.nodes[0].store, f->t.schema.groups[0]);
}

/* ---- the clock is set back while the node is down ---- */

static void run_set_back(struct task *task, void *arg)
{
    struct fixture f = {0};
    struct kv_rows rows = {0};
    struct kv_rows_query all = {.table = &f.t};
    struct kv_read read;
    init_fixture(task, &f);
    put(&f, task, 1, 10);
    wall_ahead_us = HOUR_US;
    put(&f, task, 1, 11);
    put(&f, task, 2, 20);
    stop_node(task, &f.c, 0); /* with a checkpoint: nothing is left to apply again */
    wall_ahead_us = 0;
    start_node(task, &f.c, 0);
    struct kv_txn *txn = begin(&f, task, &read);
    rt_ok(kv_rows_read(task, f.c.nodes[0].kv, txn, &read, &all, &rows, &err), &err);
    rt_check(rows.n == 2 && rows.values[1] == 11 && rows.values[3] == 20);
    kv_abort(task, txn);
    kv_rows_done(&rows);
    free_fixture(&f);
}

static void test_acknowledged_stays_visible(void **state)
{
    rt_test_run_env(take_wall, 1, run_set_back, NULL);
}

/* ---- the clock jumps ahead: outcomes are not old for that ---- */

static uint32_t count_slots(const struct group *group)
{
    struct group_state_iter it;
    struct group_state_item item;
    uint32_t n = 0;
    group_state_seek(group, &it, "S", 1, NULL, 0);
    while (group_state_next(&it, &item))
        n++;
    return n;
}

static void run_jump(struct task *task, void *arg)
{
    struct fixture f = {0};
    init_fixture(task, &f);
    put(&f, task, 1, 10);
    struct group *group = group_of(&f);
    rt_check(count_slots(group) == 1);
    hlc_time then = hlc_make(env_wall_us(task->env) + HOUR_US / 2, 0);
    wall_ahead_us = HOUR_US; /* the machine slept: a step of the wall clock alone is not followed */
    boot_ahead_ns = HOUR_US * 1000;
    for (int tries = 0; group_gc_threshold(group) < then; tries++) {
        rt_check(tries < 6000);
        rt_ok(task_sleep(task, 10 * MS, &err), &err);
    }
    rt_check(count_slots(group) == 1);
    free_fixture(&f);
}

static void test_traces_outlive_a_jump(void **state)
{
    rt_test_run_env(take_wall, 1, run_jump, NULL);
}

/* ---- one group: what commits beside a reading never restarts it ---- */

struct writer {
    struct fixture *f;
    int64_t key;
    bool *stop;
};

static void run_writer(struct task *task, void *arg)
{
    struct writer *w = arg;
    for (int64_t i = 0; !*w->stop; i++)
        put(w->f, task, w->key, i);
}

static void run_beside_commits(struct task *task, void *arg)
{
    enum { WRITERS = 8, READS = 100 };
    struct fixture f = {0};
    struct writer writers[WRITERS];
    struct task *tasks[WRITERS];
    struct kv_rows_query all = {.table = &f.t};
    bool stop = false;
    init_fixture(task, &f);
    for (int i = 0; i < WRITERS; i++) {
        writers[i] = (struct writer){&f, i, &stop};
        tasks[i] = task_spawn_joinable(task_core(task), TASK_TXN, "w", run_writer, &writers[i]);
    }
    for (int i = 0; i < READS; i++) {
        struct kv_read read;
        struct kv_rows rows = {0};
        struct kv_txn *txn = begin(&f, task, &read);
        rt_ok(task_sleep(task, 2 * MS, &err), &err); /* newer versions than the snapshot */
        rt_ok(kv_rows_read(task, f.c.nodes[0].kv, txn, &read, &all, &rows, &err), &err);
        kv_abort(task, txn);
        kv_rows_done(&rows);
    }
    stop = true;
    for (int i = 0; i < WRITERS; i++)
        task_join(task, tasks[i]);
    free_fixture(&f);
}

static void test_one_group_never_restarts(void **state)
{
    rt_test_run_env(take_wall, 1, run_beside_commits, NULL);
}

/* ---- a reading that waited while versions were collected ---- */

struct reader {
    struct fixture *f;
    int code;
    struct err err;
};

static void run_reader(struct task *task, void *arg)
{
    struct reader *r = arg;
    struct kv_rows rows = {0};
    struct kv_rows_query all = {.table = &r->f->t};
    struct kv_read read;
    struct kv_txn *txn = begin(r->f, task, &read);
    r->code = kv_rows_read(task, r->f->c.nodes[0].kv, txn, &read, &all, &rows, &r->err);
    kv_abort(task, txn);
    kv_rows_done(&rows);
}

static void propose(struct fixture *f, struct buf *take_command)
{
    enum group_propose_result result;
    enum group_outcome outcome;
    rt_ok(group_propose(f->task, group_of(f), take_command->data, take_command->len, 0, &result,
                        &outcome, NULL, &err),
          &err);
    rt_check(result == GROUP_PROPOSE_ACCEPTED && outcome == GROUP_APPLIED);
    buf_done(take_command);
}

static void wait_leading(struct fixture *f)
{
    for (int tries = 0; !group_is_leader(group_of(f)); tries++) {
        rt_check(tries < 3000);
        rt_ok(task_sleep(f->task, 10 * MS, &err), &err);
    }
}

/* A deletion of row 1 whose anchor nobody can ask: it stays open until the test ends it. */
static void prepare(struct fixture *f, const struct kv_txn_id *id, uint32_t epoch)
{
    struct buf command = {0}, key = {0};
    struct key_part part = {.kind = PHYS_INT64, .dec_scale = -1};
    struct datum one = datum_i64(1);
    key_append(&key, &part, &one);
    txn_command_begin(&command,
                      &(struct txn_command){.kind = TXN_PREPARE,
                                            .txn = *id,
                                            .epoch = epoch,
                                            .anchor_group = PLACE_DATA_GROUPS_MAX,
                                            .ts = hlc_now(store_hlc(f->c.nodes[0].store)),
                                            .n_items = 1},
                      NULL);
    txn_item_put(&command, &(struct txn_item){.storage = STORAGE,
                                              .mode = KV_LOCK_UPDATE,
                                              .op = LOCK_OP_DELETE,
                                              .key = key.data,
                                              .key_len = (uint32_t)key.len});
    propose(f, &command);
    buf_done(&key);
}

static struct lock_txn *find_locks(struct fixture *f, const struct kv_txn_id *id)
{
    struct txn_group *g = group_machine(group_of(f));
    return lock_table_txn(&g->locks, id);
}

static struct lock_txn *leave_prepared(struct fixture *f, const struct kv_txn_id *id)
{
    prepare(f, id, 1);
    stop_node(f->task, &f->c, 0);
    start_node(f->task, &f->c, 0); /* a new leadership takes the lock from the state store */
    wait_leading(f);
    struct lock_txn *txn = find_locks(f, id);
    rt_check(txn && txn->phase == LOCK_PREPARED);
    return txn;
}

static void run_collected(struct task *task, void *arg)
{
    struct fixture f = {0};
    struct kv_txn_id id = {.gateway = 1, .boot_epoch = 1, .number = 999999};
    struct buf command = {0};
    init_fixture(task, &f);
    put(&f, task, 1, 10);
    struct lock_txn *open = leave_prepared(&f, &id);
    struct reader reader = {.f = &f};
    struct task *reading =
        task_spawn_joinable(task_core(task), TASK_TXN, "reader", run_reader, &reader);
    for (int tries = 0; list_is_empty(&open->watchers); tries++) {
        rt_check(tries < 6000);
        rt_ok(task_sleep(task, MS, &err), &err);
    }
    txn_command_begin(
        &command,
        &(struct txn_command){.kind = TXN_GC, .ts = hlc_now(store_hlc(f.c.nodes[0].store))}, NULL);
    propose(&f, &command);
    txn_command_begin(&command, &(struct txn_command){.kind = TXN_FINISH, .n_items = 1}, NULL);
    txn_finish_put(&command, &(struct txn_finish){.what = TXN_RESOLVE,
                                                  .outcome = TXN_ABORTED,
                                                  .txn = id,
                                                  .epoch = 1});
    propose(&f, &command);
    task_join(task, reading);
    rt_check(reader.code == ERR_SNAPSHOT_TOO_OLD);
    free_fixture(&f);
}

static void test_waited_below_the_threshold(void **state)
{
    rt_test_run_env(take_wall, 1, run_collected, NULL);
}

/* ---- a later staging epoch is refused: the rows of the earlier one go on holding ---- */

static void run_refused_again(struct task *task, void *arg)
{
    struct fixture f = {0};
    struct kv_txn_id id = {.gateway = 1, .boot_epoch = 1, .number = 999999};
    struct buf command = {0};
    init_fixture(task, &f);
    put(&f, task, 1, 10);
    leave_prepared(&f, &id);
    txn_command_begin(&command,
                      &(struct txn_command){.kind = TXN_FORBID, .txn = id, .epoch = 2}, NULL);
    propose(&f, &command);
    prepare(&f, &id, 2);
    struct lock_txn *txn = find_locks(&f, &id);
    rt_check(txn && txn->phase == LOCK_PREPARED && txn->lock_count == 1);
    free_fixture(&f);
}

static void test_refused_again_keeps_locks(void **state)
{
    rt_test_run_env(take_wall, 1, run_refused_again, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_acknowledged_stays_visible),
        cmocka_unit_test(test_traces_outlive_a_jump),
        cmocka_unit_test(test_one_group_never_restarts),
        cmocka_unit_test(test_waited_below_the_threshold),
        cmocka_unit_test(test_refused_again_keeps_locks),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
