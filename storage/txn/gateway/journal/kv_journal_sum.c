/* kv_journal_sum.c: measures and trims the change journals of all groups (journal.md, J6, J7). */
#include "base/runtime/fan_out.h"
#include "storage/kv_availability.h"
#include "storage/kv_full_disk.h"
#include "storage/txn/entry/txn_journal.h"
#include "storage/txn/entry/txn_ledger.h"
#include "storage/txn/gateway/journal/kv_journal_ledgers.h"

struct sum {
    struct kv *kv;
    uint8_t request;
    uint64_t argument;
    uint32_t scope;

    struct kv_journal_response system;
    /* Until the system group has answered, `needed` has only the groups that all readers need. */
    struct journal_group_set needed, asked;
    uint32_t group_count;
    struct buf batch;       /* The groups that are being asked, as a u32 each. */
    struct buf own_ledgers; /* For each group that has answered, its ID and its ledgers (sized). */

    uint64_t bytes, count;
    hlc_time filed_ts,
        written_ts; /* The last shared change set, and the last commit of a data group. */
    struct err failure;
};

/* ---- one group ---- */

static void add_last_commit(struct sum *sum, uint32_t group, struct buf_reader rest)
{
    hlc_time ts = buf_take_le64(&rest), table_ts = 0;
    if (buf_reader_left(&rest)) {
        buf_take_u8(&rest);
        table_ts = buf_take_le64(&rest);
    }

    /* Only the named table counts, because the positions of slots are commits there too. */
    if (group == PLACE_SYSTEM_GROUP)
        ts = table_ts;
    if (ts > sum->written_ts)
        sum->written_ts = ts;

    buf_put_le32(&sum->own_ledgers, group);
    buf_put_sized(&sum->own_ledgers, rest.at, buf_reader_left(&rest));
}

static void add_response(struct sum *sum, uint32_t group,
                         const struct kv_journal_response *response)
{
    struct buf_reader rest = response->rest;
    if (sum->request == JOURNAL_LAST_COMMIT)
        add_last_commit(sum, group, rest);
    else
        sum->bytes += buf_take_le64(&rest);
    if (sum->request == JOURNAL_TOTAL)
        sum->count += buf_take_le64(&rest);

    if (response->newest_ts > sum->filed_ts)
        sum->filed_ts = response->newest_ts;
    if (response->group_count > sum->group_count)
        sum->group_count = response->group_count;
}

/* Any group can have uncaptured commits, or the chunks of an aborted transaction. */
static bool should_ask(const struct sum *sum, uint32_t group)
{
    return journal_group_set_has(&sum->needed, group) ||
           (sum->request != JOURNAL_TOTAL && kv_group_has_quorum(sum->kv, group));
}

/* Returns whether the group has filed a shared change set, or may be about to. */
static bool has_journal(const struct sum *sum, const struct kv_journal_response *response)
{
    bool has_flag =
        sum->request == JOURNAL_LAST_COMMIT && buf_reader_left(&response->rest) > sizeof(hlc_time);
    return response->newest_ts || (has_flag && response->rest.at[sizeof(hlc_time)]);
}

static int add_group(struct task *task, void *arg, uint32_t index, struct err *err)
{
    struct sum *sum = arg;
    uint32_t group = load_le32(sum->batch.data + (index * sizeof group));
    struct kv_journal_response other = {0};
    struct kv_journal_response *response = group == PLACE_SYSTEM_GROUP ? &sum->system : &other;
    int code = kv_journal_await(task, sum->kv, group, sum->request, sum->argument, sum->scope,
                                response, err);

    /* A recovered system group may have lost a part of its list. */
    if (!code && has_journal(sum, response) && !kv_journal_is_listed(sum->kv, group))
        code = kv_journal_enlist(task, sum->kv, group, err);

    if (!code)
        add_response(sum, group, response);
    else if (should_ask(sum, group)) /* The other groups continue. */
        sum->failure = *err;
    else /* The system group's answer may yet show that it is needed. */
        journal_group_set_put(&sum->asked, group, false);
    buf_done(&other.result.body);
    return 0;
}

/* ---- all groups ---- */

/* Collects the groups that are still to be asked, and returns their number. */
static uint32_t choose_batch(struct sum *sum)
{
    buf_reset(&sum->batch);
    for (uint32_t group = PLACE_SYSTEM_GROUP; group <= sum->group_count; group++) {
        if (journal_group_set_has(&sum->asked, group) || !should_ask(sum, group))
            continue;
        journal_group_set_put(&sum->asked, group, true);
        buf_put_le32(&sum->batch, group);
    }
    return (uint32_t)(sum->batch.len / sizeof(uint32_t));
}

