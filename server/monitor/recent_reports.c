#include "server/monitor/recent_reports.h"

#include "server/monitor/sealed_file.h"
#include "storage/tablet/store.h"

enum { WAIT_NS_MAX = 250000000 };

static struct sealed_file get_file(const struct recent_reports *r, uint32_t kind, bool slot)
{
    static const char *const names[REPORT_KIND_COUNT][2] = {
        [RECORD_STATEMENT] = {"STATISTICS.statements.0", "STATISTICS.statements.1"},
        [RECORD_RELATION] = {"STATISTICS.relations.0", "STATISTICS.relations.1"},
        [RECORD_DATABASE] = {"STATISTICS.databases.0", "STATISTICS.databases.1"},
        [RECORD_NODE] = {"STATISTICS.nodes.0", "STATISTICS.nodes.1"}};
    return (struct sealed_file){.node = r->node, .name = names[kind][slot], .is_unsynced = true};
}

static void write_kind(struct task *task, struct recent_reports *r, uint32_t kind)
{
    struct buf bytes = {0};
    struct err ignored; /* The next save of STATISTICS reports a disk that fails. */
    mutex_lock_always(task, &r->mutex);
    bool slot = r->files[kind].slot;
    uint64_t request = r->request_count;
    struct sealed_file old = get_file(r, kind, slot), next = get_file(r, kind, !slot);
    for (uint32_t id = 1; id <= NODE_SET_MAX; id++)
        report_table_put(r->table, id, GATHER(kind), &bytes);
    if (sealed_file_save(task, &next, &bytes, &ignored)) {
        sealed_file_remove(task, &next);
    } else {
        sealed_file_remove(task, &old);
        r->files[kind].slot = !slot;
        r->files[kind].request = request;
    }
    mutex_unlock(task, &r->mutex);
    buf_done(&bytes);
}

static void run_writer(struct task *task, void *arg)
{
    struct recent_reports *r = arg;
    while (!task_is_cancelled(task)) {
        if (r->served_count == r->request_count) {
            cond_wait(task, &r->changed, TASK_FOREVER);
            continue;
        }
        uint64_t request = r->request_count;
        uint32_t kinds = r->wanted_kinds;
        r->wanted_kinds = 0;
        for (uint32_t kind = 0; kind < REPORT_KIND_COUNT; kind++)
            if (kinds & GATHER(kind))
                write_kind(task, r, kind);
        r->served_count = request;
        cond_broadcast(&r->changed);
    }
}

/* If both files are intact, no client has seen the newer one yet, so either may be kept. */
static void load_file(struct task *task, struct recent_reports *r, uint32_t kind, bool slot)
{
    struct sealed_file file = get_file(r, kind, slot);
    struct buf bytes = {0};
    bool is_newer = false;
    sealed_file_load(task, &file, &bytes);
    if (bytes.len)
        report_table_take(r->table, buf_reader_of(bytes.data, bytes.len), 0, &is_newer);
    if (is_newer && !r->files[kind].request) {
        r->files[kind].slot = slot;
        r->files[kind].request = r->request_count;
    } else {
        sealed_file_remove(task, &file);
    }
    buf_done(&bytes);
}

void recent_reports_open(struct task *task, struct recent_reports *r, const struct sql_node *node,
                         struct report_table *table)
{
    *r = (struct recent_reports){node, table, .request_count = 1, .served_count = 1};
    cond_init(&r->changed);
    mutex_init(&r->mutex);
    for (uint32_t kind = 0; kind < REPORT_KIND_COUNT; kind++) {
        load_file(task, r, kind, false);
        load_file(task, r, kind, true);
    }
    r->writer = task_spawn_joinable(task->core, TASK_TXN, "recent_reports", run_writer, r);
}

void recent_reports_close(struct task *task, struct recent_reports *r)
{
    struct task *writer = r->writer;
    r->writer = NULL;
    cond_broadcast(&r->changed);
    task_shut_down(task, writer);
}

void recent_reports_write(struct task *task, struct recent_reports *r, uint32_t kinds)
{
    if (!r->writer || store_log_stalled_ms(r->node->store))
        return;
    uint64_t request = ++r->request_count;
    mono_ns until = env_mono_ns(task->env) + WAIT_NS_MAX;
    r->wanted_kinds |= kinds;
    cond_broadcast(&r->changed);
    while (r->writer && r->served_count < request &&
           cond_wait(task, &r->changed, until) == PARK_WOKEN)
        continue;
}

void recent_reports_remove(struct task *task, struct recent_reports *r, uint64_t request_count)
{
    mutex_lock_always(task, &r->mutex);
    for (uint32_t kind = 0; kind < REPORT_KIND_COUNT; kind++) {
        if (!r->files[kind].request || r->files[kind].request > request_count)
            continue;
        struct sealed_file file = get_file(r, kind, r->files[kind].slot);
        sealed_file_remove(task, &file);
        r->files[kind].request = 0;
    }
    mutex_unlock(task, &r->mutex);
}
