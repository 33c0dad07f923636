/* kv_batch.c: sends lists of operations with one request for each Raft group, and decides which row
 * locks allow buffered writes. */
#include "storage/txn/gateway/kv_batch.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "storage/txn/entry/txn_operation.h"
#include "storage/txn/gateway/kv_certify.h"
#include "storage/txn/gateway/kv_groups.h"
#include "storage/txn/route/txn_buffer.h"

/* ---- combined requests ---- */

/* The request to one group. It holds those of `operations` that name the group. */
struct group_request {
    struct kv_txn *txn;
    uint32_t group;
    struct kv_operation *operations;
    uint32_t count;
};

static int take_responses(const struct group_request *request, const struct txn_result *result,
                          struct err *err)
{
    struct buf_reader in = buf_reader_of(result->body.data, result->body.len);
    for (uint32_t i = 0; i < request->count && buf_reader_left(&in); i++) {
        struct kv_operation *operation = &request->operations[i];
        size_t len;
        if (operation->group != request->group)
            continue;
        const uint8_t *response = buf_take_sized(&in, &len);
        if (in.bad)
            return err_set(err, ERR_PROTOCOL_VIOLATION,
                           "response to a combined request is malformed");
        buf_put(&operation->answer, response, len);
        operation->done = true;
        operation->permit_term = result->hint == TXN_HINT_PERMIT ? result->lock_epoch : 0;
    }
    return 0;
}

static int send_request(struct task *task, void *requests, uint32_t index, struct err *err)
{
    const struct group_request *request = (struct group_request *)requests + index;
    struct buf body = {0};
    struct txn_result result = {0};
    for (uint32_t i = 0; i < request->count; i++) {
        const struct kv_operation *from = &request->operations[i];
        struct txn_operation operation = {.op = from->op,
                                          .flags = from->flags,
                                          .read_ts = from->read ? from->read->read_ts : 0,
                                          .isolation = from->read ? from->read->isolation : 0,
                                          .body = from->body.data,
                                          .body_len = from->body.len};
        if (from->group == request->group)
            txn_operation_put(&body, &operation);
    }

    struct kv_part *part = kv_txn_part(request->txn, request->group);
    int code = kv_txn_request(task, request->txn, part, TXN_OP_BATCH, 0, &body, NULL, &result, err);
    if (!code && result.status == TXN_OK)
        code = take_responses(request, &result, err);
    for (uint32_t i = 0; result.status == TXN_MOVED && i < request->count; i++)
        request->operations[i].is_refused |= request->operations[i].group == request->group;
    buf_done(&body);
    buf_done(&result.body);
    return code;
}

int kv_send_operations(struct task *task, struct kv_txn *txn, struct kv_operation *operations,
                       uint32_t count, struct err *err)
{
    if (!count)
        return 0;

    uint32_t max = count < TXN_GROUP_ID_MAX ? count : TXN_GROUP_ID_MAX;
    struct group_request *requests = mem_alloc(max * sizeof *requests);
    uint32_t n = 0;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t group = operations[i].group, at = 0;
        while (at < n && requests[at].group != group)
            at++;
        if (at == n)
            requests[n++] = (struct group_request){txn, group, operations, count};

        /* This also adds all parts before the requests start, so that the array does not move. */
        kv_txn_part(txn, group)->rows |= operations[i].op == TXN_OP_WRITE;
    }

    int code = kv_groups_run(task, txn, n, send_request, requests, err);
    free(requests);
    return code;
}

void kv_operations_done(struct kv_operation *operations, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        buf_done(&operations[i].body);
        buf_done(&operations[i].answer);
    }
}

int kv_flush_writes(struct task *task, struct kv_txn *txn, struct err *err)
{
    if (txn && txn->ssi.serial && kv_serial_enroll_named(task, txn, err))
        return err->code;

    if (!txn || (!txn->writes.postponed && !txn_buffer_bytes(txn)))
        return 0;
    if (kv_postponed_send(task, txn, err))
        return err->code;

    /* An empty combined request carries the buffered writes like any other request. */
    struct group_request *requests = mem_alloc((txn->n_parts + 1) * sizeof *requests);
    uint32_t n = 0;
    for (uint32_t i = 0; i < txn->n_parts; i++)
        if (txn->parts[i].buffered.len)
            requests[n++] = (struct group_request){.txn = txn, .group = txn->parts[i].group};

    int code = kv_groups_run(task, txn, n, send_request, requests, err);
    free(requests);
    return code;
}

