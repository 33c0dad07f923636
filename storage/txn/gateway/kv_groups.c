/* kv_groups.c: parallel requests to Raft groups. kv_groups_unlock is in kv_savepoint.c. */
#include "storage/txn/gateway/kv_groups.h"

#include "base/config/optimization.h"
#include "base/runtime/fan_out.h"
#include "storage/txn/group/txn_group.h"

bool kv_group_is_remote(struct kv *kv, uint32_t group)
{
    const struct txn_group *g = txn_local_group(kv, group);
    return !g || !g->leading;
}

bool kv_group_needs_message(struct kv *kv, uint32_t group)
{
    return kv_group_is_remote(kv, group) ||
           (OPTIMIZATION(combined_core_requests) && !txn_group_is_here(txn_local_group(kv, group)));
}

struct request {
    struct kv_txn *txn;
    const uint32_t *groups;
    uint8_t op;
    const struct buf *body;
};

static int send_to_group(struct task *task, void *arg, uint32_t index, struct err *err)
{
    const struct request *r = arg;
    struct txn_result result = {0};
    int code = kv_txn_request(task, r->txn, kv_txn_part(r->txn, r->groups[index]), r->op, 0,
                              r->body, NULL, &result, err);
    buf_done(&result.body);
    return code;
}

int kv_groups_request(struct task *task, struct kv_txn *txn, const uint32_t *groups, uint32_t n,
                      uint8_t op, const struct buf *body, struct err *err)
{
    struct request r = {txn, groups, op, body};
    return fan_out(task, "group_request", n, send_to_group, &r, err);
}
