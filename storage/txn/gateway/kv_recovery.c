/* kv_recovery.c: repeats the schema changes that a recovered Raft group has lost. */
#include "storage/kv_recovery.h"

#include "storage/kv_temp.h"
#include "storage/txn/gateway/kv_txn.h"

enum { SCHEMAS_PER_ENTRY = 64, FIRST_GENERATION = 1 };

bool kv_schema_uses_group(struct kv *kv, const struct kv_schema *schema, uint32_t group)
{
    for (uint32_t shard = 0; !kv_is_temp(schema->id) && shard < schema->n_shards; shard++)
        if (kv_group_of(kv, schema, shard) == group)
            return true;
    return false;
}

static void put_creation(struct buf *command, const struct kv_schema *schema)
{
    struct buf bytes = {0};
    kv_schema_encode(schema, &bytes);
    txn_item_put(command, &(struct txn_item){.storage = schema->id,
                                             .shard = LOCK_SHARD_CHANGES,
                                             .mode = TXN_MADE_UNNOTED,
                                             .op = LOCK_OP_CREATE,
                                             .data = bytes.data,
                                             .data_len = (uint32_t)bytes.len});
    buf_done(&bytes);
}

/* The entry needs no locks, because it leaves a tablet alone that has this schema or a newer one.
 */
static int commit_creations(struct task *task, struct kv *kv, uint32_t group,
                            const struct kv_schema *const *schemas, uint32_t count, struct err *err)
{
    struct kv_txn *txn = kv_txn_begin(kv, &(struct kv_txn_options){.class_ = TASK_TXN});
    struct txn_command head = {.kind = TXN_COMMIT,
                               .generation = FIRST_GENERATION,
                               .txn = txn->id,
                               .ts = hlc_now(kv->hlc),
                               .n_items = count};
    struct buf command = {0};
    struct txn_answer answer = {0};
    uint8_t status;
    txn_command_begin(&command, &head, NULL);
    for (uint32_t i = 0; i < count; i++)
        put_creation(&command, schemas[i]);
    int code = txn_send_command(task, kv, group, &command, 0, &answer, &status, err);
    buf_done(&command);
    kv_abort(task, txn);
    if (!code && (status != TXN_OK || answer.verdict != TXN_COMMITTED))
        return err_set(err, ERR_SYSTEM_ERROR, "group %u did not create its tablets", group);
    return code;
}

int kv_ensure_tablets(struct task *task, struct kv *kv, uint32_t group,
                      const struct kv_schema *const *schemas, size_t count, struct err *err)
{
    for (; count > SCHEMAS_PER_ENTRY; count -= SCHEMAS_PER_ENTRY, schemas += SCHEMAS_PER_ENTRY)
        if (commit_creations(task, kv, group, schemas, SCHEMAS_PER_ENTRY, err))
            return err->code;
    return commit_creations(task, kv, group, schemas, (uint32_t)count, err);
}
