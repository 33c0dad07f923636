/* backup_delegate.c: has the large parts of a full backup copied by workers on all nodes, and adds
 * their data files to the chain (recovery.md, BP4 to BP6).
 *
 * Each running worker occupies a slot, which is a connection that waits in a DELEGATE request.
 */
#include <stdio.h>

#include "client/backup/backup_env.h"
#include "client/backup/backup_round_int.h"

/* One worker of a node can read while the other uploads. */
enum { NODE_WORKERS_MAX = 2 };
enum { POLL_MS = 100, FAILED_NODE_REST_US = 60000000 };

struct worker_node {
    uint32_t id, worker_count;
    bool is_alive;
    uint64_t started_us, rests_until_us;
};

struct slot {
    struct backup_link link;
    struct backup_delegated_part *part; /* It is NULL while the slot is free. */
    struct worker_node *node;
};

struct delegation {
    struct backup_round *r;
    struct backup_delegated_part *parts;
    size_t part_count, unfinished_count;
    struct arena arena;
    struct intmap nodes; /* Maps a node's ID to its struct worker_node. */
    struct slot slots[BACKUP_STREAMS_MAX];
    size_t running_count;
    size_t failure_count; /* The workers that have failed since the last one succeeded. */
};

/* ---- starting workers ---- */

static void take_live_nodes(struct delegation *d, struct buf_reader ids)
{
    for (size_t i = 0; i < d->nodes.entry_count; i++)
        ((struct worker_node *)d->nodes.entries[i].value)->is_alive = false;

    while (buf_reader_left(&ids) >= sizeof(uint32_t)) {
        uint32_t id = buf_take_le32(&ids);
        struct worker_node *node = intmap_get(&d->nodes, id);
        if (!node) {
            node = arena_new(&d->arena, struct worker_node);
            node->id = id;
            intmap_put(&d->nodes, id, node);
        }
        node->is_alive = true;
    }
}

static int fetch_leaders(struct delegation *d, struct err *err)
{
    struct backup_link *link = &d->r->job->link;
    struct buf *request = backup_link_request(link, BACKUP_ASK_LEADERS);
    for (size_t i = 0; i < d->part_count; i++) {
        const struct backup_assignment *a = &d->parts[i].assignment;
        buf_put_le64(request, a->storage);
        buf_put_le16(request, a->shard);
        buf_put_sized(request, a->range.after, a->range.after_len);
    }
    if (backup_round_ask(d->r, err))
        return err->code;

    struct buf_reader in = buf_reader_of(link->answer.data, link->answer.len);
    take_live_nodes(d, backup_list_take(&in));
    for (size_t i = 0; i < d->part_count; i++)
        d->parts[i].leader_node = buf_take_le32(&in);
    return in.bad ? backup_link_fail_answer(err) : 0;
}

/* Returns the available node that has waited longest for a new worker, or NULL. */
static struct worker_node *choose_node(const struct delegation *d)
{
    /* Workers that fail slowly would otherwise take turns forever. */
    if (d->failure_count >= NODE_WORKERS_MAX * d->nodes.entry_count)
        return NULL;

    struct worker_node *best = NULL;
    uint64_t now_us = backup_clock_us();
    for (size_t i = 0; i < d->nodes.entry_count; i++) {
        struct worker_node *node = d->nodes.entries[i].value;
        bool is_available = node->is_alive && node->worker_count < NODE_WORKERS_MAX &&
                            now_us >= node->rests_until_us;
        if (is_available && (!best || node->started_us < best->started_us))
            best = node;
    }
    return best;
}

/* Prefers a part that the node leads, whose rows need not cross the network twice. */
static struct backup_delegated_part *choose_part(const struct delegation *d, uint32_t node_id)
{
    struct backup_delegated_part *other = NULL;
    for (struct backup_delegated_part *part = d->parts; part < d->parts + d->part_count; part++) {
        if (part->is_taken)
            continue;
        if (part->leader_node == node_id)
            return part;
        other = part;
    }
    return other;
}

