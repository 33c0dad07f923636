/* backup_scheduler.c: starts backups when they are due, and spreads their results. */
#include <stdio.h>
#include <stdlib.h>

#include "base/hash.h"
#include "base/mem.h"
#include "base/rpc/rpc.h"
#include "server/backup/backup.h"
#include "server/backup/backup_worker.h"
#include "server/backup/last_round.h"
#include "server/backup/standby_runner.h"
#include "server/backup/write_lease.h"
#include "server/status/backup_child.h"
#include "server/status/backup_directory.h"
#include "server/status/backup_status.h"
#include "storage/kv_hold.h"
#include "storage/tablet/store.h"

#define SECOND_NS UINT64_C(1000000000)

enum { METHOD_BACKUP_EVENTS = 227, CLUSTER_ID_BYTES = 16, HASH_BYTES = 8 };
enum { STARTUP_S = 3 };
enum { GOSSIP_S = 5, HEARTBEAT_S = 10, TAKEOVER_S = 30, RECHECK_S = 20, POLLS_PER_S = 10 };

struct backup_scheduler {
    struct sql_node *node;
    struct buf address, path;
    struct task *fiber;
    struct standby_runner follower;
    struct backup_worker_host workers;
    struct write_lease lease;
    struct last_round last_round;
    bool is_loaded, had_schedule;
    uint32_t gossip_node; /* The node that was last sent the unchanged events. */
    mono_ns gossip_ns;
    mono_ns informed_ns;  /* By then, a node that has just started has heard of the last run. */
    mono_ns due_since_ns; /* Since when a run has been due without a runner, or 0. */
    uint64_t due_after;   /* The order of the last run at that time. */
};

/* ---- sharing and storing the events ---- */

struct delivery {
    struct sql_node *node;
    struct backup_events events;
};

static void merge_events(struct task *task, void *arg)
{
    struct delivery *d = arg;
    struct backup_status *s = backup_status_get(d->node);
    if (backup_events_merge(&s->events, &d->events) & ~(1u << BACKUP_EVENT_RUNNING))
        s->is_unsaved = true;
    /* The sender has missed a run, and would repeat it. */
    if (backup_events_merge(&d->events, &s->events) & 1u << BACKUP_EVENT_SUCCEEDED)
        s->is_unsent = true;
}

static int receive_events(struct task *task, void *ctx, const struct rpc_in *in,
                          struct rpc_out *out, struct err *err)
{
    struct delivery d = {.node = ctx};
    if (!backup_events_decode(buf_reader_of(in->msg, in->msg_len), &d.events))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "the record of backups is malformed");
    if (atomic_load(&d.node->accepting))
        core_call(task, d.node->runtime->cores[0], TASK_BACKGROUND, merge_events, &d);
    return 0;
}

/* Returns the live node that follows `id` in the ring, which may be this node. */
static uint32_t next_live_node(const struct store *store, uint32_t id)
{
    struct node_set nodes = store_nodes(store);
    for (uint32_t i = 0; i <= node_set_count(nodes); i++) {
        id = node_set_next(nodes, id);
        if (id && store_node_alive(store, id))
            return id;
    }
    return store_node_id(store);
}

/* Sends new events to all nodes. Repeating them to one node after another makes up for lost
 * messages, and informs nodes that have joined or returned. */
static void send_events(struct task *task, struct backup_scheduler *b, struct backup_status *s)
{
    const struct store *store = b->node->store;
    struct buf record = {0};
    if (!s->is_unsent && env_mono_ns(task->env) < b->gossip_ns)
        return;
    b->gossip_ns = env_mono_ns(task->env) + GOSSIP_S * SECOND_NS;
    b->gossip_node = next_live_node(store, b->gossip_node ? b->gossip_node : store_node_id(store));
    backup_events_encode(&s->events, &record);
    struct rpc_call call = {.method = METHOD_BACKUP_EVENTS,
                            .cls = RPC_STATEMENT,
                            .msg = record.data,
                            .msg_len = record.len};
    while ((call.to = node_set_next(store_nodes(store), call.to)))
        if (call.to != store_node_id(store) && (s->is_unsent || call.to == b->gossip_node))
            rpc_send(task->core, b->node->rpc, &call);
    s->is_unsent = false;
    buf_done(&record);
}

static void save_events(struct task *task, struct backup_scheduler *b, struct backup_status *s)
{
    struct buf file = {0};
    struct err err;
    s->is_unsaved = false;
    buf_put_le64(&file, 0);
    buf_put(&file, store_cluster_id(b->node->store), CLUSTER_ID_BYTES);
    backup_events_encode(&s->events, &file);
    store_le64(file.data, hash_bytes(file.data + HASH_BYTES, file.len - HASH_BYTES, 0));
    if (file_replace(task, buf_text(&b->path), file.data, file.len, &err))
        log_event(b->node->log, LOG_WARN, "backup_events_lost", LOG_ERR(&err));
    buf_done(&file);
}

