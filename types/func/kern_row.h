/* kern_row.h: kernels written for one row, where a row's work outweighs the loop around it.
 *
 *     ROW_KERNEL(network_masklen)
 *     {
 *         return give_i32(r, inet_load(&r->arg[0]).bits);
 *     }
 *
 * is R(network_masklen) in func.def; its body has `struct kern_row *r` and `err`. The loop,
 * kernel_rows, gives way between rows, copies the result, and empties `arena` and `text`.
 *
 * A set-returning function written so gives all its rows as one array (func_rows.h).
 */
#ifndef CAIRN_TYPES_FUNC_KERN_ROW_H
#define CAIRN_TYPES_FUNC_KERN_ROW_H

#include "base/runtime/compute.h"
#include "types/func/func.h"
#include "types/type/array.h"

enum { KERN_ROW_ARGS_MAX = 8 };

struct kern_row {
    struct func_call *call;
    struct datum arg[KERN_ROW_ARGS_MAX];
    uint32_t n_args;
    struct arena *arena; /* this row's */
    struct buf *text;    /* this row's */
    struct datum out;
};

#define ROW_KERNEL(name)                                                                           \
    int kernel_row_##name(struct kern_row *r, struct err *err);                                    \
    int kernel_row_##name(struct kern_row *r, struct err *err)

/* Another built-in function, of arguments that are not null; the result lies in r->arena. */
int kern_row_call(struct kern_row *r, uint32_t func, const struct datum *args, struct datum *out,
                  struct err *err) MUST_CHECK;
/* From the system's generator, fit for keys. For FUNC_WAITS functions, which have a task. */
int kern_row_random(struct kern_row *r, void *out, size_t len, struct err *err) MUST_CHECK;
/* A text of options as a C string, empty where the argument is left out. NULL: 54000. */
const char *kern_row_options(const struct kern_row *r, uint32_t arg, struct err *err);
/* A setting of the session as SHOW gives it, NULL if there is none. For FUNC_HOST functions. */
int kern_row_setting(struct kern_row *r, const char *name, const char **out,
                     struct err *err) MUST_CHECK;

static inline const uint8_t *row_data(const struct kern_row *r, uint32_t arg)
{
    return view_data(&r->arg[arg].u.bytes);
}
static inline uint32_t row_len(const struct kern_row *r, uint32_t arg)
{
    return r->arg[arg].u.bytes.len;
}
/* A text that names something, as a C string: cut where it is longer than any name. */
const char *row_name(const struct kern_row *r, uint32_t arg);

/* Each sets the result and returns 0. */
static inline int give(struct kern_row *r, struct datum value)
{
    r->out = value;
    return 0;
}
static inline int give_null(struct kern_row *r)
{
    r->out.null = true;
    return 0;
}
static inline int give_bool(struct kern_row *r, bool value)
{
    r->out.u.b = value;
    return 0;
}
static inline int give_i32(struct kern_row *r, int32_t value)
{
    r->out.u.i32 = value;
    return 0;
}
static inline int give_i64(struct kern_row *r, int64_t value)
{
    r->out.u.i64 = value;
    return 0;
}
static inline int give_f32(struct kern_row *r, float value)
{
    r->out.u.f32 = value;
    return 0;
}
static inline int give_f64(struct kern_row *r, double value)
{
    r->out.u.f64 = value;
    return 0;
}
static inline int give_bytes(struct kern_row *r, const void *data, size_t len)
{
    return give(r, datum_bytes(data, (uint32_t)len));
}
/* What was put into r->text. */
static inline int give_text(struct kern_row *r)
{
    return give_bytes(r, r->text->data, r->text->len);
}
/* Ends the builder; gives its array unless rc is an error, which it returns. */
int give_array(struct kern_row *r, struct array_builder *b, int rc);
/* Adds a row of a set-returning function with OUT parameters: a value for each. */
void kern_row_add_record(struct kern_row *r, struct array_builder *b, const struct datum *values);

#endif
