/* group_apply.c: committed entries onto the state machine, and what it may change. See group_int.h.
 * */
#include <assert.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "storage/tablet/group_int.h"

/* ---- the queue ---- */

static struct raft_entry **slot_at(struct group *group, uint32_t i)
{
    return &group->queue.entries[(group->queue.head + i) & (group->queue.capacity - 1)];
}

static void grow_queue(struct group *group, size_t more)
{
    uint32_t cap = group->queue.capacity ? group->queue.capacity : 64;
    while (cap < group->queue.count + more)
        cap *= 2;
    if (cap == group->queue.capacity)
        return;
    struct raft_entry **queue = mem_alloc(cap * sizeof *queue);
    for (uint32_t i = 0; i < group->queue.count; i++)
        queue[i] = *slot_at(group, i);
    free(group->queue.entries);
    group->queue.entries = queue;
    group->queue.head = 0;
    group->queue.capacity = cap;
}

void group_queue(struct group *group, struct raft_entry **entries, size_t count)
{
    if (!count)
        return;
    grow_queue(group, count);
    for (size_t i = 0; i < count; i++) {
        *slot_at(group, group->queue.count++) = raft_entry_ref(entries[i]);
        group->queue.bytes += entries[i]->size_bytes;
    }
}

void group_queue_clear(struct group *group)
{
    for (uint32_t i = 0; i < group->queue.count; i++)
        raft_entry_unref(*slot_at(group, i));
    group->queue.count = 0;
    group->queue.bytes = 0;
    group->queue.head = 0;
}

/* ---- proposals ---- */

static struct group_proposal *take_first_proposal(struct group *group)
{
    struct group_proposal *p = group->proposals.head;
    group->proposals.head = p->next;
    if (!group->proposals.head)
        group->proposals.tail = &group->proposals.head;
    group->proposals.bytes -= p->size_bytes;
    p->next = NULL;
    return p;
}

static void end_first_proposal(struct group *group, enum group_outcome outcome)
{
    struct group_proposal *p = take_first_proposal(group);
    p->done(p, outcome, NULL, 0);
}

void group_proposals_fail(struct group *group, enum group_outcome outcome)
{
    while (group->proposals.head)
        end_first_proposal(group, outcome);
}

/* An entry of a later term stands where they, or something before them, would have to stand. */
static void end_lost(struct group *group, raft_term term)
{
    while (group->proposals.head && group->proposals.head->term < term)
        end_first_proposal(group, GROUP_LOST);
}

void group_proposals_overtaken(struct group *group, raft_index index, raft_term term)
{
    while (group->proposals.head) {
        struct group_proposal *p = group->proposals.head;
        if (p->last <= index)
            end_first_proposal(group, GROUP_UNKNOWN);
        else if (p->term < term)
            end_first_proposal(group, GROUP_LOST);
        else
            return;
    }
}

/* ---- applying ---- */

static void refuse(struct group *group, raft_index index, const char *what)
{
    struct err err;
    group->applied.has_refused = true;
    err_set(&err, ERR_FEATURE_NOT_SUPPORTED,
            "entry %llu of group %u is unknown to this version of Cairn (%s): start this node with "
            "the version the other nodes run",
            (unsigned long long)index, group->id, what);
    store_fail(group->store, &err);
}

void group_apply_refuse(struct group_apply *apply, const char *what)
{
    refuse(apply->group, apply->index, what);
}

static void apply_command(struct task *task, struct group *group, const struct raft_entry *entry,
                          const uint8_t *bytes, size_t size_bytes)
{
    struct group_proposal *p = group->proposals.head;
    /* Out of the list: a large command yields, and others may end what stands in it. */
    p = p && p->term == entry->term && p->last == entry->index ? take_first_proposal(group) : NULL;
    struct group_apply apply = {.group = group, .index = entry->index, .task = task};
    struct group_command command = {.index = entry->index,
                                    .term = entry->term,
                                    .bytes = bytes,
                                    .size_bytes = size_bytes,
                                    .context = p ? p->context : NULL};
    buf_reset(&group->applied.answer);
    group->store->config.machine->apply(group->machine, &apply, &command, &group->applied.answer);
    if (!group->applied.has_refused) {
        group->applied.complete = entry->index;
        group->applied.complete_term = entry->term;
    }
    if (p && group->applied.has_refused)
        p->done(p, GROUP_UNKNOWN, NULL, 0);
    else if (p)
        p->done(p, GROUP_APPLIED, group->applied.answer.data, group->applied.answer.len);
}

/* Returns whether the next mark is far enough from the last. Sending the log is cheaper than a Raft
 * snapshot until it is as large as the group, so the marks of a large group are further apart. A
 * retention that is configured below the default is exact. */
