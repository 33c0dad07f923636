/* test_kv_gate.c: tests the table locks of storage/kv.h on real stores. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "storage/txn/gateway/kv_txn.h"
#include "tests/unit/storage/kv_cluster.h"

enum { ROWS = 24 };

struct fixture {
    struct cluster c;
    struct task *task;
    struct arena arena;
    struct kv_rows_table t;
};

static struct kv_txn *begin(struct fixture *f, int node)
{
    return kv_txn_begin(f->c.nodes[node % f->c.n].kv, &(struct kv_txn_options){0});
}

/* Begins a statement that uses the table in `mode`. Returns the kind of retry needed, or
 * KV_RETRY_NONE on success. */
static enum kv_retry open_in(struct fixture *f, struct kv_txn *txn, uint8_t mode)
{
    const struct kv_schema *schemas[] = {&f->t.schema};
    struct kv_read read;
    int code = kv_stmt_begin(f->task, txn, schemas, 1, &mode, &read, &err);
    rt_check(!code == !kv_txn_retry(txn));
    return kv_txn_retry(txn);
}

static int try_write(struct fixture *f, struct kv_txn *txn, int64_t key, int64_t value)
{
    uint8_t result;
    return kv_rows_write(f->task, txn, &f->t, KV_PUT, (int64_t[]){key, value}, &result, &err);
}

static void write_all(struct fixture *f, struct kv_txn *txn, int64_t value)
{
    for (int64_t key = 0; key < ROWS; key++)
        rt_ok(try_write(f, txn, key, value), &err);
}

static int lock_now(struct fixture *f, struct kv_txn *txn, uint8_t mode)
{
    return kv_table_lock_acquire(f->task, txn, &f->t.schema, mode, KV_NOWAIT, &err);
}

static void start(struct task *task, struct fixture *f, int nodes, uint16_t shards, uint64_t spill)
{
    f->task = task;
    arena_init(&f->arena, NULL);
    start_cluster(task, &f->c, nodes, spill);
    kv_rows_table_init(&f->t, 20001, 2, shards);
    struct kv_txn *txn = begin(f, 0);
    struct kv_read read;
    rt_ok(kv_stmt_begin(task, txn, NULL, 0, NULL, &read, &err), &err);
    rt_ok(kv_storage_create(task, txn, &f->t.schema, false, &f->arena, &err), &err);
    write_all(f, txn, 0);
    rt_ok(kv_commit(task, txn, NULL, &err), &err);
}

static void stop(struct fixture *f)
{
    stop_cluster(f->task, &f->c);
    arena_done(&f->arena);
}

/* A blocking operation that runs in a separate fiber. */
struct background_op {
    struct fixture *f;
    struct kv_txn *txn;
    /* The lock mode to take, or 0 to wait for the lock that blocked the last statement. */
    uint8_t mode;
    /* If set, wait instead for transactions that wrote with an older schema version. */
    bool drains;
    struct task *task;
    int code;
    bool done;
    struct err err;
};

static void run_background_op(struct task *task, void *arg)
{
    struct background_op *d = arg;
    if (d->drains)
        d->code = kv_table_lock_drain(task, d->txn, &d->f->t.schema, &d->err);
    else
        d->code = d->mode ? kv_table_lock_acquire(task, d->txn, &d->f->t.schema, d->mode, KV_WAIT,
                                                  &d->err)
                          : kv_table_lock_wait(task, d->txn, &d->err);
    d->done = true;
}

static void start_background_op(struct background_op *d)
{
    d->task = task_spawn_joinable(task_core(d->f->task), TASK_TXN, "doing", run_background_op, d);
}

static void finish_background_op(struct background_op *d)
{
    task_join(d->f->task, d->task);
    rt_ok(d->code, &d->err);
}

