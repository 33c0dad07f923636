/* kv_hold.c: sends a hold to all groups, and reads under it. */
#include "storage/kv_hold.h"

#include "base/config/optimization.h"
#include "base/runtime/fan_out.h"
#include "storage/txn/gateway/kv_txn.h"

struct holding {
    struct kv *kv;
    const struct buf *unavailable;
    struct buf command;
    bool is_intact;
    uint32_t done_count;
};

static int hold_group(struct task *task, void *arg, uint32_t index, struct err *err)
{
    struct holding *h = arg;
    uint32_t group = PLACE_SYSTEM_GROUP + h->done_count + index;
    struct txn_answer answer = {0};
    uint8_t status;
    for (size_t at = 0; at < h->unavailable->len; at += 4)
        if (load_le32(h->unavailable->data + at) == group)
            return 0;
    if (txn_send_command(task, h->kv, group, &h->command, 0, &answer, &status, err))
        return err->code;
    if (status != TXN_OK)
        return err_set(err, ERR_SYSTEM_ERROR, "group %u did not answer", group);
    h->is_intact &= answer.first != 0;
    return 0;
}

int kv_hold_set(struct task *task, struct kv *kv, const struct history_hold *hold,
                const struct buf *unavailable, bool *is_intact, struct err *err)
{
    struct holding h = {.kv = kv, .unavailable = unavailable, .is_intact = true};
    struct txn_command head = {.kind = TXN_HOLD, .epoch = (uint32_t)OPTIMIZATION(backup_hold_s)};
    txn_command_begin(&h.command, &head, NULL);
    history_hold_put(&h.command, hold);

    /* A group that was added meanwhile may have copied the system group's holds too early. */
    int rc = 0;
    for (uint32_t count; !rc && (count = store_group_count(kv->store)) > h.done_count;) {
        rc = fan_out(task, "hold", count - h.done_count, hold_group, &h, err);
        h.done_count = count;
    }
    buf_done(&h.command);
    *is_intact = h.is_intact;
    return rc;
}

int kv_hold_read(struct task *task, struct kv_txn *txn, const struct kv_schema *schema,
                 uint16_t shard, const struct history_range *range, hlc_time mark, struct buf *page,
                 struct err *err)
{
    uint8_t bytes[sizeof mark];
    bool has_own_mark = mark && range->known && mark != range->known;
    store_le64(bytes, mark);
    return kv_history_request(task, txn, has_own_mark ? TXN_OP_HISTORY_MARKED : TXN_OP_HISTORY_HELD,
                              &(struct buf){.data = bytes, .len = sizeof bytes}, schema, shard,
                              range, page, err);
}