static bool is_mark_due(const struct group *group)
{
    if (!group->retention.mark_count ||
        group->store->config.log_retain_bytes < optimization_scale(STORE_LOG_RETAIN_BYTES, 1))
        return true;
    uint32_t last =
        (group->retention.first_mark + group->retention.mark_count - 1) % GROUP_RETAIN_MARKS;
    uint32_t second = (group->retention.first_mark + 1) % GROUP_RETAIN_MARKS;
    uint64_t file_bytes = group->tablets.lsms.file_bytes;
    /* The old marks of a growing group are close together, and must still span its size. */
    if (group->retention.mark_count == GROUP_RETAIN_MARKS &&
        group->applied.bytes - group->retention.marks[second].bytes < file_bytes)
        return false;
    return group->applied.bytes - group->retention.marks[last].bytes >=
           file_bytes / GROUP_RETAIN_MARKS;
}

/* Recovery holds all entries after the checkpoints in memory. A node that is too small to hold its
 * whole WAL therefore takes checkpoints earlier. The memtable budget indicates the node's size. */
static void limit_replay(struct group *group)
{
    enum { REPLAY_MEMTABLES = 6, REPLAY_BYTES_MIN = 8 << 20 };
    const struct store *store = group->store;
    uint64_t budget = REPLAY_MEMTABLES * store->config.memtable_bytes_max;
    uint64_t bytes = group->applied.bytes - group->checkpoint.applied_bytes;
    if (budget && budget < 2 * store->config.log_bytes_max && !group->checkpoint.is_running &&
        bytes > REPLAY_BYTES_MIN && bytes * store->n_routes > budget)
        group_checkpoint_start(group, group->applied.complete);
}

/* Where the log can be cut so that a slow follower still finds what it lacks. */
static void count_applied(struct group *group, const struct raft_entry *entry)
{
    uint64_t step = group->store->config.log_retain_bytes / GROUP_RETAIN_MARKS;
    uint64_t before = group->applied.bytes / step;
    group->applied.bytes += entry->size_bytes + 64;
    if (group->applied.bytes / step == before)
        return;
    limit_replay(group);
    if (!is_mark_due(group))
        return;
    if (group->retention.mark_count == GROUP_RETAIN_MARKS) {
        group->retention.first_mark = (group->retention.first_mark + 1) % GROUP_RETAIN_MARKS;
        group->retention.mark_count--;
    }
    uint32_t at =
        (group->retention.first_mark + group->retention.mark_count++) % GROUP_RETAIN_MARKS;
    group->retention.marks[at].index = entry->index;
    group->retention.marks[at].bytes = group->applied.bytes;
}

static void end_entry(struct group *group, const struct raft_entry *entry)
{
    if (group->applied.has_refused)
        return;
    group->applied.index = entry->index;
    group->applied.term = entry->term;
    count_applied(group, entry);
    if (!group->applied.chunks.open) {
        group->applied.complete = entry->index;
        group->applied.complete_term = entry->term;
    }
}

/* Straight-line code of the machine that does not know it: group_tablet_put yields inside. */
static void run_large(struct task *task, void *arg)
{
    struct group *group = arg;
    struct raft_entry *entry = group->large.entry;
    apply_command(task, group, entry, group->large.bytes, group->large.size_bytes);
    group_tablets_release(group);
    end_entry(group, entry);
    raft_entry_unref(entry);
    group->large.is_running = false;
    struct raft_event event = {.kind = RAFT_EV_APPLIED, .index = group->applied.index};
    group_step(group, &event);
    if (group->large.is_role_due)
        group_note_role(group);
    group->large.is_role_due = false;
    wait_queue_wake_all(&group->changed);
    wait_queue_wake_all(&group->settled);
    group_spawned_end(group);
}

static void start_large(struct group *group, struct raft_entry *entry, const uint8_t *bytes,
                        size_t size_bytes)
{
    group->large.is_running = true;
    group->large.entry = raft_entry_ref(entry);
    group->large.bytes = bytes;
    group->large.size_bytes = size_bytes;
    group->busy++;
    task_spawn(group->sc->core, TASK_CONSENSUS, "apply", run_large, group);
}

static void apply_conf(struct group *group, const struct raft_entry *entry)
{
    struct raft_conf conf;
    struct err err;
    size_t used;
    if (raft_conf_decode(entry->bytes, entry->size_bytes, &conf, &used, &err))
        refuse(group, entry->index, "its configuration");
    else
        group_conf_set(group, &conf);
}

static const char roster_key[] = {0}; /* below all of the machine's */

