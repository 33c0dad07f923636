/* Tests the writes, the order and the failures of frames that travel on another connection. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/config/optimization.h"
#include "base/rpc/rpc_crash.h"
#include "base/rpc/rpc_int.h"
#include "tests/sim/env_sim.h"

enum { LEFT, RIGHT, NODES };
enum { COUNT = 1, ECHO, WAIT, CALL_BACK };
enum { PORT = 7500, RATE = 20000 };

static struct cluster {
    struct sim *sim;
    struct rpc *rpc[NODES];
    uint32_t levels[NODES];
    const struct env_ops *sim_ops;
    struct env_ops counting_ops;
    struct core_msg start;
    task_fn *script;
    uint32_t write_count; /* Those of the left node. */
    uint32_t sent[RPC_CLASS_COUNT], received[RPC_CLASS_COUNT];
    uint32_t answer_count, failure_count;
} c;

static uint8_t payload[2 * RPC_PART_BYTES];

/* Sends a numbered message from the left node to the right one. */
static void send_one_way(struct task *task, enum rpc_class cls, uint16_t method, size_t bytes)
{
    uint8_t number[4];
    store_le32(number, c.sent[cls]++);
    struct rpc_call message = {RIGHT + 1, method, cls, number, sizeof number, payload, bytes};
    assert_int_equal(rpc_send(task->core, c.rpc[LEFT], &message), RPC_SENT);
}

static void call(struct task *task, uint16_t method, size_t bytes)
{
    uint32_t from = task->env == sim_node_env(c.sim, LEFT) ? LEFT : RIGHT;
    struct rpc_call request = {.to = NODES - from,
                               .method = method,
                               .cls = RPC_STATEMENT,
                               .payload = payload,
                               .payload_len = bytes,
                               .timeout_ns = RPC_NO_TIMEOUT};
    struct rpc_reply reply = {0};
    struct err err;
    int code = rpc_call(task, c.rpc[from], &request, &reply, &err);
    c.answer_count += !code && reply.payload_len == bytes;
    c.failure_count += code == ERR_CONNECTION_FAILURE;
    rpc_reply_done(&reply);
}

static void call_with_raft(struct task *task, void *arg)
{
    send_one_way(task, RPC_CONSENSUS, COUNT, 0);
    call(task, ECHO, 0);
}

static int serve(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                 struct err *err)
{
    if (in->msg_len)
        assert_int_equal(load_le32(in->msg), c.received[in->cls]++);
    if (in->method == CALL_BACK)
        task_spawn(task->core, TASK_TXN, "call", call_with_raft, NULL);
    buf_put(&out->payload, in->payload, in->payload_len);
    return in->method == WAIT ? task_sleep(task, 10 * SIM_SECOND, err) : 0;
}

/* Makes the left node send an answer, a request and a Raft message in one iteration. */
static void ask_for_call(struct task *task, void *arg)
{
    call(task, CALL_BACK, 0);
}

static void run_node(struct task *task, void *arg)
{
    uint32_t index = (uint32_t)((struct rpc **)arg - c.rpc);
    struct rpc_config config = {.self = index + 1, .version.level = c.levels[index]};
    struct rpc *rpc = c.rpc[index] = rpc_create(task->core->runtime, &config);
    for (int method = COUNT; method <= CALL_BACK; method++)
        rpc_handle(rpc, (uint16_t)method, "test", serve, NULL);

    struct err err;
    assert_int_equal(rpc_listen(task, rpc, "0.0.0.0", PORT, &err), 0);
    rpc_peer_set(rpc, NODES - index, index == LEFT ? "node2" : "node1", PORT);
}

static void start_script(struct core *core, struct core_msg *msg)
{
    task_spawn(core, TASK_TXN, "script", c.script, NULL);
}

static void run(uint32_t node, task_fn *script, uint64_t ms)
{
    c.script = script;
    core_post(sim_node_runtime(c.sim, node)->cores[0], &c.start, start_script);
    sim_run_for(c.sim, ms * SIM_MS);
}

static int count_write(struct sock *sock, const struct file_iov *iov, int count, struct err *err)
{
    c.write_count++;
    return c.sim_ops->sock_queue(sock, iov, count, err);
}

static struct rpc_conn *find_outgoing(uint32_t node, enum rpc_class cls)
{
    const struct rpc_peer *peer = intmap_get(&c.rpc[node]->cores[0]->peers, NODES - node);
    return peer->conns[cls];
}

static void open_carrier(struct task *task, void *arg)
{
    send_one_way(task, RPC_CONSENSUS, COUNT, 0);
}

