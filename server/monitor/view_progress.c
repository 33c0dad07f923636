/* view_progress.c: cairn_stat_progress and the pg_stat_progress views. */
#include <math.h>
#include <strings.h>

#include "server/monitor/view_rows.h"
#include "server/session/activity.h"
#include "types/type/array.h"
#include "types/type/record.h"

static const char *const command_names[PROGRESS_COMMAND_COUNT] = {
    [PROGRESS_COPY_FROM] = "COPY FROM",
    [PROGRESS_COPY_TO] = "COPY TO",
    [PROGRESS_CREATE_INDEX] = "CREATE INDEX",
    [PROGRESS_CREATE_INDEX_CONCURRENTLY] = "CREATE INDEX CONCURRENTLY",
    [PROGRESS_REINDEX] = "REINDEX",
    [PROGRESS_ANALYZE] = "ANALYZE",
    [PROGRESS_VACUUM] = "VACUUM",
    [PROGRESS_ALTER_TABLE] = "ALTER TABLE",
};

static const char *const phase_names[PHASE_COUNT] = {
    [PHASE_INITIALIZING] = "initializing",
    [PHASE_COPYING] = "copying rows",
    [PHASE_BUILDING_INDEX] = "building index",
    [PHASE_SAMPLING] = "acquiring sample rows",
};

static const struct view_column columns[] = {
    {"relid", JOB_TABLE},           {"index_relid", JOB_INDEX_OID},
    {"tuples_done", JOB_ROWS_DONE}, {"tuples_processed", JOB_ROWS_DONE},
    {"bytes_done", JOB_BYTES_DONE}, {"bytes_processed", JOB_BYTES_DONE},
    {"bytes_total", VIEW_ZERO},     {NULL, 0},
};

static void add_job(struct view *v, const struct stat_record *job)
{
    const double *values = job->values;
    const struct cat_object *database = catalog_find(v->session->view.catalog, job->key.db_oid);
    view_begin_row(v, activity_pid_node((uint32_t)job->key.id));
    view_set_int(v, "pid", (int64_t)job->key.id);
    view_set_int(v, "datid", job->key.db_oid);
    view_set_text(v, "datname", database ? database->name : NULL);
    if (!view_may_watch(v, (uint32_t)job->key.role_oid))
        return;
    view_set_text(v, "command", command_names[(int)values[JOB_COMMAND]]);
    view_set_text(v, "phase", phase_names[(int)values[JOB_PHASE]]);
    view_set_text(v, "type", "PIPE");
    view_set_number(v, "delay_time", 0);
    view_set_numbers(v, columns, values);
    view_set_relation_name(v, (uint32_t)values[JOB_TABLE]);
    if (values[JOB_ROWS_TOTAL] > 0)
        view_set_number(v, "tuples_total", fmax(values[JOB_ROWS_TOTAL], values[JOB_ROWS_DONE]));
    view_set_time(v, "started", values[JOB_STARTED_US]);
}

int view_progress(struct view *v, struct err *err)
{
    const struct record_set *sessions;
    if (view_gather(v, GATHER(RECORD_SESSION), &sessions, err))
        return err->code;
    list_each(struct stat_record, job, &sessions->records, link)
    {
        double command = job->values[JOB_COMMAND];
        if (command > 0 && command < PROGRESS_COMMAND_COUNT &&
            job->values[JOB_PHASE] < PHASE_COUNT && v->commands >> (int)command & 1)
            add_job(v, job);
    }
    return 0;
}

/* ---- pg_stat_get_progress_info ---- */

enum { PARAMETER_COUNT = 20 };

/* Sets the parameters that Cairn counts, as PostgreSQL's views read them, and returns the type of
 * the command. param[1] is the first. */
static const char *fill_parameters(const double *values, double *param)
{
    enum { INDEX_PHASE_BUILDING = 2, COPY_TYPE_PIPE = 3 };
    int command = (int)values[JOB_COMMAND];
    switch (command) {
    case PROGRESS_COPY_FROM:
    case PROGRESS_COPY_TO:
        param[1] = values[JOB_BYTES_DONE];
        param[3] = values[JOB_ROWS_DONE];
        param[5] = command - PROGRESS_COPY_FROM + 1;
        param[6] = COPY_TYPE_PIPE;
        return "COPY";
    case PROGRESS_CREATE_INDEX ... PROGRESS_REINDEX:
        param[1] = command - PROGRESS_CREATE_INDEX + 1;
        param[7] = values[JOB_INDEX_OID];
        param[10] = values[JOB_PHASE] > 0 ? INDEX_PHASE_BUILDING : 0;
        param[12] = fmax(values[JOB_ROWS_TOTAL], values[JOB_ROWS_DONE]);
        param[13] = values[JOB_ROWS_DONE];
        return "CREATE INDEX";
    case PROGRESS_ANALYZE:
        param[1] = values[JOB_PHASE] > 0;
        return "ANALYZE";
    default:
        return command == PROGRESS_VACUUM ? "VACUUM" : "";
    }
}

static void add_info(struct view *v, const struct stat_record *job, const char *type,
                     struct array_builder *rows)
{
    double param[PARAMETER_COUNT + 1] = {job->values[JOB_TABLE]};
    struct datum pid = {.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = (int32_t)job->key.id};
    struct datum database = datum_i64(job->key.db_oid);
    struct buf row = {0};
    if (strcasecmp(fill_parameters(job->values, param), type) != 0)
        return;
    bool is_hidden = !view_may_watch(v, (uint32_t)job->key.role_oid);
    record_begin(&row, 3 + PARAMETER_COUNT);
    record_add(&row, TYPE_INT4, "", 0, &pid);
    record_add(&row, TYPE_OID, "", 0, &database);
    for (int i = 0; i <= PARAMETER_COUNT; i++) {
        struct datum value = datum_i64((int64_t)param[i]);
        value.null = is_hidden;
        record_add(&row, i ? TYPE_INT8 : TYPE_OID, "", 0, &value);
    }
    struct datum record = datum_bytes(row.data, (uint32_t)row.len);
    array_add(rows, &record);
    buf_done(&row);
}

int view_progress_info(struct view *v, const char *type, struct arena *arena, struct datum *out,
                       struct err *err)
{
    static const char *const types[] = {"VACUUM",     "ANALYZE", "CLUSTER", "CREATE INDEX",
                                        "BASEBACKUP", "COPY",    NULL};
    const struct record_set *sessions;
    struct array_builder rows;
    const char *const *known = types;
    while (*known && strcasecmp(*known, type) != 0)
        known++;
    if (!*known)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid command name: \"%s\"", type);
    if (view_gather(v, GATHER(RECORD_SESSION), &sessions, err))
        return err->code;
    array_begin(&rows, TYPE_RECORD);
    list_each(struct stat_record, job, &sessions->records, link)
    {
        add_info(v, job, type, &rows);
    }
    *out = array_end(&rows, arena);
    return 0;
}
