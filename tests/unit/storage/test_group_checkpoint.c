/* Tests how far a checkpoint truncates the Raft log while a follower is down, and that shutdown
 * does not wait for the truncation. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/tablet/group_int.h"
#include "storage/tablet/group_retention.h"
#include "tests/unit/storage/store_cluster.h"

enum { RETAIN_BYTES = 1 << 20 };

/* Writes n entries of RETAIN_BYTES / 16 bytes each, and then takes a checkpoint. */
static void write_and_save(struct task *task, struct cluster *c, struct group *g, int n)
{
    for (int i = 0; i < n; i++)
        send_ballast(task, c, g, RETAIN_BYTES / 16);
    rt_ok(group_checkpoint(task, g, NULL, &err), &err);
}

static void sent_body(struct task *task, void *arg)
{
    struct cluster c;
    start_cluster(task, &c, 3);
    struct group *g = wait_leader(task, &c);
    rt_check(set_register(task, &c, g, 1) == 1);
    check_equal(task, &c);
    int away = (int)(store_node_id(g->store) % 3);
    stop_node(task, &c, away);
    g = wait_leader(task, &c);
    /* Wait until the node counts as dead, so that the leader sends no real snapshot. */
    while (store_node_alive(g->store, (uint32_t)away + 1))
        rt_ok(task_sleep(task, 10 * MS, &err), &err);
    g->store->config.log_retain_bytes = RETAIN_BYTES;
    /* While a snapshot is in transit, every checkpoint must retain the entries after it. */
    raft_replica_id to = (raft_replica_id)away + 1;
    raft_index sent = g->applied.complete;
    group_retention_begin_snapshot(g, to, sent);
    write_and_save(task, &c, g, 1);
    write_and_save(task, &c, g, 64);
    rt_check(g->checkpoint.log_cut <= sent);
    /* If the log was already truncated past a lost snapshot, no entries are retained for it. */
    group_retention_postpone_snapshot(g, to);
    write_and_save(task, &c, g, 1);
    raft_index cut = g->checkpoint.log_cut;
    rt_check(cut > sent);
    group_retention_begin_snapshot(g, to, sent);
    write_and_save(task, &c, g, 64);
    rt_check(g->checkpoint.log_cut > cut);
    /* Nothing is retained for an absent replica that needs a snapshot anyway. */
    rt_check(g->checkpoint.log_cut == g->checkpoint.index);
    start_node(task, &c, away);
    check_equal(task, &c);
    stop_cluster(task, &c);
}

static void test_sent(void **state)
{
    rt_test_run(sent_body, NULL);
}

/* A transfer can take so long that the WAL grows to many times its normal size meanwhile. */
static void long_body(struct task *task, void *arg)
{
    struct cluster c;
    start_cluster(task, &c, 3);
    struct group *g = wait_leader(task, &c);
    rt_check(set_register(task, &c, g, 1) == 1);
    check_equal(task, &c);
    int away = (int)(store_node_id(g->store) % 3);
    stop_node(task, &c, away);
    g = wait_leader(task, &c);
    raft_index sent = g->applied.complete;
    for (int i = 0; i < 36; i++) {
        /* Any replica may become the leader on a busy machine. */
        group_retention_begin_snapshot(wait_leader(task, &c), (raft_replica_id)away + 1, sent);
        send_ballast(task, &c, g, 4 << 20);
        rt_ok(group_checkpoint(task, wait_leader(task, &c), NULL, &err), &err);
    }
    rt_check(wal_is_long(g->store->wal) && g->checkpoint.log_cut <= sent);
    stop_cluster(task, &c);
}

static void test_long(void **state)
{
    rt_test_run(long_body, NULL);
}

/* After its final checkpoint, a node must stop without waiting to record the log truncation. */
static void full_body(struct task *task, void *arg)
{
    struct cluster c;
    start_cluster(task, &c, 1);
    struct group *g = wait_leader(task, &c);
    rt_check(set_register(task, &c, g, 1) == 1);
    /* Delay the group's writes as if the WAL were full. */
    core_timer_start(g->sc->core, &g->writes.timer, env_mono_ns(task->env) + 3600000 * MS);
    stop_node(task, &c, 0);
    start_node(task, &c, 0);
    rt_check(set_register(task, &c, wait_leader(task, &c), 1) == 2);
    stop_cluster(task, &c);
}

static void test_full(void **state)
{
    rt_test_run(full_body, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_sent), cmocka_unit_test(test_long),
                                       cmocka_unit_test(test_full)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
