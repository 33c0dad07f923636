/* kv_reference.c: finds the groups that a statement need not ask for its snapshot, because it only
 * reads reference tables there. */
#include "storage/kv_reference.h"

#include "base/config/optimization.h"
#include "storage/kv_range.h"
#include "storage/kv_statement_snapshot.h"
#include "storage/txn/gateway/kv_follower_int.h"
#include "storage/txn/route/nearest_replica.h"

void kv_set_references(struct kv *kv, const struct kv_schema *const *tables, size_t count)
{
    struct buf members = {0};
    for (size_t i = 0; i < count; i++) {
        for (uint32_t shard = 0; shard < tables[i]->n_shards; shard++) {
            struct reference member = {tables[i]->home, kv_group_of(kv, tables[i], shard)};
            buf_put(&members, &member, sizeof member);
        }
    }
    reference_set_replace(&kv->references, &members);
}

/* A transaction that has made no request for locks in a group has no rows there. */
bool kv_reference_may_read(const struct kv_txn *txn, const struct kv_schema *schema, uint32_t group)
{
    bool may_have_changed_schema = txn->locks.tables || txn->created.tables;
    return !txn->ssi.is_requested && !may_have_changed_schema &&
           reference_set_has(&txn->kv->references, group, schema->home) &&
           !kv_txn_find_part(txn, group);
}

/* Leases cover only the root groups, so they do not answer for a table that has moved. */
static void mark_members(struct kv *kv, const struct kv_schema *schema, bool *must_ask)
{
    uint32_t groups[TXN_GROUP_ID_MAX];
    for (uint32_t n = kv_range_add_members(kv, schema, groups, 0); n--;)
        must_ask[groups[n]] = true;
}

void kv_reference_list(struct kv_txn *txn, const struct kv_statement *statement)
{
    struct buf *out = &txn->follower.references;
    const uint8_t *modes = statement->modes;
    buf_reset(out);
    if (!txn->kv->references.is_used || !modes || txn->options.isolation != KV_READ_COMMITTED ||
        !OPTIMIZATION(reference_leases))
        return;

    bool must_ask[TXN_GROUP_ID_MAX + 1] = {0};
    for (uint32_t i = 0; i < statement->n_schemas; i++) {
        const struct kv_schema *schema = statement->schemas[i];
        if (kv_range_member_count(txn->kv, schema->home))
            mark_members(txn->kv, schema, must_ask);

        bool is_written = (modes[i] & ~KV_ONLY_CHECKED) > KV_ROW_SHARE;
        for (uint32_t shard = 0; !kv_is_temp(schema->id) && shard < schema->n_shards; shard++) {
            struct reference table = {schema->home, kv_group_of(txn->kv, schema, shard)};
            must_ask[table.group] = must_ask[table.group] || is_written ||
                                    !kv_group_is_remote(txn->kv, table.group) ||
                                    !kv_reference_may_read(txn, schema, table.group);
            if (!must_ask[table.group])
                buf_put(out, &table, sizeof table);
        }
    }

    /* A later table may have required a group in which earlier ones were listed. */
    struct reference *tables = (void *)out->data;
    size_t kept = 0;
    for (size_t i = 0; i < out->len / sizeof *tables; i++)
        if (!must_ask[tables[i].group])
            tables[kept++] = tables[i];
    out->len = kept * sizeof *tables;
}

/* Returns the node whose leases spare this node, which has no replica, a trip to another region. */
static node_id find_holder(struct kv *kv, uint32_t group)
{
    return txn_group_is_far(kv, group) ? nearest_replica_find(kv, group) : 0;
}

static hlc_time find_own_lease(struct kv *kv, const struct reference *table)
{
    struct txn_group *g = read_index_replica(kv, table->group);
    return g ? closed_find_reference(&g->closed, table->table, read_index_clock_us(kv)) : 0;
}

bool kv_reference_is_expected(const struct kv_txn *txn)
{
    const struct reference *tables = (const void *)txn->follower.references.data;
    for (size_t i = 0; i < txn->follower.references.len / sizeof *tables; i++)
        if (find_own_lease(txn->kv, &tables[i]) || find_holder(txn->kv, tables[i].group))
            return true;
    return false;
}

hlc_time kv_reference_open(struct task *task, struct kv_txn *txn, uint32_t group)
{
    const struct reference *tables = (const void *)txn->follower.references.data;
    node_id holder = find_holder(txn->kv, group);
    struct buf question = {0};
    hlc_time newest = 0;
    for (size_t i = 0; i < txn->follower.references.len / sizeof *tables; i++) {
        if (tables[i].group != group)
            continue;

        /* One question to the nearest replica covers all tables. */
        if (holder) {
            if (!question.len)
                nearest_replica_begin(&question, REPLICA_REFERENCE, 0);
            nearest_replica_add(&question, &(struct kv_schema){.home = tables[i].table}, 0);
            continue;
        }

        hlc_time ts = find_own_lease(txn->kv, &tables[i]);
        if (!ts)
            return 0;
        newest = ts > newest ? ts : newest;
    }

    return question.len ? nearest_replica_ask(task, txn->kv, holder, group, &question) : newest;
}

static bool is_listed(const struct kv_txn *txn, uint32_t group)
{
    const struct reference *tables = (const void *)txn->follower.references.data;
    for (size_t i = 0; i < txn->follower.references.len / sizeof *tables; i++)
        if (tables[i].group == group)
            return true;
    return false;
}

/* A fragment for a reference table would go to its leader. */
bool kv_reference_is_local(const struct kv_txn *txn, bool is_short)
{
    bool has_far_reference = false, are_others_near = true, are_others_here = true;
    for (uint32_t i = 0; i < txn->statement.n_groups; i++) {
        uint32_t group = txn->statement.groups[i];
        if (is_listed(txn, group)) {
            has_far_reference |= txn_group_is_far(txn->kv, group);
        } else {
            are_others_near &= !txn_group_is_far(txn->kv, group);
            are_others_here &= !kv_group_is_remote(txn->kv, group);
        }
    }

    return has_far_reference ? are_others_near : is_short && are_others_here;
}
