/* Tests the repair of the list of enlisted groups (J13), and ledgers (J15). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/cluster_version.h"
#include "storage/txn/entry/txn_journal.h"
#include "storage/txn/entry/txn_ledger.h"
#include "storage/txn/gateway/kv_change_set.h"
#include "storage/txn/gateway/kv_journal_groups.h"
#include "tests/unit/storage/kv_cluster.h"

static void send_command(struct task *task, struct kv *kv, uint32_t group, struct buf *take_command)
{
    struct txn_answer answer;
    uint8_t status;
    rt_ok(txn_send_command(task, kv, group, take_command, 0, &answer, &status, &err), &err);
    rt_check(status == TXN_OK);
    rt_check(answer.verdict != TXN_STALE);
    buf_done(take_command);
}

/* Writes a change set into the group's log without enlisting the group. A prepared one stays
 * prepared, because its anchor cannot be reached. */
static void log_change_set(struct task *task, struct kv *kv, uint32_t group, uint8_t kind)
{
    struct kv_txn_options options = {.isolation = KV_READ_COMMITTED, .class_ = TASK_TXN};
    struct kv_txn *txn = kv_txn_begin(kv, &options);
    struct buf set = {0}, command = {0};
    rt_ok(kv_journal_skip(task, txn, 0, &err), &err);
    kv_change_set_encode(txn, &set);

    struct txn_command head = {.kind = kind,
                               .flags = TXN_CHANGE_SET,
                               .txn = txn->id,
                               .epoch = 1,
                               .anchor_group = store_group_count(kv->store) + 1,
                               .ts = hlc_now(kv->hlc),
                               .stamp = hlc_now(kv->hlc)};
    struct txn_item item = {.storage = UINT16_MAX,
                            .op = LOCK_OP_CHANGE_SET,
                            .data = set.data,
                            .data_len = (uint32_t)set.len};
    txn_command_begin(&command, &head, NULL);
    txn_item_put(&command, &item);
    txn_command_set_items(&command, 1);
    send_command(task, kv, group, &command);
    buf_done(&set);
    kv_abort(task, txn);
}

static void run_repair(struct task *task, void *kind)
{
    static struct cluster cluster;
    start_cluster(task, &cluster, 1, 0);
    struct kv *kv = cluster.nodes[0].kv;
    uint32_t last = store_group_count(kv->store);

    /* A recovery from an outdated replica leaves such a list, which lacks a group. */
    struct txn_command head = {
        .kind = TXN_ENLIST, .session = PLACE_DATA_GROUP_FIRST, .epoch = PLACE_SYSTEM_GROUP};
    struct buf command = {0};
    txn_command_begin(&command, &head, NULL);
    send_command(task, kv, PLACE_SYSTEM_GROUP, &command);
    log_change_set(task, kv, last, *(uint8_t *)kind);
    stop_node(task, &cluster, 0);
    start_node(task, &cluster, 0);
    kv = cluster.nodes[0].kv;

    rt_ok(kv_journal_catch_up(task, kv, 0, 0, false, &err), &err);
    rt_check(kv_journal_is_listed(kv, last));
    rt_check(!kv_journal_is_listed(kv, last - 1));
    stop_cluster(task, &cluster);
}

static void test_repair_finds_filed_change_set(void **state)
{
    rt_test_run(run_repair, &(uint8_t){TXN_COMMIT});
}

static void test_repair_finds_prepared_change_set(void **state)
{
    rt_test_run(run_repair, &(uint8_t){TXN_PREPARE});
}

enum { SCOPE = 7, OTHER_SCOPE = 8, SET_BYTES = KV_JOURNAL_MARGIN + 4 + 1 + KV_JOURNAL_MARGIN };

