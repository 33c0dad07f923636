/* group_log.c: a group's writes to the node's log, in order, and reads from it. See group_int.h. */
#include <stdlib.h>

#include "base/mem.h"
#include "storage/tablet/group_int.h"

enum { RETRY_BUSY_NS = 500000, RETRY_FULL_NS = 100000000, LOAD_ENTRIES_MAX = 4096 };
enum { WRITE_BYTES_MAX = 1 << 20 };

static void send_writes(struct group *group);

static void drop_write(struct group_write *write)
{
    for (uint32_t i = 0; i < write->n_entries; i++)
        raft_entry_unref(write->entries[i]);
    free(write->entries);
    free(write);
}

/* Comes on the group's core, in the order the writes were appended. */
static void finish_write(struct wal_write *wal)
{
    struct group_write *write = container_of(wal, struct group_write, wal);
    struct group *group = write->group;
    group->writes.pending_count--;
    if (wal->code) {
        struct err err;
        err_set(&err, ERR_IO_ERROR, "the WAL of this node has failed");
        store_fail(group->store, &err);
    } else if (write->seq) {
        struct raft_event event = {.kind = RAFT_EV_PERSISTED, .seq = write->seq};
        group_step(group, &event);
    }
    if (write->waiter) {
        write->finished = true; /* the waiter frees it */
        task_wake(write->waiter);
    } else {
        drop_write(write);
    }
    send_writes(group);
    if (group->stopped && !group->writes.pending_count)
        wait_queue_wake_all(&group->idle);
}

static void retry_writes(struct core *core, struct core_timer *timer)
{
    send_writes(container_of(timer, struct group, writes.timer));
}

static uint64_t bytes_of(const struct group_write *write)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < write->wal.n_entries; i++)
        bytes += write->wal.entries[i]->size_bytes;
    return bytes;
}

static void wait_for_log(struct group *group, uint64_t delay_ns)
{
    core_timer_init(&group->writes.timer, retry_writes);
    core_timer_start(group->sc->core, &group->writes.timer,
                     env_mono_ns(group->store->env) + delay_ns);
}

/* The reasons to wait: true when the write found its place in the log's buffer. */
static bool give_write(struct group *group, struct group_write *write)
{
    struct store *store = group->store;
    enum wal_append_result result = wal_append(store->wal, &write->wal);
    if (result == WAL_ACCEPTED) {
        group->writes.pending_count++;
        if (atomic_load_explicit(&store->disk_full, memory_order_relaxed))
            atomic_store(&store->disk_full, false);
        if (bytes_of(write) >= WRITE_BYTES_MAX / 2)
            wait_for_log(group, 0); /* enough copied for this turn */
        return true;
    }
    if (result == WAL_STOPPED)
        return false; /* the store is failing: nothing will be acknowledged */
    if (result == WAL_DISK_FULL) {
        atomic_store(&store->disk_full, true);
        group_resign_full(group);
    }
    wait_for_log(group, result == WAL_BUSY ? RETRY_BUSY_NS : RETRY_FULL_NS);
    return false;
}

static void send_writes(struct group *group)
{
    while (group->writes.head && !core_timer_is_armed(&group->writes.timer)) {
        struct group_write *write = group->writes.head;
        if (!give_write(group, write))
            return;
        group->writes.head = write->next;
        if (!group->writes.head)
            group->writes.tail = &group->writes.head;
        for (uint32_t i = 0; i < write->n_entries; i++)
            raft_entry_unref(write->entries[i]);
        free(write->entries);
        write->entries = NULL;
        write->n_entries = 0;
    }
}

static struct group_write *make_write(struct group *group, enum wal_op op)
{
    struct group_write *write = mem_zalloc(1, sizeof *write);
    write->group = group;
    write->wal = (struct wal_write){
        .group = group->id, .op = (uint8_t)op, .done = finish_write, .core = group->sc->core};
    return write;
}

static void queue_write(struct group *group, struct group_write *write)
{
    write->next = NULL;
    *group->writes.tail = write;
    group->writes.tail = &write->next;
}

/* As many entries as are copied in one turn. */
static uint32_t count_piece(struct raft_entry *const *entries, size_t n)
{
    uint64_t bytes = 0;
    uint32_t i = 0;
    while (i < n && (!i || bytes + entries[i]->size_bytes <= WRITE_BYTES_MAX))
        bytes += entries[i++]->size_bytes;
    return i;
}

/* Gives it to the log, or lets it wait its turn: with references of its own. */
static void write_or_queue(struct group *group, struct group_write *write)
{
    if (!group->writes.head && !core_timer_is_armed(&group->writes.timer) &&
        give_write(group, write))
        return;
    write->n_entries = write->wal.n_entries;
    write->entries = mem_alloc((write->n_entries + 1) * sizeof(struct raft_entry *));
    for (uint32_t i = 0; i < write->n_entries; i++)
        write->entries[i] = raft_entry_ref(write->wal.entries[i]);
    write->wal.entries = write->entries;
    queue_write(group, write);
}

