/* write_lease.c: runs the watcher of the archive's markers, and renews the node's write lease. */
#include "server/backup/write_lease.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/cluster_version.h"
#include "base/config/optimization.h"
#include "base/utf8.h"
#include "planner/catalog/cluster_role.h"
#include "server/catalog/node_catalog.h"
#include "server/status/backup_child.h"
#include "server/status/backup_status.h"
#include "storage/kv_fence.h"
#include "storage/tablet/node_fan_out.h"
#include "storage/tablet/store.h"

#define POLL_NS UINT64_C(100000000)

enum { LOOKS_PER_LEASE = 10, RESTART_POLLS = 10, PATIENCE_DOUBLINGS_MAX = 4 };
enum { METHOD_LEND = 238, LEND_TIMEOUT_NS = 1000000000 };

struct duty {
    enum cluster_role_kind role;
    uint64_t schedule_hash; /* It is 0 unless the schedule archives for a standby. */
    uint64_t generation;    /* It is 0 if no watcher is needed. */
};

struct watcher {
    struct duty duty;
    struct child_process child;
    struct buf output;
    bool is_running, has_found_marker;
    bool suspects_marker; /* The archive has had unreadable markers since the last good look. */
    uint32_t rest_polls;
    uint32_t quiet_polls; /* The polls since the process has started or printed a line. */
    uint32_t doublings;   /* How often the limit on those polls has been doubled. */
    char failure[300];
};

static uint64_t get_lease_ns(void)
{
    return (uint64_t)OPTIMIZATION(write_lease_ms) * 1000000;
}

/* A demoted cluster keeps watching, because its demotion may be undone. */
static struct duty find_duty(struct sql_node *node)
{
    struct cluster_role role;
    struct catalog *catalog = node_catalog_get(node->catalog, NULL);
    cluster_role_read(catalog, &role);
    catalog_unref(catalog);

    const struct backup_status *s = backup_status_get(node);
    uint64_t hash = s->schedule.has_indexes ? s->schedule_hash : 0;
    bool needs_watcher = hash && role.kind != CLUSTER_STANDBY;
    return (struct duty){role.kind, hash, needs_watcher ? role.generation : 0};
}

/* ---- the lease ---- */

static void extend(struct write_lease *lease, uint64_t until_ns)
{
    if (until_ns > lease->until_ns)
        lease->until_ns = until_ns;
    kv_fence_set_lease(lease->node->kv, lease->until_ns);
}

static void end_silence(struct write_lease *lease)
{
    lease->silent_ns = 0;
    lease->is_unconfirmed = false;
    *lease->node->backups->marker_problem = 0;
}

static void follow_duty(struct write_lease *lease, struct duty duty)
{
    if (duty.generation != lease->generation) {
        lease->generation = duty.generation;
        lease->is_replaced = false;
        kv_fence_set_replaced(lease->node->kv, false);
        end_silence(lease);
        /* At the last poll, no standby could have had a file of this generation and schedule. */
        if (duty.generation)
            extend(lease, lease->polled_ns + get_lease_ns());
    }

    if (duty.schedule_hash) {
        extend(lease, KV_LEASE_EXPIRED);
    } else if (duty.role == CLUSTER_PRIMARY) {
        lease->until_ns = KV_LEASE_NOT_NEEDED;
        kv_fence_set_lease(lease->node->kv, KV_LEASE_NOT_NEEDED);
    }
}

/* The silence is counted in polls, so that a pause of the node does not add to it. */
static void count_silence(struct write_lease *lease, const struct watcher *w)
{
    const char *reason = *w->failure ? w->failure : "the archive does not answer";
    struct backup_status *s = lease->node->backups;
    uint64_t now_ns = env_boot_ns(lease->node->env), margin_ns = get_lease_ns() / 4;
    bool has_expired = now_ns >= lease->until_ns;
    if (has_expired && lease->is_unconfirmed)
        end_silence(lease);
    lease->silent_ns += POLL_NS;

    bool is_overdue = lease->silent_ns >= margin_ns && now_ns + margin_ns >= lease->until_ns;
    bool gives_up =
        has_expired ? lease->silent_ns / 1000 >= s->schedule.marker_timeout_us : is_overdue;
    if (w->suspects_marker) {
        lease->is_unconfirmed = false;
    } else if (gives_up && !lease->is_unconfirmed) {
        log_event(lease->node->log, LOG_WARN, "standby_marker_unreadable",
                  LOG_TEXT("reason", reason));
        lease->is_unconfirmed = true;
    }
    if (lease->is_unconfirmed)
        extend(lease, now_ns + get_lease_ns());

    if (lease->is_unconfirmed || is_overdue)
        snprintf(s->marker_problem, sizeof s->marker_problem,
                 "the node %s it cannot check whether a standby was promoted: %.*s",
                 lease->is_unconfirmed ? "accepts writes although" : "delays commits, because",
                 (int)utf8_valid_prefix(reason, strlen(reason)), reason);
}

