/* cluster_scale.c: forms large simulated clusters, counts their messages and prints the table. */
#include "tests/sim/cluster/cluster_scale.h"

#include <stdarg.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/rpc/rpc_int.h"
#include "base/runtime/stack_int.h"
#include "server/node/node.h"
#include "storage/placement/controller.h"
#include "storage/placement/membership_plan.h"
#include "storage/tablet/store_int.h"

enum {
    SIZES_MAX = 8,
    NODES_MIN = 9,
    GROUPS_MIN = 48,
    GUARDED_NODES_MAX = 40, /* Larger clusters need more stacks than the kernel allows mappings. */
    IDLE_ORDINARY_MAX = 70,
    IDLE_MEAN_MAX = 120,
    FAILOVER_MS_MAX = 2000,
};

static const char *const level_names[SCALE_LEVELS] = {"READ COMMITTED", "REPEATABLE READ",
                                                      "SERIALIZABLE"};
static const char *const shape_names[SCALE_SHAPES] = {
    "point read", "transfer", "point read in ranges", "transfer in ranges", "page in ranges"};
/* The limits do not include the messages of Raft. They hold at every size, except that snapshots
 * ask each group of a table that has at most `statement_groups_asked` of them. */
static const double message_limits[SCALE_LEVELS][SCALE_SHAPES] = {
    {3, 15, 4, 15, 4}, {9, 19, 9, 19, 9}, {17, 37, 17, 37, 17}};

void scale_fail(const struct scale_world *w, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    printf("%u nodes, at %.3f s: ", w->n, (double)sim_now(w->sim) / 1e9);
    vprintf(fmt, args);
    va_end(args);
    printf("\n");
    fflush(stdout);
    _exit(1);
}

uint64_t scale_count_passes(const struct scale_world *w)
{
    uint64_t count = 0;
    for (uint32_t i = 0; i < w->n; i++) {
        const struct node *node = w->machines[i].node;
        count += node->store->route_summary.pass_count;
        count += controller_plan_count(node->sql.placement_controller);
    }
    return count;
}

uint32_t scale_take_checks_max(const struct scale_world *w)
{
    uint32_t most = 0;
    for (uint32_t i = 0; i < w->n; i++) {
        struct store *store = w->machines[i].node->store;
        for (uint32_t r = 0; r < store->n_routes; r++) {
            most = store->routes[r].check_count > most ? store->routes[r].check_count : most;
            store->routes[r].check_count = 0;
        }
    }
    return most;
}

/* ---- counting messages ---- */

/* A process simulates one cluster, and the operations of an env have no argument for it. */
static struct scale_world *counted_world;
static const struct env_ops *plain_ops;
static struct env_ops counting_ops;

static void count_appends(const uint8_t *bytes, size_t len)
{
    struct raft_message message;
    struct err err;
    for (size_t at = 0, used; at < len; at += used) {
        if (raft_message_decode(bytes + at, len - at, &message, &used, &err))
            scale_fail(counted_world, "%s", err.message);
        counted_world->appends += message.kind == RAFT_MSG_APPEND && message.entries_count;
        raft_message_clear(&message);
    }
}

/* The RPC layer writes whole frames, and all of their headers are in the first piece. */
static int count_and_queue(struct sock *sock, const struct file_iov *iov, int iov_count,
                           struct err *err)
{
    struct scale_machine *m = counted_world->machines;
    while (m->node->env != sock->env)
        m++;
    const uint8_t *bytes = iov[0].data;
    struct rpc_header h;
    for (size_t at = 0; at + RPC_HEADER_BYTES <= iov[0].len && rpc_header_load(bytes + at, &h);
         at += (size_t)RPC_HEADER_BYTES + h.msg_len + h.payload_len) {
        if (h.kind < RPC_REQUEST || h.kind == RPC_TENANT)
            continue;
        m->sent++;
        if (rpc_kind_is_control(h.kind)) /* These follow the clock, like heartbeats. */
            continue;
        counted_world->sent_by_method[h.method % RPC_METHOD_MAX]++;
        if (h.method == STORE_METHOD_RAFT && iov_count == 1)
            count_appends(bytes + at + RPC_HEADER_BYTES + h.msg_len, h.payload_len);
    }
    return plain_ops->sock_queue(sock, iov, iov_count, err);
}

