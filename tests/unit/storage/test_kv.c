/* test_kv.c: storage/kv.h over real stores: one node, then three over loopback. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/encoding/key.h"
#include "storage/kv_savepoint.h"
#include "storage/kv_schema.h"
#include "storage/txn/gateway/kv_txn.h"
#include "storage/txn/group/txn_prepared_set.h"
#include "storage/txn/group/txn_spill_tablet.h"
#include "storage/txn/leader/txn_spill_direct.h"
#include "tests/unit/storage/kv_cluster.h"

struct fixture {
    struct cluster c;
    struct task *task;
    struct arena arena;
    struct kv_rows_table t;
};

static struct kv_txn *begin(struct fixture *f, int node, enum kv_isolation isolation)
{
    /* Far away: a sanitizer on a busy machine takes its time. */
    struct kv_txn_options options = {.isolation = isolation,
                                     .deadline_ns = env_mono_ns(f->task->env) + 600000 * MS};
    return kv_txn_begin(f->c.nodes[node].kv, &options);
}

static struct kv_read statement(struct fixture *f, struct kv_txn *txn)
{
    const struct kv_schema *schemas[] = {&f->t.schema};
    struct kv_read read;
    rt_ok(kv_stmt_begin(f->task, txn, schemas, 1, NULL, &read, &err), &err);
    return read;
}

static uint8_t write_row(struct fixture *f, struct kv_txn *txn, enum kv_write_op op, int64_t key,
                         int64_t value)
{
    uint8_t result;
    rt_ok(kv_rows_write(f->task, txn, &f->t, op, (int64_t[]){key, value, 0, 0}, &result, &err),
          &err);
    return result;
}

/* The table as "key:value ..." */
static const char *read_text(struct fixture *f, int node, struct kv_txn *txn,
                             const struct kv_read *read, bool reverse)
{
    struct kv_rows rows = {0};
    struct buf text = {0};
    struct kv_rows_query query = {.table = &f->t, .reverse = reverse};
    rt_ok(kv_rows_read(f->task, f->c.nodes[node].kv, txn, read, &query, &rows, &err), &err);
    for (uint32_t i = 0; i < rows.n; i++)
        buf_printf(&text, "%lld:%lld ", (long long)rows.values[2 * i],
                   (long long)rows.values[2 * i + 1]);
    char *copy = arena_strdup(&f->arena, buf_text(&text));
    buf_done(&text);
    kv_rows_done(&rows);
    return copy;
}

static const char *read_now(struct fixture *f, int node)
{
    struct kv_txn *txn = begin(f, node, KV_READ_COMMITTED);
    struct kv_read read = statement(f, txn);
    const char *text = read_text(f, node, txn, &read, false);
    kv_abort(f->task, txn);
    return text;
}

static void expect(const char *got, const char *want)
{
    if (strcmp(got, want))
        fprintf(stderr, "got  %s\nwant %s\n", got, want);
    rt_check(!strcmp(got, want));
}

static void init_fixture(struct task *task, struct fixture *f, int nodes, uint16_t shards,
                         uint64_t spill_bytes)
{
    f->task = task;
    arena_init(&f->arena, NULL);
    start_cluster(task, &f->c, nodes, spill_bytes);
    kv_rows_table_init(&f->t, 20001, 2, shards);
    struct kv_txn *txn = begin(f, 0, KV_READ_COMMITTED);
    struct kv_read read;
    rt_ok(kv_stmt_begin(task, txn, NULL, 0, NULL, &read, &err), &err);
    rt_ok(kv_storage_create(task, txn, &f->t.schema, false, &f->arena, &err), &err);
    for (int64_t i = 1; i <= 6; i++)
        rt_check(write_row(f, txn, KV_INSERT, i, 10 * i) == KV_ROW_OK);
    read = kv_read_now(txn, &read);
    expect(read_text(f, 0, txn, &read, false), "1:10 2:20 3:30 4:40 5:50 6:60 ");
    hlc_time ts;
    rt_ok(kv_commit(task, txn, &ts, &err), &err);
    rt_check(ts > read.read_ts);
}

static void free_fixture(struct fixture *f)
{
    stop_cluster(f->task, &f->c);
    arena_done(&f->arena);
}

static void check_statements(struct fixture *f, int node)
{
    expect(read_now(f, node), "1:10 2:20 3:30 4:40 5:50 6:60 ");
    struct kv_txn *txn = begin(f, node, KV_READ_COMMITTED);
    struct kv_read first = statement(f, txn);
    write_row(f, txn, KV_PUT, 1, 11);
    rt_check(write_row(f, txn, KV_INSERT, 2, 0) == KV_ROW_EXISTS);
    write_row(f, txn, KV_DELETE, 3, 0);
    expect(read_text(f, node, txn, &first, false), "1:10 2:20 3:30 4:40 5:50 6:60 ");
    struct kv_read now = kv_read_now(txn, &first);
    expect(read_text(f, node, txn, &now, false), "1:11 2:20 4:40 5:50 6:60 ");
    uint32_t savepoint = kv_savepoint(txn);
    statement(f, txn);
    write_row(f, txn, KV_PUT, 1, 12);
    rt_check(write_row(f, txn, KV_INSERT, 3, 33) == KV_ROW_OK);
    now = statement(f, txn);
    expect(read_text(f, node, txn, &now, true), "6:60 5:50 4:40 3:33 2:20 1:12 ");
    rt_ok(kv_rollback_to(f->task, txn, savepoint, &err), &err);
    now = statement(f, txn);
    expect(read_text(f, node, txn, &now, false), "1:11 2:20 4:40 5:50 6:60 ");
    struct kv_txn *other = begin(f, (node + 1) % f->c.n, KV_REPEATABLE_READ);
    struct kv_read old = statement(f, other);
    expect(read_text(f, (node + 1) % f->c.n, other, &old, false), "1:10 2:20 3:30 4:40 5:50 6:60 ");
    rt_ok(kv_commit(f->task, txn, NULL, &err), &err);
    for (int i = 0; i < f->c.n; i++)
        expect(read_now(f, i), "1:11 2:20 4:40 5:50 6:60 ");
    expect(read_text(f, (node + 1) % f->c.n, other, &old, true), "6:60 5:50 4:40 3:30 2:20 1:10 ");
    uint8_t result;
    rt_check(kv_rows_write(f->task, other, &f->t, KV_PUT, (int64_t[]){1, 0, 0, 0}, &result, &err) ==
             ERR_SERIALIZATION_FAILURE);
    rt_check(kv_txn_retry(other) == KV_RETRY_TXN);
    kv_abort(f->task, other);
}