/* ---- the leases of other nodes ---- */

struct loan {
    const struct write_lease *lease;
    uint64_t generation, rest_ns;
};

static void measure_rest(struct task *task, void *arg)
{
    struct loan *loan = arg;
    const struct write_lease *lease = loan->lease;
    uint64_t now_ns = env_boot_ns(task->env);
    if (lease->generation == loan->generation && !lease->is_replaced && now_ns < lease->until_ns)
        loan->rest_ns = lease->until_ns - now_ns;
}

static int serve_loan(struct task *task, void *lease, const struct rpc_in *in, struct rpc_out *out,
                      struct err *err)
{
    if (!out || in->msg_len != sizeof(uint64_t))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "request for a write lease is malformed");

    struct loan loan = {.lease = lease, .generation = load_le64(in->msg)};
    core_call(task, loan.lease->node->runtime->cores[0], TASK_TXN, measure_rest, &loan);
    buf_put_le64(&out->msg, loan.rest_ns);
    return 0;
}

void write_lease_serve(struct write_lease *lease)
{
    rpc_handle(lease->node->rpc, METHOD_LEND, "write_lease", serve_loan, lease);
}

/* The rest counts from the request, so the borrowed lease ends before the lender's. */
static int borrow_from(struct task *task, void *arg, uint32_t node, struct err *err)
{
    struct write_lease *lease = arg;
    uint64_t generation = lease->generation, asked_ns = env_boot_ns(task->env);
    uint8_t request[sizeof generation];
    store_le64(request, generation);
    struct rpc_call call = {.to = node,
                            .method = METHOD_LEND,
                            .cls = RPC_STATEMENT,
                            .msg = request,
                            .msg_len = sizeof request,
                            .timeout_ns = LEND_TIMEOUT_NS};

    struct rpc_reply reply;
    struct err unanswered;
    if (!generation || rpc_call(task, lease->node->rpc, &call, &reply, &unanswered))
        return 0;
    if (reply.msg_len == sizeof(uint64_t) && generation == lease->generation)
        extend(lease, asked_ns + load_le64(reply.msg));
    rpc_reply_done(&reply);
    return 0;
}

/* This has its own fiber, so that a slow node does not delay the polls of the watcher. */
static void keep_borrowing(struct task *task, void *arg)
{
    struct write_lease *lease = arg;
    const struct store *store = lease->node->store;
    struct err err;
    while (!task_sleep(task, 2 * POLL_NS, &err)) {
        bool is_waiting = lease->generation && !lease->is_replaced && !lease->is_unconfirmed &&
                          env_boot_ns(task->env) >= lease->until_ns;
        if (is_waiting &&
            node_fan_out(task, "borrow_lease", store_nodes(store), borrow_from, lease, &err))
            return;
    }
}

/* ---- the watcher ---- */

static void take_line(struct write_lease *lease, struct watcher *w, const char *word,
                      const char *text)
{
    if (strcmp(word, "absent") == 0) {
        uint64_t looked_ns = strtoull(text, NULL, 10);
        extend(lease, looked_ns + get_lease_ns());
        *w->failure = 0;
        w->suspects_marker = false;
        bool is_recent = env_boot_ns(lease->node->env) < looked_ns + get_lease_ns() / 2;
        if (is_recent) {
            end_silence(lease);
            w->doublings = 0;
        }
    } else if (strcmp(word, "found") == 0) {
        w->has_found_marker = lease->is_replaced = true;
        kv_fence_set_replaced(lease->node->kv, true);
        end_silence(lease);
        log_event(lease->node->log, LOG_WARN, "standby_marker_found", LOG_TEXT("cluster", text));
    } else {
        w->suspects_marker |= strcmp(word, "hidden") == 0;
        snprintf(w->failure, sizeof w->failure, "%s", text);
    }

    struct backup_status *s = lease->node->backups;
    if (w->has_found_marker && *w->failure)
        snprintf(s->marker_problem, sizeof s->marker_problem,
                 "a standby was promoted, but this cluster has not demoted itself: %.*s",
                 (int)utf8_valid_prefix(w->failure, strlen(w->failure)), w->failure);
}

