/* kv_change_set.c: collects a transaction's records, and stores them in chunks if they are many. */
#include "storage/txn/gateway/kv_change_set.h"

#include <assert.h>

#include "base/config/optimization.h"
#include "storage/txn/entry/txn_journal.h"
#include "storage/txn/gateway/kv_batch.h"

struct kv_change_set {
    uint32_t scope, group, chunk_number;
    uint64_t len;      /* Of all records. */
    struct buf chunks; /* In the format of txn_journal.h. */
    struct buf tail;
    bool is_adopted;  /* The chunks have another transaction's ID, so none can be added. */
    struct buf marks; /* A struct mark for each sequence number with records. */
};

struct mark {
    uint64_t seq, len;
};

static const struct mark *last_mark(const struct kv_change_set *set)
{
    return set->marks.len ? (const struct mark *)(set->marks.data + set->marks.len) - 1 : NULL;
}

/* Stored chunks never change. A cut only shortens or forgets the references to them. */
static void cut(struct kv_change_set *set, uint64_t len)
{
    uint64_t excess = set->len - len;
    size_t in_tail = excess < set->tail.len ? excess : set->tail.len;
    set->len = len;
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

/* Chooses a data group in which the transaction holds locks, because they protect its chunks. */
static int choose_group(struct task *task, struct kv_txn *txn, struct err *err)
{
    struct kv_change_set *set = txn->change_set;
    if (kv_postponed_send(task, txn, err))
        return err->code;
    for (uint32_t i = 0; i < txn->n_parts && !set->group; i++)
        if (txn->parts[i].incarnation && txn->parts[i].group != PLACE_SYSTEM_GROUP)
            set->group = txn->parts[i].group;
    if (set->group)
        return 0;
    uint8_t no_rows[] = {0, 0, KV_LOCK_NONE, KV_WAIT, 0};
    struct buf body = {.data = no_rows, .len = sizeof no_rows};
    struct txn_result result = {0};
    int code = kv_txn_request(task, txn, kv_txn_part(txn, PLACE_DATA_GROUP_FIRST), TXN_OP_LOCK, 0,
                              &body, NULL, &result, err);
    buf_done(&result.body);
    set->group = code ? 0 : PLACE_DATA_GROUP_FIRST;
    return code;
}

static int store_tail(struct task *task, struct kv_txn *txn, struct err *err)
{
    struct kv_change_set *set = txn->change_set;
    struct txn_command head = {.kind = TXN_CHUNK,
                               .txn = txn->id,
                               .session = (uint64_t)OPTIMIZATION(journal_segment_bytes),
                               .epoch = ++set->chunk_number};
    struct buf command = {0};
    struct txn_answer answer;
    uint8_t status;
    if (choose_group(task, txn, err))
        return err->code;
    txn_command_begin(&command, &head, NULL);
    buf_put(&command, set->tail.data, set->tail.len);
    int code = txn_send_command(task, txn->kv, set->group, &command, txn->options.deadline_ns,
                                &answer, &status, err);
    buf_done(&command);
    if (code || bug_if(status != TXN_OK, err))
        return err->code;
    if (!set->chunks.len)
        txn_key_make(buf_extend(&set->chunks, TXN_KEY_MAX), 'W', &txn->id);
    buf_put_le32(&set->chunks, (uint32_t)answer.first);
    buf_put_le32(&set->chunks, head.epoch);
    buf_put_le32(&set->chunks, (uint32_t)set->tail.len);
    buf_reset(&set->tail);
    return 0;
}

int kv_journal_append(struct task *task, struct kv_txn *txn, uint32_t scope, const void *record,
                      uint32_t len, struct err *err)
{
    if (!txn->change_set)
        txn->change_set = arena_new(&txn->arena, struct kv_change_set);
    struct kv_change_set *set = txn->change_set;
    size_t chunk_bytes = (size_t)OPTIMIZATION(journal_chunk_bytes);
    struct mark start = {txn->seq, set->len};
    const struct mark *mark = last_mark(set);
    assert(len && !txn->committing && (!set->len || set->scope == scope));
    if (!mark || mark->seq != start.seq)
        buf_put(&set->marks, &start, sizeof start);
    txn->retry = KV_RETRY_NONE;
    set->scope = scope;
    buf_put_le32(&set->tail, len);
    set->len += sizeof len;
    for (size_t at = 0; at < len;) {
        if (set->tail.len >= chunk_bytes && store_tail(task, txn, err)) {
            cut(set, start.len);
            return err->code;
        }
        size_t room = chunk_bytes - set->tail.len, part = len - at < room ? len - at : room;
        buf_put(&set->tail, (const uint8_t *)record + at, part);
        set->len += part;
        at += part;
    }
    return 0;
}

int kv_change_set_seal(struct task *task, struct kv_txn *txn, size_t tail_max, struct err *err)
{
    const struct kv_change_set *set = txn->change_set;
    if (!set || !set->len || set->is_adopted)
        return 0;
    if (set->tail.len > tail_max ? store_tail(task, txn, err) : choose_group(task, txn, err))
        return err->code;
    struct kv_part *part = kv_txn_part(txn, set->group);
    part->rows = true;
    return bug_if(!part->incarnation, err) ? (int)err->code : 0;
}

uint32_t kv_change_set_group(const struct kv_txn *txn)
{
    const struct kv_change_set *set = txn->change_set;
    if (!set || !set->len)
        return 0;
    return set->group ? set->group : txn->anchor_group;
}

void kv_change_set_encode(const struct kv_txn *txn, struct buf *out)
{
    const struct kv_change_set *set = txn->change_set;
    buf_put_le32(out, set->scope);
    buf_put_le64(out, set->len);
    buf_put_sized(out, set->chunks.data, set->chunks.len);
    buf_put(out, set->tail.data, set->tail.len);
}

int kv_change_set_adopt(struct kv_txn *txn, uint32_t group, const struct bytes_view *encoded,
                        struct err *err)
{
    struct txn_change_set stored;
    if (!txn_change_set_decode(view_data(encoded), encoded->len, &stored))
        return err_set(err, ERR_DATA_CORRUPTED, "changes of a prepared transaction are malformed");
    struct kv_change_set *set = txn->change_set = arena_new(&txn->arena, struct kv_change_set);
    set->scope = stored.scope;
    set->group = group;
    set->is_adopted = true;
    set->len = stored.size - KV_JOURNAL_MARGIN - KV_JOURNAL_MARGIN;
    buf_put(&set->chunks, stored.writer, (size_t)(stored.tail.at - stored.writer));
    buf_put(&set->tail, stored.tail.at, buf_reader_left(&stored.tail));
    return 0;
}

void kv_change_set_roll_back(struct kv_txn *txn, uint32_t savepoint)
{
    struct kv_change_set *set = txn->change_set;
    for (const struct mark *mark; set && (mark = last_mark(set)) && mark->seq >= savepoint;) {
        cut(set, mark->len);
        set->marks.len -= sizeof *mark;
    }
}

void kv_change_set_done(struct kv_txn *txn)
{
    if (!txn->change_set)
        return;
    buf_done(&txn->change_set->chunks);
    buf_done(&txn->change_set->tail);
    buf_done(&txn->change_set->marks);
}