static void check_locks(struct fixture *f)
{
    int64_t values[KV_ROWS_COLUMNS_MAX];
    uint8_t result;
    struct kv_txn *a = begin(f, 0, KV_READ_COMMITTED), *b = begin(f, f->c.n - 1, KV_READ_COMMITTED);
    struct kv_read ra = statement(f, a), rb = statement(f, b);
    rt_ok(kv_rows_lock(f->task, a, &ra, &f->t, 1, KV_LOCK_NO_KEY_UPDATE, &result, values, &err),
          &err);
    rt_check(result == KV_ROW_OK);
    rt_ok(kv_rows_lock(f->task, b, &rb, &f->t, 1, KV_LOCK_KEY_SHARE, &result, values, &err), &err);
    rt_check(result == KV_ROW_OK);
    kv_txn_set_deadline(b, 0, 50 * MS);
    rt_check(kv_rows_lock(f->task, b, &rb, &f->t, 1, KV_LOCK_SHARE, &result, values, &err) ==
             ERR_LOCK_NOT_AVAILABLE);
    write_row(f, a, KV_PUT, 1, 100);
    rt_ok(kv_commit(f->task, a, NULL, &err), &err);
    kv_txn_set_deadline(b, 0, 0);
    rt_ok(kv_rows_lock(f->task, b, &rb, &f->t, 1, KV_LOCK_UPDATE, &result, values, &err), &err);
    rt_check(result == KV_ROW_CHANGED && values[1] == 100);
    rt_ok(kv_rows_lock(f->task, b, &rb, &f->t, 99, KV_LOCK_UPDATE, &result, values, &err), &err);
    rt_check(result == KV_ROW_GONE);
    rt_ok(kv_commit(f->task, b, NULL, &err), &err);
}

/* Whoever hears of a transaction's end finds its locks free, though it wrote nothing. */
static void check_released(struct fixture *f)
{
    int64_t values[KV_ROWS_COLUMNS_MAX];
    uint8_t result;
    for (int i = 0; i < 4 * f->c.n; i++) {
        struct kv_txn *a = begin(f, i % f->c.n, KV_READ_COMMITTED);
        struct kv_txn *b = begin(f, (i + 1) % f->c.n, KV_READ_COMMITTED);
        for (int64_t key = 1; key <= 3; key++) {
            struct kv_read ra = statement(f, a);
            rt_ok(kv_rows_lock(f->task, a, &ra, &f->t, key, KV_LOCK_UPDATE, &result, values, &err),
                  &err);
        }
        struct kv_read rb = statement(f, b);
        kv_txn_set_deadline(b, 0, 1);
        if (i % 2)
            kv_abort(f->task, a);
        else
            rt_ok(kv_commit(f->task, a, NULL, &err), &err);
        for (int64_t key = 1; key <= 3; key++)
            rt_ok(kv_rows_lock(f->task, b, &rb, &f->t, key, KV_LOCK_SHARE, &result, values, &err),
                  &err);
        kv_abort(f->task, b);
    }
}

/* Rolling back is no part of the statement whose time is up. */
static void check_late_rollback(struct fixture *f)
{
    int64_t values[KV_ROWS_COLUMNS_MAX];
    uint8_t result;
    if (f->c.spill_bytes)
        return; /* what was spilled stays locked */
    struct kv_txn *a = begin(f, 0, KV_READ_COMMITTED), *b = begin(f, f->c.n - 1, KV_READ_COMMITTED);
    statement(f, a);
    uint32_t savepoint = kv_savepoint(a);
    write_row(f, a, KV_PUT, 1, 7);
    kv_txn_set_deadline(a, 1, 0);
    rt_ok(kv_rollback_to(f->task, a, savepoint, &err), &err);
    kv_unlock_since(f->task, a, savepoint);
    struct kv_read rb = statement(f, b);
    kv_txn_set_deadline(b, 0, 50 * MS);
    rt_ok(kv_rows_lock(f->task, b, &rb, &f->t, 1, KV_LOCK_UPDATE, &result, values, &err), &err);
    kv_abort(f->task, b);
    kv_abort(f->task, a);
}

/* A request that its gateway gave up on may still be served: the next one has to wait for it. */
static void check_one_request_at_a_time(struct fixture *f)
{
    uint8_t since[4] = {0};
    struct txn_result result = {0};
    struct txn_call call;
    if (f->c.n > 1 || f->c.spill_bytes || task_core(f->task)->runtime->core_count > 1)
        return;
    struct kv_txn *txn = begin(f, 0, KV_READ_COMMITTED);
    statement(f, txn);
    write_row(f, txn, KV_PUT, 1, 7);
    struct txn_group *g = txn_local_group(txn->kv, txn->parts[0].group);
    struct lock_txn *held = lock_table_txn(&g->locks, &txn->id);
    kv_txn_call_init(txn, &txn->parts[0], TXN_OP_UNLOCK, txn->parts[0].group, &call);
    call.body = since;
    call.body_len = sizeof since;
    held->running = 7;
    rt_ok(txn_eval(f->task, g, &call, &result, &err), &err);
    rt_check(result.status == TXN_BUSY && held->lock_count == 1);
    held->running = 0;
    held->spilling = true; /* by a commit, which has no number */
    rt_ok(txn_eval(f->task, g, &call, &result, &err), &err);
    rt_check(result.status == TXN_BUSY && held->lock_count == 1);
    held->spilling = false;
    rt_ok(txn_eval(f->task, g, &call, &result, &err), &err);
    rt_check(result.status == TXN_OK && held->lock_count == 0);
    buf_done(&result.body);
    kv_abort(f->task, txn);
}

