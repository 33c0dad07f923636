/* kv_journal_write.c: appends records to a change set, and stores it in chunks if it is large. */
#include <assert.h>

#include "base/cluster_version.h"
#include "base/config/optimization.h"
#include "base/mem_tag.h"
#include "storage/tablet/store_regions.h"
#include "storage/txn/entry/txn_journal.h"
#include "storage/txn/gateway/kv_batch.h"
#include "storage/txn/gateway/kv_change_set.h"
#include "storage/txn/gateway/kv_journal_groups.h"
#include "storage/txn/gateway/kv_journal_watch.h"

/* The database's readers will need the group (J5). It should therefore be in the tablespace of a
 * captured table, or else in the default one. Returns 0 if the transaction has no lock in a data
 * group. */
static uint32_t find_locked_group(const struct kv_txn *txn)
{
    uint32_t first = 0, first_default = 0;
    for (uint32_t i = 0; i < txn->n_parts; i++) {
        uint32_t group = txn->parts[i].group;
        if (!txn->parts[i].incarnation || group == PLACE_SYSTEM_GROUP)
            continue;

        uint32_t tablespace = store_group_tablespace(txn->kv->store, group);
        if (kv_journal_watch_has_tablespace(txn, tablespace))
            return group;
        if (!first)
            first = group;
        if (!first_default && tablespace == TABLESPACE_DEFAULT)
            first_default = group;
    }
    return first_default ? first_default : first;
}

int kv_change_set_enlist(struct task *task, struct kv_txn *txn, struct err *err)
{
    struct kv_change_set *set = txn->writes.change_set;
    uint32_t group = kv_change_set_group(txn);
    bool may_have_ledger = set->scope && group > PLACE_SYSTEM_GROUP &&
                           store_level(txn->kv->store) >= JOURNAL_DATABASE_LEVEL;
    if (may_have_ledger && set->audience == AUDIENCE_ALL &&
        kv_journal_is_in_tablespace(txn->kv, group))
        set->audience = AUDIENCE_OWN;

    /* The group's leader opens a ledger by itself. */
    return set->audience == AUDIENCE_OWN ? 0 : kv_journal_enlist(task, txn->kv, group, err);
}

/* Chooses a data group in which the transaction holds locks, because they protect its chunks. */
static int choose_group(struct task *task, struct kv_txn *txn, struct err *err)
{
    struct kv_change_set *set = txn->writes.change_set;
    if (kv_postponed_send(task, txn, err))
        return err->code;
    if (!set->group)
        set->group = find_locked_group(txn);
    if (set->group)
        return kv_change_set_enlist(task, txn, err);
    uint8_t no_rows[] = {0, 0, KV_LOCK_NONE, KV_WAIT, 0};
    struct buf body = {.data = no_rows, .len = sizeof no_rows};
    struct txn_result result = {0};
    int code = kv_txn_request(task, txn, kv_txn_part(txn, PLACE_DATA_GROUP_FIRST), TXN_OP_LOCK, 0,
                              &body, NULL, &result, err);
    buf_done(&result.body);
    set->group = code ? 0 : PLACE_DATA_GROUP_FIRST;
    return code ? code : kv_change_set_enlist(task, txn, err);
}

static void put_tail(struct kv_change_set *set, const void *bytes, size_t len)
{
    buf_put(&set->tail, bytes, len);
    mem_tag_buf(BUDGET_STATEMENTS, &set->tail);
}

/* A chunk exists three times until its group has stored it, and the memory defense cannot take that
 * memory back. The wait is bounded, because the other chunks may be for an unavailable group. */
static int await_room(struct task *task, const struct kv *kv, size_t len, struct err *err)
{
    enum { LIMIT_SHARE = 32, STEP_NS = 5000000, STEPS_MAX = 1000 };
    uint64_t room = mem_budget_limit() / LIMIT_SHARE;
    if (!room || len < MEM_TAG_BYTES_MIN)
        return 0;

    for (int i = 0; i < STEPS_MAX && kv->chunk_bytes > room; i++)
        if (task_sleep(task, STEP_NS, err))
            return err->code;
    return 0;
}

static int store_tail(struct task *task, struct kv_txn *txn, struct err *err)
{
    struct kv_change_set *set = txn->writes.change_set;
    struct txn_command head = {.kind = TXN_CHUNK,
                               .txn = txn->id,
                               .session = (uint64_t)OPTIMIZATION(journal_segment_bytes),
                               .epoch = ++set->chunk_number};
    struct buf command = {0};
    struct txn_answer answer;
    uint8_t status;
    if (choose_group(task, txn, err) || await_room(task, txn->kv, set->tail.len, err))
        return err->code;

    /* Many transactions may wait here at once, so each holds its changes only in the command. */
    size_t len = set->tail.len;
    txn_command_begin(&command, &head, NULL);
    buf_put(&command, set->tail.data, len);
    mem_tag_buf(BUDGET_RPC, &command);
    buf_done(&set->tail);

    txn->kv->chunk_bytes += len;
    int code = txn_send_command(task, txn->kv, set->group, &command, txn->options.deadline_ns,
                                &answer, &status, err);
    txn->kv->chunk_bytes -= len;
    bool has_failed = code || bug_if(status != TXN_OK, err);
    if (has_failed)
        put_tail(set, command.data + command.len - len, len);
    buf_done(&command);
    if (has_failed)
        return err->code;

    if (!set->chunks.len)
        txn_key_make(buf_extend(&set->chunks, TXN_KEY_MAX), 'W', &txn->id);
    buf_put_le32(&set->chunks, (uint32_t)answer.first);
    buf_put_le32(&set->chunks, head.epoch);
    buf_put_le32(&set->chunks, (uint32_t)len);
    return 0;
}

