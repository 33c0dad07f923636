/* insight_index.c: reports missing and unused indexes. */
#include <stdlib.h>

#include "base/json/json.h"
#include "planner/catalog/deparse/partition.h"
#include "server/monitor/history/index_question.h"
#include "server/monitor/history/insight.h"
#include "server/monitor/history/usage_sampler.h"
#include "types/type/scalar/text.h"

enum {
    MISSING_CALLS_MIN = 10,
    MISSING_ROWS_MIN = 5000,
    MISSING_SELECTIVITY = 100, /* The filter keeps at most one in this many rows. */
    MISSING_COLUMNS_MAX = 4,
    MISSING_SPEEDUP_MIN = 2,
    QUESTIONS_MAX = 200, /* It bounds the planning that one query of the insights causes. */
    UNUSED_INTERVALS_MIN = 10 * INTERVALS_PER_MINUTE,
    UNUSED_ACCESSES_MIN = 1000,
};

static const char *quote(struct insight_report *report, const char *name)
{
    struct buf quoted = {0};
    text_quote_ident(name, strlen(name), &quoted);
    const char *copy = arena_strdup(&report->arena, buf_text(&quoted));
    buf_done(&quoted);
    return copy;
}

/* Returns `name` as SQL, qualified with the schema of `table`. */
static const char *qualify(struct insight_report *report, const struct cat_object *table,
                           const char *name)
{
    struct catalog_view view = {.catalog = report->catalog, .db_oid = table->db_oid};
    const struct cat_object *schema = catalog_view_object(&view, table->namespace_oid);
    return schema ? arena_printf(&report->arena, "%s.%s", quote(report, schema->name),
                                 quote(report, name))
                  : quote(report, name);
}

/* ---- missing indexes ---- */

/* What a sampled plan has read of one table, including all of its partitions. */
struct scan {
    struct scan *next;
    const struct cat_object *table;
    const char *name, *columns[MISSING_COLUMNS_MAX];
    uint32_t column_count;
    bool has_expression; /* An index on a column does not serve a filter on lower(column). */
    double rows_kept, rows_read;
};

struct suspect {
    struct insight_report *report;
    const struct usage *usage;
    const char *text;
    struct catalog_view view;
    struct scan *scans;
    struct buf search_path;
};

bool insight_index_is_candidate(const struct insight_report *report, const struct usage *usage)
{
    return usage->calls >= MISSING_CALLS_MIN &&
           trend_per_call(usage->rows, usage) >= MISSING_ROWS_MIN &&
           trend_is_recent(report->clock, usage->last_us, INTERVALS_PER_HOUR);
}

static const struct cat_object *find_root(const struct suspect *s, const struct cat_object *table)
{
    while (is_partition(table) && partition_parent(&s->view, table))
        table = partition_parent(&s->view, table);
    return table;
}

static struct scan *find_scan(const struct suspect *s, const struct cat_object *table)
{
    struct scan *scan = s->scans;
    while (scan && scan->table != table)
        scan = scan->next;
    return scan;
}

/* A plan does not name the schema, so an operator counts for each table with that name. The schemas
 * of these tables stand in for the statement's search path, which is not recorded. */
static void add_operator(struct suspect *s, const struct scan *op)
{
    const struct cat_object *table;
    for (uint64_t at = 0; op->name && (table = catalog_view_next(&s->view, CLASS_RELATION, &at));) {
        task_tick(s->report->task, 1);
        if (!table->relation->schema || strcmp(table->name, op->name) != 0)
            continue;
        table = find_root(s, table);
        struct scan *scan = find_scan(s, table);
        if (scan) {
            scan->rows_read += op->rows_read;
            scan->rows_kept += op->rows_kept;
            continue;
        }
        scan = arena_memdup(&s->report->arena, op, sizeof *op);
        scan->table = table;
        scan->next = s->scans;
        s->scans = scan;
        buf_printf(&s->search_path, "%s,",
                   quote(s->report, catalog_view_namespace_name(&s->view, table->namespace_oid)));
    }
}

