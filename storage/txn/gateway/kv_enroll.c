/* kv_enroll.c: enrolls a SERIALIZABLE transaction with the leaders of the Raft groups that it first
 * uses after it has acquired its snapshot (transactions.md, V10). See kv_certify.h. */
#include "base/config/optimization.h"
#include "storage/kv_availability.h"
#include "storage/kv_range.h"
#include "storage/txn/gateway/kv_certify.h"
#include "storage/txn/gateway/kv_groups.h"
#include "storage/txn/gateway/kv_late_groups.h"
#include "storage/txn/gateway/kv_members.h"
#include "storage/txn/leader/txn_serial.h"

struct kv_named_table {
    struct kv_named_table *next;
    storage_id id;
};

uint8_t kv_serial_enroll_flags(const struct kv_txn *txn)
{
    /* SET TRANSACTION READ ONLY may follow a write, for which safe snapshots must wait (V9). */
    bool is_read_only = txn->ssi.only_reads && !kv_serial_has_written(txn);
    bool is_lazy = txn->ssi.serial->is_lazy && !txn->ssi.defers;
    return (is_read_only ? SERIAL_ENROLL_READ_ONLY : 0) | (is_lazy ? SERIAL_ENROLL_LAZY : 0);
}

struct enrolling {
    struct kv_txn *txn;
    const uint32_t *groups;
    bool announces_fragments;
};

static int enroll_in(struct task *task, void *arg, uint32_t index, struct err *err)
{
    const struct enrolling *enrolling = arg;
    struct kv_txn *txn = enrolling->txn;
    uint32_t group = enrolling->groups[index];

    struct txn_call call;
    struct txn_result result = {0};
    uint8_t flags = kv_serial_enroll_flags(txn) | SERIAL_ENROLL_LATE;
    if (enrolling->announces_fragments)
        flags |= SERIAL_ENROLL_FRAGMENTS;
    kv_txn_call_init(txn, NULL, TXN_OP_ENROLL, group, &call);
    call.body = &flags;
    call.body_len = sizeof flags;
    int code = txn_send(task, txn->kv, &call, true, &result, err);
    buf_done(&result.body);
    if (code)
        return code;
    /* Another fiber may have enrolled meanwhile and taken predicate locks. If the leader has
     * changed since then, the first ticket must stay, so that certification notices their loss. */
    struct kv_enrollment *enrollment = &txn->ssi.serial->groups[group];
    if (!enrollment->ticket)
        enrollment->ticket = result.incarnation;
    enrollment->used = true;
    enrollment->knows_fragments |= enrolling->announces_fragments;
    return 0;
}

int kv_serial_enroll(struct task *task, struct kv_txn *txn, const uint32_t *groups, uint32_t n,
                     struct err *err)
{
    if (!txn->ssi.serial || !txn->snapshot.read_ts)
        return 0;
    /* Only a move can lead any other transaction beyond the root groups, or to a new group. */
    if (!txn->ssi.serial->is_lazy && !kv_range_move_count(txn->kv))
        return 0;

    uint32_t missing[n < TXN_GROUP_ID_MAX ? n + 1 : TXN_GROUP_ID_MAX], missing_count = 0;
    for (uint32_t i = 0; i < n; i++) {
        if (groups[i] == PLACE_SYSTEM_GROUP) /* V2 */
            continue;

        kv_serial_reserve(txn, groups[i]);
        struct kv_enrollment *enrollment = &txn->ssi.serial->groups[groups[i]];
        if (enrollment->ticket)
            enrollment->used = true;
        else
            kv_groups_add(missing, &missing_count, groups[i]);
    }

    return fan_out(task, "kv_enroll", missing_count, enroll_in, &(struct enrolling){txn, missing},
                   err);
}