static int append(struct task *task, struct kv_txn *txn, uint32_t scope, const void *record,
                  uint32_t len, struct err *err)
{
    if (!txn->writes.change_set)
        txn->writes.change_set = arena_new(&txn->arena, struct kv_change_set);
    struct kv_change_set *set = txn->writes.change_set;
    size_t chunk_bytes = (size_t)OPTIMIZATION(journal_chunk_bytes);
    uint64_t start = set->len;
    assert(len && !txn->commit.has_begun && (!set->len || set->scope == scope));
    kv_change_set_mark(set, txn->seq);
    txn->retry = KV_RETRY_NONE;
    set->scope = scope;
    buf_put_le32(&set->tail, len);
    set->len += sizeof len;
    for (size_t at = 0; at < len;) {
        if (set->tail.len >= chunk_bytes && store_tail(task, txn, err)) {
            kv_change_set_cut(set, start);
            return err->code;
        }
        size_t room = chunk_bytes - set->tail.len, part = len - at < room ? len - at : room;
        put_tail(set, (const uint8_t *)record + at, part);
        set->len += part;
        at += part;
    }
    return 0;
}

int kv_journal_append(struct task *task, struct kv_txn *txn, uint32_t scope, const void *record,
                      uint32_t len, struct err *err)
{
    const struct buf *first = txn->options.client ? txn->options.client->first_record : NULL;
    if (first && !kv_journal_has_records(txn) &&
        append(task, txn, scope, first->data, (uint32_t)first->len, err))
        return err->code;
    return append(task, txn, scope, record, len, err);
}

int kv_journal_define(struct task *task, struct kv_txn *txn, uint32_t scope, uint32_t key,
                      uint64_t hash, const void *record, uint32_t len, struct err *err)
{
    uint32_t slot = key % KV_DEFINITION_SLOTS;
    if (hash && txn->writes.change_set && txn->writes.change_set->definitions[slot] == hash)
        return 0;
    if (kv_journal_append(task, txn, scope, record, len, err))
        return err->code;
    txn->writes.change_set->definitions[slot] = hash;
    return 0;
}

bool kv_journal_has_records(const struct kv_txn *txn)
{
    return txn->writes.change_set && txn->writes.change_set->len;
}

/* Stored chunks never change, so the record then becomes a chunk that is listed before them. */
int kv_journal_prepend(struct task *task, struct kv_txn *txn, const void *record, uint32_t len,
                       struct err *err)
{
    struct kv_change_set *set = txn->writes.change_set;
    struct buf rest = set->tail;
    size_t listed_bytes = set->chunks.len;
    set->tail = (struct buf){0};
    set->len += sizeof len + len;
    buf_put_le32(&set->tail, len);
    buf_put(&set->tail, record, len);
    int code = listed_bytes ? store_tail(task, txn, err) : 0;
    if (!code && listed_bytes) {
        uint8_t added[TXN_CHUNK_REF_BYTES], *first = set->chunks.data + TXN_KEY_MAX;
        memcpy(added, set->chunks.data + listed_bytes, sizeof added);
        memmove(first + sizeof added, first, listed_bytes - TXN_KEY_MAX);
        memcpy(first, added, sizeof added);
    }
    put_tail(set, rest.data, rest.len);
    buf_done(&rest);
    return code;
}

/* No reader has this scope, so none looks for the records that the length promises. */
int kv_journal_skip(struct task *task, struct kv_txn *txn, uint64_t lsn_count, struct err *err)
{
    enum { FILLER_SCOPE = 0 };
    int code = append(task, txn, FILLER_SCOPE, "", 1, err);
    txn->writes.change_set->len += code ? 0 : lsn_count;
    return code;
}

int kv_journal_align(struct task *task, struct kv_txn *txn, uint32_t scope, uint64_t own_lsn,
                     uint64_t shared_lsn, struct err *err)
{
    enum { MARGINS = 2 * KV_JOURNAL_MARGIN };
    assert(scope && own_lsn != shared_lsn && !kv_journal_has_records(txn));
    if (append(task, txn, scope, "", 1, err))
        return err->code;

    /* A gap can exceed a small difference. The next alignment then has enough to share. */
    struct kv_change_set *set = txn->writes.change_set;
    if (own_lsn > shared_lsn + MARGINS) {
        set->audience = AUDIENCE_OTHERS;
        set->len = own_lsn - shared_lsn - MARGINS;
    } else {
        set->audience = AUDIENCE_OWN_GAP;
        set->len += shared_lsn > own_lsn ? shared_lsn - own_lsn : 0;
    }
    return 0;
}

int kv_change_set_seal(struct task *task, struct kv_txn *txn, size_t tail_max, struct err *err)
{
    const struct kv_change_set *set = txn->writes.change_set;
    if (!set || !set->len || set->is_adopted)
        return 0;
    if (set->tail.len > tail_max ? store_tail(task, txn, err) : choose_group(task, txn, err))
        return err->code;
    struct kv_part *part = kv_txn_part(txn, set->group);
    part->rows = true;
    return bug_if(!part->incarnation, err) ? (int)err->code : 0;
}