static void commit_own_change_set(struct task *task, struct kv *kv)
{
    struct kv_txn_options options = {.isolation = KV_READ_COMMITTED, .class_ = TASK_TXN};
    struct kv_txn *txn = kv_txn_begin(kv, &options);
    rt_ok(kv_journal_append(task, txn, SCOPE, "x", 1, &err), &err);
    txn->writes.change_set->audience = AUDIENCE_OWN;
    rt_ok(kv_commit(task, txn, NULL, &err), &err);
}

/* Returns by how much the LSN of a scope is above that of the cluster. */
static int64_t measure_lead(struct task *task, struct kv *kv, uint32_t scope)
{
    struct kv_journal_position own, shared;
    hlc_time now = hlc_now(kv->hlc);
    rt_ok(kv_journal_position_at(task, kv, scope, now, &own, &err), &err);
    rt_ok(kv_journal_position_at(task, kv, 0, now, &shared, &err), &err);
    return (int64_t)(own.lsn - shared.lsn);
}

static void run_ledger(struct task *task, void *arg)
{
    static struct cluster cluster;
    start_cluster(task, &cluster, 1, 0);
    struct kv *kv = cluster.nodes[0].kv;

    /* No data group is enlisted, so only its ledger can make a reader ask one. */
    struct txn_command head = {
        .kind = TXN_ENLIST, .session = PLACE_SYSTEM_GROUP, .epoch = PLACE_SYSTEM_GROUP};
    struct buf command = {0};
    txn_command_begin(&command, &head, NULL);
    send_command(task, kv, PLACE_SYSTEM_GROUP, &command);
    commit_own_change_set(task, kv);
    rt_check(measure_lead(task, kv, SCOPE) == SET_BYTES);
    rt_check(measure_lead(task, kv, OTHER_SCOPE) == 0);

    /* The totals survive the retirement, and the next commit opens the ledger again. */
    bool had_open = false;
    rt_ok(kv_journal_retire_ledgers(task, kv, &had_open, &err), &err);
    rt_check(had_open);
    rt_ok(kv_journal_retire_ledgers(task, kv, &had_open, &err), &err);
    rt_check(!had_open);
    rt_check(measure_lead(task, kv, SCOPE) == SET_BYTES);
    commit_own_change_set(task, kv);
    rt_check(measure_lead(task, kv, SCOPE) == SET_BYTES + SET_BYTES);

    /* A recovery of the data group leaves the list with a later version than the group has. */
    enum { LATER_VERSION = 10 };
    struct txn_ledger lost = {SCOPE, PLACE_DATA_GROUP_FIRST, LATER_VERSION, .size = 1};
    txn_ledger_make_command(LEDGER_LISTED, &lost, &command);
    send_command(task, kv, PLACE_SYSTEM_GROUP, &command);
    rt_check(measure_lead(task, kv, SCOPE) == 1);
    rt_ok(kv_journal_catch_up(task, kv, 0, 0, false, &err), &err);
    rt_ok(kv_journal_retire_ledgers(task, kv, &had_open, &err), &err);
    rt_check(had_open);
    rt_check(measure_lead(task, kv, SCOPE) == SET_BYTES + SET_BYTES);

    /* An alignment passes the lead on to all other scopes. */
    struct kv_txn_options options = {.isolation = KV_READ_COMMITTED, .class_ = TASK_TXN};
    struct kv_txn *txn = kv_txn_begin(kv, &options);
    rt_ok(kv_journal_align(task, txn, SCOPE, SET_BYTES + SET_BYTES, 0, &err), &err);
    rt_ok(kv_commit(task, txn, NULL, &err), &err);
    rt_check(measure_lead(task, kv, SCOPE) == 0);
    rt_check(measure_lead(task, kv, OTHER_SCOPE) == 0);
    stop_cluster(task, &cluster);
}

static void test_ledger_is_retired_and_repaired(void **state)
{
    rt_test_run(run_ledger, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_repair_finds_filed_change_set),
                                       cmocka_unit_test(test_repair_finds_prepared_change_set),
                                       cmocka_unit_test(test_ledger_is_retired_and_repaired)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
