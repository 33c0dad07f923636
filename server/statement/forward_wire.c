/* forward_wire.c: encodes the errors, parameters and output of a forwarded statement. */
#include "server/statement/forward_wire.h"

#include <stddef.h>
#include <string.h>

#include "base/err_text.h"

enum record_kind { RECORD_DESCRIPTION = 1, RECORD_ROW, RECORD_NOTICE, RECORD_TAG };

void forward_take(struct buf_reader *in, void *out, size_t size)
{
    const uint8_t *bytes = buf_take(in, size);
    if (bytes)
        memcpy(out, bytes, size);
    else
        memset(out, 0, size);
}

static void put_text(struct buf *out, const char *text)
{
    buf_put_sized(out, text, strlen(text));
}

static void take_text(struct buf_reader *in, char *out, size_t size)
{
    size_t len = 0;
    const uint8_t *text = buf_take_sized(in, &len);
    in->bad |= len >= size;
    len = in->bad ? 0 : len;
    if (len)
        memcpy(out, text, len);
    out[len] = 0;
}

/* Reads the length of a list whose items take at least one byte each. */
static uint32_t take_count(struct buf_reader *in)
{
    uint32_t count = buf_take_le32(in);
    in->bad |= count > buf_reader_left(in);
    return in->bad ? 0 : count;
}

/* ---- errors ---- */

#define ERROR_TEXT(name) {offsetof(struct err, name), sizeof((struct err *)0)->name}
static const struct {
    size_t offset, size;
} error_texts[] = {ERROR_TEXT(message),     ERROR_TEXT(detail),      ERROR_TEXT(hint),
                   ERROR_TEXT(where),       ERROR_TEXT(schema_name), ERROR_TEXT(table_name),
                   ERROR_TEXT(column_name), ERROR_TEXT(type_name),   ERROR_TEXT(constraint_name),
                   ERROR_TEXT(file)};

void forward_put_error(struct buf *out, const struct err *err)
{
    buf_put_svarint(out, err->code);
    buf_put_svarint(out, err->position);
    buf_put_svarint(out, err->line);
    for (size_t i = 0; i < sizeof error_texts / sizeof *error_texts; i++)
        put_text(out, (const char *)err + error_texts[i].offset);
    err_text_encode(err, out);
}

void forward_take_error(struct buf_reader *in, struct err *err)
{
    err_clear(err);
    err->code = (int)buf_take_svarint(in);
    err->position = (int32_t)buf_take_svarint(in);
    err->line = (int32_t)buf_take_svarint(in);
    for (size_t i = 0; i < sizeof error_texts / sizeof *error_texts; i++)
        take_text(in, (char *)err + error_texts[i].offset, error_texts[i].size);
    err_text_decode(in, err);
}

/* ---- parameters and columns ---- */

static void put_shape(struct buf *out, const struct result_shape *shape)
{
    buf_put_u8(out, shape->has_rows);
    buf_put_le32(out, shape->n);
    for (const struct result_column *c = shape->columns; c < shape->columns + shape->n; c++) {
        put_text(out, c->name);
        buf_put_le32(out, c->type_oid);
        buf_put_svarint(out, c->typmod);
        buf_put_le32(out, c->table_oid);
        buf_put_svarint(out, c->attnum);
        buf_put_svarint(out, c->format);
    }
}

static void take_shape(struct buf_reader *in, struct arena *arena, struct result_shape *shape)
{
    shape->has_rows = buf_take_u8(in);
    shape->n = take_count(in);
    shape->columns = arena_array(arena, struct result_column, shape->n + 1);
    for (struct result_column *c = shape->columns; c < shape->columns + shape->n; c++) {
        size_t len = 0;
        const uint8_t *name = buf_take_sized(in, &len);
        c->name = in->bad ? "" : arena_strndup(arena, (const char *)name, len);
        c->type_oid = buf_take_le32(in);
        c->typmod = (int32_t)buf_take_svarint(in);
        c->table_oid = buf_take_le32(in);
        c->attnum = (int32_t)buf_take_svarint(in);
        c->format = (int16_t)buf_take_svarint(in);
    }
}

/* A datum is sent as it is, followed by the bytes that it points to. */
static void put_datum(struct buf *out, const struct datum *d)
{
    struct datum head = *d;
    bool has_bytes = !d->null && d->kind == PHYS_BYTES;
    if (d->null || has_bytes)
        memset(&head.u, 0, sizeof head.u);
    buf_put(out, &head, sizeof head);
    if (has_bytes)
        buf_put_sized(out, view_data(&d->u.bytes), d->u.bytes.len);
}

static void take_datum(struct buf_reader *in, struct datum *d)
{
    size_t len = 0;
    forward_take(in, d, sizeof *d);
    if (d->null || d->kind != PHYS_BYTES)
        return;
    const uint8_t *bytes = buf_take_sized(in, &len);
    d->u.bytes = in->bad ? view_of("", 0) : view_of(bytes, (uint32_t)len);
}

void forward_put_binding(struct buf *out, const struct portal *p)
{
    buf_put_le32(out, p->n_params);
    for (uint32_t i = 0; i < p->n_params; i++) {
        buf_put_le32(out, p->prepared->types[i]);
        put_datum(out, &p->params[i]);
    }
    put_shape(out, &p->shape);
}

