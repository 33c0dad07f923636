#include "storage/txn/gateway/kv_leased_keys.h"

#include <assert.h>

#include "base/config/optimization.h"
#include "storage/kv_key_lock.h"
#include "storage/tablet/store_regions.h"
#include "storage/txn/gateway/kv_follower_int.h"
#include "storage/txn/route/nearest_replica.h"

/* The keys of one table in one group. */
struct kv_leased_keys {
    struct kv_leased_keys *next;
    uint32_t group;
    struct buf draft; /* The question, until it is complete. */
    struct bytes_view question;
    hlc_time deadline;
};

bool kv_may_check_leased_keys(const struct kv_txn *txn)
{
    const struct kv *kv = txn->kv;
    if (!kv->references.is_used || !store_has_regions(kv->store))
        return false;

    /* The hidden retry of a failed commit does not expect a commit, so it takes locks. */
    bool is_only_statement = txn->writes.expects_commit && txn->statement.number == 1;
    return is_only_statement && txn->options.isolation == KV_READ_COMMITTED &&
           OPTIMIZATION(leased_key_checks);
}

/* Returns whether a replica in this region has set a new deadline. */
static bool ask_replica(struct task *task, const struct kv_txn *txn, struct kv_leased_keys *keys)
{
    struct kv *kv = txn->kv;
    struct txn_group *replica = read_index_replica(kv, keys->group);
    node_id neighbor = nearest_replica_find(kv, keys->group);
    struct txn_call call = {.op = TXN_OP_READ_INDEX,
                            .flags = TXN_CALL_AT_REPLICA,
                            .group = keys->group,
                            .txn = txn->id,
                            .body = view_data(&keys->question),
                            .body_len = keys->question.len};
    struct txn_result result = {0};
    struct err ignored;
    bool is_answered = replica
                           ? !txn_ask_local(task, kv, replica, &call, &result, &ignored)
                           : neighbor && nearest_replica_send(task, kv, neighbor, call, &result);
    hlc_time deadline =
        is_answered && result.body.len == sizeof(hlc_time) ? load_le64(result.body.data) : 0;
    buf_done(&result.body);

    /* The commit must be above those of the keys, or a snapshot could have only the new rows. */
    if (!deadline || hlc_merge(kv->hlc, result.clock) != HLC_OK)
        return false;
    keys->deadline = deadline;
    return true;
}

/* Returns the transaction's checks, preceded by a new one for each group of the keys. */
static struct kv_leased_keys *add_checks(struct kv_txn *txn, const struct kv_key_list *list)
{
    struct kv_leased_keys *first = txn->leased_keys;
    for (const struct bytes_view *key = list->keys; key < list->keys + list->n_keys; key++) {
        uint16_t shard = (uint16_t)kv_schema_shard_of(list->schema, view_data(key), key->len);
        uint32_t group = kv_group_of(txn->kv, list->schema, shard);
        struct kv_leased_keys *keys = first;
        while (keys != txn->leased_keys && keys->group != group)
            keys = keys->next;
        if (keys == txn->leased_keys) {
            keys = arena_new(&txn->arena, struct kv_leased_keys);
            *keys = (struct kv_leased_keys){.next = first, .group = group};
            nearest_replica_begin(&keys->draft, REPLICA_KEYS, 0);
            first = keys;
        }

        nearest_replica_add(&keys->draft, list->schema, shard);
        buf_put_sized(&keys->draft, view_data(key), key->len);
    }
    return first;
}

bool kv_check_leased_keys(struct task *task, struct kv_txn *txn, const struct kv_key_list *list)
{
    const struct kv_schema *table = list->schema;
    assert(txn->writes.expects_commit && !list->n_columns);
    if (table->id != table->home ||
        !reference_set_has(&txn->kv->references, kv_group_of(txn->kv, table, 0), table->id))
        return false;

    struct kv_leased_keys *first = add_checks(txn, list);
    bool passes = true;
    for (struct kv_leased_keys *keys = first; keys != txn->leased_keys; keys = keys->next) {
        keys->question = view_copy(&txn->arena, keys->draft.data, (uint32_t)keys->draft.len);
        buf_done(&keys->draft);
        passes = passes && kv_reference_may_read(txn, table, keys->group) &&
                 ask_replica(task, txn, keys);
        if (OPTIMIZATION(leased_keys_expired))
            keys->deadline = 1;
    }
    if (!passes)
        return false;

    txn->leased_keys = first;
    memset(list->results, KV_ROW_OK, list->n_keys);
    return true;
}

hlc_time kv_leased_keys_deadline(const struct kv_txn *txn)
{
    hlc_time deadline = HLC_MAX;
    for (const struct kv_leased_keys *keys = txn->leased_keys; keys; keys = keys->next)
        deadline = keys->deadline < deadline ? keys->deadline : deadline;
    return deadline;
}

bool kv_leased_keys_renew(struct task *task, struct kv_txn *txn)
{
    for (struct kv_leased_keys *keys = txn->leased_keys; keys; keys = keys->next)
        if (!ask_replica(task, txn, keys))
            return false;
    return true;
}
