/* Bulk rows of a private storage, and the storage ids. */
#include <assert.h>

#include "base/config/optimization.h"
#include "base/mem_budget.h"
#include "storage/kv_bulk.h"
#include "storage/kv_load.h"
#include "storage/kv_range.h"
#include "storage/kv_row.h"
#include "storage/tablet/store_stall.h"
#include "storage/txn/gateway/kv_batch.h"
#include "storage/txn/gateway/kv_groups.h"
#include "storage/txn/gateway/kv_journal_watch.h"
#include "storage/txn/gateway/kv_txn.h"

/* It is not known which rows of a request were written (L6). A statement that was ended while it
 * waited for the answer says so, and is not tried again. */
static int fail_unsure(struct task *task, struct kv_txn *txn, struct err *err)
{
    txn->commit.doomed = true;
    if (task_is_cancelled(task))
        return task_cancel_error(task, err);
    if (txn->options.deadline_ns && env_mono_ns(txn->kv->env) >= txn->options.deadline_ns)
        return err_set(err, ERR_QUERY_CANCELED, "canceling statement due to statement timeout");
    kv_txn_fail(txn, KV_RETRY_TXN);
    return err_set(err, ERR_SERIALIZATION_FAILURE,
                   "bulk-loaded rows were lost in transit because the leader of a group changed");
}

/* Sends the request, and repeats it if a receipt makes that safe. */
static int send_with_receipt(struct task *task, struct kv_txn *txn, struct txn_call *call,
                             struct txn_result *result, struct err *err)
{
    uint32_t lane = (uint32_t)__builtin_ctz(~(uint32_t)txn->created.busy_bulk_lanes);
    if (lane >= TXN_BULK_LANES)
        return txn_send(task, txn->kv, call, false, result, err);
    txn->created.busy_bulk_lanes |= 1u << lane;
    call->session = TXN_RECEIPT(++txn->created.bulk_request_count, lane);
    int code = txn_send(task, txn->kv, call, false, result, err);
    while (!code && result->status == TXN_UNSURE && !task_is_cancelled(task)) {
        code = txn_send(task, txn->kv, call, true, result, err);
        txn->commit.doomed |= code != 0; /* The first attempt may still arrive. */
    }
    txn->created.busy_bulk_lanes &= ~(1u << lane);
    return code;
}

/* The tablets are made as the storage was created: what was changed since may be rolled back, the
 * commit brings what stays. */
int kv_bulk_send(struct task *task, struct kv_txn *txn, const struct kv_private *p,
                 struct kv_bulk *bulk, uint8_t *results, struct err *err)
{
    const struct kv_schema *schema = p->schema;
    struct buf body = {.task = task}, bytes = {0};
    struct txn_result result = {0};
    struct txn_call call;
    assert(p->bulk_seq);
    if (store_stall_wait(task, txn->kv->store, bulk->group, bulk->body.len, err))
        return err->code;
    kv_schema_encode(schema, &bytes);
    buf_reserve(&body, bytes.len + bulk->body.len + (size_t)4 * VARINT_BYTES_MAX);
    buf_put_varint(&body, schema->id);
    buf_put_varint(&body, schema->version);
    buf_put_varint(&body, bulk->n);
    buf_put_sized(&body, bytes.data, bytes.len);
    buf_put(&body, bulk->body.data, bulk->body.len);
    kv_txn_call_init(txn, NULL, TXN_OP_BULK, bulk->group, &call);
    /* The task's own deadline ends the wait. A call's time counts from the start of the core's
     * turn: it would be over a little earlier, and look like a leader that went. */
    if (task->deadline <= call.deadline_ns)
        call.deadline_ns = 0;
    call.seq = p->bulk_seq;
    call.body = body.data;
    call.body_len = body.len;
    int code = send_with_receipt(task, txn, &call, &result, err);
    if (!code && (result.status == TXN_UNSURE || (results && !result.body.len)))
        code = fail_unsure(task, txn, err);
    if (!code && results && result.body.len != bulk->n)
        code = err_set(err, ERR_PROTOCOL_VIOLATION, "response to a bulk load is malformed");
    for (uint32_t i = 0; results && i < bulk->n && !code; i++)
        results[bulk->rows[i]] = result.body.data[i];
    bulk->n = 0;
    buf_reset(&bulk->body);
    buf_done(&body);
    buf_done(&bytes);
    buf_done(&result.body);
    return code;
}

static struct kv_bulk *find_bulk(struct kv_bulk *bulks, uint32_t *n, uint32_t group,
                                 uint32_t n_rows, struct arena *arena)
{
    uint32_t i = 0;
    while (i < *n && bulks[i].group != group)
        i++;
    if (i == *n) {
        bulks[i] = (struct kv_bulk){.group = group, .rows = arena_array(arena, uint32_t, n_rows)};
        ++*n;
    }
    return &bulks[i];
}

static void put_bulk_row(const struct kv_write *write, const struct row_columns *values, uint32_t i,
                         uint32_t shard, struct kv_bulk *bulk)
{
    buf_put_varint(&bulk->body, shard);
    buf_put_sized(&bulk->body, view_data(&write->keys[i]), write->keys[i].len);
    size_t begun = buf_begin_sized(&bulk->body);
    row_encode(values, i, &bulk->body);
    buf_end_sized(&bulk->body, begun);
    bulk->rows[bulk->n++] = i;
}

