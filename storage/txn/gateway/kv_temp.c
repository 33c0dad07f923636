/* kv_temp.c: transactional access to temporary tables. Each transaction keeps a list of the
 * temporary tables that it has changed. */
#include <assert.h>
#include <stdlib.h>

#include "base/mem.h"
#include "storage/tablet/store_lsm.h"
#include "storage/txn/gateway/kv_txn.h"

enum { ID_COUNT_BITS = 44, ID_EPOCHS = 1 << 19 };

struct kv_temps {
    struct kv *kv;
    struct mem_account *account;
    struct list storages;
};

struct kv_temps *kv_temps_create(struct kv *kv, struct mem_account *account)
{
    struct kv_temps *temps = mem_alloc(sizeof *temps);
    *temps = (struct kv_temps){.kv = kv, .account = account};
    list_init(&temps->storages);
    return temps;
}

void kv_temps_destroy(struct kv_temps *temps)
{
    if (!temps)
        return;
    list_each_safe(struct temp_storage, t, &temps->storages, link)
    {
        assert(!t->changed);
        temp_storage_destroy(&temps->kv->temps, t);
    }
    free(temps);
}

storage_id kv_temp_id_next(struct kv_temps *temps)
{
    struct kv *kv = temps->kv;
    return KV_TEMP_BIT | (uint64_t)(kv->boot_epoch % ID_EPOCHS) << ID_COUNT_BITS |
           (atomic_fetch_add(&kv->temps.count, 1) + 1);
}

void kv_temp_empty(struct kv_temps *temps, storage_id id)
{
    struct temp_storage *t = temp_storage_find(&temps->kv->temps, id);
    if (!t)
        return;
    assert(!t->changed);
    temp_rows_empty(&t->rows);
}

/* ---- operations within a transaction ---- */

static struct temp_storage *find_own(const struct kv_txn *txn, storage_id id)
{
    struct temp_storage *t = temp_storage_find(&txn->kv->temps, id);
    return t && t->session == txn->options.session ? t : NULL;
}

static void note_changed(struct kv_txn *txn, struct temp_storage *t)
{
    if (t->changed)
        return;
    t->changed = true;
    t->next = txn->writes.temps;
    txn->writes.temps = t;
}

int kv_temp_create(struct kv_txn *txn, struct kv_temps *temps, const struct kv_schema *schema,
                   struct err *err)
{
    struct kv *kv = txn->kv;
    if (mem_check(temps->account, err))
        return err->code;
    struct temp_storage *t = temp_storage_create(&kv->temps, store_lsm_node(kv->store), schema,
                                                 txn->options.session, temps->account);
    list_push_back(&temps->storages, &t->link);
    assert(txn->seq);
    t->created_seq = txn->seq;
    note_changed(txn, t);
    return 0;
}

bool kv_temp_built_index_since(const struct kv_txn *txn, uint32_t read_seq)
{
    for (const struct temp_storage *t = txn->writes.temps; t; t = t->next) {
        const struct temp_storage *table =
            t->created_seq >= read_seq ? find_own(txn, temp_rows_home(&t->rows)) : NULL;
        if (table && table->created_seq < read_seq)
            return true;
    }
    return false;
}

int kv_temp_alter(struct task *task, struct kv_txn *txn, const struct kv_schema *schema,
                  struct err *err)
{
    struct temp_storage *t = find_own(txn, schema->id);
    if (!t)
        return temp_storage_refuse(err);
    note_changed(txn, t);
    return temp_rows_alter(task, &t->rows, schema, txn->seq, err);
}

void kv_temp_drop(struct kv_txn *txn, storage_id id)
{
    struct temp_storage *t = find_own(txn, id);
    if (!t || t->dropped_seq)
        return;
    t->dropped_seq = txn->seq;
    note_changed(txn, t);
}

int kv_temp_write(struct task *task, struct kv_txn *txn, const struct kv_write *write,
                  bool only_live, uint8_t *results, struct err *err)
{
    struct temp_storage *t = find_own(txn, write->schema->id);
    if (!t)
        return temp_storage_refuse(err);
    note_changed(txn, t);
    t->written_rows += write->n_rows;
    int code = temp_rows_write(task, &t->rows, write, only_live, &txn->seq, results, err);
    temp_storage_note_size(&txn->kv->temps, t);
    return code;
}