static int ask_groups(struct task *task, struct sum *sum, struct err *err)
{
    int code = 0;
    for (uint32_t count; !code && (count = choose_batch(sum));)
        code = fan_out(task, "journal_sum", count, add_group, sum, err);
    return code;
}

/* The list has the final totals of the retired ledgers (J15). A group that was not trimmed counts
 * as one byte, so that the caller tries again. */
static void add_unasked(struct sum *sum)
{
    struct buf_reader in = sum->system.ledgers;
    for (struct txn_ledger ledger;
         sum->request == JOURNAL_TOTAL && txn_ledger_take(&in, &ledger);) {
        if (journal_group_set_has(&sum->asked, ledger.group))
            continue;
        sum->bytes += ledger.size;
        sum->count += ledger.count;
    }

    for (uint32_t group = PLACE_DATA_GROUP_FIRST; group <= sum->group_count; group++)
        sum->bytes += sum->request == JOURNAL_TRIM && !journal_group_set_has(&sum->asked, group);
}

static int repair_ledgers(struct task *task, struct sum *sum, struct err *err)
{
    struct buf_reader in = buf_reader_of(buf_text(&sum->own_ledgers), sum->own_ledgers.len);
    while (buf_reader_left(&in)) {
        size_t len = 0;
        uint32_t group = buf_take_le32(&in);
        const uint8_t *own = buf_take_sized(&in, &len);
        if (kv_journal_ledgers_repair(task, sum->kv, group, buf_reader_of(own, len),
                                      sum->system.ledgers, err))
            return err->code;
    }
    return 0;
}

static int ask_all_groups(struct task *task, struct sum *sum, struct err *err)
{
    sum->group_count = store_group_count(sum->kv->store);
    for (uint32_t group = PLACE_SYSTEM_GROUP; group <= sum->group_count; group++)
        journal_group_set_put(&sum->needed, group,
                              kv_journal_is_listed(sum->kv, group) &&
                                  !kv_journal_is_in_tablespace(sum->kv, group));
    if (ask_groups(task, sum, err))
        return err->code;

    if (!sum->failure.code) {
        uint8_t key[KV_JOURNAL_KEY_BYTES];
        txn_journal_key_after(key, sum->request == JOURNAL_TOTAL ? sum->argument : HLC_MAX);
        uint32_t last =
            kv_journal_find_needed(sum->kv, &sum->system, sum->scope, key, &sum->needed);
        sum->group_count = last > sum->group_count ? last : sum->group_count;
        if (ask_groups(task, sum, err))
            return err->code;
    }
    if (sum->failure.code) {
        *err = sum->failure;
        return err->code;
    }

    add_unasked(sum);
    return repair_ledgers(task, sum, err);
}

static int add_all_groups(struct task *task, struct sum *sum, struct err *err)
{
    int code = ask_all_groups(task, sum, err);
    buf_done(&sum->system.result.body);
    buf_done(&sum->batch);
    buf_done(&sum->own_ledgers);
    return code;
}

hlc_time kv_journal_position_ts(const struct kv_journal_position *position)
{
    return load_be64(position->key);
}

int kv_journal_position_at(struct task *task, struct kv *kv, uint32_t scope, hlc_time ts,
                           struct kv_journal_position *out, struct err *err)
{
    struct sum sum = {.kv = kv, .request = JOURNAL_TOTAL, .argument = ts, .scope = scope};
    (void)!hlc_merge(kv->hlc, ts); /* Otherwise the leaders' clocks get there by themselves. */
    int code = add_all_groups(task, &sum, err);
    *out = (struct kv_journal_position){.lsn = sum.bytes, .count = sum.count};
    txn_journal_key_after(out->key, ts);
    return code;
}

int kv_journal_catch_up(struct task *task, struct kv *kv, hlc_time written_ts, storage_id table,
                        bool uses_reserve, struct err *err)
{
    struct sum sum = {
        .kv = kv, .request = JOURNAL_LAST_COMMIT, .argument = table, .written_ts = written_ts};
    int code = add_all_groups(task, &sum, err);
    if (code || sum.filed_ts >= sum.written_ts)
        return code;
    struct kv_txn_options options = {.isolation = KV_READ_COMMITTED, .class_ = TASK_TXN};
    struct kv_txn *txn = kv_txn_begin(kv, &options);
    if (uses_reserve)
        kv_full_disk_use_reserve(txn);
    if (!kv_journal_skip(task, txn, 0, err))
        return kv_commit(task, txn, NULL, err);
    kv_abort(task, txn);
    return err->code;
}

int kv_journal_trim(struct task *task, struct kv *kv, hlc_time floor, uint64_t *kept_bytes,
                    struct err *err)
{
    struct sum sum = {.kv = kv, .request = JOURNAL_TRIM, .argument = floor};
    int code = add_all_groups(task, &sum, err);
    *kept_bytes = sum.bytes;
    return code;
}
