/* Tests which SERIALIZABLE transactions make a leader pause new writers before a transfer. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "storage/txn/leader/txn_leader.h"
#include "tests/unit/storage/kv_cluster.h"

enum { MINUTE_US = 60000000 };

/* Returns whether writers are paused while a reader that registered at `ticket` is running. */
static bool pauses_writers(struct kv *kv, hlc_time ticket, bool is_forced)
{
    static struct txn_group group;
    group = (struct txn_group){.kv = kv};
    serial_table_init(&group.serial);
    serial_enroll(&group.serial, &(struct kv_txn_id){0}, true, ticket, SERIAL_NEVER);
    rt_check(!kv_machine_ops.lull(&group, true, is_forced));
    serial_table_clear(&group.serial);
    return group.lull;
}

static void run_readers(struct task *task, void *arg)
{
    static struct cluster cluster;
    start_cluster(task, &cluster, 1, 1);
    struct kv *kv = cluster.nodes[0].kv;
    /* The recent ticket is in the future, so that it stays recent on a slow machine. */
    hlc_time recent = hlc_make(hlc_wall_us(kv->hlc) + MINUTE_US, 0);
    hlc_time old = hlc_make(hlc_wall_us(kv->hlc) - MINUTE_US, 0);
    rt_check(pauses_writers(kv, recent, false));
    rt_check(!pauses_writers(kv, old, false));
    rt_check(pauses_writers(kv, old, true));
    stop_cluster(task, &cluster);
}

static void test_long_reader_does_not_pause_writers(void **state)
{
    rt_test_run(run_readers, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_long_reader_does_not_pause_writers)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