/* The members of an operator precede its children, so each brace ends the members of one. */
static void read_plan(struct suspect *s, const char *plan)
{
    struct insight_report *report = s->report;
    struct json_reader json;
    struct scan scan = {0};
    struct buf member = {0};
    json_open(&json, plan, strlen(plan), true);
    while (!report->failure.code && !json_next(&json, &report->failure) &&
           json.event != JSON_DONE) {
        const char *name = buf_text(&member), *value = buf_text(&json.value);
        task_tick(report->task, 1);
        if (json.event == JSON_OBJECT || json.event == JSON_OBJECT_END) {
            add_operator(s, &scan);
            scan = (struct scan){0};
        } else if (json.event == JSON_KEY) {
            buf_reset(&member);
            buf_put_text(&member, value);
        } else if (json.event == JSON_STRING && strcmp(name, "Relation Name") == 0) {
            scan.name = arena_strdup(&report->arena, value);
        } else if (json.event == JSON_STRING && strcmp(name, "Filter Columns") == 0 &&
                   scan.column_count < MISSING_COLUMNS_MAX) {
            scan.columns[scan.column_count++] = arena_strdup(&report->arena, value);
        } else if (json.event == JSON_STRING && strcmp(name, "Filter On") == 0) {
            scan.has_expression = true;
        } else if (json.event == JSON_NUMBER && strcmp(name, "Actual Rows") == 0) {
            scan.rows_kept = strtod((const char *)json.token, NULL);
        } else if (json.event == JSON_NUMBER && strcmp(name, "Rows Read") == 0) {
            scan.rows_read = strtod((const char *)json.token, NULL);
        }
    }
    json_close(&json);
    buf_done(&member);
}

static void add_advice(const struct suspect *s, const struct cat_object *table,
                       const struct scan *scan, const struct index_question *answer)
{
    struct insight_report *report = s->report;
    struct arena *arena = &report->arena;
    const char *name = qualify(report, table, table->name), *columns = "";
    for (uint32_t i = 0; i < answer->key_count; i++) {
        const struct cat_column *column = cat_column_at(table->relation, answer->attnums[i]);
        if (!column)
            return; /* The advisor has seen a newer catalog. */
        columns =
            arena_printf(arena, "%s%s%s", columns, i ? ", " : "", quote(report, column->name));
    }
    char *key = arena_printf(arena, "%u %s", table->oid, columns);
    if (hashmap_put(&report->advised, key, strlen(key), key))
        return;
    struct insight insight = {.kind = "missing_index",
                              .severity = "warning",
                              .subject = name,
                              .db_oid = s->usage->db_oid,
                              .query_id = s->usage->id,
                              .since_us = s->usage->first_us};
    const char *found = scan->rows_kept < scan->rows_read
                            ? arena_printf(arena, " to find %.0f", scan->rows_kept)
                            : "";
    insight.summary =
        arena_printf(arena, "A statement reads %.0f rows of %s%s, without an index on %s.",
                     scan->rows_read, name, found, columns);
    insight.advice =
        arena_printf(arena, "%s, run CREATE INDEX %sON %s (%s);",
                     answer->statement == s->text ? "To make it faster"
                                                  : "If the filter is an equality or a range",
                     is_partitioned(table) ? "" : "CONCURRENTLY ", name, columns);
    insight_put_text(report, "query", s->text);
    insight_put_text(report, "filter_columns", columns);
    insight_put_number(report, "rows_read", scan->rows_read);
    insight_put_number(report, "rows_kept", scan->rows_kept);
    insight_put_number(report, "calls", (double)s->usage->calls);
    insight_put_number(report, "mean_ms", trend_per_call(s->usage->total_us, s->usage) / 1e3);
    if (answer->statement == s->text)
        insight_put_number(report, "predicted_speedup", answer->speedup);
    insight_add(report, &insight);
}

/* Reports the index that the advisor finds for `statement`. Returns false if there is none. */
static bool ask_advisor(struct suspect *s, const char *statement)
{
    struct insight_report *report = s->report;
    struct index_question question = {
        .db_oid = s->view.db_oid, .search_path = buf_text(&s->search_path), .statement = statement};
    if (!statement || report->failure.code || ++report->question_count > QUESTIONS_MAX ||
        report->session->above->advise_index(report->task, report->session->node, &question,
                                             &report->failure) ||
        question.speedup < MISSING_SPEEDUP_MIN)
        return false;
    const struct cat_object *table = catalog_find(report->catalog, question.table_oid);
    const struct scan *scan = table ? find_scan(s, find_root(s, table)) : NULL;
    if (!scan || scan->rows_read < MISSING_ROWS_MIN)
        return false;
    add_advice(s, table, scan, &question);
    return true;
}