static void load_events(struct task *task, struct backup_scheduler *b)
{
    struct backup_events events;
    struct buf file = {0};
    enum fs_result result;
    struct err err;
    int rc = file_read_all(task, buf_text(&b->path), &file, &result, &err);
    if (!rc && result == FS_OK) {
        struct buf_reader in = buf_reader_of(buf_text(&file), file.len);
        uint64_t hash = buf_take_le64(&in);
        bool is_intact = hash == hash_bytes(in.at, buf_reader_left(&in), 0);
        const uint8_t *cluster = buf_take(&in, CLUSTER_ID_BYTES);
        if (!is_intact || !cluster || !backup_events_decode(in, &events))
            rc = err_set(&err, ERR_DATA_CORRUPTED, "%s is corrupt", buf_text(&b->path));
        else if (memcmp(cluster, store_cluster_id(b->node->store), CLUSTER_ID_BYTES) == 0)
            backup_events_merge(&backup_status_get(b->node)->events, &events);
    }
    if (rc)
        log_event(b->node->log, LOG_WARN, "backup_events_lost", LOG_ERR(&err));
    buf_done(&file);
}

static void publish_events(struct task *task, struct backup_scheduler *b)
{
    send_events(task, b, b->node->backups);
    if (b->node->backups->is_unsaved)
        save_events(task, b, b->node->backups);
}

/* ---- one run ---- */

struct run {
    uint64_t schedule_hash;
    struct child_process child;
    struct buf output;
    bool has_result;
    struct backup_event success; /* The last success of a continuous run, which goes on after it. */
    /* While a node lacks the directory, the run takes its backups but is reported as failed. */
    struct err unshared;
    struct buf withheld; /* The place of the last success that was not reported for that reason. */
    struct err err;
};

static void note(struct sql_node *node, enum backup_event_kind kind, const char *text)
{
    backup_status_note(node, kind, env_wall_us(node->env), text);
    if (kind == BACKUP_EVENT_FAILED)
        log_event(node->log, LOG_ERROR, "backup_failed", LOG_TEXT("reason", text));
    else if (kind == BACKUP_EVENT_DAMAGED)
        log_event(node->log, LOG_ERROR, "backup_damaged", LOG_TEXT("reason", text));
    else if (kind == BACKUP_EVENT_SUCCEEDED)
        log_event(node->log, LOG_INFO, "backup_done", LOG_TEXT("place", text));
}

static void take_success(struct sql_node *node, struct run *run, const char *place)
{
    if (run->unshared.code) {
        buf_reset(&run->withheld);
        buf_put_text(&run->withheld, place);
        note(node, BACKUP_EVENT_FAILED, run->unshared.message);
    } else {
        note(node, BACKUP_EVENT_SUCCEEDED, place);
        run->success = node->backups->events.last[BACKUP_EVENT_SUCCEEDED];
    }

    if (node->backups->schedule.is_continuous)
        note(node, BACKUP_EVENT_RUNNING, "");
    else
        run->has_result = true;
}

/* Handles the complete lines of the child's output. */
static void take_output(struct sql_node *node, struct run *run)
{
    static const char *const words[BACKUP_EVENT_COUNT] = {[BACKUP_EVENT_SUCCEEDED] = "succeeded",
                                                          [BACKUP_EVENT_FAILED] = "failed",
                                                          [BACKUP_EVENT_VERIFIED] = "verified",
                                                          [BACKUP_EVENT_DAMAGED] = "damaged"};
    for (char *end; (end = strchr(buf_text(&run->output), '\n'));) {
        char *text = (char *)run->output.data;
        *end = 0;
        const char *word = strsep(&text, "\t");
        if (text && strcmp(word, "deleted") == 0)
            log_event(node->log, LOG_INFO, "backup_deleted", LOG_TEXT("place", text));
        if (text && strcmp(word, "worker_failed") == 0)
            log_event(node->log, LOG_WARN, "backup_worker_failed", LOG_TEXT("reason", text));
        if (text && strcmp(word, "canceled") == 0) {
            note(node, BACKUP_EVENT_FAILED, text);
            node->backups->events.last[BACKUP_EVENT_FAILED].attempts = BACKUP_CANCELED;
            run->has_result = true;
        }
        for (int kind = 0; text && kind < BACKUP_EVENT_COUNT; kind++) {
            if (!words[kind] || strcmp(word, words[kind]) != 0)
                continue;
            if (kind == BACKUP_EVENT_SUCCEEDED)
                take_success(node, run, text);
            else
                note(node, kind, text);
            run->has_result |= kind == BACKUP_EVENT_FAILED;
        }
        buf_consume(&run->output, (size_t)(end + 1 - word));
    }
}