/* Waits until another transaction's lock request blocks new writers. */
static void wait_until_asked(struct fixture *f)
{
    for (bool asked = false; !asked; task_yield(f->task)) {
        struct kv_txn *txn = begin(f, 0);
        asked = open_in(f, txn, KV_ROW_EXCLUSIVE) == KV_RETRY_GATE;
        kv_abort(f->task, txn);
    }
}

/* A SHARE request waits for an existing writer, which may keep writing. New writers wait for the
 * lock, and readers are unaffected. */
static void check_share(struct fixture *f)
{
    struct kv_txn *writer = begin(f, 1), *late = begin(f, 2), *reader = begin(f, 0);
    struct background_op locker = {.f = f, .txn = begin(f, 0), .mode = KV_SHARE};
    rt_check(!open_in(f, writer, KV_ROW_EXCLUSIVE));
    write_all(f, writer, 5); /* This writes to every group. */
    rt_check(lock_now(f, reader, KV_SHARE) == ERR_LOCK_NOT_AVAILABLE);
    rt_check(!lock_now(f, reader, KV_SHARE_UPDATE_EXCLUSIVE));
    rt_ok(kv_commit(f->task, reader, NULL, &err), &err);
    start_background_op(&locker);
    wait_until_asked(f);
    write_all(f, writer, 6);
    rt_check(!locker.done);
    rt_ok(kv_commit(f->task, writer, NULL, &err), &err);
    finish_background_op(&locker);
    reader = begin(f, 1);
    rt_check(!open_in(f, reader, KV_ACCESS_SHARE));
    kv_abort(f->task, reader);
    rt_check(open_in(f, late, KV_ROW_EXCLUSIVE) == KV_RETRY_GATE);
    struct background_op waiting = {.f = f, .txn = late};
    start_background_op(&waiting);
    rt_ok(task_sleep(f->task, 20 * MS, &err), &err);
    rt_check(!waiting.done);
    rt_ok(kv_commit(f->task, locker.txn, NULL, &err), &err);
    finish_background_op(&waiting);
    rt_check(!open_in(f, late, KV_ROW_EXCLUSIVE));
    write_all(f, late, 7);
    rt_ok(kv_commit(f->task, late, NULL, &err), &err);
}

/* A statement that does not declare its lock mode up front is rejected when it accesses rows. */
static void check_rows(struct fixture *f)
{
    struct kv_txn *owner = begin(f, 0), *other = begin(f, 1);
    rt_ok(lock_now(f, owner, KV_EXCLUSIVE), &err);
    rt_ok(lock_now(f, owner, KV_SHARE), &err);
    const struct kv_schema *schemas[] = {&f->t.schema};
    struct kv_read read;
    struct kv_rows rows = {0};
    struct kv_rows_query all = {.table = &f->t};
    rt_ok(kv_stmt_begin(f->task, other, schemas, 1, NULL, &read, &err), &err);
    rt_check(try_write(f, other, 1, 1) == ERR_SERIALIZATION_FAILURE);
    rt_check(kv_txn_retry(other) == KV_RETRY_GATE);
    rt_ok(lock_now(f, owner, KV_ACCESS_EXCLUSIVE), &err);
    rt_check(kv_rows_read(f->task, other->kv, other, &read, &all, &rows, &err) != 0);
    rt_check(kv_txn_retry(other) == KV_RETRY_GATE);
    write_all(f, owner, 8);
    rt_ok(kv_commit(f->task, owner, NULL, &err), &err);
    /* The lock must be free as soon as the commit returns. */
    rt_ok(lock_now(f, other, KV_ACCESS_EXCLUSIVE), &err);
    kv_abort(f->task, other);
    other = begin(f, 2);
    rt_ok(lock_now(f, other, KV_ACCESS_EXCLUSIVE), &err);
    rt_ok(kv_commit(f->task, other, NULL, &err), &err);
    kv_rows_done(&rows);
}