struct waiting {
    struct fixture *f;
    struct kv_txn *txn;
    int code;
    struct err err;
};

static void run_waiting(struct task *task, void *arg)
{
    struct waiting *w = arg;
    uint8_t result;
    w->code =
        kv_rows_write(task, w->txn, &w->f->t, KV_PUT, (int64_t[]){1, 1, 0, 0}, &result, &w->err);
}

/* A wait for a row ends with its statement, wherever the row's leader is. */
static void check_cancelled_wait(struct fixture *f)
{
    struct kv_txn *a = begin(f, 0, KV_READ_COMMITTED);
    struct waiting w = {.f = f, .txn = begin(f, f->c.n - 1, KV_READ_COMMITTED)};
    statement(f, a);
    statement(f, w.txn);
    write_row(f, a, KV_PUT, 1, 7);
    struct task *b = task_spawn_joinable(task_core(f->task), TASK_TXN, "b", run_waiting, &w);
    while (!w.txn->n_parts || !w.txn->parts[0].asking)
        task_yield(f->task);
    task_cancel(b, ERR_QUERY_CANCELED, "canceling statement due to user request");
    task_join(f->task, b);
    rt_check(w.code == ERR_QUERY_CANCELED && strstr(w.err.message, "user request"));
    kv_abort(f->task, w.txn);
    kv_abort(f->task, a);
}

/* By the number that every version sends, whatever its own list of errors. */
static void check_deadlock_number(struct fixture *f)
{
    uint8_t number[4] = {63};
    struct txn_result result = {0};
    struct txn_call call;
    struct kv_txn *a = begin(f, 0, KV_READ_COMMITTED);
    struct waiting w = {.f = f, .txn = begin(f, f->c.n - 1, KV_READ_COMMITTED), .code = -1};
    statement(f, a);
    statement(f, w.txn);
    write_row(f, a, KV_PUT, 1, 7);
    struct task *b = task_spawn_joinable(task_core(f->task), TASK_TXN, "b", run_waiting, &w);
    while (w.code == -1) {
        rt_ok(task_sleep(f->task, MS, &err), &err);
        if (!w.txn->n_parts)
            continue;
        kv_txn_call_init(w.txn, &w.txn->parts[0], TXN_OP_CANCEL, w.txn->parts[0].group, &call);
        call.body = number;
        call.body_len = sizeof number;
        rt_ok(txn_send(f->task, w.txn->kv, &call, true, &result, &err), &err);
    }
    task_join(f->task, b);
    rt_check(w.code == ERR_DEADLOCK_DETECTED);
    buf_done(&result.body);
    kv_abort(f->task, w.txn);
    kv_abort(f->task, a);
}

/* An import with a savepoint a row: what is rolled back costs nothing and stays rolled back, what
 * was written right after it stays. */
static void check_many_rollbacks(struct fixture *f)
{
    enum { ROUNDS = 20000, KEPT_EVERY = 40 };
    if (f->c.n > 1 || f->c.spill_bytes)
        return;
    struct kv_txn *txn = begin(f, 0, KV_READ_COMMITTED);
    kv_txn_set_deadline(txn, 0, 0);
    write_row(f, txn, KV_PUT, 1, 7);
    for (int64_t i = 1; i <= ROUNDS; i++) {
        uint32_t savepoint = kv_savepoint(txn);
        statement(f, txn);
        write_row(f, txn, KV_PUT, 1, i);
        rt_ok(kv_rollback_to(f->task, txn, savepoint, &err), &err);
        kv_unlock_since(f->task, txn, savepoint);
        /* at the failure, then at the ROLLBACK TO */
        rt_ok(kv_rollback_to(f->task, txn, savepoint, &err), &err);
        if (i % KEPT_EVERY == KEPT_EVERY / 2)
            write_row(f, txn, KV_PUT, 2, i);
    }
    rt_ok(kv_commit(f->task, txn, NULL, &err), &err);
    expect(read_now(f, 0), "1:7 2:19980 4:40 5:50 6:60 ");
    txn = begin(f, 0, KV_READ_COMMITTED);
    write_row(f, txn, KV_PUT, 1, 11);
    write_row(f, txn, KV_PUT, 2, 20);
    rt_ok(kv_commit(f->task, txn, NULL, &err), &err);
}

/* Each rollback is followed by a write that stays, so no two rolled-back ranges can be merged. */
static void check_rollbacks_forgotten(struct fixture *f)
{
    enum { ROUNDS = 200 };
    if (f->c.spill_bytes)
        return;
    const char *before = read_now(f, 0);
    struct kv_txn *txn = begin(f, f->c.n - 1, KV_READ_COMMITTED);
    uint32_t outer = kv_savepoint(txn), inner = 0;
    for (int64_t i = 1; i <= ROUNDS; i++) {
        statement(f, txn);
        write_row(f, txn, KV_PUT, 1, i);
        inner = kv_savepoint(txn);
        write_row(f, txn, KV_PUT, 1, -i);
        write_row(f, txn, KV_INSERT, 100 + i, i);
        rt_ok(kv_rollback_to(f->task, txn, inner, &err), &err);
        kv_unlock_since(f->task, txn, inner);
    }
    struct kv_read read = statement(f, txn);
    rt_check(read.n_void == 0 && kv_is_rolled_back(txn, inner) && !kv_is_rolled_back(txn, outer));
    expect(read_text(f, 0, txn, &read, false), "1:200 2:20 4:40 5:50 6:60 ");
    rt_ok(kv_rollback_to(f->task, txn, outer, &err), &err);
    kv_unlock_since(f->task, txn, outer);
    rt_ok(kv_commit(f->task, txn, NULL, &err), &err);
    expect(read_now(f, 0), before);
}

