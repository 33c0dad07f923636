/* kv_change_set.c: encodes a change set and rolls it back. It sends no requests. */
#include "storage/txn/gateway/kv_change_set.h"

#include <assert.h>

#include "storage/txn/entry/txn_journal.h"

struct mark {
    uint64_t seq, len;
};

static const struct mark *last_mark(const struct kv_change_set *set)
{
    return set->marks.len ? (const struct mark *)(set->marks.data + set->marks.len) - 1 : NULL;
}

/* Stored chunks never change. A cut only shortens or forgets the references to them. */
void kv_change_set_cut(struct kv_change_set *set, uint64_t len)
{
    uint64_t excess = set->len - len;
    size_t in_tail = excess < set->tail.len ? excess : set->tail.len;
    set->len = len;
    memset(set->definitions, 0, sizeof set->definitions);
    set->tail.len -= in_tail;
    for (excess -= in_tail; excess;) {
        assert(set->chunks.len > TXN_KEY_MAX);
        uint8_t *used_at = set->chunks.data + set->chunks.len - sizeof(uint32_t);
        uint32_t used = load_le32(used_at);
        if (used > excess) {
            store_le32(used_at, used - (uint32_t)excess);
            return;
        }
        excess -= used;
        set->chunks.len -= TXN_CHUNK_REF_BYTES;
    }
}

void kv_change_set_mark(struct kv_change_set *set, uint32_t seq)
{
    const struct mark *mark = last_mark(set);
    if (!mark || mark->seq != seq)
        buf_put(&set->marks, &(struct mark){seq, set->len}, sizeof *mark);
}

uint32_t kv_change_set_group(const struct kv_txn *txn)
{
    const struct kv_change_set *set = txn->writes.change_set;
    if (!set || !set->len)
        return 0;
    return set->group ? set->group : txn->anchor_group;
}

void kv_change_set_encode(const struct kv_txn *txn, struct buf *out)
{
    const struct kv_change_set *set = txn->writes.change_set;
    buf_put_le32(out, set->scope);
    buf_put_le64(out, set->len | (uint64_t)set->audience << TXN_AUDIENCE_SHIFT);
    buf_put_sized(out, set->chunks.data, set->chunks.len);
    buf_put(out, set->tail.data, set->tail.len);
}

int kv_change_set_adopt(struct kv_txn *txn, uint32_t group, const struct bytes_view *encoded,
                        struct err *err)
{
    struct txn_change_set stored;
    if (!txn_change_set_decode(view_data(encoded), encoded->len, &stored))
        return err_set(err, ERR_DATA_CORRUPTED, "changes of a prepared transaction are malformed");
    struct kv_change_set *set = txn->writes.change_set =
        arena_new(&txn->arena, struct kv_change_set);
    set->scope = stored.scope;
    set->audience = stored.audience;
    set->group = group;
    set->is_adopted = true;
    set->len = stored.size - KV_JOURNAL_MARGIN - KV_JOURNAL_MARGIN;
    buf_put(&set->chunks, stored.writer, (size_t)(stored.tail.at - stored.writer));
    buf_put(&set->tail, stored.tail.at, buf_reader_left(&stored.tail));
    return 0;
}

void kv_change_set_roll_back(struct kv_txn *txn, uint32_t savepoint)
{
    struct kv_change_set *set = txn->writes.change_set;
    for (const struct mark *mark; set && (mark = last_mark(set)) && mark->seq >= savepoint;) {
        kv_change_set_cut(set, mark->len);
        set->marks.len -= sizeof *mark;
    }
}

void kv_change_set_done(struct kv_txn *txn)
{
    if (!txn->writes.change_set)
        return;
    buf_done(&txn->writes.change_set->chunks);
    buf_done(&txn->writes.change_set->tail);
    buf_done(&txn->writes.change_set->marks);
}
