/* record.h: rows as values: one flat, self-describing form, as arrays have.
 *
 *   0      4
 *   +------+------------------------------------------------------------------
 *   | head | fields: type, length (-1 = null), kind, name length, decimal scale, name, value
 *   +------+------------------------------------------------------------------
 *            4     4                     1     1            2              -     -
 *   all little endian. A value of a fixed-width kind is its bytes; others their bytes.
 *
 * ROW(...) gives fields without names (f1, f2, ... where one must be shown); a row of a table has
 * its columns'. Records compare field by field, nulls last.
 *
 * The head is the number of fields in 24 bits, and in the highest 8 how deep records nest in this
 * one. record_end refuses more than RECORD_DEPTH_MAX levels, so all that reads records may recurse:
 * a level takes less than 500 bytes of stack, an array of records counting as one more.
 */
#ifndef CAIRN_TYPES_TYPE_RECORD_H
#define CAIRN_TYPES_TYPE_RECORD_H

#include "types/type/type.h"

struct array_builder;

enum { RECORD_DEPTH_MAX = 100 };

struct record {
    uint32_t n; /* fields in all */
    struct buf_reader r;
};
struct record_field {
    uint32_t type;
    const char *name; /* not NUL-terminated */
    uint8_t name_len; /* 0: none */
    struct datum value;
};

bool record_open(const struct bytes_view *v, struct record *out);
/* False at the end. Long values are borrowed. */
bool record_next(struct record *r, struct record_field *out);

/* Into an empty buffer. */
void record_begin(struct buf *out, uint32_t n);
void record_add(struct buf *out, uint32_t type, const void *name, uint32_t name_len,
                const struct datum *value);
int record_end(const struct buf *out, struct err *err) MUST_CHECK;

/* (a,"b c",) */
int record_out(const struct type_env *env, const struct bytes_view *v, struct buf *out,
               struct err *err) MUST_CHECK;
/* PostgreSQL's binary form. */
int record_send(const struct type_env *env, const struct bytes_view *v, struct buf *out,
                struct err *err) MUST_CHECK;
/* Refuses rows whose columns differ in number or type once it gets there, as PostgreSQL does. */
int record_compare_checked(const struct bytes_view *a, const struct bytes_view *b, int *out,
                           struct err *err) MUST_CHECK;
/* For sorting: gives any two rows an order. */
int record_compare(const struct bytes_view *a, const struct bytes_view *b);
void record_key_append(const struct bytes_view *v, struct buf *out);

/* Appends a record of `count` fields to an array. `names` is NULL if the fields have no names. */
void record_add_to_array(struct array_builder *rows, const uint32_t *types,
                         const char *const *names, const struct datum *values, uint32_t count);

#endif