/* Without its constants, a narrow range looks wide, and some statements cannot be planned. An OR
 * can need several indexes. The advisor is therefore asked about each column of a filter that has
 * kept few rows. */
static void ask_about_filter(struct suspect *s, const struct scan *scan)
{
    struct insight_report *report = s->report;
    if (scan->has_expression || scan->rows_read < MISSING_ROWS_MIN ||
        scan->rows_kept * MISSING_SELECTIVITY > scan->rows_read)
        return;
    for (uint32_t i = 0; i < scan->column_count; i++)
        ask_advisor(s, arena_printf(&report->arena, "SELECT * FROM %s WHERE %s = $1",
                                    qualify(report, scan->table, scan->table->name),
                                    quote(report, scan->columns[i])));
}

void insight_index_add_missing(struct insight_report *report, const struct usage *usage,
                               const struct stat_record *statement)
{
    struct suspect s = {report, usage, statement->text,
                        .view = {.catalog = report->catalog, .db_oid = (uint32_t)usage->db_oid}};
    read_plan(&s, statement->plan);
    buf_put_text(&s.search_path, "public");
    if (s.scans && !ask_advisor(&s, s.text))
        for (const struct scan *scan = s.scans; scan; scan = scan->next)
            ask_about_filter(&s, scan);
    buf_done(&s.search_path);
}

/* ---- unused indexes ---- */

/* Such an index is needed as soon as a referenced row is deleted, however rare that is. */
static bool supports_foreign_key(const struct cat_relation *table, const struct cat_index *index)
{
    for (uint32_t i = 0; i < table->n_constraints; i++) {
        const struct cat_constraint *constraint = &table->constraints[i];
        for (uint32_t k = 0; constraint->kind == 'f' && k < constraint->n_columns; k++)
            if (constraint->columns[k] == index->keys[0].attnum)
                return true;
    }
    return false;
}

/* Returns 0 if no scan of the index has been recorded. */
static uint64_t find_last_scan_us(const struct insight_report *report, const struct usage *usage)
{
    struct usage key = {.kind = USAGE_INDEX_SCANS, .id = usage->id};
    struct usage_range scans = usage_log_find(&report->usage, &key, USAGE_SAME_ID);
    for (size_t i = 0; i < scans.count; i++)
        if (scans.entries[i].sub_id == usage->sub_id)
            return scans.entries[i].last_us;
    return 0;
}

static void examine_index(struct insight_report *report, const struct usage *usage)
{
    const struct cat_object *table = catalog_find(report->catalog, (uint32_t)usage->id);
    const struct cat_index *index = usage_sampler_find_index(table, usage->sub_id);
    uint64_t scan_us = find_last_scan_us(report, usage);
    uint64_t since_us = scan_us ? scan_us : usage->first_us;
    uint64_t intervals = scan_us ? INTERVALS_PER_WEEK : UNUSED_INTERVALS_MIN;
    /* The index of a partition usually belongs to its parent's, and cannot be dropped alone. */
    if (!index || table->relation->partition_bound.n ||
        supports_foreign_key(table->relation, index) ||
        usage->calls + usage->rows < UNUSED_ACCESSES_MIN ||
        usage->last_us < since_us + intervals * report->clock.interval_us)
        return;
    struct insight insight = {.kind = "unused_index",
                              .severity = "info",
                              .subject = qualify(report, table, index->name),
                              .db_oid = table->db_oid,
                              .since_us = since_us};
    insight.summary = arena_printf(
        &report->arena, "No statement has used the index %s in %s of activity on its table.",
        insight.subject, insight_format_duration(report, (double)(usage->last_us - since_us)));
    insight.advice = arena_printf(
        &report->arena, "Unless a less frequent job needs it, run DROP INDEX %s;", insight.subject);
    insight_put_text(report, "table", qualify(report, table, table->name));
    insight_put_number(report, "other_scans_of_table", (double)usage->calls);
    insight_put_number(report, "rows_written", (double)usage->rows);
    insight_add(report, &insight);
}

void insight_index_add_unused(struct insight_report *report)
{
    struct usage_range indexes =
        usage_log_find(&report->usage, &(struct usage){.kind = USAGE_INDEX_TABLE}, USAGE_SAME_KIND);
    for (size_t i = 0; i < indexes.count; i++) {
        examine_index(report, &indexes.entries[i]);
        task_tick(report->task, 10);
    }
}