static void note_failure(struct delegation *d, struct worker_node *node, const struct err *failure)
{
    char text[sizeof failure->message + 32];
    snprintf(text, sizeof text, "node %u: %s", node->id, failure->message);
    d->r->job->warn(text);
    node->rests_until_us = backup_clock_us() + FAILED_NODE_REST_US;
    d->failure_count++;
}

static int send_assignment(struct backup_link *link, uint32_t node_id,
                           const struct backup_assignment *assignment, struct err *err)
{
    if (!link->conn && backup_link_connect(link, err))
        return err->code;

    struct buf *request = backup_link_request(link, BACKUP_ASK_DELEGATE);
    buf_put_le32(request, node_id);
    backup_assignment_put(request, assignment);
    return backup_link_send(link, err);
}

static void start_workers(struct delegation *d)
{
    for (struct slot *slot = d->slots; slot < d->slots + BACKUP_STREAMS_MAX; slot++) {
        if (slot->part)
            continue;
        struct worker_node *node = choose_node(d);
        struct backup_delegated_part *part = node ? choose_part(d, node->id) : NULL;
        if (!part)
            return;

        struct err failure = {0};
        part->assignment.pace_percent = (uint8_t)d->r->pace_percent;
        if (send_assignment(&slot->link, node->id, &part->assignment, &failure)) {
            backup_env_disconnect(&slot->link);
            note_failure(d, node, &failure);
            return;
        }

        slot->part = part;
        slot->node = node;
        part->is_taken = true;
        node->started_us = backup_clock_us();
        node->worker_count++;
        d->running_count++;
    }
}

/* ---- taking their results ---- */

/* Reading the index proves that the worker's node has the same bucket and key (BP4). */
static int load_data_file(const struct backup_round *r, struct slot *slot, struct arena *arena,
                          struct backup_file *data, struct err *err)
{
    if (backup_link_receive(&slot->link, err))
        return err->code;
    struct buf_reader in = buf_reader_of(slot->link.answer.data, slot->link.answer.len);
    struct buf_reader result = backup_list_take(&in);
    if (!buf_reader_left(&result))
        return backup_link_fail_answer(err);

    const char *text = arena_printf(arena, "%.*s", (int)buf_reader_left(&result), result.at);
    uint64_t number = backup_store_data_number_of(text);
    if (!number)
        return err_set(err, ERR_SYSTEM_ERROR, "%s", text);
    if (backup_file_load(r->job->chain.store, number, arena, data, err))
        return err->code;

    const struct backup_assignment *a = &slot->part->assignment;
    bool has_shard =
        data->runs && data->runs->storage == a->storage && data->runs->shard == a->shard;
    if (has_shard && data->ts == r->file.ts)
        return 0;
    return err_set(err, ERR_DATA_CORRUPTED, "%s does not have the assigned rows", data->path);
}

static void count_progress(struct backup_round *r, struct backup_delegated_part *part,
                           uint64_t row_count, bool is_finished)
{
    uint64_t rows = row_count < part->rows_left ? row_count : part->rows_left;
    uint64_t work = is_finished ? part->work_left : part->work_left / (part->rows_left + 1) * rows;
    part->rows_left -= rows;
    part->work_left -= work;
    r->bar.done += work;
}

static int add_data_file(struct delegation *d, struct backup_delegated_part *part,
                         const struct backup_file *data, struct err *err)
{
    struct backup_round *r = d->r;
    if (backup_round_begin_file(r, err))
        return err->code;
    const struct backup_run *last = backup_writer_add_data_file(&r->writer, data);

    /* The round can restore only the points in time that all its workers have covered. */
    if (!data->round_from)
        snprintf(r->lost, sizeof r->lost, "a large table");
    if (data->round_from > r->file.from)
        r->file.from = data->round_from;

    bool is_finished = !backup_run_is_unfinished(last);
    struct history_range *range = &part->assignment.range;
    range->after_ts = last->position.ts;
    range->after = arena_memdup(&d->arena, last->position.key, last->position.key_len);
    range->after_len = last->position.key_len;
    part->is_taken = is_finished;
    d->unfinished_count -= is_finished;
    d->failure_count = 0;
    count_progress(r, part, data->n_versions, is_finished);
    return 0;
}

