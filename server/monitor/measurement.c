/* measurement.c: the part of the statistics that runs for every statement. */
#include "server/monitor/measurement.h"

#include "base/config/optimization.h"
#include "base/password_text.h"
#include "base/utf8.h"
#include "parser/normalize.h"
#include "server/monitor/counters.h"
#include "server/monitor/latency.h"
#include "server/monitor/plan_outline.h"
#include "server/monitor/transaction_counts.h"
#include "server/session/session_forward.h"

enum { TEXT_BYTES_MAX = 16 * 1024 };

bool measurement_start(struct session *s, struct measurement *m)
{
    const struct settings *settings = &s->settings->s;
    bool is_nested = s->monitor.running || s->routine_depth;
    bool is_wanted = is_nested ? settings->track_statements == TRACK_ALL
                               : settings->track_statements != TRACK_NONE || settings->track_counts;
    if (m->is_running || !is_wanted || (!*s->client_address && !session_is_proxy(s)))
        return false;
    m->key.is_nested = is_nested;
    m->is_running = true;
    m->outer = s->monitor.running;
    s->monitor.running = m;
    m->started_ns = env_mono_ns(s->node->env);
    if (s->monitor.idle_since_ns && !is_nested) {
        counters_get_database(s)->values[DATABASE_IDLE_IN_TXN_MS] +=
            (double)(m->started_ns - s->monitor.idle_since_ns) / 1e6;
        s->monitor.idle_since_ns = 0;
    }
    return true;
}

void measurement_stop(struct session *s, struct measurement *m, int code)
{
    mono_ns now = env_mono_ns(s->node->env);
    s->monitor.running = m->outer;
    m->is_running = false;
    m->has_failed = code != 0;
    m->elapsed_ns += now - m->started_ns;
    if (m->key.is_nested || !s->settings->s.track_counts)
        return;
    double *database = counters_get_database(s)->values;
    database[DATABASE_ACTIVE_MS] += (double)(now - m->started_ns) / 1e6;
    database[DATABASE_DEADLOCKS] += code == ERR_DEADLOCK_DETECTED;
    s->monitor.idle_since_ns = txn_in_block(s) ? now : 0;
}

void measurement_exclude(struct session *s, uint64_t idle_ns)
{
    if (s->monitor.running)
        s->monitor.running->started_ns += idle_ns;
}

static unsigned choose_flags(const struct session *s)
{
    return s->settings->s.standard_conforming_strings ? 0 : NORMALIZE_BACKSLASHES;
}

uint64_t measurement_query_id(const struct session *s, const char *text, size_t len)
{
    return normalize_statement(text, len, choose_flags(s), 0, NULL);
}

void measurement_identify(struct session *s, struct measurement *m, uint64_t query_id,
                          uint64_t plan_id)
{
    if (s->settings->s.track_statements == TRACK_NONE)
        return;
    m->key.kind = RECORD_STATEMENT;
    m->key.db_oid = s->db_oid;
    m->key.role_oid = s->role_oid;
    m->key.id = query_id;
    m->key.sub_id = plan_id;
    if (!m->key.is_nested) {
        s->monitor.query_id = query_id;
        s->monitor.query_number = s->statement_count;
    }
}

/* ---- executions ---- */

static struct work_counts count_reads(const struct outline_node *node, const struct plan_actual *a)
{
    struct work_counts work = {.accesses = 1};
    if (node->access != OUTLINE_FETCH)
        work.rows_read = a->scanned;
    if (node->access != OUTLINE_SEARCH) {
        work.blocks_read = a->blocks_from_disk;
        work.blocks_hit = a->blocks_read > work.blocks_read ? a->blocks_read - work.blocks_read : 0;
    }
    return work;
}

static void add_to_relation(double *values, const struct outline_node *node,
                            const struct plan_actual *a, const struct work_counts *work)
{
    if (node->access == OUTLINE_WRITE) {
        values[RELATION_INSERTED] += (double)a->inserted;
        values[RELATION_UPDATED] += (double)a->updated;
        values[RELATION_DELETED] += (double)a->deleted;
        values[RELATION_CHANGED_SINCE_ANALYZE] += (double)(a->inserted + a->updated + a->deleted);
        values[RELATION_INSERTED_SINCE_VACUUM] += (double)a->inserted;
        return;
    }
    values[RELATION_BLOCKS_HIT] += (double)work->blocks_hit;
    values[RELATION_BLOCKS_READ] += (double)work->blocks_read;
    if (node->access == OUTLINE_FETCH)
        return;
    uint64_t scans = node->access == OUTLINE_LOOKUP ? a->asked : plan_outline_count_runs(a);
    values[RELATION_SCANS] += (double)scans;
    values[RELATION_ROWS_READ] += (double)work->rows_read;
    values[RELATION_ROWS_RETURNED] += (double)a->rows;
}