uint32_t group_roster(const struct group *group, const uint8_t **bytes, size_t *size_bytes)
{
    bool found = state_map_get(&group->state, roster_key, sizeof roster_key, bytes, size_bytes);
    return found ? store_identity_roster_version(*bytes, *size_bytes) : 0;
}

/* Of two that were made from the same one, the first counts (membership.md, M1). */
static void apply_roster(struct group *group, const uint8_t *bytes, size_t size_bytes)
{
    const uint8_t *last;
    size_t last_bytes;
    uint32_t version = group_roster(group, &last, &last_bytes);
    if (store_identity_roster_version(bytes, size_bytes) > version)
        state_map_put(&group->state, roster_key, sizeof roster_key, bytes, size_bytes);
}

static bool needs_fiber(const struct group *group, const uint8_t *bytes, size_t size_bytes)
{
    const struct group_machine_ops *machine = group->store->config.machine;
    return size_bytes >= GROUP_SLOW_BYTES ||
           (machine->adopts && machine->adopts(bytes, size_bytes));
}

static void apply_entry(struct group *group, struct raft_entry *entry)
{
    assert(entry->index == group->applied.index + 1);
    end_lost(group, entry->term);
    const uint8_t *bytes = NULL;
    size_t size_bytes = 0;
    enum group_chunk_result result =
        group_chunks_add(&group->applied.chunks, entry, &bytes, &size_bytes);
    if (result == GROUP_CHUNK_COMMAND && needs_fiber(group, bytes, size_bytes)) {
        start_large(group, entry, bytes, size_bytes);
        return;
    }
    if (result == GROUP_CHUNK_COMMAND)
        apply_command(NULL, group, entry, bytes, size_bytes);
    if (result == GROUP_CHUNK_ROSTER)
        apply_roster(group, bytes, size_bytes);
    if (entry->kind == RAFT_ENTRY_CONF)
        apply_conf(group, entry);
    if (result == GROUP_CHUNK_MALFORMED)
        refuse(group, entry->index, "its frame");
    end_entry(group, entry);
}

bool group_apply_queue(struct group *group)
{
    size_t bytes = 0;
    while (group->queue.count && !group->snapshot.is_installing && !group->large.is_running &&
           !group->stopped && !group->applied.has_refused) {
        if (bytes > GROUP_APPLY_BYTES_TURN)
            return true;
        struct raft_entry *entry = *slot_at(group, 0);
        group->queue.head = (group->queue.head + 1) & (group->queue.capacity - 1);
        group->queue.count--;
        group->queue.bytes -= entry->size_bytes;
        bytes += entry->size_bytes + 1024;
        if (entry->index > group->applied.index) /* a snapshot may have gone past it */
            apply_entry(group, entry);
        raft_entry_unref(entry);
    }
    return false;
}

/* ---- what a command may change: state ---- */

struct group *group_apply_group(struct group_apply *apply)
{
    return apply->group;
}

void group_state_put(struct group_apply *apply, const void *key, size_t key_len, const void *value,
                     size_t value_len)
{
    state_map_put(&apply->group->state, key, key_len, value, value_len);
}

bool group_state_del(struct group_apply *apply, const void *key, size_t key_len)
{
    return state_map_del(&apply->group->state, key, key_len);
}

bool group_state_get(const struct group *group, const void *key, size_t key_len,
                     const uint8_t **value, size_t *value_len)
{
    return state_map_get(&group->state, key, key_len, value, value_len);
}

void group_state_seek(const struct group *group, struct group_state_iter *it, const void *prefix,
                      size_t prefix_len, const void *from, size_t from_len)
{
    it->prefix = prefix;
    it->prefix_len = prefix_len;
    it->at = from ? state_map_seek(&group->state, from, from_len)
                  : state_map_seek(&group->state, prefix, prefix_len);
}

bool group_state_next(struct group_state_iter *it, struct group_state_item *item)
{
    const struct state_node *node = it->at;
    if (!node)
        return false;
    item->key = state_node_key(node, &item->key_len);
    item->value = state_node_value(node, &item->value_len);
    if (item->key_len < it->prefix_len ||
        (it->prefix_len && memcmp(item->key, it->prefix, it->prefix_len) != 0)) {
        it->at = NULL;
        return false;
    }
    it->at = state_node_next(node);
    return true;
}

void group_gc_threshold_set(struct group_apply *apply, hlc_time threshold)
{
    struct group *group = apply->group;
    if (threshold <= group->gc_threshold)
        return;
    group->gc_threshold = threshold;
    lsm_set_advance_horizons(&group->tablets.lsms);
}

hlc_time group_gc_threshold(const struct group *group)
{
    return group->gc_threshold;
}