struct crossing {
    struct fixture *f;
    int node;
    int64_t first, second;
    int code;
};

static void run_crossing(struct task *task, void *arg)
{
    struct crossing *x = arg;
    struct fixture *f = x->f;
    struct kv_client client = {.process = 7};
    struct kv_txn_options options = {.deadlock_ns = 200 * MS, .client = &client};
    struct kv_txn *txn = kv_txn_begin(f->c.nodes[x->node].kv, &options);
    const struct kv_schema *schemas[] = {&f->t.schema};
    struct kv_read read;
    struct err e;
    uint8_t result;
    rt_ok(kv_stmt_begin(task, txn, schemas, 1, NULL, &read, &e), &e);
    rt_ok(kv_rows_write(task, txn, &f->t, KV_PUT, (int64_t[]){x->first, 1, 0, 0}, &result, &e), &e);
    rt_ok(task_sleep(task, 50 * MS, &e), &e);
    x->code = kv_rows_write(task, txn, &f->t, KV_PUT, (int64_t[]){x->second, 1, 0, 0}, &result, &e);
    rt_check(!x->code ||
             strstr(e.detail, "Process 7 waits for ShareLock on transaction ") == e.detail);
    kv_abort(task, txn);
}

static void check_deadlock(struct fixture *f)
{
    struct crossing a = {f, 0, 4, 5, 0}, b = {f, f->c.n - 1, 5, 4, 0};
    uint64_t start = env_mono_ns(f->task->env);
    struct task *ta = task_spawn_joinable(task_core(f->task), TASK_TXN, "a", run_crossing, &a);
    struct task *tb = task_spawn_joinable(task_core(f->task), TASK_TXN, "b", run_crossing, &b);
    task_join(f->task, ta);
    task_join(f->task, tb);
    rt_check((a.code == ERR_DEADLOCK_DETECTED) != (b.code == ERR_DEADLOCK_DETECTED));
    rt_check(a.code == 0 || b.code == 0);
    printf("deadlock broken after %llu ms\n",
           (unsigned long long)((env_mono_ns(f->task->env) - start) / MS));
}

static void fill_and_take_back(struct fixture *f, struct kv_txn *txn, const struct kv_write *bulk,
                               uint8_t *results)
{
    uint32_t savepoint = kv_savepoint(txn);
    rt_ok(kv_bulk_write(f->task, txn, bulk, results, &err), &err);
    kv_txn_set_deadline(txn, 1, 0); /* the statement's time is up */
    rt_ok(kv_rollback_to(f->task, txn, savepoint, &err), &err);
    kv_txn_set_deadline(txn, 0, 0);
}

static void check_schema_changes(struct fixture *f)
{
    struct kv_rows_table fresh;
    uint8_t result;
    storage_id id, id2;
    rt_ok(kv_storage_id_next(f->task, f->c.nodes[0].kv, &id, &err), &err);
    rt_ok(kv_storage_id_next(f->task, f->c.nodes[f->c.n - 1].kv, &id2, &err), &err);
    rt_check(id >= 16384 && id != id2);
    kv_rows_table_init(&fresh, id, 2, 3);
    struct kv_txn *txn = begin(f, 0, KV_READ_COMMITTED);
    struct kv_read read = statement(f, txn);
    rt_ok(kv_storage_create(f->task, txn, &fresh.schema, false, &f->arena, &err), &err);
    rt_check(kv_storage_is_private(txn, &fresh.schema));
    enum { N = 500 };
    struct bytes_view keys[N];
    struct vec column;
    uint8_t results[N];
    struct datum one = datum_i64(1);
    struct key_part part = {.kind = PHYS_INT64, .dec_scale = -1};
    for (int i = 0; i < N; i++) {
        struct buf key = {0};
        struct datum d = datum_i64(i / 2);
        key_append(&key, &part, &d);
        keys[i] = view_copy(&f->arena, key.data, (uint32_t)key.len);
        buf_done(&key);
    }
    vec_const(&column, &one, N, &f->arena);
    struct kv_write bulk = {
        .schema = &fresh.schema, .op = KV_INSERT, .n_rows = N, .keys = keys, .columns = &column};
    fill_and_take_back(f, txn, &bulk, results);
    rt_ok(kv_bulk_write(f->task, txn, &bulk, results, &err), &err);
    for (int i = 0; i < N; i++)
        rt_check(results[i] == (i % 2 ? KV_ROW_EXISTS : KV_ROW_OK));
    struct kv_rows rows = {0};
    struct kv_rows_query all = {.table = &fresh};
    read = kv_read_now(txn, &read);
    rt_ok(kv_rows_read(f->task, f->c.nodes[0].kv, txn, &read, &all, &rows, &err), &err);
    rt_check(rows.n == N / 2);
    /* Another session knows nothing of it. */
    struct kv_txn *other = begin(f, f->c.n - 1, KV_READ_COMMITTED);
    const struct kv_schema *schemas[] = {&fresh.schema};
    struct kv_read theirs;
    rt_check(kv_stmt_begin(f->task, other, schemas, 1, NULL, &theirs, &err) != 0);
    rt_check(kv_txn_retry(other) == KV_RETRY_GATE);
    rt_ok(kv_commit(f->task, txn, NULL, &err), &err);
    rt_ok(kv_stmt_begin(f->task, other, schemas, 1, NULL, &theirs, &err), &err);
    rows.n = 0;
    rt_ok(kv_rows_read(f->task, f->c.nodes[f->c.n - 1].kv, other, &theirs, &all, &rows, &err),
          &err);
    rt_check(rows.n == N / 2);
    kv_abort(f->task, other);
    /* A newer version refuses the old one. */
    struct kv_rows_table altered = fresh;
    altered.schema.version = 2;
    altered.schema.columns = altered.columns;
    altered.schema.key = &altered.key;
    txn = begin(f, 0, KV_READ_COMMITTED);
    statement(f, txn);
    rt_ok(kv_storage_alter(f->task, txn, &altered.schema, &err), &err);
    rt_ok(kv_commit(f->task, txn, NULL, &err), &err);
    txn = begin(f, 0, KV_READ_COMMITTED);
    statement(f, txn);
    rt_check(kv_rows_write(f->task, txn, &fresh, KV_PUT, (int64_t[]){1, 1, 0, 0}, &result, &err) !=
             0);
    rt_check(kv_txn_retry(txn) == KV_RETRY_SCHEMA);
    kv_abort(f->task, txn);
    kv_rows_done(&rows);
}