static void check_savepoint(struct fixture *f)
{
    struct kv_txn *owner = begin(f, 0), *other = begin(f, 1);
    rt_ok(lock_now(f, owner, KV_SHARE_UPDATE_EXCLUSIVE), &err);
    uint32_t savepoint = kv_savepoint(owner);
    rt_ok(lock_now(f, owner, KV_ACCESS_EXCLUSIVE), &err);
    rt_check(open_in(f, other, KV_ACCESS_SHARE) == KV_RETRY_GATE);
    rt_ok(kv_rollback_to(f->task, owner, savepoint, &err), &err);
    kv_unlock_since(f->task, owner, savepoint);
    rt_check(!open_in(f, other, KV_ROW_EXCLUSIVE));
    write_all(f, other, 9);
    rt_check(lock_now(f, other, KV_SHARE_UPDATE_EXCLUSIVE) == ERR_LOCK_NOT_AVAILABLE);
    rt_ok(kv_commit(f->task, other, NULL, &err), &err);
    write_all(f, owner, 10);
    rt_ok(kv_commit(f->task, owner, NULL, &err), &err);
}

/* Two transactions hold SHARE and both try to write. One is aborted and the other continues. */
static void check_deadlock(struct fixture *f)
{
    struct background_op a = {.f = f, .txn = begin(f, 0)}, b = {.f = f, .txn = begin(f, 1)};
    rt_ok(lock_now(f, a.txn, KV_SHARE), &err);
    rt_ok(lock_now(f, b.txn, KV_SHARE), &err);
    rt_check(open_in(f, a.txn, KV_ROW_EXCLUSIVE) == KV_RETRY_GATE);
    rt_check(open_in(f, b.txn, KV_ROW_EXCLUSIVE) == KV_RETRY_GATE);
    start_background_op(&a);
    start_background_op(&b);
    while (!a.done && !b.done)
        rt_ok(task_sleep(f->task, 5 * MS, &err), &err);
    struct background_op *victim = a.done ? &a : &b, *winner = a.done ? &b : &a;
    rt_check(victim->code == ERR_DEADLOCK_DETECTED);
    task_join(f->task, victim->task);
    kv_abort(f->task, victim->txn);
    finish_background_op(winner);
    write_all(f, winner->txn, 11);
    rt_ok(kv_commit(f->task, winner->txn, NULL, &err), &err);
}

/* Returns a transaction whose SHARE lock was removed without its knowledge. */
static struct kv_txn *lose_lock(struct fixture *f)
{
    struct kv_txn *owner = begin(f, 0), *other = begin(f, 1);
    rt_ok(lock_now(f, owner, KV_SHARE), &err);
    for (uint32_t i = 0; i < owner->n_parts; i++)
        txn_drop_kept(owner->core, &owner->id, owner->parts[i].group);
    while (open_in(f, other, KV_ROW_EXCLUSIVE))
        task_yield(f->task);
    write_all(f, other, 12);
    rt_ok(kv_commit(f->task, other, NULL, &err), &err);
    return owner;
}

/* A transaction that lost a lock fails at COMMIT, whatever it has locked and released since. */
static void check_lost(struct fixture *f)
{
    struct kv_txn *owner = lose_lock(f);
    /* The transaction believes that it still holds this lock. */
    rt_ok(lock_now(f, owner, KV_SHARE), &err);
    uint32_t savepoint = kv_savepoint(owner);
    rt_ok(kv_rollback_to(f->task, owner, savepoint, &err), &err);
    kv_unlock_since(f->task, owner, savepoint);
    rt_check(kv_commit(f->task, owner, NULL, &err) == ERR_SERIALIZATION_FAILURE);
    owner = lose_lock(f);
    rt_check(lock_now(f, owner, KV_ACCESS_EXCLUSIVE) == ERR_SERIALIZATION_FAILURE);
    kv_abort(f->task, owner);
}

static void roll_back(struct fixture *f, struct kv_txn *txn, uint32_t savepoint)
{
    rt_ok(kv_rollback_to(f->task, txn, savepoint, &err), &err);
    kv_unlock_since(f->task, txn, savepoint);
}

