/* kv_private_range.c: adds groups to a private table, and assigns them its empty end. */
#include "storage/txn/gateway/kv_private_range.h"

#include <assert.h>

#include "storage/kv_savepoint.h"
#include "storage/txn/entry/txn_range.h"
#include "storage/txn/gateway/kv_groups.h"
#include "storage/txn/group/lock_table.h"

struct kv_private_change {
    const struct kv_private_change *earlier;
    uint32_t seq;
    uint8_t op, creation;
    const struct kv_schema *schema;
};

void kv_private_note_change(struct kv_txn *txn, uint8_t op, uint8_t creation,
                            const struct kv_schema *schema)
{
    struct kv_private *table = kv_txn_private(txn, schema->id);
    if (!table || !table->load)
        return;

    struct kv_private_change change = {table->last_change, txn->seq, op, creation,
                                       kv_schema_copy(schema, &txn->arena)};
    table->last_change = arena_memdup(&txn->arena, &change, sizeof change);
}

/* Makes the commit create the table in these groups exactly as in its root group. */
static int announce(struct task *task, struct kv_txn *txn, struct kv_private *table,
                    const uint32_t *groups, uint32_t count, struct err *err)
{
    const struct kv_private_change *last = NULL;
    uint8_t creation = table->is_rewritten ? LOCK_CREATES_REWRITTEN : LOCK_CREATES_EMPTY;
    for (const struct kv_private_change *c = table->last_change; c; c = c->earlier) {
        if (kv_is_rolled_back(txn, c->seq))
            continue;
        last = last ? last : c;
        creation = c->creation > creation ? c->creation : creation;
    }
    if (last && last->op == LOCK_OP_DROP)
        return 0;

    struct buf body = {0};
    kv_encode_change(LOCK_OP_CREATE, creation, last ? last->schema : table->schema, &body);
    for (uint32_t i = 0; i < count; i++)
        kv_txn_part(txn, groups[i])->rows = true;
    table->joined_seq = txn->created.joined_seq = txn->seq;
    int code = kv_groups_request(task, txn, groups, count, TXN_OP_CHANGE, &body, err);
    buf_done(&body);
    return code;
}

void kv_private_rejoin(struct task *task, struct kv_txn *txn, uint32_t savepoint)
{
    if (txn->created.joined_seq < savepoint)
        return;

    /* The statement may have failed by being canceled, or by passing its deadline. */
    uint64_t deadline_ns = txn->options.deadline_ns;
    txn->options.deadline_ns = 0;
    task_mask(task);
    for (struct kv_private *table = txn->created.tables; table; table = table->next) {
        if (table->joined_seq < savepoint || txn->commit.doomed)
            continue;
        struct err ignored;
        uint32_t groups[TXN_GROUP_ID_MAX];
        uint32_t count = kv_groups_with_trees(txn->kv, table->schema, groups);
        if (announce(task, txn, table, groups + 1, count - 1, &ignored))
            txn->commit.doomed = true;
    }
    task_unmask(task);
    txn->options.deadline_ns = deadline_ns;
}

/* The load without rows lets the group drop its tree if the transaction vanishes. */
static int join(struct task *task, struct kv_txn *txn, struct kv_private *table, uint32_t group,
                struct err *err)
{
    uint32_t groups[TXN_GROUP_ID_MAX], count = kv_groups_with_trees(txn->kv, table->schema, groups);
    for (uint32_t i = 0; i < count; i++)
        if (groups[i] == group)
            return 0;

    if (announce(task, txn, table, &group, 1, err))
        return err->code;
    return kv_bulk_send(task, txn, table, &(struct kv_bulk){group}, NULL, err);
}

int kv_private_assign(struct task *task, struct kv_txn *txn, struct kv_private *table,
                      const struct kv_range *end, uint32_t target, struct err *err)
{
    assert(table->schema->n_shards == 1 && !table->plain_rows && !end->span.end);
    struct group_range_tree tree = {table->schema, 0, &end->span, 1};
    struct txn_move move = {.files = {.source = end->group, .trees = &tree, .tree_count = 1},
                            .target = target,
                            .epoch = TXN_RANGE_ROOT_EPOCH + ++table->assignment_count};
    struct buf entry = {0};
    txn_range_encode(&entry, TXN_RANGE_ASSIGN, 0, &move);

    bool has_failed = join(task, txn, table, target, err) ||
                      kv_send_entry(task, txn, target, &entry, err) ||
                      kv_send_entry(task, txn, end->group, &entry, err);
    buf_done(&entry);
    if (has_failed) {
        txn->commit.doomed = true;
        return err->code;
    }

    /* Leaders do not check the owner of bulk rows, so the route must not depend on a response. */
    struct range_map news = txn_move_map(&move, &tree, &txn->arena);
    range_directory_merge(&txn->kv->directory, table->id, &news);
    return 0;
}