/* Sets run->unshared. Returns whether a backup would outlive this node, or no node can tell. */
static bool check_directory(struct task *task, struct sql_node *node, struct run *run)
{
    char place[SCHEDULE_VALUE_BYTES]; /* The schedule can change during the check. */
    bool has_witness;
    memcpy(place, node->backups->schedule.values[SCHEDULE_TO], sizeof place);
    if (!backup_directory_check(task, node, place, &has_witness, &run->unshared))
        err_clear(&run->unshared);
    return has_witness || !run->unshared.code;
}

/* A continuous run does not end, so it must notice that the directory has been repaired. */
static void recheck_directory(struct task *task, struct sql_node *node, struct run *run)
{
    if (!run->unshared.code || !run->withheld.len || run->has_result)
        return;
    check_directory(task, node, run);
    if (!run->unshared.code && backup_status_get(node)->schedule_hash == run->schedule_hash)
        take_success(node, run, buf_text(&run->withheld));
}

static int start_child(struct task *task, struct backup_scheduler *b, struct run *run)
{
    struct backup_status *s = b->node->backups;
    bool verifies = backup_status_needs_verification(s, env_wall_us(task->env));
    struct backup_command command = {"backup", buf_text(&s->declaration), buf_text(&b->address),
                                     verifies ? "--verify" : NULL};
    return backup_child_start(task, b->node, command, &run->child, &run->err);
}

/* Settles a conflict between two continuous runs. Returns false if this one is to end. */
static bool keeps_running(struct sql_node *node, const struct run *run)
{
    if (!node->backups->schedule.is_continuous || run->has_result)
        return true;
    uint32_t runner = backup_status_runner(node);
    const struct backup_event *last = backup_status_last_run(node->backups);
    if (run->success.order && last && last->attempts) { /* The other has not got the lock. */
        note(node, BACKUP_EVENT_SUCCEEDED, run->success.text);
        note(node, BACKUP_EVENT_RUNNING, "");
    }
    return !runner || runner >= store_node_id(node->store);
}

/* Follows the child until it ends, and returns true. Returns false if the node stops, the schedule
 * changes or another node takes over before that. */
static bool follow_child(struct task *task, struct backup_scheduler *b, struct run *run,
                         int *status)
{
    for (uint64_t polls = 0; backup_status_get(b->node)->schedule_hash == run->schedule_hash;
         polls++) {
        bool has_ended = child_process_poll(&run->child, &run->output, status);
        take_output(b->node, run);
        if (has_ended)
            return true;
        if (!keeps_running(b->node, run))
            break;
        if (polls % (HEARTBEAT_S * POLLS_PER_S) == 0 && !run->has_result)
            note(b->node, BACKUP_EVENT_RUNNING, "");
        if (polls % (RECHECK_S * POLLS_PER_S) == 0)
            recheck_directory(task, b->node, run);
        publish_events(task, b);
        if (task_sleep(task, SECOND_NS / POLLS_PER_S, &run->err))
            break;
    }
    return false;
}

static void run_backup(struct task *task, struct backup_scheduler *b)
{
    struct run run = {.schedule_hash = b->node->backups->schedule_hash};
    int status = 0;
    bool is_safe = check_directory(task, b->node, &run);
    if (task_is_cancelled(task) || backup_status_get(b->node)->schedule_hash != run.schedule_hash)
        return;

    if (!is_safe) {
        note(b->node, BACKUP_EVENT_FAILED, run.unshared.message);
    } else if (start_child(task, b, &run)) {
        note(b->node, BACKUP_EVENT_FAILED, run.err.message);
    } else if (!follow_child(task, b, &run, &status)) {
        backup_child_kill(task, &run.child);
    } else if (!run.has_result) {
        char text[80];
        snprintf(text, sizeof text, "cairnctl ended with %s %d and no result",
                 status < 0 ? "signal" : "status", abs(status));
        note(b->node, BACKUP_EVENT_FAILED, text);
    }
    buf_done(&run.output);
    buf_done(&run.withheld);
}

/* ---- choosing the time and the node ---- */

static uint32_t find_rank(const struct store *store, const struct backup_event *last_run)
{
    uint32_t id = !last_run ? 0 : last_run->attempts ? last_run->node : last_run->node - 1;
    uint32_t rank = 0, count = node_set_count(store_nodes(store));
    while ((id = next_live_node(store, id)) != store_node_id(store) && rank < count)
        rank++;
    return rank;
}