/* The first replacement can still renew the lease in time. Later ones get longer, because the
 * archive may be slow. A later poll collects the process, so stuck ones do not pile up. */
static void kill_if_hung(struct watcher *w)
{
    uint64_t patience_ns = (get_lease_ns() / 2) << w->doublings;
    if (++w->quiet_polls * POLL_NS < patience_ns)
        return;

    child_process_kill(&w->child);
    w->quiet_polls = w->rest_polls = 0;
    w->doublings += w->doublings < PATIENCE_DOUBLINGS_MAX;
}

static void poll_watcher(struct write_lease *lease, struct watcher *w)
{
    int status;
    w->is_running = !child_process_poll(&w->child, &w->output, &status);
    for (char *end; (end = strchr(buf_text(&w->output), '\n'));) {
        char *text = (char *)w->output.data;
        *end = 0;
        const char *word = strsep(&text, "\t");
        if (text)
            take_line(lease, w, word, text);
        buf_consume(&w->output, (size_t)(end + 1 - word));
        w->quiet_polls = 0;
    }

    /* While commits wait, the replacement gets the rest of the marker timeout for a slow look. */
    bool is_last_chance = w->doublings && env_boot_ns(lease->node->env) >= lease->until_ns;
    if (w->is_running && !w->has_found_marker && !is_last_chance)
        kill_if_hung(w);
}

static void start_watcher(struct task *task, const struct write_lease *lease, struct watcher *w)
{
    uint8_t input[16];
    store_le64(input, w->duty.generation);
    store_le64(input + 8, get_lease_ns() / 1000 / LOOKS_PER_LEASE);
    struct backup_command command = {"backup", buf_text(&lease->node->backups->declaration),
                                     lease->address, "--markers",
                                     buf_reader_of(input, sizeof input)};

    struct err err;
    buf_reset(&w->output);
    w->rest_polls = RESTART_POLLS;
    w->quiet_polls = 0;
    w->is_running = !backup_child_start(task, lease->node, command, &w->child, &err);
    if (!w->is_running)
        snprintf(w->failure, sizeof w->failure, "%.299s", err.message);
}

static void end_watcher(struct task *task, struct watcher *w)
{
    if (w->is_running)
        backup_child_kill(task, &w->child);
    buf_done(&w->output);
}

static void keep_lease(struct task *task, void *arg)
{
    struct write_lease *lease = arg;
    struct watcher w = {.duty = find_duty(lease->node)};
    struct task *borrower =
        task_spawn_joinable(task->core, TASK_TXN, "borrow_lease", keep_borrowing, lease);
    struct err err;
    do {
        uint64_t now_ns = env_boot_ns(task->env);
        struct duty duty = find_duty(lease->node);
        follow_duty(lease, duty);
        lease->polled_ns = now_ns;

        if (duty.generation != w.duty.generation || duty.schedule_hash != w.duty.schedule_hash) {
            end_watcher(task, &w);
            w = (struct watcher){.duty = duty};
        } else if (w.is_running) {
            poll_watcher(lease, &w);
        } else if (w.rest_polls) {
            w.rest_polls--;
        } else if (duty.generation) {
            start_watcher(task, lease, &w);
        }

        if (duty.generation && !w.has_found_marker)
            count_silence(lease, &w);
    } while (!task_sleep(task, POLL_NS, &err));
    task_shut_down(task, borrower);
    end_watcher(task, &w);
}

void write_lease_start(struct task *task, struct write_lease *lease)
{
    struct duty duty = find_duty(lease->node);
    lease->generation = duty.generation;
    follow_duty(lease, duty);
    write_lease_tick(task, lease);
}

void write_lease_tick(struct task *task, struct write_lease *lease)
{
    if (lease->fiber || !find_duty(lease->node).schedule_hash)
        return;
    lease->polled_ns = env_boot_ns(task->env);
    lease->fiber = task_spawn_joinable(task->core, TASK_TXN, "write_lease", keep_lease, lease);
}

void write_lease_stop(struct task *task, struct write_lease *lease)
{
    kv_fence_end_waits(lease->node->kv);
    task_shut_down(task, lease->fiber);
}