/* The commit of several groups is acknowledged before they have applied its outcome. */
static void check_index_age(struct fixture *f)
{
    struct kv_rows_table index;
    struct kv_rows rows = {0};
    uint8_t results[6];
    kv_rows_table_init(&index, 20002, 2, f->t.schema.n_shards);
    index.schema.home = f->t.schema.id;
    struct kv_txn *reader = begin(f, 0, KV_REPEATABLE_READ);
    struct kv_read old = statement(f, reader);
    struct kv_txn *builder = begin(f, 0, KV_READ_COMMITTED);
    statement(f, builder);
    rt_ok(kv_storage_create(f->task, builder, &index.schema, false, &f->arena, &err), &err);
    rt_ok(kv_rows_bulk(f->task, builder, &index, (int64_t[]){1, 2, 3, 4, 5, 6}, 6, results, &err),
          &err);
    rt_ok(kv_commit(f->task, builder, NULL, &err), &err);
    struct kv_rows_query all = {.table = &index};
    rt_check(kv_rows_read(f->task, f->c.nodes[0].kv, reader, &old, &all, &rows, &err) ==
             ERR_OBJECT_NOT_IN_PREREQUISITE_STATE);
    rt_check(kv_txn_retry(reader) == KV_RETRY_SCHEMA);
    kv_abort(f->task, reader);
    kv_rows_done(&rows);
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
    init_fixture(task, &f, shape->nodes, shape->shards, shape->spill_bytes);
    check_statements(&f, shape->nodes - 1);
    check_locks(&f);
    check_released(&f);
    check_cancelled_wait(&f);
    check_late_rollback(&f);
    check_many_rollbacks(&f);
    check_rollbacks_forgotten(&f);
    check_one_request_at_a_time(&f);
    check_deadlock(&f);
    check_deadlock_number(&f);
    check_schema_changes(&f);
    check_index_age(&f);
    const char *before = read_now(&f, 0);
    for (int i = 0; i < shape->nodes; i++)
        stop_node(task, &f.c, i);
    for (int i = 0; i < shape->nodes; i++)
        start_node(task, &f.c, i);
    expect(read_now(&f, 0), before);
    free_fixture(&f);
}

static void test_one_node(void **state)
{
    rt_test_run(run_all, &(struct shape){1, 1, 0});
    rt_test_run(run_all, &(struct shape){1, 3, 0});
}

static void test_three_nodes(void **state)
{
    rt_test_run(run_all, &(struct shape){3, 1, 0});
    rt_test_run(run_all, &(struct shape){3, 3, 0});
}

/* Sizes are known on every core; what other cores hold is up to a second old. */
static void run_sizes(struct task *task, void *arg)
{
    struct fixture f = {0};
    uint64_t rows = 0, bytes = 0;
    init_fixture(task, &f, 1, 3, 0);
    bool apart = false;
    for (uint32_t i = 0; i < 3; i++)
        apart |= store_group_core(f.c.nodes[0].store, f.t.schema.groups[i]) != task_core(task);
    rt_check(apart);
    for (int tries = 0; rows != 6; tries++) {
        rt_check(tries < 1000);
        rt_ok(task_sleep(task, 10 * MS, &err), &err);
        kv_size_est(f.c.nodes[0].kv, &f.t.schema, &rows, &bytes);
    }
    rt_check(bytes > 0);
    free_fixture(&f);
}

/* Groups on other cores than the session's. */
static void test_two_cores(void **state)
{
    rt_test_run_cores(2, run_sizes, NULL);
    rt_test_run_cores(2, run_all, &(struct shape){1, 3, 0});
    rt_test_run_cores(2, run_all, &(struct shape){3, 3, 0});
}

/* The same with every row spilled at once, and one that is big by itself. */
static void test_spilled(void **state)
{
    rt_test_run(run_all, &(struct shape){1, 3, 1});
    rt_test_run(run_all, &(struct shape){3, 1, 1});
    rt_test_run_cores(2, run_all, &(struct shape){3, 3, 1});
}

enum { BIG_ROWS = 30000, BIG_BATCH = 1000 };

