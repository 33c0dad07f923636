/* kv_postponed.c: keeps the writes of a statement that is alone in its transaction until they can
 * be sent with its COMMIT (transactions.md, W6). kv_commit.c sends that request. */
#include <assert.h>

#include "base/config/optimization.h"
#include "storage/kv_range.h"
#include "storage/txn/entry/txn_rows.h"
#include "storage/txn/gateway/kv_batch.h"
#include "storage/txn/gateway/kv_groups.h"
#include "storage/txn/gateway/kv_journal_watch.h"

/* Returns how many bytes of rows are postponed at most. The statement's output must still be in the
 * session's buffer if the commit fails. */
static uint64_t postponed_bytes_max(void)
{
    enum { BYTES_MAX = 4096 };
    uint64_t bytes = (uint64_t)OPTIMIZATION(write_request_bytes) / 16;
    return bytes < BYTES_MAX ? bytes : BYTES_MAX;
}

void kv_txn_expect_commit(struct kv_txn *txn)
{
    txn->writes.expects_commit = true;
}

bool kv_has_postponed_writes(const struct kv_txn *txn)
{
    return txn && txn->writes.postponed;
}

static uint32_t find_group(struct kv *kv, const struct kv_schema *table,
                           const struct bytes_view *key)
{
    uint16_t shard = (uint16_t)kv_schema_shard_of(table, view_data(key), key->len);
    return kv_range_group_of(kv, table, shard, view_data(key), key->len);
}

/* Returns the group of all rows of the writes, or 0 if they are in several groups. */
static uint32_t find_only_group(struct kv *kv, const struct kv_listed_write *writes, uint32_t count)
{
    uint32_t only = 0;
    for (const struct kv_listed_write *listed = writes; listed < writes + count; listed++) {
        const struct kv_write *write = &listed->write;
        for (const struct bytes_view *key = write->keys; key < write->keys + write->n_rows; key++) {
            uint32_t group = find_group(kv, write->schema, key);
            if (only && group != only)
                return 0;
            only = group;
        }
    }
    return only;
}

/* A request to a leader that may be unreachable would often leave the outcome unknown, whereas a
 * separate write fails with a definite error. */
static bool has_reachable_leader(struct kv *kv, uint32_t group)
{
    struct store_route route;
    if (!kv_group_is_remote(kv, group))
        return OPTIMIZATION_IS_FORCED(commit_with_last_write);
    return store_route(kv->store, group, &route) && route.leader_node &&
           route.leader_node != kv->self && store_node_alive(kv->store, route.leader_node);
}

static uint64_t current_second(const struct kv_txn *txn)
{
    return env_mono_ns(txn->kv->env) / (1000 * TXN_MS);
}

void kv_postponed_note_failure(struct kv_txn *txn)
{
    struct kv_core *core = txn->core;
    uint64_t second = current_second(txn);
    if (core->postponed_failure_second != second)
        core->postponed_failure_count = 0;
    core->postponed_failure_second = second;
    core->postponed_failure_count++;
}

/* Each failure leaves an abort record in every replica for ten minutes (O8), whereas a separate
 * write fails without one. This bounds the records of clients that keep inserting duplicates. */
static bool has_failed_often(const struct kv_txn *txn)
{
    enum { FAILURES_PER_SECOND_MAX = 8 };
    return txn->core->postponed_failure_count >= FAILURES_PER_SECOND_MAX &&
           txn->core->postponed_failure_second == current_second(txn);
}

bool kv_may_postpone_writes(struct kv_txn *txn, const struct kv_listed_write *writes,
                            uint32_t count)
{
    bool is_only_statement = txn->writes.expects_commit && txn->statement.number == 1;
    bool has_earlier_effects = txn->n_parts || txn->writes.temps;
    if (!is_only_statement || has_earlier_effects || txn->options.isolation != KV_READ_COMMITTED)
        return false;

    bool is_enabled = OPTIMIZATION(commit_with_last_write) && OPTIMIZATION(one_entry_commit);
    if (!is_enabled || has_failed_often(txn))
        return false;

    uint64_t bytes = 0;
    for (uint32_t i = 0; i < count; i++)
        bytes += kv_write_measure(&writes[i].write, &txn->arena);
    uint32_t group = bytes <= postponed_bytes_max() ? find_only_group(txn->kv, writes, count) : 0;
    return group && has_reachable_leader(txn->kv, group);
}

static void put_write(struct buf *operations, struct buf *take_body)
{
    txn_operation_put(operations, &(struct txn_operation){.op = TXN_OP_WRITE,
                                                          .flags = TXN_CALL_FINDS_WRITERS,
                                                          .body = take_body->data,
                                                          .body_len = take_body->len});
    buf_done(take_body);
}

/* The statement's plan, which owns the schema, may be gone before the commit. */
static struct kv_schema copy_route(const struct kv_schema *table, struct arena *arena)
{
    struct kv_schema copy = {.id = table->id, .home = table->home, .n_shards = table->n_shards};
    if (table->groups)
        copy.groups = arena_memdup(arena, table->groups, table->n_shards * sizeof *table->groups);
    return copy;
}