/* Notes the groups of the statement that begins, and enrolls in them if they are few. */
static int enroll_statement(struct task *task, struct kv_txn *txn, struct err *err)
{
    const uint32_t *groups = txn->statement.groups;
    uint32_t n = txn->statement.n_groups;
    for (uint32_t i = 0; i < n; i++) {
        kv_serial_reserve(txn, groups[i]);
        struct kv_enrollment *enrollment = &txn->ssi.serial->groups[groups[i]];
        enrollment->is_named |= groups[i] != PLACE_SYSTEM_GROUP;
        enrollment->used |= enrollment->is_named && enrollment->ticket;
    }

    n = kv_late_groups_start(txn);
    return n > OPTIMIZATION(statement_groups_asked) ? 0
                                                    : kv_serial_enroll(task, txn, groups, n, err);
}

void kv_serial_name_members(struct kv_txn *txn)
{
    uint32_t groups[TXN_GROUP_ID_MAX], n = 0;
    for (const struct kv_named_table *t = txn->ssi.serial->named_tables; t; t = t->next)
        if (kv_range_member_count(txn->kv, t->id))
            n = kv_range_add_members(txn->kv, &(struct kv_schema){.id = t->id, .home = t->id},
                                     groups, n);

    for (uint32_t i = 0; i < n; i++) {
        kv_serial_reserve(txn, groups[i]);
        txn->ssi.serial->groups[groups[i]].is_named = true;
    }
}

int kv_serial_enroll_named(struct task *task, struct kv_txn *txn, struct err *err)
{
    struct kv_serial *serial = txn->ssi.serial;
    serial->has_fragments = true;

    /* Later moves carry the transaction along, and the responses reveal the earlier ones (N3). */
    for (;;) {
        uint32_t groups[TXN_GROUP_ID_MAX], n = 0;
        kv_serial_name_members(txn);
        for (uint32_t group = PLACE_SYSTEM_GROUP + 1; group <= serial->n_groups; group++) {
            const struct kv_enrollment *enrollment = &serial->groups[group];
            if ((enrollment->is_named || enrollment->used) && !enrollment->knows_fragments)
                groups[n++] = group;
        }

        if (!n || !txn->snapshot.read_ts)
            return 0;
        if (fan_out(task, "kv_enroll", n, enroll_in, &(struct enrolling){txn, groups, true}, err))
            return err->code;
    }
}

static void name_table(struct kv_txn *txn, storage_id id)
{
    struct kv_serial *serial = txn->ssi.serial;
    for (const struct kv_named_table *t = serial->named_tables; t; t = t->next)
        if (t->id == id)
            return;

    struct kv_named_table table = {serial->named_tables, id};
    serial->named_tables = arena_memdup(&txn->arena, &table, sizeof table);
}

/* Fails with system_error (58000) if the statement that begins uses a group that was skipped when
 * txn->ssi.safe_snapshot was checked. */
static int check_skipped(struct kv_txn *txn, struct err *err)
{
    kv_statement_add_members(txn);

    const struct kv_serial *serial = txn->ssi.safe_snapshot;
    const uint32_t *groups = txn->statement.groups;
    uint32_t n = txn->statement.n_groups;
    for (uint32_t i = 0; i < n; i++) {
        if (groups[i] > serial->n_groups || !serial->groups[groups[i]].is_skipped)
            continue;
        err_set(err, ERR_SYSTEM_ERROR,
                "group %u had no leader when the deferrable transaction began", groups[i]);
        return kv_hint_lost_group(groups[i], err);
    }
    return 0;
}

int kv_serial_begin_statement(struct task *task, struct kv_txn *txn,
                              const struct kv_schema *const *schemas, uint32_t n_schemas,
                              struct err *err)
{
    if (txn->ssi.safe_snapshot && check_skipped(txn, err))
        return err->code;
    if (!txn->ssi.serial)
        return 0;

    if (txn->ssi.serial->is_lazy && enroll_statement(task, txn, err))
        return err->code;
    for (uint32_t i = 0; i < n_schemas; i++) {
        kv_serial_use(txn, schemas[i]);
        name_table(txn, schemas[i]->home);
    }
    return 0;
}
