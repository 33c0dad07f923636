/* kv_history.c: requests pages of row versions from Raft group leaders (storage/kv_history.h). */
#include "storage/kv_history.h"

#include "storage/txn/gateway/kv_txn.h"

void kv_history_keep(struct kv_txn *txn, hlc_time floor)
{
    txn->oldest_ts = floor;
}

int kv_history_read(struct task *task, struct kv_txn *txn, const struct kv_schema *schema,
                    uint16_t shard, const struct history_range *range, struct buf *page,
                    struct err *err)
{
    return kv_history_request(task, txn, TXN_OP_HISTORY, schema, shard, range, page, err);
}

int kv_history_request(struct task *task, struct kv_txn *txn, uint8_t op,
                       const struct kv_schema *schema, uint16_t shard,
                       const struct history_range *range, struct buf *page, struct err *err)
{
    struct buf body = {0};
    struct txn_result result = {.body = *page};
    struct txn_call call;
    buf_put_le64(&body, schema->id);
    buf_put_le16(&body, shard);
    history_range_put(&body, range);
    for (uint32_t i = 0; i < schema->n_columns; i++)
        buf_put_le32(&body, schema->columns[i].id);
    kv_txn_call_init(txn, NULL, op, kv_group_of(txn->kv, schema, shard), &call);
    call.body = body.data;
    call.body_len = body.len;
    int code = txn_send(task, txn->kv, &call, true, &result, err);
    buf_done(&body);
    *page = result.body;
    /* Every release answers an unknown request with this error. */
    if (code == ERR_PROTOCOL_VIOLATION)
        return err_hint(err,
                        "The leader of group %u runs a version that does not support backups. "
                        "Upgrade that node.",
                        call.group);
    if (!code && (result.status != TXN_OK || !page->len))
        return err_set(err, ERR_SYSTEM_ERROR, "group %u did not answer", call.group);
    return code;
}
