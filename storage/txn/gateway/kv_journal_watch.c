/* kv_journal_watch.c: counts the rows of each watched table that are written but not captured. */
#include "storage/txn/gateway/kv_journal_watch.h"

#include "storage/kv_journal.h"
#include "storage/tablet/store_regions.h"

struct watch {
    int64_t row_count;
    uint32_t seq;   /* Of the first of those rows. */
    uint32_t group; /* A group of the table, or 0 before its first write. */
};

static struct watch *find_watch(const struct kv_txn *txn, storage_id table)
{
    return txn->writes.watches.count ? intmap_get(&txn->writes.watches, table) : NULL;
}

void kv_journal_watch(struct kv_txn *txn, storage_id table)
{
    if (!find_watch(txn, table))
        intmap_put(&txn->writes.watches, table, arena_new(&txn->arena, struct watch));
}

void kv_journal_account_for(struct kv_txn *txn, storage_id table)
{
    struct watch *watch = find_watch(txn, table);
    if (watch)
        watch->row_count = 0;
}

void kv_journal_watch_count(struct kv_txn *txn, const struct kv_write *write,
                            const uint8_t *results)
{
    struct watch *watch = results ? find_watch(txn, write->schema->id) : NULL;
    if (watch && watch->row_count <= 0)
        *watch = (struct watch){.seq = txn->seq};
    if (watch && write->schema->groups)
        watch->group = write->schema->groups[0];
    for (uint32_t i = 0; watch && i < write->n_rows; i++)
        watch->row_count += write->op == KV_UNDO ? -1 : results[i] == KV_ROW_OK;
}

bool kv_journal_watch_has_tablespace(const struct kv_txn *txn, uint32_t tablespace)
{
    for (size_t i = 0; i < txn->writes.watches.entry_count; i++) {
        const struct watch *watch = txn->writes.watches.entries[i].value;
        if (watch->group && store_group_tablespace(txn->kv->store, watch->group) == tablespace)
            return true;
    }
    return false;
}

void kv_journal_watch_roll_back(struct kv_txn *txn, uint32_t savepoint)
{
    for (size_t i = 0; i < txn->writes.watches.entry_count; i++) {
        struct watch *watch = txn->writes.watches.entries[i].value;
        if (watch->seq >= savepoint)
            watch->row_count = 0;
    }
}

int kv_journal_watch_check(const struct kv_txn *txn, struct err *err)
{
    for (size_t i = 0; i < txn->writes.watches.entry_count; i++) {
        const struct watch *watch = txn->writes.watches.entries[i].value;
        if (watch->row_count > 0)
            return err_set(err, ERR_INTERNAL_ERROR,
                           "rows of physical table %llu were written without being captured",
                           (unsigned long long)txn->writes.watches.entries[i].key);
    }
    return 0;
}
