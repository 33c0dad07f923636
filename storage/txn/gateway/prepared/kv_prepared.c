/* kv_prepared.c: the side of PREPARE TRANSACTION, COMMIT PREPARED and ROLLBACK PREPARED that runs
 * on the session's node. The requests are described in leader/txn_prepared.h. The anchor group (the
 * Raft group whose log decides whether the transaction is prepared) stores this record:
 *
 *     note    := name (sized), changes?, n (varint), group (varint) x n, the caller's note (sized)
 *     changes := a zero byte, the group that files them (varint), the change set (sized)
 */
#include "storage/kv_prepared.h"

#include "storage/kv_commit_lease.h"
#include "storage/txn/gateway/kv_change_set.h"
#include "storage/txn/gateway/kv_journal_watch.h"
#include "storage/txn/gateway/kv_txn.h"
#include "storage/txn/group/txn_prepared_set.h"

enum { FINISH_ATTEMPTS_MAX = 10, NOTED_TAIL_BYTES_MAX = 1024, COPY_LOCK_TIMEOUT_MS = 30000 };

/* ---- PREPARE TRANSACTION ---- */

static int check_can_prepare(const struct kv_txn *txn, struct err *err)
{
    if (txn->ssi.is_requested)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "PREPARE of a SERIALIZABLE transaction is not supported");
    for (const struct kv_part *part = txn->parts; part < txn->parts + txn->n_parts; part++)
        if (part->gated || txn->created.tables ||
            (part->group == PLACE_SYSTEM_GROUP && part->incarnation))
            return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                           "PREPARE of a transaction that has changed the catalog, or holds table "
                           "locks or advisory locks, is not supported");
    return 0;
}

static int lock_name(struct task *task, struct kv_txn *txn, const struct kv_schema *names,
                     struct bytes_view name, struct err *err)
{
    struct kv_read read = {.isolation = KV_READ_COMMITTED, .read_ts = HLC_MAX};
    struct kv_lock_request request = {.schema = names,
                                      .read = &read,
                                      .mode = KV_LOCK_UPDATE,
                                      .wait = KV_SKIP_LOCKED,
                                      .without_row = true,
                                      .n_rows = 1,
                                      .keys = &name};
    struct batch *changed;
    uint8_t result = KV_ROW_SKIPPED;
    txn->seq++;

    /* Another session may finish the transaction before this one learns that it is prepared. A
     * replay of this lock would then let it be prepared again. */
    lock_log_forgo(txn, kv_txn_part(txn, PLACE_SYSTEM_GROUP));
    int code = kv_lock(task, txn, &request, &result, &changed, err);
    if (code || result == KV_ROW_OK)
        return code;
    return err_set(err, ERR_DUPLICATE_OBJECT, "transaction identifier \"%.*s\" is already in use",
                   (int)name.len, (const char *)view_data(&name));
}

/* Makes one Raft group log the transaction's locks and rows, and retries until the outcome is
 * known. Sets *unsure if an attempt may have been executed although its response was lost. */
static int prepare_in_group(struct task *task, struct kv_txn *txn, uint32_t group,
                            const struct buf *note, bool *unsure, struct err *err)
{
    struct txn_call call;
    struct txn_result result = {0};
    int code;
    kv_txn_call_init(txn, kv_txn_part(txn, group), TXN_OP_PARK, group, &call);
    call.deadline_ns = env_mono_ns(txn->kv->env) + TXN_COMMIT_NS;
    call.body = note->data;
    call.body_len = note->len;
    do {
        code = txn_send(task, txn->kv, &call, false, &result, err);
        *unsure |= result.status == TXN_UNSURE;
    } while (!code && result.status == TXN_UNSURE && !(code = task_sleep(task, 10 * TXN_MS, err)));
    lock_log_close(kv_txn_part(txn, group));
    buf_done(&result.body);
    return code;
}

static bool has_rows_elsewhere(const struct kv_txn *txn, const struct kv_part *part)
{
    return part->incarnation && part->group != txn->anchor_group;
}

/* Prepares the transaction in all its Raft groups. txn->anchor_group comes last, because the log
 * entry in that group is the point at which the transaction becomes prepared (transactions.md, K2).
 */
static int prepare_in_all_groups(struct task *task, struct kv_txn *txn, struct bytes_view name,
                                 struct bytes_view own_note, bool *unsure, struct err *err)
{
    struct buf note = {0};
    uint32_t n = 0;
    bool ignored = false;
    int code = 0;
    for (uint32_t i = 0; i < txn->n_parts && !code; i++) {
        if (!has_rows_elsewhere(txn, &txn->parts[i]))
            continue;
        code = prepare_in_group(task, txn, txn->parts[i].group, &note, &ignored, err);
        n++;
    }

