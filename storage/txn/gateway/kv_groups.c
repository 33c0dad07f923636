/* kv_groups.c: parallel requests to Raft groups. kv_groups_unlock is in kv_savepoint.c. */
#include "storage/txn/gateway/kv_groups.h"

#include "base/config/optimization.h"
#include "storage/kv_range.h"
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

uint32_t kv_groups_of(struct kv *kv, const struct kv_schema *schema, uint32_t *groups)
{
    uint32_t n = 0;
    for (uint32_t shard = 0; shard < schema->n_shards; shard++)
        kv_groups_add(groups, &n, kv_group_of(kv, schema, shard));
    return n;
}

uint32_t kv_groups_with_trees(struct kv *kv, const struct kv_schema *schema, uint32_t *groups)
{
    struct kv_schema alone = *schema;
    alone.home = schema->id;
    return kv_range_add_members(kv, &alone, groups, 0);
}

int kv_send_until_known(struct task *task, struct kv *kv, struct txn_call *call,
                        struct txn_result *result, struct err *err)
{
    int code;
    do
        code = txn_send(task, kv, call, true, result, err);
    while (!code && result->status == TXN_UNSURE && !(code = task_check(task, err)));
    return code;
}

int kv_send_entry(struct task *task, struct kv_txn *txn, uint32_t group, const struct buf *entry,
                  struct err *err)
{
    struct txn_result result = {0};
    struct txn_answer answer;
    struct txn_call call = {.op = TXN_OP_PROPOSE,
                            .group = group,
                            .txn = txn->id,
                            .body = entry->data,
                            .body_len = entry->len};
    int code = kv_send_until_known(task, txn->kv, &call, &result, err);
    if (!code && (result.status != TXN_OK ||
                  !txn_answer_decode(result.body.data, result.body.len, &answer) ||
                  answer.verdict != TXN_DONE)) {
        kv_txn_fail(txn, KV_RETRY_TXN);
        code = err_set(err, ERR_SERIALIZATION_FAILURE,
                       "could not serialize access: group %u discarded the new tablets", group);
    }
    buf_done(&result.body);
    return code;
}

struct parallel_calls {
    struct task_group children;
    fan_out_fn *fn;
    void *arg;
    uint32_t last_index;
};

static void run_call(struct task *task, void *arg)
{
    struct parallel_calls *calls = arg;
    struct err err;
    err_clear(&err);
    if (calls->fn(task, calls->arg, ++calls->last_index, &err))
        task_group_fail(&calls->children, &err);
}

int kv_groups_run(struct task *task, struct kv_txn *txn, uint32_t count, fan_out_fn *fn, void *arg,
                  struct err *err)
{
    if (count <= 1)
        return count ? fn(task, arg, 0, err) : 0;

    struct parallel_calls calls = {.fn = fn, .arg = arg};
    txn->waits.asks_in_parallel = true;
    task_group_init(&calls.children, task_core(task));
    for (uint32_t i = 1; i < count; i++)
        task_group_spawn(&calls.children, task->cls, "kv_request", run_call, &calls);

    /* The wait below passes a cancellation on to the other requests by itself. */
    int code = fn(task, arg, 0, err);
    if (code && code != ERR_QUERY_CANCELED)
        task_group_cancel(&calls.children, (enum err_code)code,
                          "another part of the statement failed");

    int child_code = task_group_wait(task, &calls.children, code ? NULL : err);
    txn->waits.asks_in_parallel = false;
    return code ? code : child_code;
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
