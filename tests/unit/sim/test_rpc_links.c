/* Tests which connections the RPC layer replaces, and what it relays, on the simulated network. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/metric.h"
#include "base/rpc/rpc_generation.h"
#include "base/rpc/rpc_link.h"
#include "tests/sim/env_sim.h"

enum { NODES = 3, PORT = 7500, ECHO = 1, WAIT, LONG_BYTES = 2 << 20, RATE = 100000 };
enum { CALLER, SERVER, RELAY };

static struct cluster {
    struct sim *sim;
    struct rpc *rpc[NODES];
    struct rpc_call call;
    bool is_one_way, is_pending;
    struct err err;
    int waiting;
} c;

static uint8_t long_payload[LONG_BYTES];

static int serve_echo(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                      struct err *err)
{
    buf_put(&out->payload, in->payload, in->payload_len);
    return 0;
}

static int serve_wait(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                      struct err *err)
{
    c.waiting++;
    int code = task_sleep(task, 40 * SIM_SECOND, err);
    c.waiting--;
    return code;
}

static void make_call(struct task *task, struct rpc *rpc)
{
    struct rpc_reply reply = {0};
    c.err.code = 0;
    if (c.is_one_way)
        assert_int_equal(rpc_send(task->core, rpc, &c.call), RPC_SENT);
    else if (!rpc_call(task, rpc, &c.call, &reply, &c.err))
        assert_int_equal(reply.payload_len, c.call.payload_len);
    rpc_reply_done(&reply);
    c.is_pending = c.is_one_way = false;
}

static void run_node(struct task *task, void *arg)
{
    static const char *const hosts[NODES] = {"node1", "node2", "node3"};
    uint32_t index = (uint32_t)((struct rpc **)arg - c.rpc);
    struct rpc_config config = {.self = index + 1, .version.level = RPC_LEVEL};
    struct rpc *rpc = c.rpc[index] = rpc_create(task->core->runtime, &config);
    struct err err;
    rpc_handle(rpc, ECHO, "echo", serve_echo, NULL);
    rpc_handle(rpc, WAIT, "wait", serve_wait, NULL);
    assert_int_equal(rpc_listen(task, rpc, "0.0.0.0", PORT, &err), 0);
    for (uint32_t i = 0; i < NODES; i++)
        rpc_peer_set(rpc, i + 1, hosts[i], PORT);
    while (!task_sleep(task, 10 * SIM_MS, &err))
        if (index == CALLER && c.is_pending)
            make_call(task, rpc);
}

static void start_call(uint16_t method, size_t bytes)
{
    c.call = (struct rpc_call){.to = SERVER + 1,
                               .method = method,
                               .cls = RPC_STATEMENT,
                               .payload = long_payload,
                               .payload_len = bytes,
                               .timeout_ns = RPC_NO_TIMEOUT};
    c.is_pending = true;
}

static bool is_answered(struct sim *sim, void *arg)
{
    return !c.is_pending;
}

static int finish_call(uint64_t seconds_max)
{
    assert_true(sim_run_until(c.sim, is_answered, NULL, seconds_max * SIM_SECOND));
    return c.err.code;
}

static int64_t read_metric(uint32_t node, int metric)
{
    return metric_total(sim_node_runtime(c.sim, node)->metrics, metric);
}

static int start_cluster(void **state)
{
    c = (struct cluster){.sim = sim_create(&(struct sim_config){.seed = 1, .node_count = NODES})};
    for (uint32_t i = 0; i < NODES; i++)
        sim_node_start(c.sim, i, run_node, &c.rpc[i]);
    start_call(ECHO, 0);
    return finish_call(1);
}

static int stop_cluster(void **state)
{
    sim_destroy(c.sim);
    return 0;
}

static void dead_connection_ends_at_both_sides(void **state)
{
    start_call(WAIT, 0);
    sim_run_for(c.sim, 5 * SIM_SECOND);
    assert_true(sim_net_forget(c.sim, CALLER, SERVER, 0));
    assert_int_equal(finish_call(3), ERR_CONNECTION_FAILURE);
    start_call(ECHO, 0);
    assert_int_equal(finish_call(1), 0);
    assert_int_equal(c.waiting, 0);
}

static void lost_one_way_message_is_noticed(void **state)
{
    sim_run_for(c.sim, 5 * SIM_SECOND);
    assert_true(sim_net_forget(c.sim, CALLER, SERVER, 0));
    c.is_one_way = true;
    start_call(ECHO, 0);
    sim_run_for(c.sim, 3 * SIM_SECOND);
    assert_int_equal(read_metric(CALLER, METRIC_rpc_connections_stuck), 1);
}

static void idle_connection_sends_nothing(void **state)
{
    sim_run_for(c.sim, 2 * SIM_SECOND);
    int64_t received = read_metric(CALLER, METRIC_rpc_bytes_received);
    sim_run_for(c.sim, 60 * SIM_SECOND);
    assert_int_equal(read_metric(CALLER, METRIC_rpc_bytes_received), received);
}

/* The answer takes longer than the call's timeout. */
static void slow_link_is_not_dead(void **state)
{
    sim_net_rate(c.sim, CALLER, SERVER, RATE);
    sim_net_rate(c.sim, SERVER, CALLER, RATE);
    start_call(ECHO, LONG_BYTES);
    c.call.timeout_ns = 10 * SIM_SECOND;
    assert_int_equal(finish_call(60), 0);
    assert_int_equal(read_metric(CALLER, METRIC_rpc_connects), 1);
}