    /* The record of the anchor group names all groups, so that any node can finish them. */
    buf_put_sized(&note, view_data(&name), name.len);
    if (kv_change_set_group(txn)) {
        buf_put_u8(&note, 0);
        buf_put_varint(&note, kv_change_set_group(txn));
        size_t begun = buf_begin_sized(&note);
        kv_change_set_encode(txn, &note);
        buf_end_sized(&note, begun);
    }
    buf_put_varint(&note, n + 1);
    buf_put_varint(&note, txn->anchor_group);
    for (uint32_t i = 0; i < txn->n_parts; i++)
        if (has_rows_elsewhere(txn, &txn->parts[i]))
            buf_put_varint(&note, txn->parts[i].group);
    buf_put_sized(&note, view_data(&own_note), own_note.len);

    if (!code)
        code = prepare_in_group(task, txn, txn->anchor_group, &note, unsure, err);
    buf_done(&note);
    return code;
}

int kv_prepare_transaction(struct task *task, struct kv_txn *txn, const struct kv_schema *names,
                           struct bytes_view name, struct bytes_view note, struct err *err)
{
    bool unsure = false;
    int code = kv_fence_admit(task, txn, err);
    bool has_name = txn->started == TXN_STARTED_AS_COPY;
    txn->commit.is_preparing = true;
    if (!code && !has_name)
        code = check_can_prepare(txn, err);
    if (!code)
        code = kv_journal_watch_check(txn, err);
    if (!code)
        code = kv_change_set_seal(task, txn, NOTED_TAIL_BYTES_MAX, err);
    if (!code && !has_name)
        code = lock_name(task, txn, names, name, err);

    if (!code) {
        txn->anchor_group = kv_group_of(txn->kv, names, 0);
        txn->locks.kept = true; /* From here on, an abort must be written to the Raft logs. */
        task_mask(task);
        code = prepare_in_all_groups(task, txn, name, note, &unsure, err);
        task_unmask(task);
    }
    if (code && !unsure) {
        kv_abort(task, txn);
        return code;
    }

    /* If the transaction was not prepared in txn->anchor_group, whose log decides the outcome, the
     * leaders' background maintenance releases its locks in the other Raft groups. */
    kv_txn_free(txn);
    return code ? err_set(err, ERR_STATEMENT_COMPLETION_UNKNOWN,
                          "could not determine whether the transaction was prepared")
                : 0;
}

int kv_prepared_begin_copy(struct task *task, struct kv *kv, const struct kv_schema *names,
                           struct bytes_view name, struct kv_txn **out, struct err *err)
{
    struct kv_txn_options options = {.isolation = KV_READ_COMMITTED,
                                     .lock_timeout_ns = COPY_LOCK_TIMEOUT_MS * TXN_MS,
                                     .class_ = TASK_TXN};
    env_random(kv->env, &options.session, sizeof options.session);
    struct kv_txn *txn = kv_txn_begin(kv, &options);
    txn->started = TXN_STARTED_AS_COPY;
    txn->commit.passes_fence = true;

    int code = lock_name(task, txn, names, name, err);
    if (code)
        kv_abort(task, txn);
    if (code && code != ERR_DUPLICATE_OBJECT)
        return code;

    err_clear(err);
    *out = code ? NULL : txn;
    return 0;
}

/* ---- listing prepared transactions ---- */

static struct bytes_view take_view(struct buf_reader *in)
{
    size_t len = 0;
    const uint8_t *bytes = buf_take_sized(in, &len);
    return view_of(bytes ? bytes : (const uint8_t *)"", bytes ? (uint32_t)len : 0);
}

static void decode_prepared(struct buf_reader *in, struct arena *arena, struct kv_prepared_xact *p)
{
    p->txn = kv_txn_id_take(in);
    p->name = take_view(in);
    uint64_t n = buf_take_varint(in);
    if (!n) {
        p->journal_group = (uint32_t)buf_take_varint(in);
        p->change_set = take_view(in);
        in->bad |= p->journal_group > TXN_GROUP_ID_MAX;
        n = buf_take_varint(in);
    }
    in->bad |= !n || n > TXN_GROUPS_MAX;
    p->n_groups = in->bad ? 0 : (uint32_t)n;
    uint32_t *groups = arena_array(arena, uint32_t, p->n_groups + 1);
    for (uint32_t i = 0; i < p->n_groups; i++) {
        groups[i] = (uint32_t)buf_take_varint(in);
        in->bad |= !groups[i] || groups[i] > TXN_GROUP_ID_MAX;
    }
    p->groups = groups;
    p->note = take_view(in);
}