static void start_cluster(uint32_t right_level)
{
    assert_int_equal(optimization_configure("piggybacked_frames=eager", NULL), 0);
    c = (struct cluster){.sim = sim_create(&(struct sim_config){.seed = 1, .node_count = NODES}),
                         .levels = {RPC_LEVEL, right_level}};
    for (uint32_t i = 0; i < NODES; i++)
        sim_node_start(c.sim, i, run_node, &c.rpc[i]);
    sim_run_for(c.sim, SIM_MS);
    run(LEFT, open_carrier, 100);
    run(RIGHT, ask_for_call, 3000);
    c.answer_count = 0;
}

static int stop_cluster(void **state)
{
    sim_destroy(c.sim);
    return 0;
}

static uint32_t count_writes_of_three_frames(void)
{
    struct env *env = sim_node_env(c.sim, LEFT);
    c.sim_ops = env->ops;
    c.counting_ops = *env->ops;
    c.counting_ops.sock_queue = count_write;
    env->ops = &c.counting_ops;

    run(RIGHT, ask_for_call, 5);
    assert_int_equal(c.answer_count, 2);
    return c.write_count;
}

static void three_frames_take_one_write(void **state)
{
    start_cluster(RPC_LEVEL);
    assert_int_equal(count_writes_of_three_frames(), 1);
}

static void older_node_gets_no_chunk(void **state)
{
    start_cluster(RPC_PIGGYBACK_LEVEL - 1);
    assert_int_equal(count_writes_of_three_frames(), 3);
}

/* With unequal core counts, several cores of a peer connect to one core of this node. */
static void answer_to_another_core_travels_alone(void **state)
{
    start_cluster(RPC_LEVEL);
    uint64_t id = find_outgoing(RIGHT, RPC_STATEMENT)->watch.id;
    struct rpc_conn *accepted = intmap_get(&c.rpc[LEFT]->cores[0]->conns_by_id, id);
    accepted->piggyback.remote_core = 1;
    assert_int_equal(count_writes_of_three_frames(), 2);
}

static void call_in_parts(struct task *task, void *arg)
{
    call(task, ECHO, sizeof payload);
}

static void send_mixture(struct task *task, void *arg)
{
    for (int i = 0; i < 1000; i++) {
        if (i % 250 == 0)
            task_spawn(task->core, TASK_TXN, "parts", call_in_parts, NULL);
        if (prng_chance(sim_prng(c.sim), 0.6))
            send_one_way(task, RPC_CONSENSUS, COUNT, 100);
        send_one_way(task, RPC_STATEMENT, COUNT, i % 50 ? 200 : RPC_DIRECT_BYTES);
        (void)task_park(task, task->core->now + 100 * SIM_US);
    }
}

static void frames_keep_their_order(void **state)
{
    start_cluster(RPC_LEVEL);
    run(LEFT, send_mixture, 1000);
    assert_memory_equal(c.received, c.sent, sizeof c.sent);
    assert_int_equal(c.answer_count, 4);
    assert_in_range(find_outgoing(LEFT, RPC_STATEMENT)->piggyback.sent_count, 500, 700);
}

static void send_flood(struct task *task, void *arg)
{
    for (int i = 0; i < 100; i++) {
        send_one_way(task, RPC_CONSENSUS, COUNT, 0);
        send_one_way(task, RPC_STATEMENT, COUNT, 4000);
        (void)task_park(task, task->core->now + 100 * SIM_US);
    }
}

static void slow_carrier_takes_one_window_and_is_not_dead(void **state)
{
    start_cluster(RPC_LEVEL);
    sim_net_rate(c.sim, LEFT, RIGHT, RATE);
    run(LEFT, send_flood, 30000);
    assert_memory_equal(c.received, c.sent, sizeof c.sent);
    assert_int_equal(find_outgoing(LEFT, RPC_STATEMENT)->piggyback.sent_count, 15);
}

static void send_waiting_message(struct task *task, void *arg)
{
    send_one_way(task, RPC_STATEMENT, WAIT, 0);
    call_with_raft(task, NULL);
}

static void waiting_handler_does_not_delay_raft(void **state)
{
    start_cluster(RPC_LEVEL);
    run(LEFT, send_waiting_message, 2000);
    run(LEFT, call_with_raft, 5);
    assert_memory_equal(c.received, c.sent, sizeof c.sent);
    assert_int_equal(find_outgoing(LEFT, RPC_STATEMENT)->piggyback.sent_count, 1);
    assert_int_equal(c.answer_count, 0);

    sim_run_for(c.sim, 10 * SIM_SECOND);
    assert_int_equal(c.answer_count, 2);
}

