/* lists.c: runs the list-append workload of the cluster simulator against real nodes.
 *
 *     lists STOP_FILE TABLETS PORT...
 *
 * It creates its tables, prints "ready", and runs two clients for each SQL port on 127.0.0.1 until
 * STOP_FILE exists. It prints a line for every 100 commits. Then it checks the history
 * (list_history.h) and compares the lists of all nodes, which must be running by then. The exit
 * status is 1 after an anomaly, or an error that the failure of a node does not explain.
 * LISTS_PAUSE_MS sets a client's pause between transactions, which is 5 ms by default.
 */
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/hash.h"
#include "base/os/env_uv.h"
#include "base/runtime/core.h"
#include "tests/sim/cluster/list_work.h"

#define MS UINT64_C(1000000)

enum { FIRST_PORT_ARGUMENT = 3, CLIENTS_PER_NODE = 2, TRIES_MAX = 600, PROGRESS_COMMITS = 100 };

struct run {
    struct list_work work;
    const char *stop_file;
    uint32_t tablets;
    char **ports;
    uint32_t n_ports;
    uint32_t clients, reported;
};

static bool has_failed(const struct run *r)
{
    return r->work.history.failure[0];
}

static void judge_error(void *arg, const struct sql_client *c)
{
    struct run *r = arg;
    if (!strstr("40001 40003 40P01 57P01 57P03 58000", c->sqlstate))
        list_history_fail(&r->work.history, "unexpected error %s: %s", c->sqlstate, c->message);
}

static void pause_for(struct task *task, uint64_t ms)
{
    struct err err;
    (void)!task_sleep(task, ms * MS, &err);
}

static bool connect_to(struct task *task, const struct run *r, struct sql_client *c, uint32_t node)
{
    c->answer_ns = 120000 * MS;
    return c->sock || sql_connect(task, c, "127.0.0.1", (uint16_t)strtol(r->ports[node], NULL, 10));
}

/* Repeats a statement until it succeeds. */
static void insist(struct task *task, struct run *r, struct sql_client *c, uint32_t node,
                   const char *text)
{
    for (uint32_t tries = 0; tries < TRIES_MAX && !has_failed(r); tries++) {
        enum sql_result result =
            connect_to(task, r, c, node) ? sql_run(task, c, "%s", text) : SQL_LOST;
        if (result == SQL_DONE)
            return;
        if (result == SQL_REFUSED)
            judge_error(r, c);
        pause_for(task, 100);
    }
    list_history_fail(&r->work.history, "node %u does not serve: %s", node + 1, c->message);
}

static void run_client(struct task *task, void *arg)
{
    struct run *r = arg;
    struct sql_client c = {0};
    const char *pause_text = getenv("LISTS_PAUSE_MS");
    uint64_t pause_ms = pause_text ? strtoul(pause_text, NULL, 10) : 5;
    uint32_t node = r->clients++ % r->n_ports;
    while (access(r->stop_file, F_OK) != 0 && !has_failed(r)) {
        if (connect_to(task, r, &c, node))
            list_work_run(task, &r->work, &c);
        if (r->work.outcomes[LIST_COMMITTED] >= r->reported + PROGRESS_COMMITS) {
            r->reported += PROGRESS_COMMITS;
            printf("%u\n", r->reported);
            fflush(stdout);
        }
        pause_for(task, c.sock ? pause_ms : 100);
    }
    sql_done(&c);
}

static void check_nodes(struct task *task, struct run *r)
{
    uint64_t first_hash = 0;
    for (uint32_t node = 0; node < r->n_ports && !has_failed(r); node++) {
        struct sql_client c = {0};
        insist(task, r, &c, node, list_work_final_query);
        uint64_t hash = hash_bytes(c.cells.data, c.cells.len, 0);
        if (node == 0 && list_work_check(&r->work, &c))
            first_hash = hash;
        if (hash != first_hash)
            list_history_fail(&r->work.history, "nodes 1 and %u have different lists", node + 1);
        sql_done(&c);
    }
}

static void run_workload(struct task *task, void *arg)
{
    struct run *r = arg;
    struct sql_client c = {0};
    struct task_group clients;
    struct err err;
    char text[1000];
    for (uint32_t step = 0; list_work_setup(step, r->tablets, text, sizeof text); step++)
        insist(task, r, &c, 0, text);
    sql_done(&c);
    printf("ready\n");
    fflush(stdout);
    task_group_init(&clients, task_core(task));
    for (uint32_t i = 0; i < CLIENTS_PER_NODE * r->n_ports; i++)
        task_group_spawn(&clients, TASK_TXN, "client", run_client, r);
    if (task_group_wait(task, &clients, &err))
        list_history_fail(&r->work.history, "%s", err.message);
    check_nodes(task, r);
    runtime_stop(task_core(task)->runtime);
}

int main(int argc, char **argv)
{
    if (argc <= FIRST_PORT_ARGUMENT) {
        fprintf(stderr, "usage: lists STOP_FILE TABLETS PORT...\n");
        return 2;
    }
    struct run r = {.stop_file = argv[1],
                    .tablets = (uint32_t)strtol(argv[2], NULL, 10),
                    .ports = argv + FIRST_PORT_ARGUMENT,
                    .n_ports = (uint32_t)argc - FIRST_PORT_ARGUMENT};
    struct env *env = NULL;
    struct runtime *runtime = NULL;
    struct err err;
    signal(SIGPIPE, SIG_IGN);
    list_work_init(&r.work, 1, judge_error, &r);
    r.work.may_meet_old_release = true;
    if (env_uv_create(&(struct env_uv_config){.root = "."}, &env, &err) ||
        runtime_start(env, &(struct runtime_config){.core_count = 1}, run_workload, &r, &runtime,
                      &err)) {
        fprintf(stderr, "lists: %s\n", err.message);
        return 1;
    }
    runtime_join(runtime);
    env_uv_destroy(env);
    const uint32_t *outcomes = r.work.outcomes;
    bool is_good = !has_failed(&r);
    printf("lists: %u committed (%u stale), %u aborted, %u unknown, %u lists read: %s\n",
           outcomes[LIST_COMMITTED], r.work.stale_txns, outcomes[LIST_ABORTED],
           outcomes[LIST_UNKNOWN], r.work.reads, is_good ? "no anomaly" : r.work.history.failure);
    list_work_done(&r.work);
    return !is_good;
}
