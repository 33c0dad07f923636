/* host_answer.c: helpers that read the arguments and set the result of a host function, which is a
 * built-in SQL function that needs the session or the catalog. */
#include "server/builtin/host_answer.h"

#include <string.h>

void answer_null(struct host_answer *a)
{
    a->out->null = true;
}

void answer_text(struct host_answer *a, const char *text)
{
    a->out->null = !text;
    if (text)
        a->out->u.bytes = view_copy(a->arena, text, (uint32_t)strlen(text));
}

void answer_buf(struct host_answer *a, struct buf *take_text)
{
    a->out->null = false;
    a->out->u.bytes = view_copy(a->arena, take_text->data, (uint32_t)take_text->len);
    buf_done(take_text);
}

void answer_bool(struct host_answer *a, bool value)
{
    a->out->null = false;
    a->out->u.b = value;
}

void answer_int(struct host_answer *a, int64_t value)
{
    a->out->null = false;
    if (a->out->kind == PHYS_INT32)
        a->out->u.i32 = (int32_t)value;
    else if (a->out->kind == PHYS_INT16)
        a->out->u.i16 = (int16_t)value;
    else
        a->out->u.i64 = value;
}

uint32_t arg_oid(const struct host_answer *a, uint32_t i)
{
    return (uint32_t)a->args[i].u.i64;
}

const char *arg_text(const struct host_answer *a, uint32_t i)
{
    const struct bytes_view *v = &a->args[i].u.bytes;
    char *text = arena_alloc(a->arena, v->len + 1);
    memcpy(text, view_data(v), v->len);
    text[v->len] = 0;
    return text;
}