storage_id kv_temp_find_changed(const struct kv_txn *txn, uint64_t rows_min)
{
    enum { CHANGED_SHARE = 8 };
    for (const struct temp_storage *t = txn->writes.temps; t; t = t->next)
        if (!t->dropped_seq && t->written_rows > rows_min + t->size.rows_est / CHANGED_SHARE)
            return t->id;
    return 0;
}

void kv_temp_reset_changes(struct kv_txn *txn, storage_id id)
{
    struct temp_storage *t = find_own(txn, id);
    if (t)
        t->written_rows = 0;
}

int kv_temp_lock(struct task *task, struct kv_txn *txn, const struct kv_lock_request *request,
                 uint8_t *results, struct err *err)
{
    const struct temp_storage *t = find_own(txn, request->schema->id);
    if (!t)
        return temp_storage_refuse(err);
    for (uint32_t i = 0; i < request->n_rows; i++) {
        bool has = true;
        if (!request->without_row && temp_rows_has(task, &t->rows, &request->keys[i], &has, err))
            return err->code;
        bool skips = has && request->skips_rewritten;
        struct kv_seq_range later = {
            skips ? request->read->read_seq + !request->skips_own_writes : 0, UINT32_MAX};
        if (skips && temp_rows_is_rewritten(task, &t->rows, &request->keys[i], later,
                                            &txn->undo.rolled_back, &skips, err))
            return err->code;
        results[i] = skips ? KV_ROW_SKIPPED : has ? KV_ROW_OK : KV_ROW_GONE;
        task_tick(task, 3);
    }
    return 0;
}

int kv_temp_find_own(struct task *task, struct kv_txn *txn, storage_id id, uint32_t read_seq,
                     const struct bytes_view *keys, uint32_t count, bool *are_own, struct err *err)
{
    const struct temp_storage *t = find_own(txn, id);
    if (!t)
        return temp_storage_refuse(err);

    for (uint32_t i = 0; i < count; i++) {
        if (temp_rows_is_rewritten(task, &t->rows, &keys[i], (struct kv_seq_range){1, read_seq},
                                   &txn->undo.rolled_back, &are_own[i], err))
            return err->code;
        task_tick(task, 3);
    }
    return 0;
}

/* ---- commit and rollback ---- */

static void destroy_listed(struct kv_txn *txn, struct temp_storage **at)
{
    struct temp_storage *t = *at;
    *at = t->next;
    temp_storage_destroy(&txn->kv->temps, t);
}

static bool is_made_since(const struct temp_storage *t, uint32_t savepoint)
{
    return t->created_seq && t->created_seq >= savepoint;
}

void kv_temp_roll_back(struct kv_txn *txn, uint32_t savepoint)
{
    for (struct temp_storage **at = &txn->writes.temps, *t; (t = *at);) {
        if (is_made_since(t, savepoint)) {
            destroy_listed(txn, at);
            continue;
        }
        if (t->dropped_seq >= savepoint)
            t->dropped_seq = 0;
        temp_rows_roll_back(&t->rows, savepoint);
        at = &t->next;
    }
}

void kv_temp_forget_since(struct kv_txn *txn, uint32_t savepoint)
{
    for (struct temp_storage **at = &txn->writes.temps, *t; (t = *at);) {
        if (t->dropped_seq && is_made_since(t, savepoint)) {
            destroy_listed(txn, at);
            continue;
        }
        temp_rows_forget_since(&t->rows, savepoint);
        at = &t->next;
    }
}

void kv_temp_end(struct kv_txn *txn, bool committed)
{
    if (!committed)
        kv_temp_roll_back(txn, 0);
    for (struct temp_storage *t; (t = txn->writes.temps);) {
        if (t->dropped_seq) {
            destroy_listed(txn, &txn->writes.temps);
            continue;
        }
        txn->writes.temps = t->next;
        t->changed = false;
        t->created_seq = 0;
        temp_rows_end(&t->rows);
    }
}
