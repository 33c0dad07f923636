/* The gateway's side of parking; leader/txn_prepared.h has the requests. What the anchor keeps:
 *
 *     note := name (sized), n (varint), group (varint) x n, the caller's note (sized)
 */
#include "storage/kv_prepared.h"
#include "storage/txn/gateway/kv_txn.h"

enum { UNPARK_TRIES = 10 };

/* ---- parking -------------------------------------------------------------------------------- */

static int check_parkable(const struct kv_txn *txn, struct err *err)
{
    if (txn->serializable)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "PREPARE of a SERIALIZABLE transaction is not supported");
    for (const struct kv_part *part = txn->parts; part < txn->parts + txn->n_parts; part++)
        if (part->gated || txn->privates ||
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
    int code = kv_lock(task, txn, &request, &result, &changed, err);
    if (code || result == KV_ROW_OK)
        return code;
    return err_set(err, ERR_DUPLICATE_OBJECT, "transaction identifier \"%.*s\" is already in use",
                   (int)name.len, (const char *)view_data(&name));
}

/* *unsure: a try may have been executed without an answer. */
static int park_in(struct task *task, struct kv_txn *txn, uint32_t group, const struct buf *note,
                   bool *unsure, struct err *err)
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
    buf_done(&result.body);
    return code;
}

static bool has_rows_elsewhere(const struct kv_txn *txn, const struct kv_part *part)
{
    return part->incarnation && part->group != txn->anchor_group;
}

/* The anchor last: that is the moment (K2). */
static int park_all(struct task *task, struct kv_txn *txn, struct bytes_view name,
                    struct bytes_view own_note, bool *unsure, struct err *err)
{
    struct buf note = {0};
    uint32_t n = 0;
    bool ignored = false;
    int code = 0;
    for (uint32_t i = 0; i < txn->n_parts && !code; i++) {
        if (!has_rows_elsewhere(txn, &txn->parts[i]))
            continue;
        code = park_in(task, txn, txn->parts[i].group, &note, &ignored, err);
        n++;
    }
    buf_put_sized(&note, view_data(&name), name.len);
    buf_put_varint(&note, n + 1);
    buf_put_varint(&note, txn->anchor_group);
    for (uint32_t i = 0; i < txn->n_parts; i++)
        if (has_rows_elsewhere(txn, &txn->parts[i]))
            buf_put_varint(&note, txn->parts[i].group);
    buf_put_sized(&note, view_data(&own_note), own_note.len);
    if (!code)
        code = park_in(task, txn, txn->anchor_group, &note, unsure, err);
    buf_done(&note);
    return code;
}

int kv_park(struct task *task, struct kv_txn *txn, const struct kv_schema *names,
            struct bytes_view name, struct bytes_view note, struct err *err)
{
    bool unsure = false;
    int code = check_parkable(txn, err);
    if (!code)
        code = lock_name(task, txn, names, name, err);
    if (!code) {
        txn->anchor_group = kv_group_of(txn->kv, names, 0);
        txn->kept = true; /* an abort goes by entries from now on */
        task_mask(task);
        code = park_all(task, txn, name, note, &unsure, err);
        task_unmask(task);
    }
    if (code && !unsure) {
        kv_abort(task, txn);
        return code;
    }
    kv_txn_free(txn); /* what the anchor has not parked is found by upkeep */
    return code ? err_set(err, ERR_STATEMENT_COMPLETION_UNKNOWN,
                          "whether the transaction was prepared could not be learnt")
                : 0;
}

/* ---- looking -------------------------------------------------------------------------------- */

static struct bytes_view take_view(struct buf_reader *in)
{
    size_t len = 0;
    const uint8_t *bytes = buf_take_sized(in, &len);
    return view_of(bytes ? bytes : (const uint8_t *)"", bytes ? (uint32_t)len : 0);
}

static void take_parked(struct buf_reader *in, struct arena *arena, struct kv_parked *p)
{
    p->txn.gateway = buf_take_le32(in);
    p->txn.boot_epoch = buf_take_le32(in);
    p->txn.number = buf_take_le64(in);
    p->name = take_view(in);
    uint64_t n = buf_take_varint(in);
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

int kv_parked_list(struct task *task, struct kv *kv, const struct kv_schema *names,
                   struct arena *arena, struct kv_parked **out, uint32_t *n, struct err *err)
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
    *out = arena_array(arena, struct kv_parked, len / 16 + 1);
    for (*n = 0; buf_reader_left(&in) && !in.bad; ++*n)
        take_parked(&in, arena, &(*out)[*n]);
    return in.bad ? err_set(err, ERR_PROTOCOL_VIOLATION, "list of parked transactions is malformed")
                  : 0;
}

/* ---- its end -------------------------------------------------------------------------------- */

static int adopt_all(struct task *task, struct kv_txn *heir, const struct kv_parked *parked,
                     bool commits, bool *found, struct err *err)
{
    struct buf body = {0};
    struct txn_result result = {0};
    int code = 0;
    buf_put_le32(&body, parked->txn.gateway);
    buf_put_le32(&body, parked->txn.boot_epoch);
    buf_put_le64(&body, parked->txn.number);
    buf_put_u8(&body, commits);
    *found = true;
    for (uint32_t i = 0; i < parked->n_groups && !code && *found; i++) {
        struct kv_part *part = kv_txn_part(heir, parked->groups[i]);
        part->rows = true;
        code = kv_txn_request(task, heir, part, TXN_OP_ADOPT, 0, &body, NULL, &result, err);
        if (code || part->incarnation)
            continue;
        if (i) /* it has lost the anchor, and another has been here */
            code = err_set(err, ERR_SERIALIZATION_FAILURE, "the leader of a group changed");
        else
            *found = false;
    }
    buf_done(&body);
    buf_done(&result.body);
    return code;
}

int kv_unpark(struct task *task, struct kv *kv, const struct kv_txn_options *options,
              const struct kv_parked *parked, bool commits, bool *found, struct err *err)
{
    int code = ERR_SERIALIZATION_FAILURE;
    for (uint32_t tries = 0; code == ERR_SERIALIZATION_FAILURE && tries < UNPARK_TRIES; tries++) {
        struct kv_txn *heir = kv_txn_begin(kv, options);
        err_clear(err);
        code = adopt_all(task, heir, parked, commits, found, err);
        if (code || !*found)
            kv_abort(task, heir);
        else
            code = kv_commit(task, heir, NULL, err);
    }
    return code;
}
