/* kv_counter_writer.c: the background fiber that writes sequence counters back to their rows. */
#include "storage/txn/gateway/kv_counter_writer.h"

#include <string.h>

#include "base/config/optimization.h"
#include "storage/txn/gateway/kv_txn.h"

#define IDLE_CHECK_NS (500 * TXN_MS)
enum { ROWS_PER_COMMIT = 256 };

static bool is_being_reserved(const struct txn_group *g, const struct counter *counter)
{
    return counter->is_pending && lock_table_txn(&g->locks, &counter->txn);
}

/* Appends a struct kv_counter_request for each counter that is due to be written back. Removes the
 * idle counters whose rows are exact. */
static void list_due(struct txn_group *g, bool is_all_due, struct buf *due)
{
    const struct hashmap *map = &g->counters.counters;
    uint64_t idle_ns = (uint64_t)OPTIMIZATION(sequence_idle_ms) * TXN_MS;
    mono_ns now = env_mono_ns(g->kv->env);
    for (size_t i = 0; i < map->entry_count; i++) {
        struct counter *counter = map->entries[i].value;
        if (!counter || is_being_reserved(g, counter))
            continue;
        bool is_idle = now - counter->used_at_ns >= idle_ns;
        if (counter_has_reserve(counter) && (is_idle || is_all_due)) {
            struct kv_counter_request request = {.storage = counter->name.storage,
                                                 .key_len = counter->key_len};
            memcpy(request.key, counter->name.key, counter->key_len);
            buf_put(due, &request, sizeof request);
        } else if (is_idle) {
            counter_table_remove(&g->counters, counter);
        }
    }
}

/* Skips a row that is locked, so that the writer never waits for another transaction. */
static int write_row(struct task *task, struct kv_txn *txn, const struct kv_schema *schema,
                     const struct kv_counter_request *request, struct err *err)
{
    struct bytes_view key = view_of(request->key, request->key_len);
    struct kv_read latest = {.isolation = KV_READ_COMMITTED, .read_ts = HLC_MAX};
    struct kv_lock_request lock = {.schema = schema,
                                   .read = &latest,
                                   .mode = KV_LOCK_UPDATE,
                                   .wait = KV_SKIP_LOCKED,
                                   .n_rows = 1,
                                   .keys = &key};
    struct kv_counter_answer answer;
    struct batch *changed;
    uint8_t result;
    int code = kv_lock(task, txn, &lock, &result, &changed, err);
    if (code)
        return code;
    batch_destroy(changed);
    if (result != KV_ROW_OK) /* If the row was deleted, a read makes the leader notice that. */
        return kv_counter_read(task, txn->kv, request, 0, &answer, err);
    code = kv_counter_release(task, txn, request, &answer, err);
    if (code || answer.outcome != KV_COUNTER_MUST_WRITE)
        return code;

    struct datum last = datum_i64(answer.state.last);
    struct datum is_called = {.kind = PHYS_BOOL, .dec_scale = -1, .u.b = answer.state.is_called};
    struct vec columns[2];
    vec_const(&columns[0], &last, 1, &txn->arena);
    vec_const(&columns[1], &is_called, 1, &txn->arena);
    struct kv_write write = {.schema = schema,
                             .op = KV_PUT,
                             .n_rows = 1,
                             .keys = &key,
                             .columns = columns,
                             .read_ts = HLC_MAX};
    return kv_write(task, txn, &write, &result, err);
}

/* Returns a copy of a table's schema, which outlives the local replica, or NULL if that is gone. */
static const struct kv_schema *copy_schema(struct txn_group *g, storage_id id, struct arena *arena)
{
    const struct kv_schema *schema = group_tablet_schema(g->group, id, 0);
    return schema ? kv_schema_copy(schema, arena) : NULL;
}

static int write_rows(struct task *task, struct txn_group *g,
                      const struct kv_counter_request *requests, size_t n, struct err *err)
{
    struct kv_txn_options options = {.isolation = KV_READ_COMMITTED, .class_ = TASK_TXN};
    struct kv_txn *txn = kv_txn_begin(g->kv, &options);
    const struct kv_schema *schema = NULL;
    int code = 0;
    g->counter_writer.txn = txn->id;
    for (size_t i = 0; i < n && !code; i++) {
        if (!schema || schema->id != requests[i].storage) {
            struct kv_read read;
            schema = copy_schema(g, requests[i].storage, &txn->arena);
            code = schema ? kv_stmt_begin(task, txn, &schema, 1, NULL, &read, err) : 0;
        }
        if (!code && schema)
            code = write_row(task, txn, schema, &requests[i], err);
    }
    if (!code)
        return kv_commit(task, txn, NULL, err);
    kv_abort(task, txn);
    return code;
}

static void write_due(struct task *task, struct txn_group *g, bool is_all_due)
{
    struct buf due = {0};
    struct err ignored; /* The rows keep their ceilings, and the next round tries again. */
    list_due(g, is_all_due, &due);
    const struct kv_counter_request *requests = (const void *)due.data;
    size_t n = due.len / sizeof *requests;
    for (size_t i = 0; i < n && g->leading; i += ROWS_PER_COMMIT)
        if (write_rows(task, g, requests + i, n - i < ROWS_PER_COMMIT ? n - i : ROWS_PER_COMMIT,
                       &ignored))
            break;
    buf_done(&due);
}

void kv_counter_writer_run(struct task *task, void *arg)
{
    struct txn_group *g = arg;
    struct kv *kv = g->kv;
    struct counter_writer *writer = &g->counter_writer;
    while (g->counters.counters.count && !atomic_load(&kv->stopping)) {
        if (writer->served == writer->requested &&
            wait_queue_wait(task, &writer->changed, env_mono_ns(kv->env) + IDLE_CHECK_NS) ==
                PARK_CANCELED)
            break;
        uint64_t requested = writer->requested;
        write_due(task, g, writer->served != requested);
        writer->served = requested;
        wait_queue_wake_all(&writer->changed);
    }
    writer->is_running = false;
    wait_queue_wake_all(&writer->changed);
    txn_background_done(kv);
}

bool kv_counter_writer_prepare_transfer(struct txn_group *g)
{
    const struct hashmap *map = &g->counters.counters;
    for (size_t i = 0; i < map->entry_count; i++) {
        const struct counter *counter = map->entries[i].value;
        if (!counter || (!counter_has_reserve(counter) && !is_being_reserved(g, counter)))
            continue;
        if (g->lull) {
            g->counter_writer.requested++;
            wait_queue_wake_all(&g->counter_writer.changed);
        }
        return false;
    }
    return true;
}
