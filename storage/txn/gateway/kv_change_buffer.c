/* kv_change_buffer.c: leaves the changes of a statement that covers many tables in the
 * transaction's write buffer, so that they need no round trip each (transactions.md, S34). */
#include "storage/txn/gateway/kv_change_buffer.h"

#include <assert.h>
#include <string.h>

#include "base/config/optimization.h"
#include "storage/kv_table_lock.h"
#include "storage/txn/gateway/kv_batch.h"
#include "storage/txn/gateway/kv_groups.h"
#include "storage/txn/route/txn_buffer.h"

enum kv_buffering kv_buffer_changes(struct kv_txn *txn, enum kv_buffering buffering)
{
    enum kv_buffering previous = txn->writes.buffering;
    txn->writes.buffering = (uint8_t)buffering;
    return previous;
}

int kv_send_changes(struct task *task, struct kv_txn *txn, struct err *err)
{
    return txn_buffer_bytes(txn) ? kv_flush_writes(task, txn, err) : 0;
}

/* The first change in a group is sent at once, because buffered ones name the transaction's locks.
 */
static bool may_buffer(struct kv_txn *txn, uint32_t group, enum kv_buffering needed)
{
    return txn->writes.buffering >= needed && OPTIMIZATION(buffered_writes) &&
           !txn->ssi.is_requested && kv_group_is_remote(txn->kv, group) &&
           kv_txn_part(txn, group)->incarnation;
}

static int send_if_full(struct task *task, struct kv_txn *txn, struct err *err)
{
    bool is_full = txn->writes.buffering &&
                   txn_buffer_bytes(txn) >= (size_t)OPTIMIZATION(buffered_change_bytes);
    return is_full ? kv_flush_writes(task, txn, err) : 0;
}

int kv_change_buffer_submit(struct task *task, struct kv_txn *txn, uint32_t *groups, uint32_t count,
                            bool is_creation, const struct buf *body, struct err *err)
{
    enum kv_buffering needed = is_creation ? KV_BUFFERS_CREATIONS : KV_BUFFERS_CHANGES;
    uint32_t asked_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (may_buffer(txn, groups[i], needed))
            txn_buffer_add_operation(txn, kv_txn_part(txn, groups[i]), TXN_OP_CHANGE, 0, 0, body);
        else
            groups[asked_count++] = groups[i];
    }
    if (kv_groups_request(task, txn, groups, asked_count, TXN_OP_CHANGE, body, err))
        return err->code;
    return send_if_full(task, txn, err);
}

int kv_write_covered(struct task *task, struct kv_txn *txn, const struct kv_write *write,
                     struct err *err)
{
    assert(write->schema->n_shards == 1 && (write->op == KV_PUT || write->op == KV_DELETE));
    uint32_t group = kv_group_of(txn->kv, write->schema, 0);
    struct arena arena;
    arena_init(&arena, NULL);
    uint8_t *results = arena_array(&arena, uint8_t, write->n_rows);
    int code;
    if (txn->options.read_only || !may_buffer(txn, group, KV_BUFFERS_CHANGES) ||
        kv_write_measure(write, &arena) >= (uint64_t)OPTIMIZATION(buffered_change_bytes)) {
        code = kv_write(task, txn, write, results, err);
    } else {
        struct kv_write_share *share;
        (void)kv_write_encode(txn, write, &arena, &share);
        kv_write_note_start(txn, write);
        txn_buffer_add_operation(txn, kv_txn_part(txn, group), TXN_OP_WRITE, 0, write->read_ts,
                                 &share->body);
        buf_done(&share->body);
        memset(results, KV_ROW_OK, write->n_rows);
        kv_write_note_results(txn, write, results, &arena);
        txn->retry = KV_RETRY_NONE;
        code = send_if_full(task, txn, err);
    }
    arena_done(&arena);
    return code;
}