static void write_many(struct fixture *f, struct kv_txn *txn, enum kv_write_op op, int64_t value)
{
    struct key_part part = {.kind = PHYS_INT64, .dec_scale = -1};
    struct datum column_value = datum_i64(value);
    for (int64_t at = 0; at < BIG_ROWS; at += BIG_BATCH) {
        struct arena arena;
        struct bytes_view keys[BIG_BATCH];
        uint8_t results[BIG_BATCH];
        struct vec column;
        arena_init(&arena, NULL);
        for (int64_t i = 0; i < BIG_BATCH; i++) {
            struct buf key = {0};
            struct datum d = datum_i64(1000 + at + i);
            key_append(&key, &part, &d);
            keys[i] = view_copy(&arena, key.data, (uint32_t)key.len);
            buf_done(&key);
        }
        vec_const(&column, &column_value, BIG_BATCH, &arena);
        struct kv_write write = {.schema = &f->t.schema,
                                 .op = (uint8_t)op,
                                 .n_rows = BIG_BATCH,
                                 .keys = keys,
                                 .columns = op == KV_DELETE ? NULL : &column};
        rt_ok(kv_write(f->task, txn, &write, results, &err), &err);
        for (int i = 0; i < BIG_BATCH; i++)
            rt_check(results[i] == KV_ROW_OK);
        arena_done(&arena);
    }
}

/* How many rows there are, and what they add up to. */
static void expect_sum(struct fixture *f, struct kv_txn *in, uint32_t n, int64_t sum)
{
    struct kv_txn *txn = in ? in : begin(f, f->c.n - 1, KV_READ_COMMITTED);
    struct kv_read read = statement(f, txn);
    struct kv_rows rows = {0};
    struct kv_rows_query query = {.table = &f->t};
    struct kv *kv = f->c.nodes[in ? 0 : f->c.n - 1].kv;
    int64_t got = 0;
    rt_ok(kv_rows_read(f->task, kv, txn, &read, &query, &rows, &err), &err);
    for (uint32_t i = 0; i < rows.n; i++)
        got += rows.values[2 * i + 1];
    if (rows.n != n || got != sum)
        fprintf(stderr, "%u rows add up to %lld, not %u to %lld\n", rows.n, (long long)got, n,
                (long long)sum);
    rt_check(rows.n == n && got == sum);
    kv_rows_done(&rows);
    if (!in)
        kv_abort(f->task, txn);
}

static void run_big(struct task *task, void *arg)
{
    const struct shape *shape = arg;
    struct fixture f = {0};
    init_fixture(task, &f, shape->nodes, shape->shards, shape->spill_bytes);
    struct kv_txn *txn = begin(&f, 0, KV_READ_COMMITTED);
    kv_txn_set_deadline(txn, 0, 0);
    statement(&f, txn);
    write_many(&f, txn, KV_INSERT, 1);
    expect_sum(&f, txn, 6 + BIG_ROWS, 210 + BIG_ROWS);
    uint32_t savepoint = kv_savepoint(txn);
    statement(&f, txn);
    write_many(&f, txn, KV_PUT, 3);
    expect_sum(&f, txn, 6 + BIG_ROWS, 210 + 3 * BIG_ROWS);
    rt_ok(kv_rollback_to(task, txn, savepoint, &err), &err);
    expect_sum(&f, txn, 6 + BIG_ROWS, 210 + BIG_ROWS);
    expect_sum(&f, NULL, 6, 210);
    rt_ok(kv_commit(task, txn, NULL, &err), &err);
    expect_sum(&f, NULL, 6 + BIG_ROWS, 210 + BIG_ROWS); /* on their way, or there */
    txn = begin(&f, 0, KV_READ_COMMITTED);
    statement(&f, txn);
    write_many(&f, txn, KV_DELETE, 0);
    expect_sum(&f, txn, 6, 210);
    kv_abort(task, txn);
    expect_sum(&f, NULL, 6 + BIG_ROWS, 210 + BIG_ROWS);
    free_fixture(&f);
}

/* The first copy of a ROLLBACK TO that was sent twice comes when the transaction has gone on. */
static void run_late_unlock(struct task *task, void *arg)
{
    struct fixture f = {0};
    struct txn_result result = {0};
    struct txn_call late;
    uint8_t since[4];
    init_fixture(task, &f, 1, 1, 0);
    struct kv_txn *txn = begin(&f, 0, KV_READ_COMMITTED);
    statement(&f, txn);
    write_row(&f, txn, KV_PUT, 1, 11);
    uint32_t savepoint = kv_savepoint(txn);
    write_row(&f, txn, KV_PUT, 1, 12);
    rt_ok(kv_rollback_to(task, txn, savepoint, &err), &err);
    kv_txn_call_init(txn, &txn->parts[0], TXN_OP_UNLOCK, txn->parts[0].group, &late);
    store_le32(since, savepoint);
    late.body = since;
    late.body_len = sizeof since;
    kv_unlock_since(task, txn, savepoint);
    write_row(&f, txn, KV_PUT, 1, 13);
    rt_ok(txn_serve(task, txn_local_group(txn->kv, late.group), &late, &result, &err), &err);
    rt_ok(kv_commit(task, txn, NULL, &err), &err);
    expect(read_now(&f, 0), "1:13 2:20 3:30 4:40 5:50 6:60 ");
    buf_done(&result.body);
    free_fixture(&f);
}

static void test_late_unlock(void **state)
{
    rt_test_run(run_late_unlock, NULL);
}

struct trailed {
    struct txn_group *g;
    struct lock_txn *held;
};

/* A write that its gateway gave up on arrives, then the entry of the claim is applied. */
static void run_trail_end(struct task *task, void *arg)
{
    const struct trailed *t = arg;
    t->held->running = 7;
    t->held->claim = NULL;
    wait_queue_wake_all(&t->g->claim_news);
}