/* A rollback succeeds although the responses to a lock and to its release were lost. */
static void check_lost_responses(struct fixture *f)
{
    struct kv_txn *owner = begin(f, 0), *other = begin(f, 1);
    rt_ok(lock_now(f, owner, KV_SHARE), &err);
    uint64_t known = owner->parts[0].gate;
    uint32_t savepoint = kv_savepoint(owner);
    rt_ok(lock_now(f, owner, KV_ACCESS_EXCLUSIVE), &err);

    for (int i = 0; i < 2; i++) {
        owner->parts[0].gate = known;
        roll_back(f, owner, savepoint);
        rt_check(!open_in(f, other, KV_ACCESS_SHARE));
        rt_check(open_in(f, other, KV_ROW_EXCLUSIVE) == KV_RETRY_GATE);
    }
    rt_ok(kv_commit(f->task, owner, NULL, &err), &err);
    kv_abort(f->task, other);
}

/* A late duplicate of an earlier request locks the table in `mode`, which must not hide a loss. */
static void check_lost_and_retaken(struct fixture *f, uint8_t mode)
{
    struct kv_txn *owner = lose_lock(f);
    uint64_t known = owner->parts[0].gate;
    kv_gates_forget(owner, 1);
    for (uint32_t i = 0; i < owner->n_parts; i++)
        owner->parts[i].gate = 0;
    rt_ok(lock_now(f, owner, mode), &err);
    owner->locks.tables->mode = KV_SHARE;
    owner->parts[0].gate = known;

    uint32_t savepoint = kv_savepoint(owner);
    rt_check(lock_now(f, owner, KV_ACCESS_EXCLUSIVE) == ERR_SERIALIZATION_FAILURE);
    roll_back(f, owner, savepoint);
    rt_check(kv_commit(f->task, owner, NULL, &err) == ERR_SERIALIZATION_FAILURE);
}

/* Lost row locks require a retry of the whole transaction, not only of the statement. */
static void check_lost_rows(struct fixture *f)
{
    struct kv_txn *owner = begin(f, 0);
    rt_check(!open_in(f, owner, KV_ROW_EXCLUSIVE));
    write_all(f, owner, 13);
    for (uint32_t i = 0; i < owner->n_parts * (uint32_t)f->c.n; i++) {
        struct kv *kv = f->c.nodes[i / owner->n_parts].kv;
        struct txn_group *g = txn_local_group(kv, owner->parts[i % owner->n_parts].group);
        struct lock_txn *held = g && g->leading ? lock_table_txn(&g->locks, &owner->id) : NULL;
        if (held)
            lock_txn_end(&g->locks, held, ERR_SERIALIZATION_FAILURE);
    }
    rt_check(open_in(f, owner, KV_ACCESS_SHARE) == KV_RETRY_TXN);
    kv_abort(f->task, owner);
}

/* A transaction ends without notifying the leaders. A waiter for its lock must trigger the cleanup.
 */
static void check_forgotten(struct fixture *f)
{
    struct kv_txn *owner = begin(f, 0), *other = begin(f, 1);
    rt_ok(lock_now(f, owner, KV_ACCESS_EXCLUSIVE), &err);
    kv_txn_free(owner);
    kv_txn_set_deadline(other, 0, 4000 * MS);
    rt_ok(kv_table_lock_acquire(f->task, other, &f->t.schema, KV_SHARE, KV_WAIT, &err), &err);
    rt_ok(kv_commit(f->task, other, NULL, &err), &err);
}

