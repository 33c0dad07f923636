/* view_progress.c: cairn_stat_progress and the pg_stat_progress views. */
#include <math.h>

#include "server/sql/monitor/view_rows.h"
#include "server/sql/session/activity.h"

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
