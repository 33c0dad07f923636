/* Tests the reply to a table lock request from a node that runs the first version (ddl_node.c). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "base/rpc/rpc.h"
#include "server/schema/common/ddl.h"
#include "server/session/session.h"
#include "tests/support/rt_test.h"

enum { LOCK = 160, UNLOCK = 162, OLD_NODES = 2 };

static struct err err;

struct old_node {
    struct rpc *rpc;
    uint8_t unlocked[16];
    int unlocks;
};

static int note_unlock(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                       struct err *e)
{
    struct old_node *old = ctx;
    /* A real first-version node would reject any other length. */
    rt_check(in->msg_len == sizeof old->unlocked);
    memcpy(old->unlocked, in->msg, in->msg_len);
    old->unlocks++;
    return 0;
}

static void ask(struct task *task, struct old_node *old, uint16_t method, const uint8_t *msg,
                size_t len, bool *granted)
{
    struct rpc_call call = {
        .to = 1, .method = method, .cls = RPC_STATEMENT, .msg = msg, .msg_len = len};
    struct rpc_reply reply;
    rt_ok(rpc_call(task, old->rpc, &call, &reply, &err), &err);
    *granted = reply.msg_len && reply.msg[0];
    rpc_reply_done(&reply);
}

/* The request is refused, and the locks that the requester took on other old nodes are released, so
 * that they do not block other sessions until the upgrade. */
static void run_old_lock(struct task *task, void *arg)
{
    struct runtime *runtime = task->core->runtime;
    struct sql_node node = {.env = task->env, .runtime = runtime};
    struct rpc_config config = {.self = 1, .version = {.level = RPC_LEVEL, .build = 1}};
    struct old_node old[OLD_NODES] = {{0}};
    uint8_t lock[16 + 4 + 1] = {2, 0, 0, 0, 5, 0, 0, 0, 77};
    bool granted;
    node.rpc = rpc_create(runtime, &config);
    rt_ok(ddl_node_init(&node, &err), &err);
    rt_ok(rpc_listen(task, node.rpc, "127.0.0.1", 0, &err), &err);
    for (int i = 0; i < OLD_NODES; i++) {
        config = (struct rpc_config){.self = (node_id)i + 2, .version = {.level = 1}};
        old[i].rpc = rpc_create(runtime, &config);
        rpc_handle(old[i].rpc, UNLOCK, "ddl_unlock", note_unlock, &old[i]);
        rt_ok(rpc_listen(task, old[i].rpc, "127.0.0.1", 0, &err), &err);
        rpc_peer_set(old[i].rpc, 1, "127.0.0.1", rpc_port(node.rpc));
        rpc_peer_set(node.rpc, (node_id)i + 2, "127.0.0.1", rpc_port(old[i].rpc));
        /* This call establishes the connection between the two nodes. */
        ask(task, &old[i], UNLOCK, lock, 16, &granted);
    }
    ask(task, &old[0], LOCK, lock, sizeof lock, &granted);
    rt_check(!granted);
    for (int i = 0; i < OLD_NODES; i++) {
        while (!old[i].unlocks)
            rt_ok(task_sleep(task, 1000000, &err), &err);
        rt_check(memcmp(old[i].unlocked, lock, 16) == 0);
    }
    for (int i = 0; i < OLD_NODES; i++) {
        rpc_stop(task, old[i].rpc);
        rpc_destroy(old[i].rpc);
    }
    rpc_stop(task, node.rpc);
    ddl_node_stop(task, &node);
    ddl_node_done(&node);
    rpc_destroy(node.rpc);
}

static void test_old_lock(void **state)
{
    rt_test_run(run_old_lock, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_old_lock)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