int kv_prepared_xact_list(struct task *task, struct kv *kv, const struct kv_schema *names,
                          struct arena *arena, struct kv_prepared_xact **out, uint32_t *n,
                          struct err *err)
{
    struct txn_call call = {.op = TXN_OP_PARKED, .group = kv_group_of(kv, names, 0)};
    struct txn_result result = {0};
    int code = txn_send(task, kv, &call, true, &result, err);
    size_t len = code ? 0 : result.body.len;
    struct buf_reader in =
        buf_reader_of(len ? arena_memdup(arena, result.body.data, len) : "", len);
    buf_done(&result.body);
    if (code)
        return code;
    *out = arena_array(arena, struct kv_prepared_xact, len / 16 + 1);
    for (*n = 0; buf_reader_left(&in) && !in.bad; ++*n)
        decode_prepared(&in, arena, &(*out)[*n]);
    return in.bad
               ? err_set(err, ERR_PROTOCOL_VIOLATION, "list of prepared transactions is malformed")
               : 0;
}

/* ---- COMMIT PREPARED and ROLLBACK PREPARED ---- */

/* Fails a COMMIT PREPARED for which `group` lacks the prepared transaction (transactions.md, K6).
 * If this attempt has lost its locks in the anchor group, another session may have finished the
 * transaction, and the error is serialization_failure (40001). */
static int fail_missing_part(struct task *task, struct kv_txn *finisher_txn,
                             const struct kv_prepared_xact *parked, uint32_t group, struct err *err)
{
    struct txn_call call;
    struct txn_result result = {0};
    uint32_t anchor = parked->groups[0];
    kv_txn_call_init(finisher_txn, kv_txn_part(finisher_txn, anchor), TXN_OP_OPEN, anchor, &call);
    int code = txn_send(task, finisher_txn->kv, &call, true, &result, err);
    buf_done(&result.body);
    if (code)
        return code;
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "prepared transaction with identifier \"%.*s\" cannot be committed",
            (int)parked->name.len, (const char *)view_data(&parked->name));
    err_detail(err, "Group %u lost its part of the transaction when the group was recovered.",
               group);
    return err_hint(err, "End the transaction with ROLLBACK PREPARED.");
}

/* Sets *may_write if the anchor group's leader knows BACKUP_PREPARED_LEVEL. The level of this node
 * would not do, because another node may have learned of the finalization first. */
static int take_over_locks(struct task *task, struct kv_txn *finisher_txn,
                           const struct kv_prepared_xact *parked, const struct kv_finish *how,
                           bool *found, bool *may_write, struct err *err)
{
    struct buf body = {0};
    struct txn_result result = {0};
    int code = 0;

    *found = true;
    for (uint32_t i = 0; i < parked->n_groups && !code && *found; i++) {
        /* The system group has no rows of the prepared transaction, only those of how->write. */
        bool is_anchor = i == 0;
        buf_reset(&body);
        kv_txn_id_put(&body, &parked->txn);
        buf_put_u8(&body, how->commits || (is_anchor && how->write));

        struct kv_part *part = kv_txn_part(finisher_txn, parked->groups[i]);
        part->rows = true;
        code = kv_txn_request(task, finisher_txn, part, TXN_OP_ADOPT, 0, &body, NULL, &result, err);
        if (!code && is_anchor)
            *may_write = result.body.len > 0;
        if (code || part->incarnation)
            continue;

        /* A rollback goes on without the group. If another session has finished the transaction,
         * this attempt has lost its locks in the anchor group and cannot commit. */
        if (is_anchor)
            *found = false;
        else if (how->commits)
            code = fail_missing_part(task, finisher_txn, parked, parked->groups[i], err);
    }
    buf_done(&body);
    buf_done(&result.body);
    return code;
}

int kv_finish_prepared(struct task *task, struct kv *kv, const struct kv_txn_options *options,
                       const struct kv_prepared_xact *parked, const struct kv_finish *how,
                       bool *found, struct err *err)
{
    int code = ERR_SERIALIZATION_FAILURE;
    for (uint32_t tries = 0; code == ERR_SERIALIZATION_FAILURE && tries < FINISH_ATTEMPTS_MAX;
         tries++) {
        struct kv_txn *finisher_txn = kv_txn_begin(kv, options);
        /* Snapshots find the transaction in the list until now, so any lease will do (R21). */
        kv_txn_require_lease(finisher_txn, UINT64_MAX);
        finisher_txn->commit.passes_fence = how->passes_fence;

        bool may_write = false;
        err_clear(err);
        code = take_over_locks(task, finisher_txn, parked, how, found, &may_write, err);
        if (!code && *found && may_write && how->write) {
            finisher_txn->seq++;
            code = how->write(task, finisher_txn, how->ctx, err);
        }
        if (!code && how->commits && parked->journal_group)
            code =
                kv_change_set_adopt(finisher_txn, parked->journal_group, &parked->change_set, err);

        if (code || !*found)
            kv_abort(task, finisher_txn);
        else
            code = kv_commit(task, finisher_txn, NULL, err);
    }
    return code;
}