bool kv_bulk_may_load(const struct kv_txn *txn, const struct kv_schema *schema,
                      const struct kv_read *statement)
{
    if (!kv_storage_is_private(txn, schema) || !OPTIMIZATION(bulk_load))
        return false;
    /* A load that was rolled back counts too. All bulk versions are older than the garbage
     * collection threshold, so compaction would drop its tombstones below the rows of a second
     * load. A read from between the two loads would then find the rows of the first. */
    const struct kv_private *p = kv_txn_private(txn, schema->id);
    return !p->filling || p->bulk_seq > statement->read_seq;
}

bool kv_bulk_built_index_since(const struct kv_txn *txn, uint32_t read_seq)
{
    /* The list has the newest storage first. */
    for (const struct kv_private *p = txn->created.tables; p && p->created_seq >= read_seq;
         p = p->next) {
        const struct kv_private *table = kv_txn_private(txn, p->schema->home);
        if (!table || table->created_seq < read_seq || (table->has_versions && !p->has_versions))
            return true;
    }
    return kv_temp_built_index_since(txn, read_seq);
}

int kv_bulk_write(struct task *task, struct kv_txn *txn, const struct kv_write *write,
                  uint8_t *results, struct err *err)
{
    const struct kv_schema *schema = write->schema;
    struct arena arena;
    uint32_t n = 0;
    int code = 0;
    txn->retry = KV_RETRY_NONE;
    if (kv_is_temp(schema->id)) {
        struct kv_write insert = *write;
        insert.op = KV_INSERT;
        return kv_temp_write(task, txn, &insert, false, results, err);
    }
    struct kv_private *p = kv_txn_private(txn, schema->id);
    if (!p)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "a bulk load requires a physical table created by the same transaction");
    /* A savepoint or an ordinary write to the table ends the load, also in the middle of a
     * statement. The remaining rows go through the lock table. */
    if (!kv_storage_is_private(txn, schema))
        return kv_write(task, txn, write, results, err);
    assert(!p->bulk_seq || p->bulk_seq == p->filling); /* what was taken back is filled anew */
    if (!p->bulk_seq)
        p->bulk_seq = p->filling = txn->used_seq = ++txn->seq;
    if (kv_load_advance_new(task, txn, p, false, err))
        return err->code;
    arena_init(&arena, mem_budget_for_arena(BUDGET_STATEMENTS));
    if (p->load)
        kv_load_note_write(p->load, write, kv_write_measure(write, &arena));
    struct kv_bulk *bulks =
        arena_array(&arena, struct kv_bulk, schema->n_shards + p->assignment_count);
    struct row_columns values = kv_row_columns(schema, write->columns, &arena);
    for (uint32_t i = 0; i < write->n_rows && !code; i++) {
        uint32_t shard = kv_schema_shard_of(schema, view_data(&write->keys[i]), write->keys[i].len);
        uint32_t group = kv_range_group_of(txn->kv, schema, (uint16_t)shard,
                                           view_data(&write->keys[i]), write->keys[i].len);
        struct kv_bulk *bulk = find_bulk(bulks, &n, group, write->n_rows, &arena);
        bulk->body.task = task;
        size_t before = bulk->body.len;
        put_bulk_row(write, &values, i, shard, bulk);
        code = kv_check_row_size(bulk->body.len - before, err);
        if (!code && bulk->body.len >= (size_t)OPTIMIZATION(bulk_request_bytes))
            code = kv_bulk_send(task, txn, p, bulk, results, err);
    }
    for (uint32_t i = 0; i < n; i++) {
        if (!code && bulks[i].n)
            code = kv_bulk_send(task, txn, p, &bulks[i], results, err);
        buf_done(&bulks[i].body);
    }
    kv_journal_watch_count(txn, write, code ? NULL : results);
    arena_done(&arena);
    return code;
}

int kv_bulk_drop(struct task *task, struct kv_txn *txn, const struct kv_private *p, struct err *err)
{
    struct buf command = {0}, schema = {0};
    struct txn_answer answer;
    uint8_t status;
    int code = 0;
    assert(p->filling); /* the highest: earlier ones that come late do nothing */
    kv_schema_encode(p->schema, &schema);
    txn_command_begin(&command,
                      &(struct txn_command){
                          .kind = TXN_BULK_DROP, .txn = txn->id, .epoch = p->filling, .n_items = 1},
                      NULL);
    txn_item_put(&command, &(struct txn_item){.storage = p->id,
                                              .op = LOCK_OP_DROP,
                                              .data = schema.data,
                                              .data_len = (uint32_t)schema.len});
    uint32_t groups[TXN_GROUP_ID_MAX], n = kv_groups_with_trees(txn->kv, p->schema, groups);
    for (uint32_t i = 0; i < n && !code; i++)
        code = txn_send_command(task, txn->kv, groups[i], &command, 0, &answer, &status, err);
    buf_done(&command);
    buf_done(&schema);
    return code;
}

int kv_bulk_void(struct task *task, struct kv_txn *txn, const struct kv_private *p, struct err *err)
{
    struct buf schema = {0};
    struct txn_result result = {0};
    int code = 0;
    assert(p->bulk_seq);
    kv_schema_encode(p->schema, &schema);
    uint32_t groups[TXN_GROUP_ID_MAX], n = kv_groups_with_trees(txn->kv, p->schema, groups);
    for (uint32_t i = 0; i < n && !code; i++) {
        struct txn_call call;
        kv_txn_call_init(txn, NULL, TXN_OP_VOID, groups[i], &call);
        call.deadline_ns = 0; /* that of the statement that failed, perhaps by passing it */
        call.seq = p->bulk_seq;
        call.body = schema.data;
        call.body_len = schema.len;
        /* tombstones may be put twice */
        code = kv_send_until_known(task, txn->kv, &call, &result, err);
    }
    buf_done(&schema);
    buf_done(&result.body);
    return code;
}
