/* test_unknown_entry.c: a log entry of a later version stops the replica in front of it, and again
 * at the next start, until a program that knows it goes on from there. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "storage/tablet/group_int.h"
#include "storage/txn/entry/txn_command.h"
#include "tests/support/group_propose.h"
#include "tests/unit/storage/kv_cluster.h"

/* A command as a later version might write it. */
static void make_entry(struct buf *entry, uint8_t kind, uint16_t flags)
{
    struct txn_command head = {.kind = TXN_ALLOC};
    txn_command_begin(entry, &head, NULL);
    entry->data[1] = kind;
    store_le16(entry->data + 2, flags);
}

static struct group *wait_until_it_leads(struct task *task, struct node *n)
{
    struct group *group = store_group(n->store, 2);
    while (!group_is_leader(group))
        rt_ok(task_sleep(task, MS, &err), &err);
    return group;
}

static void meet(struct task *task, uint8_t kind, uint16_t flags)
{
    struct cluster c = {0};
    struct buf entry = {0};
    start_cluster(task, &c, 1, 0);
    struct node *n = &c.nodes[0];
    struct group *group = wait_until_it_leads(task, n);
    n->fatal = "is unknown to this version of Cairn";
    raft_index before = group->applied.index;
    make_entry(&entry, kind, flags);
    struct group_proposal p = {.bytes = entry.data, .size_bytes = entry.len};
    enum group_propose_result result;
    enum group_outcome outcome;
    rt_ok(group_propose(task, group, p.bytes, p.size_bytes, 0, &result, &outcome, NULL, &err),
          &err);
    rt_check(result == GROUP_PROPOSE_ACCEPTED && outcome == GROUP_UNKNOWN);
    rt_check(n->failed && group->applied.index >= before);
    raft_index stands = group->applied.index;
    stop_node(task, &c, 0);
    n->failed = false;
    start_node(task, &c, 0);
    group = store_group(n->store, 2);
    while (!n->failed)
        rt_ok(task_sleep(task, MS, &err), &err);
    rt_check(group->applied.index == stands);
    stop_cluster(task, &c);
    buf_done(&entry);
}

static void kind_body(struct task *task, void *arg)
{
    meet(task, TXN_KIND_LAST + 1, 0);
}

static void flag_body(struct task *task, void *arg)
{
    meet(task, TXN_ALLOC, TXN_FLAGS_KNOWN + 1);
}

static void test_unknown_kind(void **state)
{
    rt_test_run(kind_body, NULL);
}

static void test_unknown_flag(void **state)
{
    rt_test_run(flag_body, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_unknown_kind),
        cmocka_unit_test(test_unknown_flag),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
