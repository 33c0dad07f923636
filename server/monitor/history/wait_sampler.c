#include "server/monitor/history/wait_sampler.h"

#include "base/metric.h"
#include "base/runtime/wait_event.h"
#include "server/catalog/node_catalog.h"
#include "server/monitor/gather.h"
#include "server/monitor/history/session_fields.h"
#include "server/monitor/lock_graph.h"

enum { SESSION_WORK_UNITS = 200, EDGE_WORK_UNITS = 10 };

struct running {
    struct running *next;
    struct session_info info;
    uint64_t query_id;
};

struct sample {
    struct sql_node *node;
    struct arena arena;
    struct running *running;
    uint32_t waiter_count;
    /* The rest describes the whole cluster, and is set only if there are waiters. */
    struct storage_owners owners;
    struct intmap edges; /* Maps a process ID to one of its struct lock_edge. */
    struct session_info *sessions;
    uint32_t session_count;
};

static bool waits_for_lock(const struct session_info *info)
{
    return strcmp(info->wait_type, "Lock") == 0;
}

static void list_running(struct task *task, void *arg)
{
    struct sample *sample = arg;
    list_each(struct session, s, &sql_core_of(task->core)->sessions, link)
    {
        if (!activity_is_running(s) || s->monitor.is_forwarded ||
            (s->task && s->task->wait_event == WAIT_EVENT_SENDER))
            continue;
        struct running *r = arena_new(&sample->arena, struct running);
        activity_describe(s, &r->info);
        if (s->monitor.query_number == s->statement_count)
            r->query_id = s->monitor.query_id;
        else if (!waits_for_lock(&r->info))
            r->info.is_well_formed = false; /* The text may not have been parsed yet. */
        r->next = sample->running;
        sample->running = r;
        sample->waiter_count += waits_for_lock(&r->info);
    }
}

static const struct session_info *find_session(struct sample *sample, uint32_t pid)
{
    return session_fields_find(&sample->arena, sample->sessions, sample->session_count, pid);
}

/* Of several blockers, one that does not wait itself explains the most, and then the oldest. */
static bool is_better(struct sample *sample, const struct lock_edge *a, const struct lock_edge *b)
{
    const struct session_info *x = find_session(sample, a->blocking_pid);
    const struct session_info *y = find_session(sample, b->blocking_pid);
    if (waits_for_lock(x) != waits_for_lock(y))
        return waits_for_lock(y);
    return x->transaction_us && (!y->transaction_us || x->transaction_us < y->transaction_us);
}

static int find_blockers(struct task *task, struct sample *sample, struct err *err)
{
    struct record_set locks;
    struct node_set missing = NODE_SET_EMPTY;
    record_set_init(&locks, NULL);
    int rc = gather_cluster(task, sample->node, GATHER_LOCKS, &locks, &missing, err);
    if (!rc)
        rc = activity_list(task, sample->node, true, &sample->arena, &sample->sessions,
                           &sample->session_count, err);
    list_each(struct stat_record, record, &locks.records, link)
    {
        struct lock_edge edge;
        task_tick(task, EDGE_WORK_UNITS);
        if (rc || !lock_graph_edge(&locks, record, &sample->owners, &edge))
            continue;
        struct lock_edge *known = intmap_get(&sample->edges, edge.pid);
        if (!known)
            intmap_put(&sample->edges, edge.pid, arena_memdup(&sample->arena, &edge, sizeof edge));
        else if (is_better(sample, &edge, known))
            *known = edge;
    }
    record_set_done(&locks);
    return rc;
}

/* Returns the last edge of the chain, or NULL if the chain leads into a deadlock. */
static const struct lock_edge *find_root(const struct sample *sample, const struct lock_edge *edge)
{
    for (size_t length = 0; length < sample->edges.count; length++) {
        const struct lock_edge *next = intmap_get(&sample->edges, edge->blocking_pid);
        if (!next)
            return edge;
        edge = next;
    }
    return NULL;
}

static void put_blocker(struct sample *sample, const struct lock_edge *edge,
                        enum journal_field first, struct buf *fields)
{
    if (edge && edge->is_prepared) {
        journal_put_text(fields, first + FIELD_pid, "0");
        journal_put_text(fields, first + FIELD_state, "prepared");
    } else if (edge) {
        session_fields_put(fields, first, &sample->arena, find_session(sample, edge->blocking_pid));
    }
}

static void put_lock(struct sample *sample, const struct lock_edge *edge, struct buf *fields)
{
    struct catalog_view view = {.catalog = sample->owners.catalog, .db_oid = edge->db_oid};
    const struct cat_object *table = catalog_find(view.catalog, edge->relation_oid);
    const struct cat_object *schema =
        table ? catalog_view_object(&view, table->namespace_oid) : NULL;
    if (schema)
        journal_put_text(fields, FIELD_relname,
                         arena_printf(&sample->arena, "%s.%s", schema->name, table->name));
    journal_put_text(fields, FIELD_mode, edge->mode);
    put_blocker(sample, edge, FIELD_blocking_pid, fields);
    put_blocker(sample, find_root(sample, edge), FIELD_root_pid, fields);
}

static void add_entry(struct sample *sample, struct running *r, uint64_t time_us,
                      uint64_t sampled_us)
{
    struct buf fields = {0};
    bool is_waiter = waits_for_lock(&r->info);
    const struct lock_edge *edge = is_waiter ? intmap_get(&sample->edges, r->info.pid) : NULL;
    if (!is_waiter)
        r->info.pid = 0; /* All sessions that do the same share an entry. */
    session_fields_put(&fields, FIELD_pid, &sample->arena, &r->info);
    journal_put_text(&fields, FIELD_datname, r->info.database);
    journal_put_number(&fields, FIELD_queryid, r->query_id);
    journal_put_text(&fields, FIELD_wait_event_type,
                     *r->info.wait_type ? r->info.wait_type : "CPU");
    journal_put_text(&fields, FIELD_wait_event, r->info.wait_event);
    if (edge)
        put_lock(sample, edge, &fields);
    journal_add(sample->node, is_waiter ? JOURNAL_LOCK_WAITS : JOURNAL_ACTIVITY, time_us,
                sampled_us, &fields);
}

void wait_sampler_run(struct task *task, struct sql_node *node, uint64_t sampled_us)
{
    uint64_t number, time_us = env_wall_us(node->env);
    struct sample sample = {.node = node,
                            .owners.catalog = node_catalog_get(node->catalog, &number)};
    struct err canceled;
    arena_init(&sample.arena, NULL);
    for (uint32_t i = 0; atomic_load(&node->n_sessions) && i < node->runtime->core_count; i++)
        core_call(task, node->runtime->cores[i], TASK_TXN, list_running, &sample);
    metric_set(task->core->metrics, METRIC_sql_lock_waiters, sample.waiter_count);
    metric_add(task->core->metrics, METRIC_sql_lock_wait_us,
               (int64_t)(sample.waiter_count * sampled_us));
    int rc = sample.waiter_count ? find_blockers(task, &sample, &canceled) : 0;
    for (struct running *r = sample.running; !rc && r; r = r->next) {
        add_entry(&sample, r, time_us, sampled_us);
        task_tick(task, SESSION_WORK_UNITS);
    }
    intmap_done(&sample.edges);
    intmap_done(&sample.owners.tables);
    catalog_unref(sample.owners.catalog);
    arena_done(&sample.arena);
}