static void check_change(struct fixture *f)
{
    struct kv_txn *owner = begin(f, 0), *other = begin(f, 1);
    rt_check(!open_in(f, owner, KV_ACCESS_SHARE));
    f->t.schema.version++;
    rt_ok(kv_storage_alter(f->task, owner, &f->t.schema, &err), &err);
    rt_check(!open_in(f, other, KV_ACCESS_SHARE));
    rt_check(open_in(f, other, KV_ROW_EXCLUSIVE) == KV_RETRY_GATE);
    rt_ok(kv_commit(f->task, owner, NULL, &err), &err);
    f->t.schema.version--;
    rt_check(try_write(f, other, 1, 13) != 0 && kv_txn_retry(other) == KV_RETRY_SCHEMA);
    f->t.schema.version++;
    rt_ok(try_write(f, other, 1, 13), &err);
    rt_ok(kv_commit(f->task, other, NULL, &err), &err);
}

/* When several groups are called concurrently, the first refusal determines the error and cancels
 * the other calls. */
static void check_refused_together(struct fixture *f)
{
    int64_t keys[ROWS];
    uint8_t results[ROWS];
    for (int64_t key = 0; key < ROWS; key++)
        keys[key] = key;
    for (int node = 0; node < f->c.n; node++) {
        struct kv_txn *late = begin(f, node);
        rt_check(kv_rows_put(f->task, late, &f->t, keys, ROWS, results, &err) &&
                 kv_txn_retry(late) == KV_RETRY_SCHEMA);
        kv_abort(f->task, late);
    }
}

/* A multi-group commit returns before the tablets have the new schema. Even so, no writer may use
 * the old version once the wait for old writers has finished. */
static void check_none_follows(struct fixture *f)
{
    struct background_op drain = {.f = f, .txn = begin(f, 0), .drains = true};
    struct kv_txn *late = begin(f, 2);
    start_background_op(&drain);
    finish_background_op(&drain);
    f->t.schema.version--;
    for (int64_t key = 0; key < ROWS; key++)
        rt_check(try_write(f, late, key, 17) && kv_txn_retry(late) == KV_RETRY_SCHEMA);
    check_refused_together(f);
    f->t.schema.version++;
    kv_abort(f->task, late);
    kv_abort(f->task, drain.txn);
}

/* A drain waits for writers that use the previous schema version, but not for those that use the
 * new one. */
static void check_drain(struct fixture *f)
{
    struct kv_txn *old = begin(f, 0), *ddl = begin(f, 1), *fresh = begin(f, 2);
    write_all(f, old, 15);
    f->t.schema.version++;
    struct background_op drain = {.f = f, .txn = begin(f, 0), .drains = true};
    start_background_op(&drain);
    rt_ok(task_sleep(f->task, 20 * MS, &err), &err);
    rt_check(!drain.done);
    rt_ok(kv_commit(f->task, old, NULL, &err), &err);
    finish_background_op(&drain);
    kv_abort(f->task, drain.txn);
    rt_ok(kv_storage_alter(f->task, ddl, &f->t.schema, &err), &err);
    rt_ok(kv_commit(f->task, ddl, NULL, &err), &err);
    check_none_follows(f);
    while (open_in(f, fresh, KV_ROW_EXCLUSIVE))
        rt_ok(kv_table_lock_wait(f->task, fresh, &err), &err);
    write_all(f, fresh, 16);
    drain = (struct background_op){.f = f, .txn = begin(f, 0), .drains = true};
    start_background_op(&drain);
    finish_background_op(&drain);
    kv_abort(f->task, drain.txn);
    kv_abort(f->task, fresh);
}

/* Bulk-loaded rows have a timestamp below every snapshot. A snapshot that predates their physical
 * table must still not see them. */