static void count_messages(struct scale_world *w)
{
    counted_world = w;
    plain_ops = w->machines[0].node->env->ops;
    counting_ops = *plain_ops;
    counting_ops.sock_queue = count_and_queue;
    for (uint32_t i = 0; i < w->n; i++)
        w->machines[i].node->env->ops = &counting_ops;
}

/* ---- one cluster ---- */

static void note_ready(void *arg)
{
    struct scale_machine *m = arg;
    struct settings *set = &m->node->sql.defaults->s;
    set->node_dead_timeout = SCALE_DEAD_TIMEOUT_MS;
    set->rebalance_delay = -1;
    set->leader_follows_workload = false;
    /* The controller's checks of the groups that were read would count as requests. */
    if (m->w->given_groups)
        set->tablet_size_max = 0;
    node_apply_settings(m->node);
    m->is_ready = true;
}

static void note_failure(void *arg, const struct err *err)
{
    const struct scale_machine *m = arg;
    scale_fail(m->w, "%s has failed: %s", m->host, err->message);
}

static void note_ended(void *arg)
{
    const struct scale_machine *m = arg;
    scale_fail(m->w, "%s has ended", m->host);
}

/* With three data groups fewer than nodes, the initial placement already respects the zones. */
static void start_machine(struct scale_world *w, uint32_t i, const char *join)
{
    static const char *const zones[SCALE_ZONES] = {"a", "b", "c"};
    struct scale_machine *m = &w->machines[i];
    uint32_t groups = w->given_groups ? w->given_groups : w->n - 3;
    m->node = mem_zalloc(1, sizeof *m->node);
    m->node->env = sim_node_env(w->sim, i);
    m->node->config =
        (struct node_config){.store = "store",
                             .sql = m->sql,
                             .rpc = m->rpc,
                             .join = join,
                             .zone = w->checks_numbers_only ? NULL : zones[i % SCALE_ZONES],
                             .data_groups = w->checks_numbers_only ? 0 : groups,
                             .log_segment_bytes = 1 << 20,
                             .build = RPC_LEVEL,
                             .ready = note_ready,
                             .fail = note_failure,
                             .fatal = note_failure,
                             .ended = note_ended,
                             .arg = m};
    for (uint32_t to = 0; to < w->n; to++) {
        if (to % SCALE_ZONES != i % SCALE_ZONES)
            sim_net_link_delay(w->sim, i, to, 450 * SIM_US, 550 * SIM_US);
    }
    sim_clock_skew(w->sim, i, prng_range(sim_prng(w->sim), -1000, 1000), 0);
    sim_node_start(w->sim, i, node_run, m->node);
}

bool scale_is_settled(const struct scale_world *w, uint32_t dead)
{
    const struct store *first = w->machines[0].node->store;
    const struct store_identity *id = &first->dir->identity;
    if (node_set_has(store_identity_holding(id), dead) ||
        node_set_count(id->roster.holders[0]) != membership_wanted_replicas(id, 1))
        return false;
    for (uint32_t i = 0; i < w->n; i++) {
        const struct store *store = w->machines[i].node->store;
        uint32_t held;
        if (i + 1 != dead && (!id->nodes[i].zone[0] || store_groups_moving(store, &held) ||
                              store_roster_version(store) != id->roster.version))
            return false;
    }
    return true;
}

bool scale_has_voters(const struct scale_world *w)
{
    const struct store_identity *id = &w->machines[0].node->store->dir->identity;
    return node_set_equal(store_identity_counted(id), zone_wanted_voters(id));
}

bool scale_has_replica(const struct scale_world *w, uint32_t node, uint32_t group)
{
    return node_set_has(store_group_holders(w->machines[0].node->store, group), node);
}

