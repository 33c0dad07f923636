/* txn_eval_change.c: serves requests that create, alter or drop a physical table. The change is a
 * value in the lock table until the transaction's commit applies it to the tablets. */
#include <assert.h>

#include "storage/txn/leader/txn_leader.h"
#include "storage/txn/leader/txn_memory.h"
#include "storage/txn/leader/txn_serial.h"

struct change {
    struct txn_group *g;
    const struct txn_call *call;
    struct txn_result *result;
    struct lock_txn *txn;
    uint8_t op, creation;
    uint64_t storage;
    const uint8_t *schema; /* The encoded schema. */
    uint32_t schema_len;
};

static void note_shard(void *last_shard, uint64_t storage, uint16_t shard, struct lsm *lsm)
{
    *(uint16_t *)last_shard = shard;
}

/* Returns the mode in which the change locks its base table. Only a gateway of the first cluster
 * version has not locked the table already. It relies on the lock that is taken here. */
static uint8_t choose_mode(const struct change *c, uint64_t table)
{
    uint8_t held = txn_find_strong_lock(c->g, c->txn, table);
    if (held)
        return held;

    uint16_t shard = 0;
    group_tablet_each(c->g->group, c->storage, note_shard, &shard);
    const struct kv_schema *stored = group_tablet_schema(c->g->group, c->storage, shard);
    if (c->op != LOCK_OP_ALTER || !stored)
        return KV_ACCESS_EXCLUSIVE;

    uint32_t version = kv_schema_encoded_version(c->schema, c->schema_len);
    bool is_minor = kv_version_form(stored->version) == kv_version_form(version);
    return is_minor ? KV_SHARE : KV_ACCESS_EXCLUSIVE;
}

/* Waits for the lock, and sets *row to NULL if it is not granted. */
static int lock_storage(struct task *task, const struct change *c, uint64_t storage, uint8_t mode,
                        struct lock_row **row, struct err *err)
{
    struct lock_table *locks = &c->g->locks;
    bool is_granted = lock_acquire(locks, c->txn, storage, LOCK_SHARD_CHANGES, "", 0, mode, row);
    if (is_granted)
        return 0;

    int code = txn_wait_lock(task, c->g, c->call, c->txn, *row, mode, KV_WAIT, &is_granted,
                             c->result, err);
    *row = is_granted ? lock_table_find(locks, storage, LOCK_SHARD_CHANGES, "", 0) : NULL;
    return code;
}

static int refuse_duplicate(const struct change *c, struct err *err)
{
    if (c->op != LOCK_OP_CREATE || !txn_group_has_table(c->g, c->storage))
        return 0;
    return err_set(err, ERR_DUPLICATE_OBJECT, "physical table %llu already exists",
                   (unsigned long long)c->storage);
}

static void record_change(const struct change *c, struct lock_row *row)
{
    const struct txn_call *call = c->call;
    assert(!row->writer || row->writer == c->txn);
    const struct lock_value *earlier =
        row->writer ? lock_value_seen(row, UINT32_MAX, call->voided, call->n_void) : NULL;

    /* If the transaction alters a table of its own, the commit creates it with the last schema. */
    bool alters_own = earlier && earlier->op == LOCK_OP_CREATE && c->op == LOCK_OP_ALTER;
    uint8_t op = alters_own ? LOCK_OP_CREATE : c->op;
    uint8_t creation = earlier && earlier->creation > c->creation ? earlier->creation : c->creation;

    lock_value_put(&c->g->locks, c->txn, row, call->seq, op, c->schema, c->schema_len);
    row->value->creation = creation;
}

/* Under SERIALIZABLE, a drop counts as a write of all rows (V2). */
static int note_drop(const struct change *c, struct err *err)
{
    const struct txn_call *call = c->call;
    struct txn_touch touch = {&call->txn, call->read_ts, c->storage, &(struct kv_span){0}, 1, true};
    touch.seq = call->seq;
    bool is_serializable = call->isolation == KV_SERIALIZABLE;
    int code = is_serializable ? txn_take_predicate_locks(c->g, &touch, c->result, err) : 0;
    if (!code)
        serial_note_drop(&c->g->serial, &call->txn, c->storage);
    return code;
}

int txn_eval_change(struct task *task, struct txn_group *g, const struct txn_call *call,
                    struct txn_result *result, struct err *err)
{
    struct change c = {g, call, result, txn_find_or_add(g, call, result, err)};
    if (!c.txn)
        return ERR_SERIALIZATION_FAILURE;

    struct buf_reader in = buf_reader_of(call->body, call->body_len);
    c.op = buf_take_u8(&in);
    c.creation = buf_take_u8(&in);
    c.storage = buf_take_varint(&in);
    c.schema = in.at;
    c.schema_len = (uint32_t)buf_reader_left(&in);
    if (in.bad || c.creation > LOCK_CREATES_FROZEN)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "storage change is malformed");

    /* A late copy of the request must not lock the table that its transaction has created. */
    int code = refuse_duplicate(&c, err);
    if (code)
        return code;

    struct lock_row *row;
    uint64_t table =
        c.op == LOCK_OP_CREATE ? c.storage : kv_schema_encoded_home(c.schema, c.schema_len);
    lock_uses_show(&g->locks, table);
    code = lock_storage(task, &c, table, choose_mode(&c, table), &row, err);
    if (!code && row)
        code = lock_storage(task, &c, c.storage, LOCK_CHANGE, &row, err);
    if (code || !row)
        return code;

    /* The table may have been created during the waits. */
    code = c.op == LOCK_OP_DROP ? note_drop(&c, err) : refuse_duplicate(&c, err);
    if (code)
        return code;

    record_change(&c, row);
    return c.op == LOCK_OP_DROP ? 0 : txn_memory_check(g, &call->txn, err);
}
