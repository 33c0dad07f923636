/* insight.c: collects the history for the insights, and reports on disks and slower statements. */
#include "server/monitor/history/insight.h"

#include <inttypes.h>
#include <math.h>

#include "base/json_writer.h"
#include "server/catalog/node_catalog.h"
#include "types/type/jsonb.h"

#define DAY_US 86400e6

/* The number of statements whose text and plan one query fetches. */
enum { STATEMENTS_MAX = 500 };

/* ---- rows ---- */

void insight_put_number(struct insight_report *report, const char *name, double value)
{
    json_printf(&report->evidence, "%s\"%s\":%.*f", report->evidence.len ? "," : "", name,
                value >= 100 || value == floor(value) ? 0 : 3, value);
}

void insight_put_text(struct insight_report *report, const char *name, const char *text)
{
    json_put_member(&report->evidence, name, text);
}

const char *insight_object_name(const struct insight_report *report, uint64_t oid)
{
    const struct cat_object *object = oid ? catalog_find(report->catalog, (uint32_t)oid) : NULL;
    return object ? object->name : NULL;
}

const char *insight_format_duration(struct insight_report *report, double duration_us)
{
    static const struct {
        const char *name;
        double us;
    } units[] = {{"days", DAY_US}, {"hours", 3600e6}, {"minutes", 60e6}, {"seconds", 1e6}};
    for (size_t i = 0; i < sizeof units / sizeof *units; i++)
        if (duration_us >= 2 * units[i].us)
            return arena_printf(&report->arena, "%.0f %s", duration_us / units[i].us,
                                units[i].name);
    return arena_printf(&report->arena, "%.*f ms", duration_us < 1e4 ? 2 : 0, duration_us / 1e3);
}

void insight_add(struct insight_report *report, const struct insight *insight)
{
    struct system_rows *rows = report->rows;
    struct datum evidence;
    const char *json = arena_printf(&report->arena, "{%s}", buf_text(&report->evidence));
    buf_reset(&report->evidence);
    if (report->failure.code ||
        jsonb_in(json, strlen(json), &report->arena, &evidence, &report->failure))
        return;
    system_row_begin(rows);
    system_row_text(rows, "kind", insight->kind);
    system_row_text(rows, "severity", insight->severity);
    if (insight->node)
        system_row_int(rows, "node_id", (int64_t)insight->node);
    system_row_text(rows, "database", insight_object_name(report, insight->db_oid));
    system_row_text(rows, "subject", insight->subject);
    system_row_text(rows, "summary", insight->summary);
    system_row_text(rows, "advice", insight->advice);
    if (insight->query_id)
        system_row_int(rows, "queryid", (int64_t)insight->query_id);
    system_row_int(rows, "since", (int64_t)(insight->since_us - SQL_EPOCH_US));
    system_row_datum(rows, "evidence", &evidence);
    task_tick(report->task, 100);
}

/* ---- disks ---- */

static void add_disk(struct insight_report *report, uint32_t node, const struct trend_disk *disk)
{
    double left_us = (double)disk->free_bytes / disk->bytes_per_us;
    struct insight insight = {.kind = "disk_filling", .node = node, .since_us = disk->since_us};
    insight.severity = left_us < DAY_US ? "critical" : "warning";
    insight.subject = arena_printf(&report->arena, "node %u", node);
    insight.summary = arena_printf(&report->arena, "The disk of node %u will be full in about %s.",
                                   node, insight_format_duration(report, left_us));
    insight.advice = "Enlarge the disk, add a node, or delete data. If the tables in "
                     "cairn_stat_tables are not growing, look for other files on the disk.";
    insight_put_number(report, "days_until_full", left_us / DAY_US);
    insight_put_number(report, "free_bytes", (double)disk->free_bytes);
    insight_put_number(report, "total_bytes", (double)disk->total_bytes);
    insight_put_number(report, "growth_bytes_per_day", disk->bytes_per_us * DAY_US);
    insight_add(report, &insight);
}

/* ---- statements ---- */

static struct record_key key_of(const struct usage *usage)
{
    return (struct record_key){.kind = RECORD_STATEMENT,
                               .db_oid = (uint32_t)usage->db_oid,
                               .role_oid = usage->role_oid,
                               .id = usage->id,
                               .sub_id = usage->sub_id};
}

static void put_period(struct insight_report *report, const char *period, const struct usage *usage)
{
    struct arena *arena = &report->arena;
    insight_put_number(report, arena_printf(arena, "calls_%s", period), (double)usage->calls);
    insight_put_number(report, arena_printf(arena, "mean_ms_%s", period),
                       trend_per_call(usage->total_us, usage) / 1e3);
    insight_put_number(report, arena_printf(arena, "rows_read_per_call_%s", period),
                       trend_per_call(usage->rows, usage));
    insight_put_text(report, arena_printf(arena, "planid_%s", period),
                     arena_printf(arena, "%" PRId64, (int64_t)usage->sub_id));
}

