/* Tests a node that has not yet learned of the cluster version with enlisted groups (J13). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/cluster_version.h"
#include "storage/txn/entry/txn_journal.h"
#include "storage/txn/gateway/kv_journal_groups.h"
#include "tests/unit/storage/kv_cluster.h"

static void run_outdated_node(struct task *task, void *arg)
{
    static struct cluster cluster = {.level = JOURNAL_GROUPS_LEVEL - 1};
    start_cluster(task, &cluster, 1, 1);
    struct kv *kv = cluster.nodes[0].kv;
    uint32_t last = store_group_count(kv->store);

    /* As the leader, it does not fix the base, because it may not know all earlier groups. */
    struct kv_journal_response response = {0};
    struct buf request = {0};
    buf_put_u8(&request, JOURNAL_ENLIST);
    buf_put_le64(&request, last);
    rt_ok(kv_journal_ask(task, kv, PLACE_SYSTEM_GROUP, &request, 0, &response, &err), &err);
    rt_check(!buf_reader_left(&response.rest));
    buf_done(&response.result.body);

    /* As a gateway, it waits before it files in a group that may have been added later. */
    rt_ok(kv_journal_enlist(task, kv, last, &err), &err);
    task_deadline_set(task, env_mono_ns(task->env) + MS, ERR_QUERY_CANCELED, "timeout");
    rt_check(kv_journal_enlist(task, kv, last + 1, &err) == ERR_QUERY_CANCELED);

    task_mask(task);
    stop_cluster(task, &cluster);
    task_unmask(task);
}

static void test_outdated_node_waits(void **state)
{
    rt_test_run(run_outdated_node, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_outdated_node_waits)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
