/* migrate_batch.c: runs the statements of a batch of changes on the target. */
#include <stdlib.h>

#include "base/list.h"
#include "client/migrate/migrate_int.h"

static int begin(struct migrate *m, struct err *err)
{
    if (!m->is_batch_open &&
        migrate_sql_run(&m->target, err, "BEGIN; %s SET CONSTRAINTS ALL DEFERRED",
                        m->search_path_sql))
        return err->code;
    m->is_batch_open = true;
    return 0;
}

static int run_statement(struct apply_batch *batch, const struct apply_table *t,
                         enum apply_action action, int64_t *row_count, struct err *err)
{
    struct migrate *m = container_of(batch, struct migrate, batch);
    if (begin(m, err) || migrate_sql_run(&m->target, err, "%s", buf_text(&batch->sql)))
        return err->code != ERR_CHECK_VIOLATION
                   ? err->code
                   : err_hint(err,
                              "If the constraint depends on the time, drop it in %s, repeat the "
                              "command, and add it again after the switch.",
                              m->target.server);
    *row_count = strtol(PQcmdTuples(m->target.result), NULL, 10);
    return 0;
}

static int run_control(struct apply_batch *batch, const char *sql, struct err *err)
{
    struct migrate *m = container_of(batch, struct migrate, batch);
    return begin(m, err) ? err->code : migrate_sql_run(&m->target, err, "%s", sql);
}

static int fail_missing_row(struct apply_batch *batch, const struct apply_table *t,
                            enum apply_action action, int64_t count, struct err *err)
{
    err_set(err, ERR_DATA_CORRUPTED, "the source changed a row of %s that is missing in %s",
            t->name, container_of(batch, struct migrate, batch)->target.server);
    return err_hint(err, "Nothing else may write to the database during the import. Restore the "
                         "row, or use --abandon and start again.");
}

const struct apply_batch_ops migrate_batch_ops = {run_statement, run_control, fail_missing_row};

int migrate_batch_send(struct migrate *m, struct err *err)
{
    return begin(m, err) ? err->code : apply_batch_send(&m->batch, err);
}