static void count_access(struct session *s, const struct outline_node *node,
                         const struct plan_actual *a, const struct work_counts *work)
{
    uint32_t index_oid = node->access == OUTLINE_FETCH ? 0 : node->index_oid;
    struct stat_record *relation = counters_get_relation(s, node->table_oid, index_oid);
    add_to_relation(relation->values, node, a, work);
    bool is_scan = node->access != OUTLINE_WRITE && node->access != OUTLINE_FETCH;
    if (is_scan && relation->values[RELATION_SCANNED_US] < (double)s->statement_us)
        relation->values[RELATION_SCANNED_US] = (double)s->statement_us;
    double *database = counters_get_database(s)->values;
    database[DATABASE_BLOCKS_HIT] += (double)work->blocks_hit;
    database[DATABASE_BLOCKS_READ] += (double)work->blocks_read;
    database[DATABASE_ROWS_READ] += (double)work->rows_read;
    database[DATABASE_ROWS_FETCHED] += index_oid ? (double)work->rows_read : 0;
    database[DATABASE_INSERTED] += (double)a->inserted;
    database[DATABASE_UPDATED] += (double)a->updated;
    database[DATABASE_DELETED] += (double)a->deleted;
    database[DATABASE_WORKERS] += a->lanes ? a->lanes - 1 : 0;
    if (s->txn.block != TXN_NONE)
        add_to_relation(transaction_counts_get(s, node->table_oid, index_oid), node, a, work);
}

static void add_work(struct work_counts *to, const struct work_counts *work)
{
    to->accesses += work->accesses;
    to->rows_read += work->rows_read;
    to->blocks_hit += work->blocks_hit;
    to->blocks_read += work->blocks_read;
    to->temp_bytes += work->temp_bytes;
}

static bool is_sample_due(const struct session *s, const struct measurement *m)
{
    const double *values = record_values(&s->sql_core->counters->statements, m->key);
    return (double)s->statement_us - values[STATEMENT_SAMPLED_US] >=
           (double)OPTIMIZATION(plan_sample_interval_us);
}

void measurement_add_execution(struct session *s, struct measurement *m,
                               const struct plan_outline *outline,
                               const struct plan_actual *actuals)
{
    struct work_counts total = {0};
    bool is_counted = s->settings->s.track_counts && !session_must_return(s);
    for (uint32_t i = 0; i < outline->count; i++) {
        const struct outline_node *node = &outline->nodes[i];
        const struct plan_actual *actual = &actuals[node->op->id];
        total.temp_bytes += actual->spilled_bytes;
        if (actual->spilled_bytes && is_counted) {
            double *database = counters_get_database(s)->values;
            database[DATABASE_SPILLS]++;
            database[DATABASE_TEMP_BYTES] += (double)actual->spilled_bytes;
        }
        if (node->access == OUTLINE_NO_TABLE || !actual->executed)
            continue;
        struct work_counts work = count_reads(node, actual);
        add_work(&total, &work);
        if (is_counted)
            count_access(s, node, actual, &work);
    }
    if (m->key.id && !m->is_running)
        add_work(&m->work, &total);
    else
        for (struct measurement *running = s->monitor.running; running; running = running->outer)
            add_work(&running->work, &total);
    if (m->key.id && is_sample_due(s, m)) {
        buf_reset(&m->sample);
        plan_outline_put_json(outline, actuals, &m->sample);
    }
}

/* ---- statements ---- */

static void set_text(struct session *s, const struct measurement *m, struct stat_record *record,
                     const char *text, size_t len)
{
    struct buf shown = {0};
    if (m->keeps_constants) {
        buf_put(&shown, text, utf8_cut(text, len, TEXT_BYTES_MAX));
        buf_put_u8(&shown, 0);
        if (password_text_is_secret(text, len))
            password_text_hide((char *)shown.data);
    } else {
        normalize_statement(text, len, choose_flags(s), TEXT_BYTES_MAX, &shown);
    }
    record_set_string(&s->sql_core->counters->statements, &record->text, (const char *)shown.data,
                      shown.len);
    buf_done(&shown);
}

static void record_call(struct session *s, const struct measurement *m, const char *text,
                        size_t len)
{
    struct stat_record *record = counters_get_statement(s, m->key);
    double *values = record->values, now_us = (double)s->statement_us;
    if (!record->text) {
        set_text(s, m, record, text, len);
        values[STATEMENT_FIRST_US] = now_us;
    }
    record_merge_value(record, STATEMENT_LAST_US, now_us);
    if (m->sample.len) {
        record_set_string(&s->sql_core->counters->statements, &record->plan,
                          (const char *)m->sample.data, m->sample.len);
        values[STATEMENT_SAMPLED_US] = now_us;
    }
    if (m->example.len)
        counters_set_example(s, record, m->example_index, &m->example);
    if (m->has_failed) {
        values[STATEMENT_ERRORS]++;
        values[STATEMENT_ERROR_MS] += (double)m->elapsed_ns / 1e6;
        return;
    }
    latency_add(record, m->elapsed_ns);
    values[STATEMENT_ROWS] += (double)m->rows;
    values[STATEMENT_ROWS_READ] += (double)m->work.rows_read;
    values[STATEMENT_BLOCKS_HIT] += (double)m->work.blocks_hit;
    values[STATEMENT_BLOCKS_READ] += (double)m->work.blocks_read;
    values[STATEMENT_TEMP_BYTES] += (double)m->work.temp_bytes;
}

/* Any client can take this name, so it hides only queries that use no stored table. */
static bool is_console_polling(const struct session *s, const struct measurement *m)
{
    return !m->work.accesses && m->key.sub_id &&
           strcmp(s->settings->s.application_name, "cairn console") == 0;
}

void measurement_finish(struct session *s, struct measurement *m, const char *text, size_t len)
{
    if (m->key.id && !session_must_return(s) && !is_console_polling(s, m))
        record_call(s, m, text, len);
    buf_done(&m->sample);
    buf_done(&m->example);
    *m = (struct measurement){0};
}
