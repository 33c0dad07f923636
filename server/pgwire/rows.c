/* rows.c: RowDescription and DataRow: a batch's columns to the client's formats. */
#include <string.h>

#include "base/runtime/compute.h"
#include "planner/catalog/public_type.h"
#include "server/pgwire/pgwire_int.h"

void rows_describe(struct session_client *client, const struct result_shape *shape)
{
    struct pg_conn *c = (struct pg_conn *)client;
    size_t start = c->out.len;
    size_t at = message_begin(c, 'T');
    buf_put_be16(&c->out, (uint16_t)shape->n);
    for (uint32_t i = 0; i < shape->n; i++) {
        const struct result_column *col = &shape->columns[i];
        const struct type_info *type = type_info(col->type_oid);
        encoding_put(c, col->name);
        buf_put_be32(&c->out, col->table_oid);
        buf_put_be16(&c->out, (uint16_t)col->attnum);
        buf_put_be32(&c->out, public_type_oid(&c->session->view, col->type_oid));
        buf_put_be16(&c->out, (uint16_t)(type ? type->len : -1));
        buf_put_be32(&c->out, (uint32_t)col->typmod);
        buf_put_be16(&c->out, (uint16_t)col->format);
    }
    message_end(c, at);
    notice_drop_repeated_description(c, start);
}

static void put_decimal(struct buf *out, int64_t v)
{
    char digits[24];
    int n = 0;
    uint64_t u = v < 0 ? (uint64_t)0 - (uint64_t)v : (uint64_t)v;
    do {
        digits[n++] = (char)('0' + u % 10);
        u /= 10;
    } while (u);
    if (v < 0)
        digits[n++] = '-';
    uint8_t *at = buf_extend(out, (size_t)n);
    while (n)
        *at++ = (uint8_t)digits[--n];
}

static bool is_plain_text(uint32_t oid)
{
    return oid == TYPE_TEXT || oid == TYPE_VARCHAR || oid == TYPE_NAME || oid == TYPE_BPCHAR ||
           oid == TYPE_UNKNOWN;
}

/* The buffer doubles as it grows, and the text form of a value may be longer than the value. */
static int admit_value(struct pg_conn *c, const struct result_column *col,
                       const struct bytes_view *value, struct err *err)
{
    if (c->out.len + value->len < ADMIT_BUFFER_BYTES_MIN)
        return 0;
    uint64_t factor = col->format || is_plain_text(col->type_oid) ? 1 : 3;
    return admit_buffer(c->out.task, 3 * c->out.len + factor * value->len, "a result row", err);
}

/* One value behind its length word. */
static int put_value(struct pg_conn *c, const struct type_env *env, const struct result_column *col,
                     const struct vec *v, uint32_t row, struct err *err)
{
    struct buf *out = &c->out;
    if (vec_is_null(v, row)) {
        buf_put_be32(out, UINT32_MAX);
        return 0;
    }
    uint32_t i = v->form == VEC_CONST ? 0 : row;
    if (v->kind == PHYS_BYTES && admit_value(c, col, &((const struct bytes_view *)v->data)[i], err))
        return err->code;
    size_t at = out->len;
    buf_put_be32(out, 0);
    int rc = 0;
    if (col->format == 0 && col->type_oid == TYPE_INT4) {
        put_decimal(out, ((const int32_t *)v->data)[i]);
    } else if (col->format == 0 && col->type_oid == TYPE_INT8) {
        put_decimal(out, ((const int64_t *)v->data)[i]);
    } else if (is_plain_text(col->type_oid)) {
        const struct bytes_view *b = &((const struct bytes_view *)v->data)[i];
        compute_copy(buf_extend(out, b->len), view_data(b), b->len);
    } else {
        struct datum d = vec_datum(v, row);
        rc = col->format ? type_send(env, col->type_oid, &d, out, err)
                         : type_out(env, col->type_oid, &d, out, err);
    }
    /* type_send has converted what it had to. */
    if (!rc && env->client_charset && (col->format == 0 || is_plain_text(col->type_oid)))
        rc = encoding_convert_tail(c, at + 4, err);
    store_be32(out->data + at, (uint32_t)(out->len - at - 4));
    return rc;
}

static int send_all(struct task *task, struct session_client *client, const struct type_env *env,
                    const struct result_shape *shape, struct batch *batch, struct err *err)
{
    struct pg_conn *c = (struct pg_conn *)client;
    for (uint32_t i = 0; i < shape->n; i++) {
        struct vec *v = &batch->cols[i];
        if (v->form != VEC_FLAT && v->form != VEC_CONST)
            vec_flatten(v, batch->sel, batch->n_sel, batch->arena);
    }
    uint32_t n = batch_count(batch);
    for (uint32_t r = 0; r < n; r++) {
        uint32_t row = batch_row(batch, r);
        size_t at = message_begin(c, 'D');
        buf_put_be16(&c->out, (uint16_t)shape->n);
        for (uint32_t i = 0; i < shape->n; i++) {
            int rc = put_value(c, env, &shape->columns[i], &batch->cols[i], row, err);
            if (rc) {
                c->out.len = at - 1;
                return rc;
            }
        }
        int late = compute_check(shape->n / 2 + 1, err);
        if (late) { /* and a value may be half written */
            c->out.len = at - 1;
            return late;
        }
        message_end(c, at);
        if (c->out.len >= FLUSH_BYTES) {
            int rc = conn_flush(task, c, err);
            if (rc)
                return rc;
        }
    }
    task_tick(task, n * (shape->n + 1) / 4 + 1);
    return task_check(task, err);
}

/* The buffer is the session's own: long values may be written with pauses. */
int rows_send(struct task *task, struct session_client *client, const struct type_env *env,
              const struct result_shape *shape, struct batch *batch, struct err *err)
{
    struct buf *out = &((struct pg_conn *)client)->out;
    bool computes = compute_open(task);
    out->task = task;
    int rc = send_all(task, client, env, shape, batch, err);
    out->task = NULL;
    compute_close(task, computes);
    return rc;
}

int rows_send_value(struct task *task, struct pg_conn *c, const struct type_env *env,
                    const struct result_column *column, struct batch *batch, struct err *err)
{
    bool computes = compute_open(task);
    size_t at = message_begin(c, 'V');
    c->out.task = task;
    vec_flatten(&batch->cols[0], batch->sel, batch->n_sel, batch->arena);
    int rc = put_value(c, env, column, &batch->cols[0], batch_row(batch, 0), err);
    if (rc || (rc = compute_check(1, err)))
        c->out.len = at - 1;
    else
        message_end(c, at);
    c->out.task = NULL;
    compute_close(task, computes);
    return rc;
}