static void add_slowdown(struct insight_report *report, const struct trend_change *change,
                         const char *text)
{
    const struct usage *before = &change->before, *after = &change->after;
    bool has_new_plan = before->sub_id != after->sub_id;
    struct insight insight = {.kind = "statement_slower",
                              .severity = "warning",
                              .db_oid = after->db_oid,
                              .query_id = after->id,
                              .since_us = after->first_us};
    insight.subject =
        text ? text : arena_printf(&report->arena, "query %" PRId64, (int64_t)after->id);
    insight.summary =
        arena_printf(&report->arena, "A statement takes %s instead of %s%s.",
                     insight_format_duration(report, trend_per_call(after->total_us, after)),
                     insight_format_duration(report, trend_per_call(before->total_us, before)),
                     has_new_plan ? " since its plan changed" : ", with the same plan");
    insight.advice = has_new_plan ? "Compare the plans in cairn_stat_plans. Look for a dropped "
                                    "index or a changed setting, and run ANALYZE on the tables."
                                  : "If it reads more rows, its data or parameters have changed. "
                                    "Otherwise, look for waits in cairn_lock_waits.";
    insight_put_text(report, "query", text);
    insight_put_text(report, "role", insight_object_name(report, after->role_oid));
    put_period(report, "before", before);
    put_period(report, "now", after);
    insight_add(report, &insight);
}

/* The first pass notes the statements whose texts and plans are needed, and the second reports. */
static void examine_statements(struct insight_report *report, bool is_first_pass)
{
    struct usage_range statement;
    struct usage_range rest =
        usage_log_find(&report->usage, &(struct usage){.kind = USAGE_STATEMENT}, USAGE_SAME_KIND);
    while (usage_range_next(&rest, USAGE_SAME_ID, &statement)) {
        struct trend_change change;
        struct usage current = trend_sum_current_plan(statement);
        bool is_slower = trend_find_slowdown(&report->usage, statement, report->clock, &change);
        bool is_candidate = insight_index_is_candidate(report, &current);
        task_tick(report->task, (uint32_t)statement.count);
        if ((!is_slower && !is_candidate) || !insight_object_name(report, current.db_oid))
            continue;
        if (is_first_pass) {
            if (report->statements.by_key.count < STATEMENTS_MAX)
                record_get(&report->statements, key_of(&current));
            continue;
        }
        const struct stat_record *record = record_find(&report->statements, key_of(&current));
        if (is_slower)
            add_slowdown(report, &change, record ? record->text : NULL);
        if (is_candidate && record && record->plan)
            insight_index_add_missing(report, &current, record);
    }
}

/* ---- all insights ---- */

static int take_node(struct task *task, void *arg, uint32_t node,
                     const struct history_tables *tables, struct err *err)
{
    struct insight_report *report = arg;
    const struct buf *entries = &tables->usage.entries;
    struct trend_disk disk;
    if (trend_find_filling_disk(tables->tiers, report->clock, &disk))
        add_disk(report, node, &disk);
    size_t bytes = 2 * (report->usage.entries.len + entries->len);
    if (bytes >= ADMIT_BUFFER_BYTES_MIN && admit_buffer(task, bytes, "the metric history", err))
        return err->code;
    buf_put(&report->usage.entries, entries->data, entries->len);
    return task_check(task, err);
}

static void merge_nodes(struct task *task, void *usage)
{
    usage_log_merge(usage);
    usage_log_sort(usage);
}

static int fill_report(struct insight_report *report, struct sql_node *node,
                       struct node_set *missing, struct err *err)
{
    if (history_fetch_tables(report->task, node, HISTORY_ALL, take_node, report, missing, err))
        return err->code;
    job_run(report->task, merge_nodes, &report->usage);
    /* These insights claim that something has never happened, which needs the word of all nodes. */
    if (!node_set_count(*missing)) {
        insight_index_add_unused(report);
        insight_role_add(report);
    }
    examine_statements(report, true);
    if (history_fetch_statements(report->task, node, &report->statements, missing, err))
        return err->code;
    examine_statements(report, false);
    if (report->failure.code)
        *err = report->failure;
    return report->failure.code;
}

int insight_add_rows(struct task *task, struct session *s, struct system_rows *rows,
                     struct node_set *missing, struct err *err)
{
    uint64_t number, interval_us = (uint64_t)s->node->defaults->s.history_interval * 1000;
    struct insight_report report = {.task = task,
                                    .session = s,
                                    .catalog = node_catalog_get(s->node->catalog, &number),
                                    .rows = rows,
                                    .clock = {env_wall_us(task->env), interval_us},
                                    .usage.entries.task = task};
    arena_init(&report.arena, &s->account);
    record_set_init(&report.statements, &s->account);
    hashmap_init(&report.advised);
    int rc = fill_report(&report, s->node, missing, err);
    hashmap_done(&report.advised);
    record_set_done(&report.statements);
    arena_done(&report.arena);
    buf_done(&report.evidence);
    buf_done(&report.usage.entries);
    catalog_unref(report.catalog);
    return rc;
}
