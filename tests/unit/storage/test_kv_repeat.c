/* test_kv_repeat.c: tests that a leader does not execute a write again after it has executed part
 * of it, and does not execute a commit that arrives after its expiry. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/encoding/key.h"
#include "storage/kv_commit_lease.h"
#include "storage/kv_lock.h"
#include "storage/txn/gateway/kv_txn.h"
#include "storage/txn/leader/txn_leader.h"
#include "tests/unit/storage/kv_cluster.h"

enum { ROWS = 100, TRIES = 10 };

struct fixture {
    struct cluster c;
    struct kv_rows_table t;
    struct arena arena;
    int leader, absent, gateway; /* Indexes into c.nodes. */
    struct txn_group *g;
};

static struct kv_txn *begin(struct task *task, struct fixture *f, struct kv_read *read)
{
    struct kv_txn *txn = kv_txn_begin(f->c.nodes[f->gateway].kv, &(struct kv_txn_options){0});
    rt_ok(kv_stmt_begin(task, txn, NULL, 0, NULL, read, &err), &err);
    return txn;
}

/* Writes ROWS rows starting at key `first`, and checks that none reports a conflict or a concurrent
 * change. */
static int write_rows(struct task *task, struct fixture *f, struct kv_txn *txn, uint8_t op,
                      int64_t first, hlc_time read_ts)
{
    struct bytes_view keys[ROWS];
    uint8_t results[ROWS];
    struct datum one = datum_i64(1);
    struct vec column;
    for (int i = 0; i < ROWS; i++) {
        struct buf key = {0};
        struct datum d = datum_i64(first + i);
        key_append(&key, &(struct key_part){.kind = PHYS_INT64, .dec_scale = -1}, &d);
        keys[i] = view_copy(&f->arena, key.data, (uint32_t)key.len);
        buf_done(&key);
    }
    vec_const(&column, &one, ROWS, &f->arena);
    struct kv_write write = {.schema = &f->t.schema,
                             .op = op,
                             .n_rows = ROWS,
                             .keys = keys,
                             .columns = op == KV_INSERT ? &column : NULL,
                             .read_ts = read_ts};
    int code = op == KV_INSERT ? kv_write(task, txn, &write, results, &err)
                               : kv_write_unchanged(task, txn, &write, results, &err);
    for (int i = 0; !code && i < ROWS; i++)
        rt_check(results[i] == KV_ROW_OK);
    return code;
}

static void find_leader(struct task *task, struct fixture *f)
{
    for (int i = 0;; i = (i + 1) % f->c.n) {
        f->g =
            f->c.nodes[i].store ? txn_local_group(f->c.nodes[i].kv, f->t.schema.groups[0]) : NULL;
        f->leader = i;
        if (f->g && f->g->leading)
            return;
        rt_ok(task_sleep(task, MS, &err), &err);
    }
}

/* Starts a cluster in which every transaction spills, and one follower is down and behind. */
static void init_fixture(struct task *task, struct fixture *f)
{
    struct kv_read read;
    arena_init(&f->arena, NULL);
    start_cluster(task, &f->c, 3, 1);
    kv_rows_table_init(&f->t, 20001, 2, 1);
    struct kv_txn *txn = begin(task, f, &read);
    rt_ok(kv_storage_create(task, txn, &f->t.schema, false, &f->arena, &err), &err);
    rt_ok(kv_commit(task, txn, NULL, &err), &err);
    find_leader(task, f);
    f->absent = (f->leader + 1) % f->c.n;
    f->gateway = (f->leader + 2) % f->c.n;
    stop_node(task, &f->c, f->absent);
    txn = begin(task, f, &read);
    rt_ok(write_rows(task, f, txn, KV_INSERT, 0, 0), &err);
    rt_ok(kv_commit(task, txn, NULL, &err), &err);
}

static void run_transfer(struct task *task, void *arg)
{
    const struct fixture *f = arg;
    struct err e;
    bool moved;
    rt_ok(group_transfer(task, f->g->group, (uint32_t)f->absent + 1, &moved, &e), &e);
}

/* Writes during a leadership transfer to the stopped follower. The group accepts no entries until
 * the transfer fails, and then continues with the same locks. */
static int write_in_transfer(struct task *task, struct fixture *f, struct kv_txn *txn, uint8_t op,
                             int64_t first, hlc_time read_ts)
{
    struct task *transfer = task_spawn_joinable(task_core(task), TASK_TXN, "t", run_transfer, f);
    rt_ok(task_sleep(task, MS, &err), &err);
    int code = write_rows(task, f, txn, op, first, read_ts);
    task_join(task, transfer);
    return code;
}