static bool is_own_turn(struct backup_scheduler *b)
{
    struct sql_node *node = b->node;
    uint32_t runner = backup_status_runner(node);
    const struct backup_status *s = node->backups;
    const struct backup_event *last_run = backup_status_last_run(s);
    uint64_t now_us = env_wall_us(node->env), order = last_run ? last_run->order : 0;
    bool is_due = s->schedule_hash && now_us >= backup_status_due_us(s, now_us) &&
                  !atomic_load(&node->is_about_to_stop);
    bool is_awaited = s->schedule_hash && last_round_is_awaited(&b->last_round);
    if ((!is_due && !is_awaited) || (runner && runner != store_node_id(node->store)) ||
        !store_has_quorum(node->store)) {
        b->due_since_ns = 0;
        return false;
    }
    if (!b->due_since_ns || order != b->due_after)
        b->due_since_ns = env_mono_ns(node->env);
    b->due_after = order;
    return env_mono_ns(node->env) - b->due_since_ns >=
           find_rank(node->store, last_run) * SECOND_NS * TAKEOVER_S;
}

/* When the schedule is removed, the first live node releases the history that was kept for it. */
static void release_if_unscheduled(struct task *task, struct backup_scheduler *b)
{
    const struct store *store = b->node->store;
    bool is_intact, has_schedule = backup_status_get(b->node)->schedule_hash;
    struct err ignored; /* The holds expire by themselves. */
    if (b->had_schedule && !has_schedule && next_live_node(store, 0) == store_node_id(store))
        (void)!kv_hold_set(task, b->node->kv, &(struct history_hold){.supersedes = true},
                           &(struct buf){0}, &is_intact, &ignored);
    b->had_schedule = has_schedule;
}

static void run_scheduler(struct task *task, void *arg)
{
    struct backup_scheduler *b = arg;
    struct err err;
    do {
        release_if_unscheduled(task, b);
        if (env_mono_ns(task->env) >= b->informed_ns && is_own_turn(b))
            run_backup(task, b);
        publish_events(task, b);
    } while (!task_sleep(task, SECOND_NS, &err));
}

struct backup_scheduler *backup_scheduler_create(struct sql_node *node, const char *address)
{
    struct backup_scheduler *b = mem_zalloc(1, sizeof *b);
    b->node = node;
    buf_put_text(&b->address, address);
    b->follower = (struct standby_runner){node, buf_text(&b->address)};
    b->workers = (struct backup_worker_host){node, buf_text(&b->address)};
    backup_worker_serve(&b->workers);
    backup_directory_serve(node);
    b->lease = (struct write_lease){node, buf_text(&b->address)};
    write_lease_serve(&b->lease);
    b->last_round = (struct last_round){node};
    last_round_serve(&b->last_round);
    buf_printf(&b->path, "%s/backup-events", node->store_path);
    rpc_handle(node->rpc, METHOD_BACKUP_EVENTS, "backup_events", receive_events, node);
    return b;
}

void backup_scheduler_tick(struct task *task, struct backup_scheduler *b)
{
    if (b) {
        standby_runner_tick(task, &b->follower);
        write_lease_tick(task, &b->lease);
    }
    if (!b || b->fiber)
        return;
    const struct backup_status *s = backup_status_get(b->node);
    if (!b->is_loaded) {
        load_events(task, b);
        b->informed_ns = s->schedule_hash ? env_mono_ns(task->env) + STARTUP_S * SECOND_NS : 0;
        b->is_loaded = true;
    }
    if (s->schedule_hash || s->is_unsaved || s->events.last[BACKUP_EVENT_TAKEN].order)
        b->fiber = task_spawn_joinable(task->core, TASK_TXN, "backups", run_scheduler, b);
}

void backup_scheduler_start(struct task *task, struct backup_scheduler *b)
{
    if (b)
        write_lease_start(task, &b->lease);
}

void backup_scheduler_finish(struct task *task, struct backup_scheduler *b)
{
    if (b)
        last_round_run(task, &b->last_round);
}

void backup_scheduler_stop(struct task *task, struct backup_scheduler *b)
{
    if (b) {
        write_lease_stop(task, &b->lease);
        standby_runner_stop(task, &b->follower);
        task_shut_down(task, b->fiber);
    }
    if (b && b->is_loaded && b->node->backups->is_unsaved)
        publish_events(task, b);
}

void backup_scheduler_destroy(struct backup_scheduler *b)
{
    if (!b)
        return;
    buf_done(&b->address);
    buf_done(&b->path);
    free(b);
}