void kv_postpone_writes(struct kv_txn *txn, const struct kv_listed_write *writes, uint32_t count,
                        const struct err *violations)
{
    struct kv_postponed *postponed = arena_new(&txn->arena, struct kv_postponed);
    struct buf operations = {0};
    assert(!txn->writes.postponed && !txn->n_parts);
    postponed->count = count;
    postponed->violations = arena_array(&txn->arena, const struct err *, count);
    postponed->row_counts = arena_array(&txn->arena, uint32_t, count);
    postponed->tables = arena_array(&txn->arena, struct kv_schema, count);

    /* The leader refuses the writes if a key has moved since kv_may_postpone_writes. */
    postponed->group = find_group(txn->kv, writes->write.schema, writes->write.keys);

    for (uint32_t i = 0; i < count; i++) {
        const struct kv_write *write = &writes[i].write;
        struct buf body = {0};
        kv_write_encode_all(write, &txn->arena, &body);
        put_write(&operations, &body);
        postponed->row_counts[i] = write->n_rows;
        postponed->tables[i] = copy_route(write->schema, &txn->arena);

        /* The statement continues as if all rows had been written. */
        kv_write_note_start(txn, write);
        memset(writes[i].results, KV_ROW_OK, write->n_rows);
        kv_journal_watch_count(txn, write, writes[i].results);

        /* The commit reports a duplicate key with the error that the statement has prepared. */
        if (write->op != KV_INSERT)
            continue;
        postponed->violations[i] =
            arena_memdup(&txn->arena, violations, write->n_rows * sizeof *violations);
        violations += write->n_rows;
    }

    postponed->operations = arena_memdup(&txn->arena, operations.data, operations.len);
    postponed->operations_len = operations.len;
    buf_done(&operations);

    kv_txn_part(txn, postponed->group)->rows = true;
    txn->used_seq = postponed->seq = txn->seq;
    txn->writes.postponed = postponed;
}

int kv_postponed_check(const struct kv_postponed *postponed, struct buf_reader *responses,
                       struct err *err)
{
    for (uint32_t i = 0; i < postponed->count; i++) {
        size_t len = 0, row = 0;
        const uint8_t *results = buf_take_sized(responses, &len);
        bool is_complete = !responses->bad && len == postponed->row_counts[i];
        while (is_complete && row < len && results[row] == KV_ROW_OK)
            row++;

        if (!is_complete || (row < len && !postponed->violations[i]))
            return err_set(err, ERR_PROTOCOL_VIOLATION, "answer to a write is malformed");
        if (row < len) {
            *err = postponed->violations[i][row];
            return err->code;
        }
    }
    return 0;
}

int kv_postponed_fail(uint8_t retry, struct err *err)
{
    if (retry != KV_RETRY_SCHEMA)
        return err->code;
    err_set(err, ERR_SERIALIZATION_FAILURE,
            "could not serialize access due to a concurrent change of the table");
    return err_hint(err, "The transaction might succeed if retried.");
}

/* Sends the writes to their group, and checks the responses unless it sets *is_refused. */
static int send_writes(struct task *task, struct kv_txn *txn, const struct kv_postponed *writes,
                       bool *is_refused, struct err *err)
{
    struct txn_result result = {0};
    struct buf body = {.data = writes->operations, .len = writes->operations_len};
    struct kv_part *part = kv_txn_part(txn, writes->group);
    part->rows = true;
    int code = kv_txn_request(task, txn, part, TXN_OP_BATCH, 0, &body, NULL, &result, err);
    *is_refused = !code && result.status == TXN_MOVED;

    struct buf_reader responses = buf_reader_of(result.body.data, result.body.len);
    if (code)
        code = kv_postponed_fail(result.retry, err);
    else
        code = *is_refused ? task_check(task, err) : kv_postponed_check(writes, &responses, err);
    buf_done(&result.body);
    return code;
}

/* Sends the next row to the group that owns it. `violation` is NULL unless it is inserted. */
static int send_row(struct task *task, struct kv_txn *txn, const struct kv_schema *table,
                    struct txn_rows *rows, const struct err *violation, struct err *err)
{
    size_t key_len = 0;
    const uint8_t *start = rows->in.at, *key = txn_rows_take(rows, &key_len);
    struct buf body = {0}, operation = {0};
    buf_put(&body, rows->header, rows->header_len);
    buf_put_varint(&body, 1);
    buf_put(&body, start, (size_t)(rows->in.at - start));
    put_write(&operation, &body);

    struct kv_postponed row = {.count = 1,
                               .operations = operation.data,
                               .operations_len = operation.len,
                               .violations = &violation,
                               .row_counts = &(uint32_t){1}};
    int code = 0;
    for (bool is_refused = true; !code && is_refused;) {
        row.group = kv_range_group_of(txn->kv, table, rows->shard, key, (uint32_t)key_len);
        code = send_writes(task, txn, &row, &is_refused, err);
    }
    buf_done(&operation);
    return code;
}

/* Refused rows may now be in several groups. They are few, and single requests keep their order. */
static int send_rows(struct task *task, struct kv_txn *txn, const struct kv_postponed *postponed,
                     struct err *err)
{
    struct buf_reader in = buf_reader_of(postponed->operations, postponed->operations_len);
    struct txn_operation write;
    for (uint32_t i = 0; txn_operation_take(&in, &write); i++) {
        struct txn_rows rows = txn_rows_open(&write);
        const struct err *violations = postponed->violations[i];
        for (uint64_t r = 0; r < rows.count; r++)
            if (send_row(task, txn, &postponed->tables[i], &rows,
                         violations ? &violations[r] : NULL, err))
                return err->code;
    }
    return 0;
}

int kv_postponed_send(struct task *task, struct kv_txn *txn, struct err *err)
{
    const struct kv_postponed *postponed = txn->writes.postponed;
    if (!postponed)
        return 0;

    txn->writes.postponed = NULL;
    bool is_refused = false;
    int code = send_writes(task, txn, postponed, &is_refused, err);
    if (!code && is_refused)
        code = send_rows(task, txn, postponed, err);
    txn->commit.doomed |= code != 0; /* The statement that made the writes has reported success. */
    return code;
}
