/* row_xmin.c: looks up whether rows are the transaction's own (planner/bind/bind_xmin.h). */
#include "server/routine/row_xmin.h"

#include "base/runtime/compute.h"
#include "server/routine/routine_int.h"
#include "server/session/session_forward.h"
#include "server/session/session_txid.h"
#include "storage/kv_own_rows.h"
#include "types/func/row_version.h"

/* ---- statements ---- */

static int test_run(struct func_call *call, uint32_t table_oid, const struct bytes_view *keys,
                    uint32_t count, bool *are_own, struct err *err)
{
    const struct session_host *host = (const struct session_host *)call->host;
    const struct cat_object *table = catalog_view_object(host->view, table_oid);
    struct kv_txn *txn = host->session->txn.kv;
    if (!table_oid) /* See bind_xmin_output. */
        return session_unsupported(err, "this use of xmin as a transaction ID");
    if (!table || !table->relation->schema || table->relation->is_foreign || !host->read)
        return session_unsupported(err, "xmin as the transaction ID of a row that is not stored");
    if (!txn)
        return 0;

    bool computes = compute_hold(call->task);
    int rc = kv_own_rows_find(call->task, txn, host->read, table->relation->schema, keys, count,
                              are_own, err);
    compute_close(call->task, computes);
    return rc;
}

static struct datum get_argument(const struct func_call *call, uint32_t argument, uint32_t i)
{
    return vec_datum(&call->args[argument], call_row(call, i));
}

int row_xmin_test_rows(struct func_call *call, struct err *err)
{
    struct bytes_view *keys = arena_array(call->arena, struct bytes_view, call->n + 1);
    bool *are_own = arena_array(call->arena, bool, call->n + 1);
    call->failed = 0;

    for (uint32_t first = 0, end = 0; first < call->n; first = end) {
        int64_t table_oid = get_argument(call, 0, first).u.i64;
        for (; end < call->n && get_argument(call, 0, end).u.i64 == table_oid; end++)
            keys[end] = get_argument(call, 1, end).u.bytes;
        if (test_run(call, (uint32_t)table_oid, keys + first, end - first, are_own + first, err))
            return err->code;
    }

    for (uint32_t i = 0; i < call->n; i++)
        ((bool *)call->out->data)[call_row(call, i)] = are_own[i];
    return 0;
}

/* ---- triggers ---- */

static int get_own_id(struct frame *f, struct datum *xmin, struct err *err)
{
    if (session_require_origin(f->s, err) || session_txid_assign(f->task, f->s, err))
        return err->code;
    *xmin = datum_i64((uint32_t)f->s->txn.txid);
    return 0;
}

static int get_old_xmin(struct frame *f, const struct cat_object *table,
                        const struct trigger_call *call, struct datum *xmin, struct err *err)
{
    const struct kv_schema *schema = table->relation->schema;
    struct kv_read read;
    bool is_own = false;
    /* A deferred trigger has no snapshot any more. Only the sequence number decides the answer. */
    if (kv_read_latest(f->task, f->s->txn.kv, &schema, 1, &read, err))
        return err->code;
    read.read_seq = call->read_seq;
    if (kv_own_rows_find(f->task, f->s->txn.kv, &read, schema, &call->old_key, 1, &is_own, err))
        return err->code;
    if (is_own)
        return get_own_id(f, xmin, err);

    const struct shape *shape = f->slots[f->routine->pl.first_trigger_var + PL_TG_OLD].shape;
    struct datum record;
    if (row_to_record(f, &(struct row){shape->n, shape->columns, call->old}, &record, err))
        return err->code;

    struct buf text = {0};
    int rc = row_version_digest(&record.u.bytes, &text, &xmin->u.i64, err);
    buf_done(&text);
    return rc;
}

int row_xmin_set_fields(struct frame *f, const struct cat_object *table, uint32_t type,
                        const struct trigger_call *call, struct err *err)
{
    struct value *new_xmin = &f->row_xmins[PL_TG_NEW].value,
                 *old_xmin = &f->row_xmins[PL_TG_OLD].value;
    *new_xmin = *old_xmin = (struct value){datum_i64(0), TYPE_XID, -1};
    new_xmin->datum.null = !call->new_row;
    old_xmin->datum.null = !call->old;

    bool is_written = call->new_row && !(type & (TRIGGER_BEFORE | TRIGGER_INSTEAD));
    if (is_written && get_own_id(f, &new_xmin->datum, err))
        return err->code;
    if (call->old_writer) {
        old_xmin->datum = datum_i64(call->old_writer);
        return 0;
    }
    return call->old_key.len ? get_old_xmin(f, table, call, &old_xmin->datum, err) : 0;
}