static void check_young(struct fixture *f)
{
    struct kv_rows_table made, rewritten, index;
    struct kv_rows_table *tables[] = {&made, &rewritten, &index};
    const enum kv_retry wanted[] = {KV_RETRY_NONE, KV_RETRY_TXN, KV_RETRY_SCHEMA};
    struct kv_txn *maker = begin(f, 0);
    struct kv_txn *old = kv_txn_begin(f->c.nodes[f->c.n - 1].kv,
                                      &(struct kv_txn_options){.isolation = KV_REPEATABLE_READ});
    struct kv_read read;
    struct kv_rows rows = {0};
    uint8_t results[2];
    rt_ok(kv_stmt_begin(f->task, old, NULL, 0, NULL, &read, &err), &err);
    for (int i = 0; i < 3; i++) {
        kv_rows_table_init(tables[i], 20010 + i, 2, 1);
        if (i == 2)
            index.schema.home = f->t.schema.id;
        rt_ok(kv_storage_create(f->task, maker, &tables[i]->schema, i == 1, &f->arena, &err), &err);
        rt_ok(kv_rows_bulk(f->task, maker, tables[i], (int64_t[]){1, 2}, 2, results, &err), &err);
    }
    rt_ok(kv_commit(f->task, maker, NULL, &err), &err);
    for (int i = 0; i < 3; i++) {
        struct kv_rows_query all = {.table = tables[i]};
        int code = kv_rows_read(f->task, old->kv, old, &read, &all, &rows, &err);
        rt_check(rows.n == 0 && !code == !wanted[i] && kv_txn_retry(old) == wanted[i]);
    }
    kv_abort(f->task, old);
    old = begin(f, 1);
    rt_ok(kv_stmt_begin(f->task, old, NULL, 0, NULL, &read, &err), &err);
    for (uint32_t i = 0; i < 3; i++) {
        struct kv_rows_query all = {.table = tables[i]};
        rt_ok(kv_rows_read(f->task, old->kv, old, &read, &all, &rows, &err), &err);
        rt_check(rows.n == 2 * (i + 1));
    }
    kv_abort(f->task, old);
    kv_rows_done(&rows);
}

/* A table lock survives leader changes in the table's groups. */
static void check_leaders_change(struct fixture *f)
{
    if (f->c.n < 3)
        return;
    struct kv_txn *owner = begin(f, 0), *other = begin(f, 0);
    rt_ok(lock_now(f, owner, KV_SHARE), &err);
    for (int node = 1; node < f->c.n; node++) {
        stop_node(f->task, &f->c, node);
        rt_check(open_in(f, other, KV_ROW_EXCLUSIVE) == KV_RETRY_GATE);
        start_node(f->task, &f->c, node);
        rt_check(open_in(f, other, KV_ROW_EXCLUSIVE) == KV_RETRY_GATE);
    }
    write_all(f, owner, 14);
    rt_ok(kv_commit(f->task, owner, NULL, &err), &err);
    rt_ok(kv_table_lock_wait(f->task, other, &err), &err);
    rt_check(!open_in(f, other, KV_ROW_EXCLUSIVE));
    kv_abort(f->task, other);
}

struct shape {
    int nodes;
    uint16_t shards;
    uint64_t spill_bytes;
};

static void run_all(struct task *task, void *arg)
{
    const struct shape *shape = arg;
    struct fixture f = {0};
    start(task, &f, shape->nodes, shape->shards, shape->spill_bytes);
    check_share(&f);
    check_rows(&f);
    check_savepoint(&f);
    check_deadlock(&f);
    check_lost(&f);
    check_lost_responses(&f);
    check_lost_and_retaken(&f, KV_SHARE);
    check_lost_and_retaken(&f, KV_ACCESS_EXCLUSIVE);
    check_lost_rows(&f);
    check_forgotten(&f);
    check_change(&f);
    check_drain(&f);
    check_young(&f);
    check_leaders_change(&f);
    stop(&f);
}

static void test_one_node(void **state)
{
    rt_test_run(run_all, &(struct shape){1, 1, 0});
    rt_test_run_cores(2, run_all, &(struct shape){1, 3, 0});
}

static void test_three_nodes(void **state)
{
    rt_test_run(run_all, &(struct shape){3, 3, 0});
}

static void test_spilled(void **state)
{
    rt_test_run(run_all, &(struct shape){1, 3, 1});
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_one_node),
        cmocka_unit_test(test_three_nodes),
        cmocka_unit_test(test_spilled),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