uint32_t scale_busiest_zone(const struct scale_world *w)
{
    uint32_t leaders[SCALE_ZONES] = {0}, best = 0;
    for (uint32_t i = 0; i < w->n; i++) {
        const struct store *store = w->machines[i].node->store;
        for (uint32_t g = 0; sim_node_state(w->sim, i) == SIM_UP && g < store->n_routes; g++)
            leaders[i % SCALE_ZONES] += store->routes[g].leads;
        if (leaders[i % SCALE_ZONES] > leaders[best])
            best = i % SCALE_ZONES;
    }
    return best;
}

static bool is_formed(const struct scale_world *w)
{
    for (uint32_t i = 0; i < w->n; i++) {
        if (!w->machines[i].is_ready)
            return false;
    }
    return w->checks_numbers_only || (scale_is_settled(w, 0) && scale_has_voters(w));
}

static bool is_done(struct sim *sim, void *arg)
{
    return ((const struct scale_world *)arg)->is_done;
}

static void run_cluster(struct scale_world *w)
{
    struct buf join = {0};
    if (w->n > GUARDED_NODES_MAX)
        stack_omit_guards();
    w->sim = sim_create(&(struct sim_config){.seed = w->config->seed,
                                             .node_count = w->n + 1,
                                             .sends_whole_writes = true,
                                             .log = w->config->verbose ? stderr : NULL});
    sim_net_delay(w->sim, 40 * SIM_US, 60 * SIM_US);
    w->machines = mem_zalloc(w->n, sizeof *w->machines);
    for (uint32_t i = 0; i < w->n; i++) { /* Nodes are numbered in the order of their addresses. */
        struct scale_machine *m = &w->machines[i];
        m->w = w;
        snprintf(m->host, sizeof m->host, "node%03u", i + 1);
        snprintf(m->sql, sizeof m->sql, "%s:%d", m->host, CLUSTER_SQL_PORT);
        snprintf(m->rpc, sizeof m->rpc, "%s:7500", m->host);
        buf_printf(&join, "%s%s", i ? "," : "", m->rpc);
    }
    for (uint32_t i = 0; i < w->n; i++)
        start_machine(w, i, buf_text(&join));
    while (!is_formed(w)) {
        if (sim_now(w->sim) > 60 * SIM_SECOND)
            scale_fail(w, "the cluster does not form");
        sim_run_for(w->sim, 100 * SIM_MS);
    }
    count_messages(w);
    w->figures.nodes = w->n;
    w->figures.groups = store_group_count(w->machines[0].node->store) - 1;
    sim_node_start(w->sim, w->n, scale_work_run, w);
    if (!sim_run_until(w->sim, is_done, w, 200 * SIM_SECOND))
        scale_fail(w, "the measurements do not end");
}

static bool run_apart(struct scale_world *w)
{
    int fds[2], status = 0;
    if (pipe(fds))
        abort();
    fflush(stdout);
    pid_t pid = fork();
    if (pid == 0) {
        run_cluster(w);
        _exit(write(fds[1], &w->figures, sizeof w->figures) == sizeof w->figures ? 0 : 3);
    }
    close(fds[1]);
    ssize_t got = read(fds[0], &w->figures, sizeof w->figures);
    close(fds[0]);
    if (pid > 0 && waitpid(pid, &status, 0) == pid && WIFSIGNALED(status))
        printf("%u nodes: the process died of signal %d\n", w->n, WTERMSIG(status));
    return got == sizeof w->figures && !status;
}

/* ---- the table ---- */

static void print_row(const char *name, const struct scale_figures *all, uint32_t n, size_t offset)
{
    printf("%-44s", name);
    for (uint32_t i = 0; i < n; i++)
        printf(" %13.0f", *(const double *)(const void *)((const char *)&all[i] + offset));
    printf("\n");
}

