#include "server/monitor/history/history_view.h"

#include <stdlib.h>

#include "planner/catalog/role.h"
#include "server/monitor/history/insight.h"
#include "server/monitor/history/journal.h"
#include "server/session/session_role.h"

/* The OIDs in history_view.def. The first three are in the order of enum node_tier. */
enum { VIEW_HOUR = 13030, VIEW_DAY, VIEW_WEEK, VIEW_STATEMENTS, VIEW_INSIGHTS };
enum { VIEW_WAITS = VIEW_INSIGHTS + 1, VIEW_DEADLOCKS, VIEW_EVENTS };
enum { ROW_WORK_UNITS = 20 };

bool history_view_exists(uint32_t oid)
{
    return oid >= VIEW_HOUR && oid <= VIEW_EVENTS;
}

static void begin_row(struct task *task, struct system_rows *rows, uint32_t node, uint64_t time_us,
                      uint64_t duration_us)
{
    task_tick(task, ROW_WORK_UNITS);
    system_row_begin(rows);
    system_row_int(rows, "node_id", node);
    system_row_int(rows, "sample_time", (int64_t)(time_us - SQL_EPOCH_US));
    system_row_float(rows, "seconds", (double)duration_us / 1e6);
}

/* Leaves the column NULL if the divisor is 0. */
static void put_ratio(struct system_rows *rows, const char *column, double scale, uint64_t dividend,
                      uint64_t divisor)
{
    if (divisor)
        system_row_float(rows, column, scale * (double)dividend / (double)divisor);
}

static void put_sample(struct system_rows *rows, const struct node_sample *sample)
{
    put_ratio(rows, "statements_per_second", 1e6, sample->statements, sample->observed_us);
    put_ratio(rows, "commits_per_second", 1e6, sample->commits, sample->observed_us);
    put_ratio(rows, "errors_per_second", 1e6, sample->errors, sample->observed_us);
    put_ratio(rows, "cpu_percent", 100, sample->cpu_us, sample->observed_us);
    put_ratio(rows, "latency_mean_ms", 1e-3, sample->statement_us, sample->statements);
    if (sample->statements) {
        system_row_float(rows, "latency_p50_ms", (double)sample->p50_us / 1e3);
        system_row_float(rows, "latency_p99_ms", (double)sample->p99_us / 1e3);
    }
    system_row_int(rows, "memory_bytes", (int64_t)sample->memory_bytes);
    if (sample->disk_total_bytes) {
        system_row_int(rows, "disk_free_bytes", (int64_t)sample->disk_free_bytes);
        system_row_int(rows, "disk_total_bytes", (int64_t)sample->disk_total_bytes);
    }
    system_row_int(rows, "sessions", (int64_t)sample->sessions);
}

static void put_statement(struct system_rows *rows, const struct usage *usage)
{
    system_row_int(rows, "dbid", (int64_t)usage->db_oid);
    system_row_int(rows, "userid", (int64_t)usage->role_oid);
    system_row_int(rows, "queryid", (int64_t)usage->id);
    if (usage->sub_id)
        system_row_int(rows, "planid", (int64_t)usage->sub_id);
    system_row_int(rows, "calls", (int64_t)usage->calls);
    system_row_float(rows, "total_exec_time", (double)usage->total_us / 1e3);
    put_ratio(rows, "mean_exec_time", 1e-3, usage->total_us, usage->calls);
    system_row_int(rows, "rows_read", (int64_t)usage->rows);
}

/* Only the table that belongs to the view has been fetched, and the others are empty. */
static int add_node(struct task *task, void *rows, uint32_t node,
                    const struct history_tables *tables, struct err *err)
{
    for (int tier = 0; tier < NODE_TIER_COUNT; tier++) {
        for (size_t i = 0; i < node_series_count(&tables->tiers[tier]); i++) {
            const struct node_sample *sample = node_series_at(&tables->tiers[tier], i);
            begin_row(task, rows, node, sample->time_us, sample->observed_us);
            put_sample(rows, sample);
        }
    }
    for (size_t i = 0; i < usage_log_count(&tables->usage); i++) {
        const struct usage *usage = usage_log_at(&tables->usage, i);
        if (usage->kind != USAGE_STATEMENT)
            continue;
        begin_row(task, rows, node, usage->time_us, usage->step_us);
        put_statement(rows, usage);
    }
    return task_check(task, err);
}