/* Who has waited for a trailing claim looks only then whether another request is being served. */
static void run_behind_claim(struct task *task, void *arg)
{
    struct fixture f = {0};
    struct txn_result result = {0};
    struct txn_claim claim = {.trails = true};
    struct txn_call call;
    uint8_t since[4] = {0};
    init_fixture(task, &f, 1, 1, 1);
    struct kv_txn *txn = begin(&f, 0, KV_READ_COMMITTED);
    statement(&f, txn);
    write_row(&f, txn, KV_PUT, 1, 11);
    struct trailed t = {.g = txn_local_group(txn->kv, txn->parts[0].group)};
    t.held = lock_table_txn(&t.g->locks, &txn->id);
    t.held->claim = &claim;
    kv_txn_call_init(txn, &txn->parts[0], TXN_OP_UNLOCK, txn->parts[0].group, &call);
    call.body = since;
    call.body_len = sizeof since;
    struct task *end = task_spawn_joinable(task_core(task), TASK_TXN, "t", run_trail_end, &t);
    rt_ok(txn_eval(task, t.g, &call, &result, &err), &err);
    task_join(task, end);
    rt_check(result.status == TXN_BUSY);
    t.held->running = 0;
    buf_done(&result.body);
    kv_abort(task, txn);
    free_fixture(&f);
}

static void test_behind_claim(void **state)
{
    rt_test_run(run_behind_claim, NULL);
}

/* A transaction that has written row 1, at its leader. */
struct straggling {
    struct fixture f;
    struct kv_txn *txn;
    struct txn_group *g;
    struct lock_txn *held;
    struct txn_call call;
    struct txn_result result;
};

static void init_straggling(struct task *task, struct straggling *s, uint8_t op,
                            uint64_t spill_bytes)
{
    init_fixture(task, &s->f, 1, 1, spill_bytes);
    s->txn = begin(&s->f, 0, KV_READ_COMMITTED);
    statement(&s->f, s->txn);
    write_row(&s->f, s->txn, KV_PUT, 1, 11);
    s->g = txn_local_group(s->txn->kv, s->txn->parts[0].group);
    s->held = lock_table_txn(&s->g->locks, &s->txn->id);
    kv_txn_call_init(s->txn, &s->txn->parts[0], op, s->txn->parts[0].group, &s->call);
}

static void free_straggling(struct straggling *s)
{
    buf_done(&s->result.body);
    kv_abort(s->f.task, s->txn);
    free_fixture(&s->f);
}

/* Serves the call while `meanwhile` runs, from the call's first wait on. */
static void serve_beside(struct task *task, struct straggling *s, task_fn *meanwhile)
{
    struct task *other = task_spawn_joinable(task_core(task), TASK_TXN, "t", meanwhile, s);
    rt_ok(txn_serve(task, s->g, &s->call, &s->result, &err), &err);
    task_join(task, other);
}

/* A request that was given up comes behind the ROLLBACK TO. Its lock would bear a number that was
 * given back: once spilled, the row would count as neither held nor written. */
static void run_behind_unlock(struct task *task, void *arg)
{
    struct straggling s = {0};
    struct buf body = {0}, key = {0};
    struct datum seven = datum_i64(7);
    struct err refused;
    init_straggling(task, &s, TXN_OP_LOCK, 1);
    key_append(&key, &(struct key_part){.kind = PHYS_INT64, .dec_scale = -1}, &seven);
    buf_put_varint(&body, s.f.t.schema.id);
    buf_put_varint(&body, s.f.t.schema.version);
    buf_put(&body, (uint8_t[]){KV_LOCK_UPDATE | TXN_LOCK_WITHOUT_ROW, KV_WAIT, 1, 0}, 4);
    buf_put_sized(&body, key.data, key.len);
    s.call.body = body.data;
    s.call.body_len = body.len;
    s.call.request = ++s.txn->parts[0].request;
    s.call.seq = kv_savepoint(s.txn);
    rt_ok(kv_rollback_to(task, s.txn, s.call.seq, &err), &err);
    kv_unlock_since(task, s.txn, s.call.seq);
    (void)!txn_serve(task, s.g, &s.call, &s.result, &refused);
    rt_check(write_row(&s.f, s.txn, KV_INSERT, 7, 70) == KV_ROW_OK);
    rt_check(write_row(&s.f, s.txn, KV_INSERT, 7, 71) == KV_ROW_EXISTS);
    buf_done(&body);
    buf_done(&key);
    free_straggling(&s);
}

static void test_behind_unlock(void **state)
{
    rt_test_run(run_behind_unlock, NULL);
}

static hlc_time far_ahead(const struct straggling *s)
{
    return hlc_make(hlc_wall_us(s->g->kv->hlc) + UINT64_C(3600) * 1000000, 0);
}

static void run_floor_end(struct task *task, void *arg)
{
    struct straggling *s = arg;
    s->held->running = 7;
    s->g->read_floor = 0;
}

/* A write that was given up arrives while the commit waits for a new leader's floor. */
static void run_behind_floor(struct task *task, void *arg)
{
    struct straggling s = {0};
    uint8_t body[14] = {0};
    init_straggling(task, &s, TXN_OP_COMMIT, 0);
    store_le32(body + 4, TXN_RESERVED);
    s.call.body = body;
    s.call.body_len = sizeof body;
    s.g->read_floor = far_ahead(&s);
    serve_beside(task, &s, run_floor_end);
    rt_check(s.result.status == TXN_BUSY);
    s.held->running = 0;
    free_straggling(&s);
}

static void test_behind_floor(void **state)
{
    rt_test_run(run_behind_floor, NULL);
}

static void run_overtaking(struct task *task, void *arg)
{
    struct straggling *s = arg;
    s->held->request = s->call.request + 1;
    hlc_merge_trusted(s->g->kv->hlc, s->call.clock);
}

/* While a copy waits for the leader's clock, its twin and the next request are served. */
static void run_behind_clock(struct task *task, void *arg)
{
    struct straggling s = {0};
    init_straggling(task, &s, TXN_OP_GATE_WAIT, 0);
    s.call.request = 8;
    s.call.clock = far_ahead(&s);
    serve_beside(task, &s, run_overtaking);
    rt_check(s.result.status == TXN_BUSY);
    free_straggling(&s);
}

static void test_behind_clock(void **state)
{
    rt_test_run(run_behind_clock, NULL);
}