/* Frees a slot whose response has arrived. The failure of a worker is not an error. */
static int take_result(struct delegation *d, struct slot *slot, struct err *err)
{
    struct backup_file data = {0};
    struct err failure = {0};
    struct arena arena;
    int rc = 0;
    arena_init(&arena, NULL);
    if (load_data_file(d->r, slot, &arena, &data, &failure)) {
        backup_env_disconnect(&slot->link); /* A late response must not be used (BP5). */
        note_failure(d, slot->node, &failure);
        slot->part->is_taken = false;
    } else {
        rc = add_data_file(d, slot->part, &data, err);
    }
    arena_done(&arena);

    slot->part = NULL;
    slot->node->worker_count--;
    d->running_count--;
    return rc;
}

/* Waits briefly for the running workers, and takes the results of those that have ended. */
static int poll_workers(struct delegation *d, struct err *err)
{
    struct backup_link *links[BACKUP_STREAMS_MAX];
    size_t count = 0;
    for (struct slot *slot = d->slots; slot < d->slots + BACKUP_STREAMS_MAX; slot++)
        if (slot->part)
            links[count++] = &slot->link;
    if (!count || !backup_env_await_any(links, count, POLL_MS))
        return 0;

    for (struct slot *slot = d->slots; slot < d->slots + BACKUP_STREAMS_MAX; slot++) {
        struct backup_link *link = &slot->link;
        if (slot->part && backup_env_await_any(&link, 1, 0) && take_result(d, slot, err))
            return err->code;
    }
    return 0;
}

/* ---- all parts ---- */

static int save_checkpoint(struct backup_round *r, struct err *err)
{
    return r->has_begun_file ? backup_round_commit(r, true, err) : 0;
}

/* Ends the attempt while no worker runs. Unless the job is paused, none could be started, and the
 * next attempt reads the remaining parts itself (BP6). */
static int restart_round(struct backup_round *r, struct err *err)
{
    if (save_checkpoint(r, err))
        return err->code;
    r->job->may_delegate = r->is_paused;
    r->must_restart = true;
    return err_set(err, ERR_QUERY_CANCELED, "the workers of the backup have stopped");
}

static int run_workers(struct delegation *d, struct err *err)
{
    struct backup_round *r = d->r;
    for (uint64_t due_us = 0; d->unfinished_count;) {
        /* The first checkpoint places the hold, and lets the workers recognize the folder. */
        if (backup_clock_us() >= due_us) {
            if (save_checkpoint(r, err) || fetch_leaders(d, err))
                return err->code;
            due_us = backup_clock_us() + r->checkpoint_us;
        }

        if (backup_round_watch(r, err) || backup_round_adapt_pace(r, err))
            return err->code;
        if (!r->is_paused)
            start_workers(d);
        if (!d->running_count)
            return restart_round(r, err);
        if (poll_workers(d, err))
            return err->code;
    }
    return 0;
}

/* A canceled backup is deleted, so no worker may store a file afterward. The watcher keeps the
 * previous chain of a continuous schedule going meanwhile. */
static void await_canceled(struct delegation *d)
{
    struct err ignored = {0};
    while (d->running_count && !poll_workers(d, &ignored))
        (void)!backup_round_watch(d->r, &ignored);
}

int backup_delegate_parts(struct backup_round *r, struct backup_delegated_part *parts, size_t count,
                          struct err *err)
{
    const struct backup_link *first = &r->job->link;
    struct delegation d = {.r = r, .parts = parts, .part_count = count, .unfinished_count = count};
    arena_init(&d.arena, NULL);
    intmap_init(&d.nodes);
    for (size_t i = 0; i < BACKUP_STREAMS_MAX; i++)
        d.slots[i].link = (struct backup_link){.cluster = first->cluster,
                                               .connect = first->connect,
                                               .ctx = first->ctx,
                                               .n_nodes = first->n_nodes};

    int rc = run_workers(&d, err);
    if (rc == ERR_QUERY_CANCELED)
        await_canceled(&d);

    for (size_t i = 0; i < BACKUP_STREAMS_MAX; i++)
        backup_link_done(&d.slots[i].link);
    intmap_done(&d.nodes);
    arena_done(&d.arena);
    return rc;
}
