/* lock_wait_log.c: logs long waits for locks and names their holders. */
#include "server/statement/lock_wait_log.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "planner/catalog/relation_part.h"
#include "server/lock/object_lock.h"
#include "server/monitor/gather.h"
#include "server/monitor/lock_graph.h"
#include "server/session/advisory.h"
#include "server/session/statement_log.h"

enum { SAMPLE_NS = 100000000, HOLDERS_MAX = 32, LOOKUPS_MAX = 3 };

struct watched_wait {
    const struct session *session;
    mono_ns since, until; /* `until` is 0 while the session is seen waiting. */
    uint32_t lookup_count;
    bool is_due, is_logged;
    char lock[128], table[132];
};

struct lock_wait_log {
    struct intmap waits; /* Maps the address of a session to its struct watched_wait. */
};

static void write_wait(const struct watched_wait *w, const char *holders)
{
    mono_ns until = w->until ? w->until : env_mono_ns(w->session->node->env);
    statement_log_lock(
        w->session, &(struct logged_lock){w->lock, w->table, holders, (until - w->since) / 1000});
}

void lock_wait_log_end(const struct session *s, bool has_succeeded)
{
    struct lock_wait_log *log = s->sql_core->lock_waits;
    struct watched_wait *w = log ? intmap_remove(&log->waits, (uintptr_t)s) : NULL;
    if (w && w->is_logged && has_succeeded)
        write_wait(w, NULL);
    free(w);
}

/* ---- describing a wait ---- */

static const struct stat_record *find_edge(const struct record_set *locks, uint32_t pid)
{
    list_each(struct stat_record, edge, &locks->records, link)
    {
        if (edge->key.kind == RECORD_WAIT &&
            lock_graph_owner(locks, edge->key.id)[OWNER_PID] == pid)
            return edge;
    }
    return NULL;
}

/* Uses PostgreSQL's words. `edge` is NULL if the lock's node did not answer. */
static void describe_lock(struct watched_wait *w, const struct stat_record *edge)
{
    const struct session *s = w->session;
    const struct cat_object *table =
        s->awaits.oid ? catalog_find(s->view.catalog, s->awaits.oid)
                      : catalog_find_by_storage(s->view.catalog,
                                                edge ? (uint64_t)edge->values[EDGE_STORAGE] : 0);
    if (s->awaits.oid)
        snprintf(w->lock, sizeof w->lock, "%s on relation %u of database %u",
                 object_mode_name(s->awaits.mode), s->awaits.oid, s->db_oid);
    else if (s->advisory_wish)
        snprintf(w->lock, sizeof w->lock, "%s on advisory lock of database %u",
                 s->advisory_wish->shared ? "ShareLock" : "ExclusiveLock", s->db_oid);
    else /* PostgreSQL reports a wait for a row as a wait for the transaction that has locked it. */
        snprintf(w->lock, sizeof w->lock, "ShareLock on transaction of another session");
    const struct cat_object *schema =
        table ? catalog_find(s->view.catalog, table->namespace_oid) : NULL;
    if (schema)
        snprintf(w->table, sizeof w->table, "%s.%s", schema->name, table->name);
}

static void report_wait(struct watched_wait *w, const struct record_set *locks)
{
    uint32_t pids[HOLDERS_MAX];
    uint32_t count = lock_graph_blockers(locks, w->session->pid, pids, HOLDERS_MAX);
    /* The nodes answer at different moments, so one lookup can miss a holder. */
    if (!count && ++w->lookup_count < LOOKUPS_MAX)
        return;
    struct buf holders = {0};
    for (uint32_t i = 0; i < count; i++)
        buf_printf(&holders, "%s%u", i ? ", " : "", pids[i]);
    describe_lock(w, find_edge(locks, w->session->pid));
    write_wait(w, count ? buf_text(&holders) : "unknown");
    w->is_logged = true;
    buf_done(&holders);
}

/* ---- sampling ---- */

static bool is_watched(const struct session *s)
{
    return s->activity == SESSION_ACTIVE && s->settings->s.log_lock_waits && !s->is_background;
}

static bool is_waiting(const struct session *s)
{
    return is_watched(s) && (s->awaits.oid || kv_client_waits(&s->kv_client));
}

/* Waits may end whenever this fiber yields. One that the loop misses is due again next time. */
static void report_due_waits(struct task *task, struct sql_core *core)
{
    const struct intmap *waits = &core->lock_waits->waits;
    struct record_set locks;
    struct node_set missing = NODE_SET_EMPTY;
    struct err canceled;
    record_set_init(&locks, NULL);
    int rc = gather_cluster(task, core->node, GATHER_LOCKS, &locks, &missing, &canceled);
    for (size_t i = 0; !rc && i < waits->entry_count; i++) {
        struct watched_wait *w = waits->entries[i].value;
        if (w && w->is_due && !w->is_logged && is_waiting(w->session)) {
            report_wait(w, &locks);
            task_yield(task);
        }
    }
    record_set_done(&locks);
}

/* Returns whether the session's wait has to be logged now. A wait ends only after two samples
 * without it, which gives a statement that failed the time to call lock_wait_log_end. */
static bool sample_session(struct lock_wait_log *log, const struct session *s, mono_ns now)
{
    struct watched_wait *w = intmap_get(&log->waits, (uintptr_t)s);
    if (!is_waiting(s)) {
        if (w && w->until)
            lock_wait_log_end(s, true);
        else if (w)
            w->until = now;
        return false;
    }
    if (!w) {
        w = mem_zalloc(1, sizeof *w);
        w->session = s;
        w->since = now;
        intmap_put(&log->waits, (uintptr_t)s, w);
    }
    w->until = 0;
    w->is_due = now - w->since >= (uint64_t)s->settings->s.deadlock_timeout * 1000000;
    return w->is_due && !w->is_logged;
}

static void watch_sessions(struct task *task, void *arg)
{
    struct sql_core *core = arg;
    struct lock_wait_log *log = core->lock_waits;
    struct err canceled;
    for (bool is_needed = true; is_needed && !task_sleep(task, SAMPLE_NS, &canceled);) {
        mono_ns now = env_mono_ns(core->node->env);
        bool has_due = false;
        is_needed = log->waits.count > 0;
        list_each(struct session, s, &core->sessions, link)
        {
            has_due |= sample_session(log, s, now);
            is_needed |= is_watched(s);
        }
        if (has_due)
            report_due_waits(task, core);
    }
    for (size_t i = 0; i < log->waits.entry_count; i++)
        free(log->waits.entries[i].value);
    intmap_done(&log->waits);
    free(log);
    core->lock_waits = NULL;
}

void lock_wait_log_begin(const struct session *s)
{
    struct sql_core *core = s->sql_core;
    if (core->lock_waits || !is_watched(s))
        return;
    core->lock_waits = mem_zalloc(1, sizeof *core->lock_waits);
    intmap_init(&core->lock_waits->waits);
    task_spawn(s->core, TASK_TXN, "lock_wait_log", watch_sessions, core);
}
