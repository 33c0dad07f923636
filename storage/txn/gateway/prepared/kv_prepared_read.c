/* kv_prepared_read.c: asks the leaders for the parts of a prepared transaction. */
#include "storage/kv_prepared_read.h"

#include "storage/txn/entry/txn_journal.h"
#include "storage/txn/gateway/kv_journal_groups.h"
#include "storage/txn/group/txn_prepared_set.h"

static_assert((int)KV_PREPARED_LOCK == LOCK_OP_NONE && (int)KV_PREPARED_PUT == LOCK_OP_PUT &&
              (int)KV_PREPARED_DELETE == LOCK_OP_DELETE);

static int fail_malformed(struct err *err)
{
    return err_set(err, ERR_PROTOCOL_VIOLATION, "part of a prepared transaction is malformed");
}

/* On success, the body of `result` begins with a valid enum kv_prepared_state. */
static int ask_group(struct task *task, struct kv *kv, const struct kv_prepared_xact *xact,
                     uint32_t group, uint8_t ask, struct txn_result *result, struct err *err)
{
    struct txn_call call = {
        .op = TXN_OP_PARKED, .group = group, .txn = xact->txn, .body = &ask, .body_len = 1};
    if (txn_send(task, kv, &call, true, result, err))
        return err->code;
    bool is_valid = result->body.len && result->body.data[0] <= KV_PREPARED_FINISHING;
    return is_valid ? 0 : fail_malformed(err);
}

int kv_prepared_read_state(struct task *task, struct kv *kv, const struct kv_prepared_xact *xact,
                           enum kv_prepared_state *out, struct err *err)
{
    struct txn_result result = {0};
    int code = ask_group(task, kv, xact, xact->groups[0], TXN_PARKED_STATE, &result, err);
    if (!code)
        *out = result.body.data[0];
    buf_done(&result.body);
    return code;
}

static int visit_items(struct task *task, struct buf_reader in, kv_prepared_visit_fn *visit,
                       void *ctx, struct err *err)
{
    for (struct txn_item item; buf_reader_left(&in); task_tick(task, 10)) {
        if (!txn_item_take(&in, &item))
            return fail_malformed(err);
        if (item.op == LOCK_OP_PARKED)
            continue;
        if (item.op > LOCK_OP_DELETE)
            return fail_malformed(err);

        struct kv_prepared_item visited = {item.mode, item.op, view_of(item.key, item.key_len),
                                           view_of(item.data, item.data_len)};
        visit(ctx, item.storage, &visited);
    }
    return 0;
}

int kv_prepared_read_items(struct task *task, struct kv *kv, const struct kv_prepared_xact *xact,
                           kv_prepared_visit_fn *visit, void *ctx, bool *is_whole, struct err *err)
{
    struct txn_result result = {0};
    int code = 0;
    *is_whole = true;
    for (uint32_t i = 1; i < xact->n_groups && *is_whole; i++) {
        if ((code = ask_group(task, kv, xact, xact->groups[i], TXN_PARKED_ITEMS, &result, err)))
            break;
        struct buf_reader in = buf_reader_of(result.body.data, result.body.len);
        *is_whole = buf_take_u8(&in) != KV_PREPARED_ABSENT;
        if ((code = visit_items(task, in, visit, ctx, err)))
            break;
    }
    buf_done(&result.body);
    return code;
}

int kv_prepared_read_changes(struct task *task, struct kv *kv, const struct kv_prepared_xact *xact,
                             uint32_t *scope, struct buf *records, struct err *err)
{
    struct txn_change_set set;
    if (!xact->journal_group)
        return 0;
    if (!txn_change_set_decode(view_data(&xact->change_set), xact->change_set.len, &set))
        return kv_journal_fail_malformed(err);

    struct kv_journal_response chunk = {0};
    int code = 0;
    while (!code && buf_reader_left(&set.chunks)) {
        struct buf_reader piece;
        code = kv_journal_ask_chunk(task, kv, xact->journal_group, &set, &chunk, &piece, err);
        if (!code)
            buf_put(records, piece.at, buf_reader_left(&piece));
    }
    buf_done(&chunk.result.body);
    if (code)
        return code;

    buf_put(records, set.tail.at, buf_reader_left(&set.tail));
    *scope = set.scope;
    return 0;
}
