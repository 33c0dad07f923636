/* standby_runner.c: starts, watches and ends the follower of a standby. */
#include "server/backup/standby_runner.h"

#include "base/hash.h"
#include "planner/catalog/cluster_role.h"
#include "server/catalog/node_catalog.h"
#include "server/status/backup_child.h"
#include "storage/tablet/store.h"

#define POLL_NS UINT64_C(100000000)
enum { RESTART_POLLS = 10 };

static bool is_chosen(const struct sql_node *node)
{
    const struct store *store = node->store;
    uint32_t id = 0;
    while ((id = node_set_next(store_nodes_serving(store), id)) && id != store_node_id(store) &&
           !store_node_alive(store, id))
        ;
    return id == store_node_id(store) && store_has_quorum(store) &&
           !atomic_load(&node->is_about_to_stop);
}

/* Returns a number that changes whenever the follower must start again, or 0 if none is needed.
 * Unless `source` is NULL, it receives the declaration of the source. */
static uint64_t find_duty(struct sql_node *node, struct buf *source)
{
    struct catalog *catalog = node_catalog_get(node->catalog, NULL);
    struct cluster_role role;
    cluster_role_read(catalog, &role);
    uint64_t duty = *role.access ? hash_bytes(role.access, strlen(role.access), role.epoch) | 1 : 0;
    if (source)
        buf_put_text(source, role.access);
    catalog_unref(catalog);
    return duty;
}

/* Logs the complete lines of the child's output, each of which is a word, a tab and a text. */
static void take_output(const struct sql_node *node, struct buf *output)
{
    for (char *end; (end = strchr(buf_text(output), '\n'));) {
        char *text = (char *)output->data;
        *end = 0;
        const char *word = strsep(&text, "\t");
        if (text && strcmp(word, "failed") == 0)
            log_event(node->log, LOG_ERROR, "standby_failed", LOG_TEXT("reason", text));
        else if (text && strcmp(word, "ended") == 0)
            log_event(node->log, LOG_WARN, "standby_sessions_ended", LOG_TEXT("pids", text));
        buf_consume(output, (size_t)(end + 1 - word));
    }
}

/* Returns true if the follower could not start, or has ended by itself although it is needed. */
static bool run_follower(struct task *task, const struct standby_runner *r)
{
    struct buf source = {0}, output = {0};
    struct child_process child;
    struct err err;
    int status = 0;
    uint64_t duty = find_duty(r->node, &source);
    struct backup_command command = {"standby", buf_text(&source), r->address};
    bool has_ended = backup_child_start(task, r->node, command, &child, &err);
    if (has_ended)
        log_event(r->node->log, LOG_ERROR, "standby_failed", LOG_TEXT("reason", err.message));
    while (!has_ended && find_duty(r->node, NULL) == duty && is_chosen(r->node) &&
           !task_sleep(task, POLL_NS, &err)) {
        has_ended = child_process_poll(&child, &output, &status);
        take_output(r->node, &output);
    }
    if (!has_ended)
        backup_child_kill(task, &child);
    else if (status < 0)
        log_event(r->node->log, LOG_ERROR, "standby_failed",
                  LOG_TEXT("reason", "cairnctl was ended by a signal"),
                  LOG_U64("signal", (uint64_t)-status));
    buf_done(&source);
    buf_done(&output);
    return has_ended && find_duty(r->node, NULL) == duty;
}

static void run_followers(struct task *task, void *runner)
{
    const struct standby_runner *r = runner;
    struct err err;
    for (bool waits = false; !task_sleep(task, waits ? RESTART_POLLS * POLL_NS : POLL_NS, &err);)
        waits = !find_duty(r->node, NULL) || (is_chosen(r->node) && run_follower(task, r));
}

void standby_runner_tick(struct task *task, struct standby_runner *r)
{
    if (!r->fiber && find_duty(r->node, NULL))
        r->fiber = task_spawn_joinable(task->core, TASK_TXN, "standby", run_followers, r);
}

void standby_runner_stop(struct task *task, struct standby_runner *r)
{
    task_shut_down(task, r->fiber);
}
