/* storage_id.c: allocates the IDs of physical tables. Each core reserves them from the system group
 * in batches. */
#include <assert.h>

#include "storage/txn/route/txn_route.h"

int kv_storage_id_next(struct task *task, struct kv *kv, storage_id *out, struct err *err)
{
    struct kv_core *core = kv_core_of(kv, task);
    int code = mutex_lock(task, &core->id_mutex, err);
    if (code)
        return code;
    if (core->id_next == core->id_end) {
        struct buf command = {0};
        struct txn_answer answer = {0};
        uint8_t status;
        txn_command_begin(&command,
                          &(struct txn_command){.kind = TXN_ALLOC, .n_items = TXN_ID_BATCH}, NULL);
        code = txn_send_command(task, kv, PLACE_SYSTEM_GROUP, &command, 0, &answer, &status, err);
        buf_done(&command);
        if (!code) {
            core->id_next = answer.first;
            core->id_end = answer.first + TXN_ID_BATCH;
        }
    }
    /* IDs beyond the reserved batch belong to other cores or nodes. */
    assert(code || core->id_next < core->id_end);
    if (!code)
        *out = core->id_next++;
    mutex_unlock(task, &core->id_mutex);
    return code;
}
