/* lock_image.c: copies a running transaction from one lock table to another. */
#include "storage/txn/group/lock_image.h"

static bool has_values(const struct lock_holder *holder)
{
    return holder->row->writer == holder->txn &&
           (holder->row->space->shard != LOCK_SHARD_CHANGES || holder->mode == LOCK_CHANGE);
}

static void put_holder(const struct lock_holder *holder, struct buf *out)
{
    const struct lock_row *row = holder->row;
    buf_put_varint(out, row->space->storage);
    buf_put_varint(out, row->space->shard);
    buf_put_sized(out, row->key, row->key_len);
    buf_put_varint(out, holder->mode);
    buf_put_varint(out, holder->seq);
    buf_put_varint(out, holder->spilled);
    buf_put_varint(out, holder->again);
    buf_put_varint(out, holder->write_mark);
    for (const struct lock_weaker *weaker = holder->weaker; weaker; weaker = weaker->weaker) {
        buf_put_varint(out, weaker->mode);
        buf_put_varint(out, weaker->until);
    }
    buf_put_varint(out, KV_LOCK_NONE);
    for (const struct lock_value *v = has_values(holder) ? row->value : NULL; v; v = v->older) {
        buf_put_varint(out, v->op);
        buf_put_varint(out, v->seq);
        buf_put_varint(out, v->creation);
        buf_put_sized(out, v->data, v->len);
    }
    buf_put_varint(out, LOCK_OP_NONE);
}

void lock_image_put(const struct lock_txn *txn, struct buf *out)
{
    buf_put_varint(out, txn->seq);
    buf_put_varint(out, txn->request);
    buf_put_varint(out, txn->buffered_applied);
    buf_put_varint(out, txn->rollback_count);
    buf_put_varint(out, txn->lasting_seq);
    buf_put_varint(out, txn->moved_rows);
    buf_put_varint(out, txn->is_leased);
    buf_put_varint(out, txn->spill);
    buf_put_varint(out, txn->spill_batches);
    buf_put_varint(out, txn->spill_mask);
    buf_put_sized(out, txn->reply.data, txn->reply.len);
    buf_put_sized(out, txn->released.data, txn->released.len);
    buf_put_varint(out, txn->n_uses);
    for (const struct lock_use *use = txn->uses; use < txn->uses + txn->n_uses; use++) {
        buf_put_varint(out, use->storage);
        buf_put_varint(out, use->version);
        buf_put_varint(out, use->seq);
        buf_put_varint(out, use->mode);
    }
    list_each(struct lock_holder, holder, &txn->holders, txn_link) put_holder(holder, out);
}

static void take_bytes(struct buf_reader *in, struct buf *to)
{
    size_t len;
    const uint8_t *bytes = buf_take_sized(in, &len);
    if (!in->bad)
        buf_put(to, bytes, len);
}

static bool take_use(struct lock_table *table, struct lock_txn *txn, struct buf_reader *in)
{
    uint64_t storage = buf_take_varint(in);
    uint32_t version = (uint32_t)buf_take_varint(in);
    txn->seq = (uint32_t)buf_take_varint(in);
    uint64_t mode = buf_take_varint(in);
    struct lock_row *row = lock_table_find(table, storage, LOCK_SHARD_CHANGES, "", 0);
    return !in->bad && mode && mode <= KV_ROW_EXCLUSIVE &&
           lock_use(table, txn, row, storage, version, (uint8_t)mode);
}

static void take_weaker_modes(struct lock_holder *holder, struct buf_reader *in)
{
    struct lock_weaker **link = &holder->weaker;
    for (uint8_t mode; (mode = (uint8_t)buf_take_varint(in)); link = &(*link)->weaker) {
        *link = arena_new(&holder->txn->arena, struct lock_weaker);
        **link = (struct lock_weaker){mode, (uint32_t)buf_take_varint(in), NULL};
    }
}

static void take_values(struct lock_table *table, struct lock_txn *txn, struct lock_row *row,
                        bool may_write, struct buf_reader *in)
{
    struct lock_value *newest = NULL, **link = &newest;
    for (uint64_t op; (op = buf_take_varint(in));) {
        uint32_t seq = (uint32_t)buf_take_varint(in);
        uint64_t creation = buf_take_varint(in);
        size_t len;
        const uint8_t *data = buf_take_sized(in, &len);
        in->bad |= !may_write || op > LOCK_OP_DROP || creation > LOCK_CREATES_FROZEN;
        if (in->bad)
            break;
        row->value = NULL;
        lock_value_put(table, txn, row, seq, (enum lock_op)op, data, (uint32_t)len);
        row->value->creation = (uint8_t)creation;
        *link = row->value;
        link = &row->value->older;
        row->value = newest;
    }
}

static bool take_holder(struct lock_table *table, struct lock_txn *txn, struct buf_reader *in)
{
    uint64_t storage = buf_take_varint(in), lock_count = txn->lock_count;
    uint16_t shard = (uint16_t)buf_take_varint(in);
    size_t key_len;
    const uint8_t *key = buf_take_sized(in, &key_len);
    uint8_t mode = (uint8_t)buf_take_varint(in);
    bool is_table = shard == LOCK_SHARD_CHANGES;
    struct lock_row *row;
    txn->seq = (uint32_t)buf_take_varint(in);
    if (in->bad || !mode || mode > (is_table ? (int)LOCK_CHANGE : (int)KV_LOCK_UPDATE) ||
        !lock_acquire(table, txn, storage, shard, key, (uint32_t)key_len, mode, &row))
        return false;
    /* A table lock from the log may include this one, which then gets no holder. */
    struct lock_holder unused = {.txn = txn}, *holder = &unused;
    if (txn->lock_count > lock_count)
        holder = container_of(txn->holders.head.prev, struct lock_holder, txn_link);
    bool is_spilled = buf_take_varint(in);
    holder->again = buf_take_varint(in);
    holder->write_mark = (uint8_t)buf_take_varint(in);
    take_weaker_modes(holder, in);
    take_values(table, txn, row, mode >= (is_table ? (int)LOCK_CHANGE : (int)KV_LOCK_NO_KEY_UPDATE),
                in);
    holder->spilled = is_spilled;
    return !in->bad;
}

bool lock_image_take(struct lock_table *table, struct lock_txn *txn, struct buf_reader in)
{
    uint32_t seq = (uint32_t)buf_take_varint(&in);
    txn->request = buf_take_varint(&in);
    txn->buffered_applied = buf_take_varint(&in);
    txn->rollback_count = (uint32_t)buf_take_varint(&in);
    txn->lasting_seq = (uint32_t)buf_take_varint(&in);
    txn->moved_rows = buf_take_varint(&in);
    txn->is_leased = buf_take_varint(&in);
    uint64_t spill = buf_take_varint(&in);
    if (spill)
        lock_txn_spill(table, txn, spill);
    txn->spill_batches = (uint32_t)buf_take_varint(&in);
    txn->spill_mask = buf_take_varint(&in);
    take_bytes(&in, &txn->reply);
    take_bytes(&in, &txn->released);
    for (uint64_t use_count = buf_take_varint(&in); use_count; use_count--)
        if (!take_use(table, txn, &in))
            return false;
    while (buf_reader_left(&in))
        if (!take_holder(table, txn, &in))
            return false;
    txn->seq = seq;
    txn->is_unlogged = true;
    return !in.bad;
}
