/* kv_counter_writer.c: the background fiber that writes the rows of sequence counters. */
#include "storage/txn/gateway/counter/kv_counter_writer.h"

#include <string.h>

#include "base/config/optimization.h"

#define IDLE_CHECK_NS (500 * TXN_MS)
enum { ROWS_PER_COMMIT = 256 };

static bool is_being_reserved(const struct txn_group *g, const struct counter *counter)
{
    return counter->is_pending && lock_table_txn(&g->locks, &counter->txn);
}

static void append_request(const struct counter *counter, struct buf *due)
{
    struct kv_counter_request request = {.storage = counter->name.storage,
                                         .key_len = counter->key_len};
    memcpy(request.key, counter->name.key, counter->key_len);
    buf_put(due, &request, sizeof request);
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
        bool stays = counter_has_reserve(counter) && counter->values.options.allows_gaps;
        bool is_idle = !stays && now - counter->used_at_ns >= idle_ns;
        if (counter_has_reserve(counter) && (is_idle || is_all_due))
            append_request(counter, due);
        else if (is_idle)
            counter_table_remove(&g->counters, counter);
    }
}

/* Skips a row that is locked, so that the writer never waits for another transaction. */
static int write_row(struct task *task, struct kv_txn *txn, const struct kv_schema *schema,
                     enum txn_counter_kind kind, const struct kv_counter_request *request,
                     struct err *err)
{
    struct bytes_view key = view_of(request->key, request->key_len);
    struct kv_counter_answer answer;
    uint8_t result;
    enum kv_lock_mode mode = kind == TXN_COUNTER_EXTEND ? KV_LOCK_NO_KEY_UPDATE : KV_LOCK_UPDATE;
    int code = kv_counter_lock_row(task, txn, schema, request, mode, KV_SKIP_LOCKED, &result, err);
    if (code)
        return code;
    if (result != KV_ROW_OK) /* If the row was deleted, a read makes the leader notice that. */
        return kv_counter_read(task, txn->kv, request, 0, &answer, err);
    code = kv_counter_move_ceiling(task, txn, kind, request, &answer, err);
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

static int write_rows(struct task *task, struct txn_group *g, enum txn_counter_kind kind,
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
            code = write_row(task, txn, schema, kind, &requests[i], err);
    }
    if (!code)
        return kv_commit(task, txn, NULL, err);
    kv_abort(task, txn);
    return code;
}

/* Writes the rows of the requests in `due`, and empties it. */
static void write_due(struct task *task, struct txn_group *g, enum txn_counter_kind kind,
                      struct buf *due)
{
    struct err ignored; /* The rows keep their ceilings, and a later round tries again. */
    const struct kv_counter_request *requests = (const void *)due->data;
    size_t n = due->len / sizeof *requests;
    for (size_t i = 0; i < n && g->leading; i += ROWS_PER_COMMIT)
        if (write_rows(task, g, kind, requests + i,
                       n - i < ROWS_PER_COMMIT ? n - i : ROWS_PER_COMMIT, &ignored))
            break;
    buf_reset(due);
}

void kv_counter_writer_run(struct task *task, void *arg)
{
    struct txn_group *g = arg;
    struct kv *kv = g->kv;
    struct counter_writer *writer = &g->counter_writer;
    struct buf due = {0};
    mono_ns idle_check_at = env_mono_ns(kv->env) + IDLE_CHECK_NS;
    while (g->counters.counters.count && !atomic_load(&kv->stopping)) {
        if (writer->served == writer->requested && list_is_empty(&g->counters.low) &&
            wait_queue_wait(task, &writer->changed, idle_check_at) == PARK_CANCELED)
            break;
        for (const struct counter *low; (low = counter_table_pop_low(&g->counters));)
            append_request(low, &due);
        write_due(task, g, TXN_COUNTER_EXTEND, &due);
        uint64_t requested = writer->requested;
        if (writer->served == requested && env_mono_ns(kv->env) < idle_check_at)
            continue;
        list_due(g, writer->served != requested, &due);
        write_due(task, g, TXN_COUNTER_RELEASE, &due);
        idle_check_at = env_mono_ns(kv->env) + IDLE_CHECK_NS;
        writer->served = requested;
        wait_queue_wake_all(&writer->changed);
    }
    buf_done(&due);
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