void forward_take_binding(struct buf_reader *in, struct arena *arena, struct forward_binding *out)
{
    out->n_params = take_count(in);
    out->types = arena_array(arena, uint32_t, out->n_params + 1);
    out->values = arena_array(arena, struct datum, out->n_params + 1);
    for (uint32_t i = 0; i < out->n_params; i++) {
        out->types[i] = buf_take_le32(in);
        take_datum(in, &out->values[i]);
    }
    take_shape(in, arena, &out->shape);
}

/* ---- output ---- */

void forward_put_description(struct buf *out, const struct result_shape *shape)
{
    buf_put_u8(out, RECORD_DESCRIPTION);
    put_shape(out, shape);
}

void forward_put_tag(struct buf *out, const char *tag)
{
    buf_put_u8(out, RECORD_TAG);
    put_text(out, tag);
}

void forward_put_notice(struct buf *out, const struct err *notice, const char *severity)
{
    buf_put_u8(out, RECORD_NOTICE);
    put_text(out, severity);
    forward_put_error(out, notice);
}

static int put_value(struct buf *out, const struct type_env *env, const struct result_column *c,
                     const struct datum *value, struct err *err)
{
    size_t at = out->len;
    buf_put_le32(out, UINT32_MAX);
    if (value->null)
        return 0;
    if (c->format ? type_send(env, c->type_oid, value, out, err)
                  : type_out(env, c->type_oid, value, out, err))
        return err->code;
    store_le32(out->data + at, (uint32_t)(out->len - at - sizeof(uint32_t)));
    return 0;
}

int forward_put_rows(struct buf *out, size_t limit, const struct type_env *env,
                     const struct result_shape *shape, struct batch *batch, struct err *err)
{
    for (uint32_t c = 0; c < shape->n; c++)
        if (batch->cols[c].form != VEC_FLAT && batch->cols[c].form != VEC_CONST)
            vec_flatten(&batch->cols[c], batch->sel, batch->n_sel, batch->arena);
    for (uint32_t i = 0; i < batch_count(batch) && out->len <= limit; i++) {
        size_t start = out->len;
        buf_put_u8(out, RECORD_ROW);
        buf_put_le32(out, shape->n);
        for (uint32_t c = 0; c < shape->n && out->len <= limit; c++) {
            struct datum value = vec_datum(&batch->cols[c], batch_row(batch, i));
            if (!value.null && value.kind == PHYS_BYTES && value.u.bytes.len > limit) {
                memset(buf_extend(out, limit), 0,
                       limit); /* It is too long to be worth converting. */
            } else if (put_value(out, env, &shape->columns[c], &value, err)) {
                out->len = start;
                return err->code;
            }
        }
    }
    return 0;
}

/* The values are already in the client's formats, so they are sent as text, which is copied. */
static int send_row(struct task *task, struct session *s, struct buf_reader *in, struct err *err)
{
    struct result_shape shape = {.has_rows = true, .n = take_count(in)};
    struct batch *row = batch_create(shape.n, &s->account);
    row->n_rows = 1;
    shape.columns = arena_array(row->arena, struct result_column, shape.n + 1);
    for (uint32_t c = 0; c < shape.n; c++) {
        uint32_t len = buf_take_le32(in);
        const uint8_t *bytes = len == UINT32_MAX ? NULL : buf_take(in, len);
        struct datum value = bytes ? datum_bytes(bytes, len) : datum_null(PHYS_BYTES);
        vec_const(&row->cols[c], &value, 1, row->arena);
        shape.columns[c] = (struct result_column){.name = "", .type_oid = TYPE_TEXT};
    }
    int rc = in->bad ? 0 : s->client->ops->rows(task, s->client, &s->type_env, &shape, row, err);
    batch_destroy(row);
    return rc;
}

static void send_description(struct session *s, struct buf_reader *in)
{
    struct arena arena;
    struct result_shape shape;
    arena_init(&arena, &s->account);
    take_shape(in, &arena, &shape);
    if (!in->bad)
        s->client->ops->describe(s->client, &shape);
    arena_done(&arena);
}

static void send_tag(struct session *s, struct buf_reader *in)
{
    char tag[FORWARD_TAG_BYTES];
    take_text(in, tag, sizeof tag);
    if (!in->bad)
        s->client->ops->complete(s->client, tag);
}

static void send_notice(struct session *s, struct buf_reader *in)
{
    char severity[16];
    struct err notice;
    take_text(in, severity, sizeof severity);
    forward_take_error(in, &notice);
    if (!in->bad)
        session_notice_err(s, severity, &notice);
}

int forward_send_output(struct task *task, struct session *s, const struct buf *output,
                        struct err *err)
{
    if (!output->len)
        return 0;
    struct buf_reader in = buf_reader_of(output->data, output->len);
    while (buf_reader_left(&in) && !in.bad) {
        uint8_t kind = buf_take_u8(&in);
        if (kind == RECORD_DESCRIPTION)
            send_description(s, &in);
        else if (kind == RECORD_NOTICE)
            send_notice(s, &in);
        else if (kind == RECORD_TAG)
            send_tag(s, &in);
        else if (kind != RECORD_ROW)
            in.bad = true;
        else if (send_row(task, s, &in, err))
            return err->code;
    }
    return bug_if(in.bad, err) ? err->code : 0;
}