static void print_table(const struct scale_figures *all, uint32_t n)
{
    printf("%-44s", "nodes / data groups");
    for (uint32_t i = 0; i < n; i++)
        printf(" %6u / %4u", all[i].nodes, all[i].groups);
    printf("\nmessages for each transaction (+ Raft appends):\n");
    for (int level = 0; level < SCALE_LEVELS; level++) {
        for (int shape = 0; shape < SCALE_SHAPES; shape++) {
            printf("  %-16s %-25s", level_names[level], shape_names[shape]);
            for (uint32_t i = 0; i < n; i++)
                printf(" %6.1f + %4.1f", all[i].messages[level][shape],
                       all[i].appends[level][shape]);
            printf("\n");
        }
    }
#define ROW(name, field) print_row(name, all, n, offsetof(struct scale_figures, field))
    ROW("CREATE TABLE, ms", create_ms);
    ROW("ADD COLUMN to the spread table, ms", alter_ms);
    ROW("idle messages a second: mean of all nodes", idle_mean);
    ROW("idle messages a second: median node", idle_ordinary);
    ROW("idle messages a second: busiest node", idle_busiest);
    ROW("repair after node_dead_timeout, ms", repair_ms);
    ROW("commits resume after a zone is lost, ms", failover_ms);
#undef ROW
}

static bool is_within(const struct scale_figures *f, const char *what, double value, double limit)
{
    if (value > limit)
        printf("%u nodes: %s is %.1f, above the limit of %.1f\n", f->nodes, what, value, limit);
    return value <= limit;
}

static bool meets_limits(const struct scale_figures *f)
{
    bool ok = true;
    if (f->nodes > STORE_VOTERS_MAX) { /* In a smaller cluster, every node is a monitor. */
        ok &= is_within(f, "the mean idle traffic", f->idle_mean, IDLE_MEAN_MAX);
        ok &= is_within(f, "the median idle traffic", f->idle_ordinary, IDLE_ORDINARY_MAX);
    }
    ok &= is_within(f, "the simulated failover time", f->failover_ms, FAILOVER_MS_MAX);
    int levels = f->groups > OPTIMIZATION(statement_groups_asked) ? SCALE_LEVELS : 1;
    for (int level = 0; level < levels; level++) {
        for (int shape = 0; shape < SCALE_SHAPES; shape++) {
            char what[80];
            snprintf(what, sizeof what, "the message count of a %s at %s", shape_names[shape],
                     level_names[level]);
            ok &= is_within(f, what, f->messages[level][shape], message_limits[level][shape]);
        }
    }
    return ok;
}

int scale_main(const struct cluster_config *config, const char *sizes, bool checks_numbers_only)
{
    struct scale_figures all[SIZES_MAX];
    uint32_t n = 0, tried = 0, failed = 0;
    for (const char *at = sizes; !tried || *at; tried++) {
        char *end;
        unsigned long size = strtoul(at, &end, 10);
        unsigned long groups = *end == ':' ? strtoul(end + 1, &end, 10) : 0;
        if (groups && (groups < GROUPS_MIN || groups > PLACE_DATA_GROUPS_MAX)) {
            fprintf(stderr, "cluster_sim: give %d to %d groups\n", GROUPS_MIN,
                    PLACE_DATA_GROUPS_MAX);
            return 2;
        }
        if (size < NODES_MIN || size > STORE_NODES_MAX || tried == SIZES_MAX ||
            (*end && *end != ',')) {
            fprintf(stderr, "cluster_sim: give up to %d sizes of %d to %d nodes\n", SIZES_MAX,
                    NODES_MIN, STORE_NODES_MAX);
            return 2;
        }
        at = end + (*end == ',');
        struct scale_world w = {.config = config,
                                .n = (uint32_t)size,
                                .checks_numbers_only = checks_numbers_only,
                                .given_groups = (uint32_t)groups};
        bool has_ended = run_apart(&w);
        if (has_ended && !checks_numbers_only)
            all[n++] = w.figures;
        failed += !has_ended || (!checks_numbers_only && !meets_limits(&w.figures));
    }
    if (n)
        print_table(all, n);
    printf("%u passed, %u failed\n", tried - failed, failed);
    return failed != 0;
}
