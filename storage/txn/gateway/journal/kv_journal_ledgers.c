/* kv_journal_ledgers.c: retires the ledgers that are out of use, and repairs their list. */
#include "storage/txn/gateway/journal/kv_journal_ledgers.h"

#include "base/cluster_version.h"
#include "base/runtime/fan_out.h"
#include "storage/kv_availability.h"
#include "storage/txn/entry/txn_journal.h"
#include "storage/txn/entry/txn_ledger.h"

enum { CLOSE_TIMEOUT_MS = 2000 };

static int ask_about(struct task *task, struct kv *kv, uint32_t group, uint8_t request,
                     const struct txn_ledger *ledger, uint64_t deadline_ns,
                     struct kv_journal_response *out, struct err *err)
{
    struct buf body = {0};
    buf_put_u8(&body, request);
    txn_ledger_encode(ledger, &body);
    return kv_journal_ask(task, kv, group, &body, deadline_ns, out, err);
}

/* Gets a response with all listed ledgers. */
static int ask_for_all(struct task *task, struct kv *kv, struct kv_journal_response *out,
                       struct err *err)
{
    return kv_journal_await(task, kv, PLACE_SYSTEM_GROUP, JOURNAL_LAST_COMMIT, 0, 0, out, err);
}

int kv_journal_list_scopes(struct task *task, struct kv *kv, struct buf *scopes, struct err *err)
{
    struct kv_journal_response system = {0};
    int code = ask_for_all(task, kv, &system, err);

    uint32_t last = 0;
    for (struct txn_ledger ledger; !code && txn_ledger_take(&system.ledgers, &ledger);) {
        if (ledger.scope != last)
            buf_put_le32(scopes, ledger.scope);
        last = ledger.scope;
    }
    buf_done(&system.result.body);
    return code;
}

/* ---- retiring ---- */

struct retirement {
    struct kv *kv;
    struct buf ledgers; /* An array of struct txn_ledger. */
};

/* A failure leaves the ledger listed as open, which is safe, until the next attempt. */
static int retire_ledger(struct task *task, void *arg, uint32_t index, struct err *err)
{
    const struct retirement *r = arg;
    const struct txn_ledger *listed =
        (const struct txn_ledger *)(const void *)r->ledgers.data + index;
    if (!kv_group_has_quorum(r->kv, listed->group))
        return 0;

    uint64_t deadline_ns = env_mono_ns(task->env) + (CLOSE_TIMEOUT_MS * TXN_MS);
    struct kv_journal_response response = {0};
    struct txn_ledger closed;
    int code =
        ask_about(task, r->kv, listed->group, JOURNAL_CLOSE, listed, deadline_ns, &response, err);
    if (!code && txn_ledger_take(&response.rest, &closed))
        code =
            ask_about(task, r->kv, PLACE_SYSTEM_GROUP, JOURNAL_RETIRE, &closed, 0, &response, err);
    buf_done(&response.result.body);

    if (code != ERR_QUERY_CANCELED && code != ERR_SYSTEM_ERROR)
        return code;
    err_clear(err);
    return task_check(task, err);
}

static void collect_open(struct retirement *r, const struct kv_journal_response *system)
{
    struct journal_group_set has_shared_ledger = {0};
    struct buf_reader in = system->ledgers;
    for (struct txn_ledger ledger; txn_ledger_take(&in, &ledger);) {
        if (!ledger.scope)
            journal_group_set_put(&has_shared_ledger, ledger.group, true);
        if (txn_ledger_is_open(&ledger) &&
            (ledger.scope || kv_journal_is_in_tablespace(r->kv, ledger.group)))
            buf_put(&r->ledgers, &ledger, sizeof ledger);
    }

    /* These were enlisted for all readers before JOURNAL_DATABASE_LEVEL. */
    for (uint32_t group = PLACE_DATA_GROUP_FIRST; group <= system->group_count; group++) {
        struct txn_ledger ledger = txn_ledger_initial(0, group);
        if (kv_journal_is_listed(r->kv, group) && kv_journal_is_in_tablespace(r->kv, group) &&
            !journal_group_set_has(&has_shared_ledger, group))
            buf_put(&r->ledgers, &ledger, sizeof ledger);
    }
}

int kv_journal_retire_ledgers(struct task *task, struct kv *kv, bool *had_open, struct err *err)
{
    *had_open = false;
    if (store_level(kv->store) < JOURNAL_DATABASE_LEVEL)
        return 0;

    struct kv_journal_response system = {0};
    struct retirement r = {kv};
    int code = ask_for_all(task, kv, &system, err);
    if (!code)
        collect_open(&r, &system);
    buf_done(&system.result.body);

    uint32_t count = (uint32_t)(r.ledgers.len / sizeof(struct txn_ledger));
    *had_open = count > 0;
    if (count)
        code = fan_out(task, "journal_retire", count, retire_ledger, &r, err);
    buf_done(&r.ledgers);
    return code;
}

/* ---- repairing ---- */

/* Moves to the next ledger of the group. At the end, it returns false and the highest scope. */
static bool take_next(struct buf_reader *in, uint32_t group, struct txn_ledger *out)
{
    while (txn_ledger_take(in, out))
        if (out->group == group)
            return true;
    *out = (struct txn_ledger){.scope = UINT32_MAX};
    return false;
}

int kv_journal_ledgers_repair(struct task *task, struct kv *kv, uint32_t group,
                              struct buf_reader own, struct buf_reader listed, struct err *err)
{
    struct kv_journal_response response = {0};
    struct txn_ledger next_own, next_listed;
    bool has_own = take_next(&own, 0, &next_own),
         has_listed = take_next(&listed, group, &next_listed);
    int code = 0;

    /* Both are in the order of their scopes. */
    while (!code && (has_own || has_listed)) {
        uint32_t scope = next_own.scope < next_listed.scope ? next_own.scope : next_listed.scope;
        struct txn_ledger in_group = txn_ledger_initial(scope, group), in_list = in_group;
        if (has_own && next_own.scope == scope) {
            in_group.version = next_own.version;
            has_own = take_next(&own, 0, &next_own);
        }
        if (has_listed && next_listed.scope == scope) {
            in_list = next_listed;
            has_listed = take_next(&listed, group, &next_listed);
        }

        if (!txn_ledger_is_open(&in_list) && in_list.version != in_group.version)
            code =
                ask_about(task, kv, PLACE_SYSTEM_GROUP, JOURNAL_OPEN, &in_group, 0, &response, err);
    }
    buf_done(&response.result.body);
    return code;
}
