/* row_converter.c: runs the plan of a conversion in a session. See row_converter.h. */
#include "server/schema/rewrite/row_converter.h"

#include "base/config/optimization.h"
#include "executor/birth_order.h"
#include "server/monitor/progress.h"
#include "server/session/row_id.h"
#include "server/session/session_role.h"
#include "storage/kv_statement_snapshot.h"

int row_converter_init(struct row_converter *c, struct ddl *d, const struct conversion *conversion,
                       bool only_key, struct err *err)
{
    struct plan plan;
    *c = (struct row_converter){.d = d, .conversion = conversion};
    if (plan_conversion(conversion, only_key, &d->po, d->arena, &plan, err))
        return err->code;
    c->refusal = plan.refusal;
    return exec_plan_load(&plan, &c->plan, err);
}

void row_converter_done(struct row_converter *c)
{
    if (c->plan)
        exec_plan_unref(c->plan);
}

struct kv_scan_spec row_converter_scan_spec(struct ddl *d, const struct cat_object *table)
{
    struct kv_scan_spec spec = {.schema = table->relation->schema, .with_key = true};
    spec.n_columns = (uint16_t)ddl_column_ids(d, table->relation, &spec.column_ids);
    return spec;
}

void row_converter_order(const struct row_converter *c, struct batch *rows)
{
    const struct cat_relation *r = c->conversion->source->relation;
    uint64_t row_count = 0;
    uint64_t size_bytes = 0;
    kv_size_est(c->d->s->node->kv, r->schema, &row_count, &size_bytes);
    bool is_small =
        row_count <= (uint64_t)OPTIMIZATION(birth_order_rows) && batch_count(rows) < BATCH_ROWS;
    if (r->has_stamps && is_small)
        birth_order_sort(rows, rows->n_cols - 1 - cat_hidden_column_count(r), NULL, 0);
}

static void enter_indexes(void *arg)
{
    struct row_converter *c = arg;
    run_as_owner_begin(c->d->s, c->conversion->source->owner, &c->loan);
}

static int leave_indexes(void *arg, int rc, struct err *err)
{
    struct row_converter *c = arg;
    return run_as_owner_end(c->d->s, &c->loan, rc, err);
}

/* As in PostgreSQL, an empty table needs no privilege on the functions. */
static int check_privileges(struct row_converter *c, struct err *err)
{
    if (!c->refusal)
        return 0;
    *err = *c->refusal;
    c->refusal = NULL;
    return err->code;
}

int row_converter_apply(struct row_converter *c, enum convert_action action,
                        struct batch *take_rows, struct buf *keys, struct err *err)
{
    struct ddl *d = c->d;
    struct session *s = d->s;
    const struct kv_read *outer = d->host.read;
    struct convert_request request = {action, c->is_bulk, keys, enter_indexes, leave_indexes, c};
    struct exec_env env = {.task = d->task,
                           .kv = s->node->kv,
                           .txn = d->txn,
                           .read = &c->read,
                           .host = &d->host.host,
                           .view = d->view,
                           .account = &s->account,
                           .row_id = session_row_id,
                           .row_id_in_bucket = session_row_id_in_bucket,
                           .row_id_ctx = s->node};
    if (check_privileges(c, err)) {
        batch_destroy(take_rows);
        return err->code;
    }
    take_rows->n_cols -= action == CONVERT_REMOVE; /* Only a conversion can use the key. */
    d->host.read = &c->read;
    int rc = exec_convert(c->plan, &env, request, take_rows, err);
    d->host.read = outer;
    /* An index function may have left the owner's view behind. */
    return rc || s->view_state.role_oid == s->role_oid ? rc : session_view_refresh(d->task, s, err);
}

/* ---- a locked table ---- */

/* STABLE functions share the snapshot, so it must then be valid in every Raft group. */
static int take_snapshot(struct row_converter *c, const struct kv_schema *source, struct err *err)
{
    struct ddl *d = c->d;
    if (d->s->txn.isolation != KV_READ_COMMITTED ||
        !(plan_head(exec_plan_bytes(c->plan))->flags & PLAN_CALLS_STABLE))
        return ddl_read_latest(d, source, &c->read, err);
    d->s->txn.command_read = &c->read;
    struct kv_statement statement = {&source, 1, .reads_other_tables = true};
    return kv_statement_begin(d->task, d->txn, &statement, &c->read, NULL, err);
}

static int copy_rows(struct row_converter *c, struct err *err)
{
    struct ddl *d = c->d;
    struct kv_scan_spec spec = row_converter_scan_spec(d, c->conversion->source);
    struct kv_scan *scan;
    struct batch *rows;
    int rc = 0;
    if (take_snapshot(c, spec.schema, err) ||
        kv_scan_open(d->task, d->s->node->kv, d->txn, &c->read, &spec, &scan, err))
        return err->code;
    progress_set_phase(d->s, PHASE_COPYING, c->conversion->source->oid, 0, spec.schema);
    while (!rc && !(rc = kv_scan_next(d->task, scan, BATCH_ROWS, &rows, err)) && rows) {
        for (uint32_t i = 0; i < rows->n_cols; i++)
            vec_flatten(&rows->cols[i], rows->sel, rows->n_sel, rows->arena);
        d->s->monitor.progress.rows_done += batch_count(rows);
        row_converter_order(c, rows);
        rc = row_converter_apply(c, CONVERT_INSERT, rows, NULL, err);
    }
    kv_scan_close(d->task, scan);
    return rc;
}

int row_converter_copy_table(struct ddl *d, const struct conversion *conversion, struct err *err)
{
    struct row_converter c;
    if (session_view_refresh(d->task, d->s, err) ||
        row_converter_init(&c, d, conversion, false, err))
        return err->code;
    c.is_bulk = true;
    int rc = copy_rows(&c, err);
    d->s->txn.command_read = NULL;
    row_converter_done(&c);
    return rc;
}