static void run_failed_transfer(struct task *task, void *arg)
{
    struct fixture f = {0};
    int code = ERR_SERIALIZATION_FAILURE;
    init_fixture(task, &f);
    /* Retry, because on a busy machine the leadership may move spontaneously. */
    for (int tries = 0; code == ERR_SERIALIZATION_FAILURE && tries < TRIES; tries++) {
        struct kv_read read;
        find_leader(task, &f);
        const struct kv_schema *schemas[] = {&f.t.schema};
        struct kv_txn *txn = begin(task, &f, &read);
        rt_ok(kv_stmt_begin(task, txn, schemas, 1, NULL, &read, &err), &err);
        code = write_in_transfer(task, &f, txn, *(uint8_t *)arg,
                                 *(uint8_t *)arg == KV_INSERT ? ROWS : 0, read.read_ts);
        kv_abort(task, txn);
    }
    rt_ok(code, &err);
    stop_cluster(task, &f.c);
    arena_done(&f.arena);
}

static void run_stopping_leader(struct task *task, void *arg)
{
    struct fixture f = {0};
    struct kv_read read;
    init_fixture(task, &f);
    find_leader(task, &f);
    /* The gateway is the remaining one of the nodes 0, 1 and 2. */
    f.gateway = f.c.n - f.leader - f.absent;
    struct kv_txn *txn = begin(task, &f, &read);
    kv_node_end_waits(task, f.c.nodes[f.leader].kv);
    int code = write_in_transfer(task, &f, txn, KV_INSERT, ROWS, 0);
    /* The write succeeds if it arrives after the transfer. */
    rt_check(!code || code == ERR_SERIALIZATION_FAILURE);
    kv_abort(task, txn);
    stop_cluster(task, &f.c);
    arena_done(&f.arena);
}

/* If the insert ran twice, it would conflict with its own rows. */
static void test_insert_in_failed_transfer(void **state)
{
    rt_test_run(run_failed_transfer, &(uint8_t){KV_INSERT});
}

/* If the delete ran twice, it would report the rows as already deleted, and their index entries
 * would remain. */
static void test_delete_in_failed_transfer(void **state)
{
    rt_test_run(run_failed_transfer, &(uint8_t){KV_DELETE});
}

/* A node that is shutting down still serves requests, but does not let them wait. */
static void test_stopping_leader(void **state)
{
    rt_test_run(run_stopping_leader, NULL);
}

/* Hands the leader a request that was sent one lifetime ago, and returns the response's status. */
static uint8_t serve_late(struct task *task, struct fixture *f, struct kv_txn *txn, uint8_t op)
{
    struct txn_call call;
    struct txn_result result = {0};
    struct buf body = {0};
    buf_put_le32(&body, 0);
    buf_put_le32(&body, TXN_RESERVED);
    buf_put_le32(&body, 1);
    buf_put_le16(&body, 0);
    kv_txn_call_init(txn, txn->parts, op, txn->parts->group, &call);
    call.session = kv_take_slot(txn->core);
    call.flags = TXN_CALL_EXPIRES;
    call.clock = hlc_now(f->g->kv->hlc) - hlc_make(KV_COMMIT_LIFETIME_US, 0);
    call.body = body.data;
    call.body_len = body.len;
    rt_ok(txn_serve(task, f->g, &call, &result, &err), &err);
    buf_done(&body);
    buf_done(&result.body);
    return result.status;
}

static void run_expired_commit(struct task *task, void *arg)
{
    struct fixture f = {0};
    struct kv_read read;
    start_cluster(task, &f.c, 1, 0);
    arena_init(&f.arena, NULL);
    kv_rows_table_init(&f.t, 20001, 2, 1);
    struct kv_txn *txn = begin(task, &f, &read);
    rt_ok(kv_storage_create(task, txn, &f.t.schema, false, &f.arena, &err), &err);
    rt_ok(kv_commit(task, txn, NULL, &err), &err);
    find_leader(task, &f);
    txn = begin(task, &f, &read);
    rt_ok(write_rows(task, &f, txn, KV_INSERT, 0, 0), &err);
    rt_check(serve_late(task, &f, txn, TXN_OP_COMMIT) == TXN_BUSY);
    rt_check(serve_late(task, &f, txn, TXN_OP_PREPARE) == TXN_BUSY);
    rt_check(serve_late(task, &f, txn, TXN_OP_PARK) == TXN_BUSY);
    kv_txn_require_lease(txn, UINT64_MAX);
    rt_ok(kv_commit(task, txn, NULL, &err), &err);
    stop_cluster(task, &f.c);
    arena_done(&f.arena);
}

/* The locks are still held, so only the expiry stops the late requests. A new one succeeds. */
static void test_expired_commit(void **state)
{
    rt_test_run(run_expired_commit, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_insert_in_failed_transfer),
        cmocka_unit_test(test_delete_in_failed_transfer),
        cmocka_unit_test(test_stopping_leader),
        cmocka_unit_test(test_expired_commit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
