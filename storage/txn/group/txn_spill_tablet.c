/* txn_spill_tablet.c: builds SPILL entries and chooses the tablet for each spilled row. */
#include "storage/txn/group/txn_spill_tablet.h"

#include <assert.h>

#include "base/config/optimization.h"
#include "base/encoding/row_inherit.h"
#include "storage/tablet/store.h"
#include "storage/txn/entry/txn_spill.h"

/* Reads the replicated record that describes the transaction's spilled rows into *held. Returns
 * false if there is none, or if the record dates from before the transaction lost its locks. */
static bool find_held(const struct txn_group *g, const struct lock_txn *txn, struct txn_held *held)
{
    return txn_state_held(g->group, &txn->id, held) && held->storage == txn->spill;
}

struct lsm *txn_find_ingest_tablet(const struct txn_group *g, const struct lock_txn *txn,
                                   uint64_t storage, uint16_t shard)
{
    struct txn_held held;
    uint16_t n = find_held(g, txn, &held) ? txn_ingest_find(&held, storage, shard) : 0;
    return n ? group_tablet(g->group, txn->spill, n) : NULL;
}

bool txn_spill_tablet_is_large(const struct kv *kv, const struct lsm *lsm)
{
    struct lsm_stats stats;
    lsm_stats_get(lsm, &stats);
    return stats.files || stats.memtable_bytes >= 2 * kv->spill_bytes;
}

void txn_spill_entry_init(struct txn_spill_entry *e, struct task *task, struct txn_group *g,
                          const struct lock_txn *txn)
{
    g->loaded_ns = env_mono_ns(g->kv->env);

    *e = (struct txn_spill_entry){.g = g, .command = {.task = task}};
    if (!txn->spill_batches || !find_held(g, txn, &e->held))
        e->held = (struct txn_held){.storage = txn->spill};
    txn_ingests_copy(&e->held, &e->annexes);
    bool may_ingest = OPTIMIZATION(ingest_spilled_files);
    txn_command_begin(&e->command,
                      &(struct txn_command){.kind = TXN_SPILL,
                                            .flags = may_ingest ? TXN_ANNEXES : 0,
                                            .txn = txn->id,
                                            .epoch = txn->spill_batches + 1},
                      NULL);
}

/* Returns the schema of the row's target tablet, which is normally the schema that the row was
 * written with. Returns NULL if a transaction is creating or altering the table, because those two
 * schemas may then differ. */
static const struct kv_schema *find_schema(const struct txn_group *g,
                                           const struct txn_spilled_row *row)
{
    const struct lock_row *change =
        lock_table_find(&g->locks, row->storage, LOCK_SHARD_CHANGES, "", 0);
    return change && change->writer ? NULL
                                    : group_tablet_schema(g->group, row->storage, row->shard);
}

/* Returns whether the transaction's ingest tablet `n` (a private tablet whose files the table takes
 * over after the commit) was created before the table's columns last changed. ROLLBACK TO releases
 * the table lock but keeps the ingest tablet, so another transaction can alter the table, and the
 * files would then omit the new columns. An ingest tablet that this entry creates does not exist
 * yet and is never outdated. */
static bool is_outdated(const struct txn_spill_entry *e, uint16_t n, const struct kv_schema *schema)
{
    const struct kv_schema *own = group_tablet_schema(e->g->group, e->held.storage, n);
    return own && kv_version_form(own->version) != kv_version_form(schema->version);
}

/* Directs the row to an ingest tablet (a private tablet in the target table's format) by writing a
 * header item to the log entry, unless the last header already names that tablet. Returns false if
 * the row cannot go to an ingest tablet. */
static bool put_head(struct txn_spill_entry *e, const struct txn_spilled_row *row)
{
    if (!row->is_first || row->op == LOCK_OP_NONE ||
        row->version.seq - row->version.since > TXN_INGEST_LOCK_AGE_MAX)
        return false;
    if (row->op == LOCK_OP_PUT && row_inherits(row->data, row->data_len))
        return false; /* An ingest tablet lacks the version that holds the values. */
    struct txn_ingest_head head = {
        .ts = txn_ingest_ts(row->version), .storage = row->storage, .shard = row->shard};
    if (e->head.n && e->head.ts == head.ts && e->head.storage == head.storage &&
        e->head.shard == head.shard)
        return true;
    const struct kv_schema *schema = find_schema(e->g, row);
    if (!schema || !(txn_command_flags(&e->command) & TXN_ANNEXES))
        return false;
    uint16_t known = txn_ingest_find(&e->held, row->storage, row->shard);
    if (known && is_outdated(e, known, schema))
        return false;
    head.n = known ? known : (uint16_t)(e->held.n_annexes + 1);
    if (!txn_ingests_note(&e->held, &e->annexes, &head))
        return false;
    struct task *task = e->command.task;
    /* Do not yield here, because `schema` belongs to the tablet and is valid only until the next
     * yield. */
    e->command.task = NULL;
    txn_ingest_head_put(&e->command, e->held.storage, &head, known ? NULL : schema);
    e->command.task = task;
    e->head = head;
    e->n_items++;
    return true;
}

static void put_in_spill_tablet(struct txn_spill_entry *e, const struct txn_spilled_row *row)
{
    if (e->key_storage == row->storage && e->key_shard == row->shard) {
        txn_spill_key_anew(&e->side_key, row->key, row->key_len);
    } else {
        buf_reset(&e->side_key);
        txn_spill_key(&e->side_key, row->storage, row->shard, row->key, row->key_len);
        e->key_storage = row->storage;
        e->key_shard = row->shard;
    }
    size_t begun =
        txn_item_begin(&e->command, &(struct txn_item){.storage = e->held.storage,
                                                       .op = LOCK_OP_PUT,
                                                       .key = e->side_key.data,
                                                       .key_len = (uint32_t)e->side_key.len});
    txn_spill_row(&e->command, row->version.seq, row->version.since, row->version.mode, row->op,
                  row->data, row->data_len);
    buf_end_sized(&e->command, begun);
}

void txn_spill_entry_put(struct txn_spill_entry *e, const struct txn_spilled_row *row)
{
    assert(row->shard != LOCK_SHARD_CHANGES && row->storage != e->held.storage);
    if (put_head(e, row))
        txn_item_put(&e->command, &(struct txn_item){.op = row->op,
                                                     .key = row->key,
                                                     .key_len = row->key_len,
                                                     .data = row->data,
                                                     .data_len = row->data_len});
    else
        put_in_spill_tablet(e, row);
    e->n_items++;
}

void txn_spill_entry_end(struct txn_spill_entry *e)
{
    txn_command_set_items(&e->command, e->n_items);
}

void txn_spill_entry_done(struct txn_spill_entry *e)
{
    buf_done(&e->command);
    buf_done(&e->side_key);
}
