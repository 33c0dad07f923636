/* kern_row.h: row-at-a-time kernels, for functions whose work per row outweighs the loop overhead.
 *
 *     ROW_KERNEL(network_masklen)
 *     {
 *         return give_i32(r, inet_load(&r->arg[0]).bits);
 *     }
 *
 * This kernel is listed as R(network_masklen) in func.def. Its body receives `struct kern_row *r`
 * and `err`. The shared loop, kernel_rows, yields between rows, copies each result, and resets
 * r->arena and r->text.
 *
 * A set-returning function written this way returns all its rows as one array (see func_rows.h).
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
    struct arena *arena; /* Scratch memory that is reset after each row. */
    struct buf *text;    /* A scratch buffer that is emptied after each row. */
    struct datum out;
};

#define ROW_KERNEL(name)                                                                           \
    int kernel_row_##name(struct kern_row *r, struct err *err);                                    \
    int kernel_row_##name(struct kern_row *r, struct err *err)

/* Calls the built-in function with OID `func`. No argument may be NULL. The result is allocated in
 * r->arena. */
int kern_row_call(struct kern_row *r, uint32_t func, const struct datum *args, struct datum *out,
                  struct err *err) MUST_CHECK;
/* Fills `out` with cryptographically secure random bytes from the system's generator. Only
 * FUNC_WAITS functions can use it, because it needs a task. */
int kern_row_random(struct kern_row *r, void *out, size_t len, struct err *err) MUST_CHECK;
/* Returns argument `arg`, a string of options, as a C string, or "" if the argument was omitted.
 * Returns NULL and sets program_limit_exceeded (54000) if the string is too long. */
const char *kern_row_options(const struct kern_row *r, uint32_t arg, struct err *err);
/* Sets *out to the value of a session setting as SHOW prints it, or to NULL if there is no such
 * setting. Only FUNC_HOST functions can use it. */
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
/* Returns text argument `arg` as a C string, truncated to a length that exceeds any valid name. */
const char *row_name(const struct kern_row *r, uint32_t arg);

/* Each of the `give` functions sets the result of the current row and returns 0. */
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
/* Sets the result of the current row to the contents of r->text, and returns 0. */
static inline int give_text(struct kern_row *r)
{
    return give_bytes(r, r->text->data, r->text->len);
}
/* Finishes the builder and sets the row's result to its array. If `rc` is an error, discards the
 * builder instead. Returns `rc`. */
int give_array(struct kern_row *r, struct array_builder *b, int rc);
/* Appends one result row of a set-returning function to `b` as a record. `values` has one value for
 * each OUT parameter. */
void kern_row_add_record(struct kern_row *r, struct array_builder *b, const struct datum *values);

#endif
