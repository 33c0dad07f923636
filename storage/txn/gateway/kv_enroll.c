/* kv_enroll.c: enrolls a SERIALIZABLE transaction with the leaders of the Raft groups that it first
 * uses after it has acquired its snapshot (transactions.md, V10). See kv_certify.h. */
#include "base/config/optimization.h"
#include "storage/kv_availability.h"
#include "storage/txn/gateway/kv_certify.h"
#include "storage/txn/leader/txn_serial.h"

uint8_t kv_serial_enroll_flags(const struct kv_txn *txn)
{
    bool is_lazy = txn->ssi.serial->is_lazy && !txn->ssi.defers;
    return (txn->ssi.only_reads ? SERIAL_ENROLL_READ_ONLY : 0) | (is_lazy ? SERIAL_ENROLL_LAZY : 0);
}

static int enroll_in(struct task *task, struct kv_txn *txn, uint32_t group, struct err *err)
{
    struct txn_call call;
    struct txn_result result = {0};
    uint8_t flags = kv_serial_enroll_flags(txn) | SERIAL_ENROLL_LATE;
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
    return 0;
}

struct enroll_request {
    struct kv_txn *txn;
    uint32_t group;
    struct task_group *children;
};

static void run_enroll_request(struct task *task, void *arg)
{
    const struct enroll_request *request = arg;
    struct err err;
    err_clear(&err);
    if (enroll_in(task, request->txn, request->group, &err))
        task_group_fail(request->children, &err);
}

int kv_serial_enroll(struct task *task, struct kv_txn *txn, const uint32_t *groups, uint32_t n,
                     struct err *err)
{
    if (!txn->ssi.serial || !txn->ssi.serial->is_lazy || !txn->snapshot.read_ts)
        return 0;
    struct enroll_request requests[n < TXN_GROUP_ID_MAX ? n + 1 : TXN_GROUP_ID_MAX];
    bool is_listed[TXN_GROUP_ID_MAX + 1] = {[PLACE_SYSTEM_GROUP] = true}; /* V2 */
    struct task_group children;
    uint32_t n_requests = 0;
    for (uint32_t i = 0; i < n; i++) {
        kv_serial_reserve(txn, groups[i]);
        struct kv_enrollment *enrollment = &txn->ssi.serial->groups[groups[i]];
        if (!enrollment->ticket && !is_listed[groups[i]])
            requests[n_requests++] = (struct enroll_request){txn, groups[i], &children};
        enrollment->used |= enrollment->ticket && groups[i] != PLACE_SYSTEM_GROUP;
        is_listed[groups[i]] = true;
    }
    if (n_requests <= 1)
        return n_requests ? enroll_in(task, txn, requests[0].group, err) : 0;
    task_group_init(&children, task_core(task));
    for (uint32_t i = 0; i < n_requests; i++)
        task_group_spawn(&children, task->cls, "kv_enroll", run_enroll_request, &requests[i]);
    return task_group_wait(task, &children, err);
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
    return n > OPTIMIZATION(statement_groups_asked) ? 0
                                                    : kv_serial_enroll(task, txn, groups, n, err);
}

int kv_serial_enroll_named(struct task *task, struct kv_txn *txn, struct err *err)
{
    uint32_t groups[TXN_GROUP_ID_MAX], n = 0;
    for (uint32_t group = PLACE_SYSTEM_GROUP; group <= txn->ssi.serial->n_groups; group++)
        if (txn->ssi.serial->groups[group].is_named)
            groups[n++] = group;
    return kv_serial_enroll(task, txn, groups, n, err);
}

/* Fails with system_error (58000) if the statement that begins uses a group that was skipped when
 * txn->ssi.safe_snapshot was checked. */
static int check_skipped(const struct kv_txn *txn, struct err *err)
{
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
    for (uint32_t i = 0; i < n_schemas; i++)
        kv_serial_use(txn, schemas[i]);
    return 0;
}