/* The entries of a long command go over several turns: raft hears of the last. A part of them alone
 * in the log is what a crash may always leave. */
void group_persist(struct group *group)
{
    struct raft_effects *effects = &group->turn.effects;
    bool reset = effects->persist.log_reset && !store_has_bug(group->store, STORE_BUG_RESET_LOST);
    size_t at = 0, n = effects->persist.count;
    do {
        struct group_write *write = make_write(group, reset && !at ? WAL_RESET : WAL_APPEND);
        write->wal.index = effects->persist.reset_index;
        write->wal.term = effects->persist.reset_term;
        write->hard_state = effects->persist.hard_state;
        write->wal.hard_state = effects->persist.has_hard_state && !at ? &write->hard_state : NULL;
        write->wal.entries = effects->persist.entries + at;
        write->wal.n_entries = count_piece(write->wal.entries, n - at);
        at += write->wal.n_entries;
        write->seq = at == n ? effects->persist.seq : 0;
        if (store_has_bug(group->store, STORE_BUG_ACK_BEFORE_SYNC)) {
            group->writes.early_seq = write->seq;
            write->seq = 0;
        }
        write_or_queue(group, write);
    } while (at < n);
}

/* Before entries that wait for room: it makes some. Not before what begins the log anew, or an
 * older truncation. */
static void queue_truncation(struct group *group, struct group_write *write)
{
    struct group_write **at = &group->writes.head;
    for (const struct group_write *w = group->writes.head; w; w = w->next)
        if (w->wal.op == WAL_RESET) {
            queue_write(group, write);
            return;
        }
    while (*at && (*at)->wal.op == WAL_TRUNCATE)
        at = &(*at)->next;
    write->next = *at;
    *at = write;
    if (!write->next)
        group->writes.tail = &write->next;
}

bool group_log_truncate(struct task *task, struct group *group, raft_index index, raft_term term)
{
    if (group->stopped || group->writes.is_truncating)
        return false;
    struct group_write *write = make_write(group, WAL_TRUNCATE);
    write->wal.index = index;
    write->wal.term = term;
    if (atomic_load(&group->store->stopping)) { /* a log that is full or has failed may take none */
        queue_truncation(group, write);
        send_writes(group);
        return false;
    }
    group->writes.is_truncating = true;
    write->waiter = task;
    queue_truncation(group, write);
    send_writes(group);
    while (!write->finished)
        task_park_always(task);
    group->writes.is_truncating = false;
    bool ok = write->wal.code == 0;
    drop_write(write);
    return ok;
}

void group_writes_abandon(struct group *group)
{
    core_timer_stop(group->sc->core, &group->writes.timer);
    for (struct group_write *w = group->writes.head, *next; w; w = next) {
        next = w->next;
        if (!w->waiter) {
            drop_write(w);
            continue;
        }
        w->wal.code = ERR_ADMIN_SHUTDOWN;
        w->finished = true;
        task_wake(w->waiter);
    }
    group->writes.head = NULL;
    group->writes.tail = &group->writes.head;
}

struct load {
    struct group *group;
    struct raft_load_request request;
};

static void run_load(struct task *task, void *arg)
{
    struct load *load = arg;
    struct group *group = load->group;
    raft_index hi = load->request.last + 1;
    if (hi - load->request.first > LOAD_ENTRIES_MAX)
        hi = load->request.first + LOAD_ENTRIES_MAX;
    struct raft_entry **entries = calloc(hi - load->request.first, sizeof(struct raft_entry *));
    size_t n = 0;
    struct err err;
    int rc = entries ? wal_read(task, group->store->wal, group->id, load->request.first, hi,
                                load->request.bytes_max, entries, &n, &err)
                     : 0;
    if (rc && group->store->log)
        log_event(group->store->log, LOG_ERROR, "log_read_failed", LOG_U64("group", group->id),
                  LOG_U64("index", load->request.first), LOG_ERR(&err));
    if (rc)
        n = 0; /* as if it were gone: the follower gets a snapshot */
    struct raft_event event = {.kind = RAFT_EV_LOADED,
                               .peer = load->request.peer,
                               .index = load->request.first,
                               .entries = entries,
                               .entries_count = n};
    group_step(group, &event);
    for (size_t i = 0; i < n; i++)
        raft_entry_unref(entries[i]);
    free(entries);
    free(load);
    group_spawned_end(group);
}

void group_load(struct group *group, const struct raft_load_request *request)
{
    struct load *load = mem_alloc(sizeof *load);
    *load = (struct load){.group = group, .request = *request};
    group->busy++;
    task_spawn(group->sc->core, TASK_CONSENSUS, "raft_load", run_load, load);
}