static const char *const field_columns[JOURNAL_FIELD_COUNT] = {
#define JOURNAL_FIELD(column) #column,
#include "server/monitor/history/journal_field.def"
#undef JOURNAL_FIELD
};

struct journal_view {
    struct system_rows *rows;
    bool has_spans;
    bool is_read[JOURNAL_FIELD_COUNT];
};

static bool is_number(enum journal_field field)
{
    return field == FIELD_pid || field == FIELD_blocking_pid || field == FIELD_root_pid ||
           field == FIELD_victim_pid || field == FIELD_queryid ||
           field == FIELD_blocking_xact_start || field == FIELD_root_xact_start;
}

static void add_entry(void *arg, uint32_t node, const struct journal_entry *entry)
{
    const struct journal_view *view = arg;
    struct system_rows *rows = view->rows;
    const char *texts[JOURNAL_FIELD_COUNT];
    system_row_begin(rows);
    system_row_int(rows, "node_id", node);
    system_row_int(rows, view->has_spans ? "first_seen" : "event_time",
                   (int64_t)(entry->first_us - SQL_EPOCH_US));
    if (view->has_spans) {
        uint64_t sampled_ms = entry->sampled_us / 1000;
        system_row_int(rows, "last_seen", (int64_t)(entry->last_us - SQL_EPOCH_US));
        system_row_float(rows, "seconds", (double)sampled_ms / 1e3);
    }
    journal_entry_read(entry, texts);
    for (int field = 0; field < JOURNAL_FIELD_COUNT; field++) {
        if (!texts[field] || !view->is_read[field])
            continue;
        if (is_number(field))
            system_row_int(rows, field_columns[field], strtoll(texts[field], NULL, 10));
        else
            system_row_text(rows, field_columns[field], texts[field]);
    }
}

static int add_rows(struct task *task, struct session *s, uint32_t oid, struct system_rows *rows,
                    struct node_set *missing, struct err *err)
{
    static const uint32_t streams[] = {
        1 << JOURNAL_ACTIVITY | 1 << JOURNAL_LOCK_WAITS, 1 << JOURNAL_DEADLOCKS,
        1 << JOURNAL_CLUSTER | 1 << JOURNAL_LEADERS | 1 << JOURNAL_SCHEMA | 1 << JOURNAL_JOBS};
    if (oid == VIEW_INSIGHTS)
        return insight_add_rows(task, s, rows, missing, err);
    if (oid < VIEW_INSIGHTS) {
        uint32_t parts = oid < VIEW_STATEMENTS ? HISTORY_TIER(oid - VIEW_HOUR) : HISTORY_USAGE;
        return history_fetch_tables(task, s->node, parts, add_node, rows, missing, err);
    }
    struct journal_view view = {.rows = rows, .has_spans = oid == VIEW_WAITS};
    for (int field = 0; field < JOURNAL_FIELD_COUNT; field++)
        view.is_read[field] = system_rows_read_column(rows, field_columns[field]);
    return history_fetch_journal(task, s->node, streams[oid - VIEW_WAITS], add_entry, &view,
                                 missing, err);
}

int history_view_add_rows(struct task *task, struct session *s, uint32_t oid,
                          struct system_rows *rows, struct err *err)
{
    if (!session_acts_as(s, ROLE_READ_ALL_STATS)) {
        err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "permission denied for view %s",
                catalog_view_object(&s->view, oid)->name);
        return err_hint(err, "Only members of pg_monitor or pg_read_all_stats can read it.");
    }
    struct node_set missing = NODE_SET_EMPTY;
    int rc = add_rows(task, s, oid, rows, &missing, err);
    for (uint32_t id = 0; !rc && (id = node_set_next(missing, id));)
        session_notice(s, "WARNING", ERR_WARNING,
                       "the result is incomplete because node %u did not send its history", id);
    return rc;
}