static void lost_request_and_answer_fail_their_calls(void **state)
{
    start_cluster(RPC_LEVEL);
    assert_true(sim_net_forget(c.sim, LEFT, RIGHT, 0));
    run(RIGHT, ask_for_call, 3000);
    assert_int_equal(c.failure_count, 2);
}

static void break_carrier(struct task *task, void *arg)
{
    rpc_conn_break(find_outgoing(LEFT, RPC_CONSENSUS), "the test has closed it");
}

static void passenger_outlives_its_carrier(void **state)
{
    start_cluster(RPC_LEVEL);
    run(LEFT, send_waiting_message, 5);
    run(LEFT, break_carrier, 11000);
    assert_int_equal(c.answer_count, 1);
}

static void send_truncated_frame(struct task *task, void *arg)
{
    send_one_way(task, RPC_CONSENSUS, COUNT, 0);
    send_one_way(task, RPC_STATEMENT, COUNT, 0);
    find_outgoing(LEFT, RPC_STATEMENT)->out.len--;
}

static void invalid_frame_ends_only_the_passenger(void **state)
{
    start_cluster(RPC_LEVEL);
    run(LEFT, send_truncated_frame, 10);
    assert_null(find_outgoing(LEFT, RPC_STATEMENT));
    assert_non_null(find_outgoing(LEFT, RPC_CONSENSUS));
}

static void repeated_chunk_number_is_refused(void **state)
{
    start_cluster(RPC_LEVEL);
    run(LEFT, call_with_raft, 5);
    find_outgoing(LEFT, RPC_STATEMENT)->piggyback.sent_count--;
    run(LEFT, call_with_raft, 10);
    assert_int_equal(c.failure_count, 1);
}

static void reconnect_without_number(struct task *task, void *arg)
{
    rpc_conn_break(find_outgoing(LEFT, RPC_STATEMENT), "the test has closed it");
    rpc_set_self(c.rpc[LEFT], 0);
    call(task, ECHO, 0);
    rpc_set_self(c.rpc[LEFT], LEFT + 1);
}

static void connection_from_before_the_join_travels_alone(void **state)
{
    start_cluster(RPC_LEVEL);
    run(LEFT, reconnect_without_number, 100);
    run(LEFT, call_with_raft, 10);
    assert_int_equal(c.answer_count, 2);
}

static void announce_crash(struct task *task, void *arg)
{
    rpc_crash_broadcast(task->core, c.rpc[LEFT], COUNT, "", 0);
}

/* The node keeps sending for a moment. If the counts differed, a chunk could overtake a frame. */
static void crash_announcement_is_counted(void **state)
{
    start_cluster(RPC_LEVEL);
    run(LEFT, announce_crash, 5);
    const struct rpc_conn *sender = find_outgoing(LEFT, RPC_STATEMENT);
    const struct rpc_conn *receiver =
        intmap_get(&c.rpc[RIGHT]->cores[0]->conns_by_id, sender->watch.id);
    assert_int_equal(sender->piggyback.written_bytes, receiver->piggyback.served_bytes);
}

static void send_and_destroy(struct task *task, void *arg)
{
    send_one_way(task, RPC_STATEMENT, COUNT, 0);
    struct rpc_conn *conn = find_outgoing(LEFT, RPC_STATEMENT);
    rpc_conn_ref(conn);
    rpc_stop(task, c.rpc[LEFT]);
    rpc_destroy(c.rpc[LEFT]);

    assert_true(conn->flush.queued);
    conn->rc = NULL; /* A use of the freed memory now fails without a sanitizer too. */
    rpc_conn_unref(conn);
}

static void flush_can_outlive_the_rpc_layer(void **state)
{
    start_cluster(RPC_LEVEL);
    assert_int_equal(optimization_configure("normal", NULL), 0);
    run(LEFT, send_and_destroy, 10);
    assert_null(find_outgoing(RIGHT, RPC_STATEMENT));
}

#define TEST(name) cmocka_unit_test_teardown(name, stop_cluster)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(three_frames_take_one_write),
        TEST(older_node_gets_no_chunk),
        TEST(answer_to_another_core_travels_alone),
        TEST(frames_keep_their_order),
        TEST(slow_carrier_takes_one_window_and_is_not_dead),
        TEST(waiting_handler_does_not_delay_raft),
        TEST(lost_request_and_answer_fail_their_calls),
        TEST(passenger_outlives_its_carrier),
        TEST(invalid_frame_ends_only_the_passenger),
        TEST(repeated_chunk_number_is_refused),
        TEST(connection_from_before_the_join_travels_alone),
        TEST(crash_announcement_is_counted),
        TEST(flush_can_outlive_the_rpc_layer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