/* ---- locks that allow buffered writes ---- */

/* Returns whether the statement that began last writes to the table. */
static bool statement_writes(const struct kv_txn *txn, storage_id table)
{
    struct buf_reader in = buf_reader_of(txn->statement.tables.data, txn->statement.tables.len);
    while (buf_reader_left(&in)) {
        storage_id named = buf_take_varint(&in);
        if (buf_take_u8(&in) == KV_ROW_EXCLUSIVE && named == table)
            return true;
    }
    return false;
}

void kv_forgo_announcements(struct kv_txn *txn)
{
    txn->statement.forgoes_announcements = true;
}

uint64_t kv_count_ranges(struct kv_txn *txn, uint32_t count)
{
    return txn->locks.range_count += count;
}

void kv_expect_further_waits(struct kv_txn *txn)
{
    txn->statement.expects_further_waits = true;
}

void kv_lock_put_header(struct buf *body, const struct kv_schema *table, uint8_t mode, uint8_t wait,
                        uint64_t key_count)
{
    buf_put_varint(body, table->id);
    buf_put_varint(body, table->version);
    buf_put_u8(body, mode);
    buf_put_u8(body, wait);
    buf_put_varint(body, key_count);
}

uint16_t kv_lock_flags(const struct kv_txn *txn, const struct kv_read *read, uint32_t group,
                       const struct kv_schema *table, uint8_t mode)
{
    if (read && read->read_seq <= txn->statement.seq)
        return 0; /* An earlier statement, such as a cursor, is locking the rows. */
    if (txn->statement.forgoes_announcements)
        return 0;

    /* Buffering saves something only if the write would need a message of its own. */
    if (mode < KV_LOCK_NO_KEY_UPDATE || !kv_group_needs_message(txn->kv, group))
        return 0;

    bool is_enabled = OPTIMIZATION(buffered_writes) && !txn->ssi.is_requested;
    bool is_ordinary_table = table->id == table->home && table->id >= PLACE_SYSTEM_STORAGES &&
                             !kv_txn_private(txn, table->id);
    if (!is_enabled || !is_ordinary_table || !statement_writes(txn, table->id))
        return 0;

    bool may_wait_again = read && txn->statement.expects_further_waits;
    if (may_wait_again)
        return TXN_CALL_FOR_WRITE | TXN_CALL_UNLESS_CHANGED;
    return TXN_CALL_FOR_WRITE;
}

void kv_note_lock(struct kv_txn *txn, uint32_t group, const struct kv_schema *table, uint8_t mode,
                  uint16_t flags)
{
    struct kv_write_lock *lock = &kv_txn_part(txn, group)->write_lock;
    if (flags & TXN_CALL_UNLESS_CHANGED)
        lock->unless_changed_seq = txn->seq;
    if (flags & TXN_CALL_FOR_WRITE) {
        lock->table = table->id;
        lock->version = table->version;
        lock->seq = txn->seq;
        lock->has_marks = true;
    } else if (mode >= KV_LOCK_NO_KEY_UPDATE) {
        lock->unmarked_seq = txn->seq;
    }
}

void kv_note_locked_row(struct kv_txn *txn, uint32_t group, const struct kv_schema *table,
                        uint8_t mode)
{
    const struct kv_write_lock *lock = &kv_txn_part(txn, group)->write_lock;
    txn->writes.announced_rows += mode >= KV_LOCK_NO_KEY_UPDATE && lock->table == table->id &&
                                  lock->seq >= lock->unmarked_seq;
}

int64_t kv_announced_rows(const struct kv_txn *txn)
{
    return txn ? txn->writes.announced_rows : 0;
}