static void back_pressure_is_not_death(void **state)
{
    c.is_one_way = true;
    start_call(WAIT, 0);
    finish_call(1);
    start_call(ECHO, LONG_BYTES);
    assert_int_equal(finish_call(60), 0);
    assert_int_equal(read_metric(CALLER, METRIC_rpc_connects), 1);
}

static void paused_node_is_not_dead(void **state)
{
    start_call(WAIT, 0);
    for (uint32_t node = CALLER; node <= SERVER; node++) {
        sim_run_for(c.sim, SIM_SECOND);
        sim_node_pause(c.sim, node, true);
        sim_run_for(c.sim, 15 * SIM_SECOND);
        sim_node_pause(c.sim, node, false);
    }
    assert_int_equal(finish_call(60), 0);
}

static void use_path(struct rpc_path path)
{
    rpc_peer_set_path(c.rpc[CALLER], SERVER + 1, &path);
    sim_run_for(c.sim, SIM_SECOND);
}

static void relay_buffers_little_and_finishes_its_calls(void **state)
{
    use_path((struct rpc_path){1, {RELAY + 1}});
    sim_net_rate(c.sim, RELAY, SERVER, RATE);
    start_call(ECHO, LONG_BYTES);
    sim_run_for(c.sim, SIM_SECOND);
    assert_in_range(read_metric(RELAY, METRIC_rpc_bytes_relayed), RATE, 2 * SOCK_QUEUE_HIGH);
    use_path((struct rpc_path){0});
    assert_int_equal(finish_call(60), 0);
    sim_run_for(c.sim, 2 * SIM_SECOND);
    assert_int_equal(read_metric(RELAY, METRIC_rpc_tunnels), 0);
}

static void relay_serves_only_members(void **state)
{
    for (uint32_t removed = CALLER; removed <= SERVER; removed++) {
        use_path((struct rpc_path){1, {RELAY + 1}});
        rpc_set_holder(c.rpc[RELAY], removed + 1, 0, true);
        start_call(ECHO, 0);
        assert_int_equal(finish_call(1), ERR_CONNECTION_DOES_NOT_EXIST);
        assert_non_null(strstr(c.err.message, "relays only between members"));
        rpc_set_holder(c.rpc[RELAY], removed + 1, 0, false);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start_cluster, stop_cluster)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(dead_connection_ends_at_both_sides),
        TEST(lost_one_way_message_is_noticed),
        TEST(idle_connection_sends_nothing),
        TEST(slow_link_is_not_dead),
        TEST(back_pressure_is_not_death),
        TEST(paused_node_is_not_dead),
        TEST(relay_buffers_little_and_finishes_its_calls),
        TEST(relay_serves_only_members),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