static void run_late_keep(struct task *task, void *arg)
{
    struct straggling *s = arg;
    struct err refused;
    (void)!txn_serve(task, s->g, &s->call, &s->result, &refused);
}

/* What is kept behind the entry that drops it would stay in the state store without its locks. */
static void run_behind_drop(struct task *task, void *arg)
{
    struct straggling s = {0};
    struct buf drop = {0};
    struct txn_answer answer;
    uint8_t status;
    init_straggling(task, &s, *(const uint8_t *)arg, 0);
    if (s.call.op == TXN_OP_KEEP) { /* of a lock alone */
        struct lock_row *row;
        lock_release_since(&s.g->locks, s.held, 0, UINT32_MAX);
        rt_check(
            lock_acquire(&s.g->locks, s.held, s.f.t.schema.id, 0, "k", 1, KV_LOCK_UPDATE, &row));
    }
    txn_command_begin(&drop, &(struct txn_command){.kind = TXN_FINISH, .n_items = 1}, NULL);
    txn_finish_put(&drop, &(struct txn_finish){.what = TXN_DROP_KEPT, .txn = s.txn->id});
    struct task *late = task_spawn_joinable(task_core(task), TASK_TXN, "t", run_late_keep, &s);
    rt_ok(txn_send_command(task, s.txn->kv, s.call.group, &drop, 0, &answer, &status, &err), &err);
    task_join(task, late);
    rt_check(!txn_is_kept(s.g, &s.txn->id));
    buf_done(&drop);
    free_straggling(&s);
}

static void test_behind_drop(void **state)
{
    rt_test_run(run_behind_drop, &(uint8_t){TXN_OP_KEEP});
    rt_test_run(run_behind_drop, &(uint8_t){TXN_OP_PARK});
}

static void add_column(struct fixture *f)
{
    struct kv_txn *txn = begin(f, 0, KV_READ_COMMITTED);
    uint32_t *groups = f->t.schema.groups;
    statement(f, txn);
    kv_rows_table_init(&f->t, f->t.schema.id, f->t.schema.n_columns + 1, f->t.schema.n_shards);
    f->t.schema.groups = groups;
    f->t.schema.version += KV_FORM_VERSIONS;
    rt_ok(kv_storage_alter(f->task, txn, &f->t.schema, &err), &err);
    rt_ok(kv_commit(f->task, txn, NULL, &err), &err);
}

/* ROLLBACK TO gives the table back and leaves its annex, whose files lack a column added then. */
static void run_annex_outdated(struct task *task, void *arg)
{
    struct fixture f = {0};
    struct kv_rows rows = {0};
    uint8_t result;
    init_fixture(task, &f, 1, 1, 1);
    rt_ok(store_level_raise_alone(task, f.c.nodes[0].store, &err), &err);
    struct kv_txn *txn = begin(&f, 0, KV_READ_COMMITTED);
    statement(&f, txn);
    uint32_t savepoint = kv_savepoint(txn);
    write_row(&f, txn, KV_INSERT, 7, 70);
    rt_ok(kv_rollback_to(task, txn, savepoint, &err), &err);
    kv_unlock_since(task, txn, savepoint);
    add_column(&f);
    statement(&f, txn);
    rt_ok(kv_rows_write(task, txn, &f.t, KV_INSERT, (int64_t[]){8, 80, 800}, &result, &err), &err);
    struct kv_read read = statement(&f, txn);
    struct kv_rows_query query = {.table = &f.t, .keys = (int64_t[]){8}, .n_keys = 1};
    rt_ok(kv_rows_read(task, txn->kv, txn, &read, &query, &rows, &err), &err);
    struct txn_group *g = txn_local_group(txn->kv, txn->parts[0].group);
    struct lsm *annex =
        txn_find_ingest_tablet(g, lock_table_txn(&g->locks, &txn->id), f.t.schema.id, 0);
    rt_check(annex);
    rt_ok(lsm_flush(task, annex, &err), &err);
    rt_ok(kv_commit(task, txn, NULL, &err), &err);
    txn = begin(&f, 0, KV_READ_COMMITTED);
    read = statement(&f, txn);
    rt_ok(kv_rows_read(task, txn->kv, txn, &read, &query, &rows, &err), &err);
    rt_check(rows.n == 2 && rows.values[2] == 800 && rows.values[rows.width + 2] == 800);
    kv_abort(task, txn);
    kv_rows_done(&rows);
    free_fixture(&f);
}

static void test_annex_outdated(void **state)
{
    rt_test_run(run_annex_outdated, NULL);
}

/* A late answer may erase the hint of a node that leads the group itself. */
static void run_leader_hint_returns(struct task *task, void *arg)
{
    struct fixture f = {0};
    node_id leader = 0;
    init_fixture(task, &f, 1, 1, 0);
    store_leader_hint(f.c.nodes[0].store, f.t.schema.groups[0], 0);
    read_now(&f, 0);
    kv_place(f.c.nodes[0].kv, &f.t.schema, &leader);
    rt_check(leader == 1);
    free_fixture(&f);
}

static void test_leader_hint_returns(void **state)
{
    rt_test_run(run_leader_hint_returns, NULL);
}

static void test_big(void **state)
{
    rt_test_run(run_big, &(struct shape){1, 1, 200000});
    rt_test_run(run_big, &(struct shape){3, 3, 0});
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_late_unlock),  cmocka_unit_test(test_annex_outdated),
        cmocka_unit_test(test_one_node),     cmocka_unit_test(test_three_nodes),
        cmocka_unit_test(test_two_cores),    cmocka_unit_test(test_spilled),
        cmocka_unit_test(test_big),          cmocka_unit_test(test_behind_claim),
        cmocka_unit_test(test_behind_drop),  cmocka_unit_test(test_behind_unlock),
        cmocka_unit_test(test_behind_floor), cmocka_unit_test(test_behind_clock),
        cmocka_unit_test(test_leader_hint_returns),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
