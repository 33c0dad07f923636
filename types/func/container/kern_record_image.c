/* The record image operators (*=, *< and so on). They compare rows by the representation of their
 * fields, so 1.0 differs from 1.00. The ordering is consistent but has no other meaning. */
#include <string.h>

#include "types/func/kern_row.h"
#include "types/type/record.h"
#include "types/type/user_type.h"

static uint64_t bits_of(const struct datum *d)
{
    switch (d->kind) {
    case PHYS_BOOL:
        return d->u.b;
    case PHYS_INT16:
        return (uint64_t)d->u.i16;
    case PHYS_INT32:
    case PHYS_FLOAT32:
        return (uint64_t)d->u.i32;
    default:
        return (uint64_t)d->u.i64;
    }
}

/* Compares the images of two fields. Numeric and variable-length values can have several in-memory
 * representations, so they are compared by a text form that does not depend on the session. */
static int compare_images(struct kern_row *r, const struct record_field *a,
                          const struct record_field *b, int *cmp, struct err *err)
{
    if (a->value.null || b->value.null) {
        *cmp = a->value.null - b->value.null;
        return 0;
    }
    if (a->value.kind != PHYS_BYTES && a->type != TYPE_NUMERIC) {
        *cmp =
            (bits_of(&a->value) > bits_of(&b->value)) - (bits_of(&a->value) < bits_of(&b->value));
        return 0;
    }
    buf_reset(r->text);
    if (type_out(&type_env_stored, a->type, &a->value, r->text, err))
        return err->code;
    buf_put_u8(r->text, 0);
    size_t second = r->text->len;
    if (type_out(&type_env_stored, b->type, &b->value, r->text, err))
        return err->code;
    *cmp = strcmp(buf_text(r->text), buf_text(r->text) + second);
    return 0;
}

/* Implements all six record_image functions. The suffix of the function name (eq, ne, lt, le, gt or
 * ge) selects the comparison. */
ROW_KERNEL(record_image)
{
    const char *asks = r->call->info->name + strlen("record_image_");
    struct record x = {0}, y = {0};
    struct record_field a, b;
    int cmp = 0;
    if (bug_if(!record_open(&r->arg[0].u.bytes, &x) || !record_open(&r->arg[1].u.bytes, &y), err))
        return err->code;
    for (uint32_t n = 1; !cmp && record_next(&x, &a) && record_next(&y, &b); n++) {
        if (a.type != b.type)
            return err_set(err, ERR_DATATYPE_MISMATCH,
                           "cannot compare dissimilar column types %s and %s at record column %u",
                           type_name(a.type, r->arena), type_name(b.type, r->arena), n);
        if (compare_images(r, &a, &b, &cmp, err))
            return err->code;
    }
    if (!cmp && x.n != y.n)
        return err_set(err, ERR_DATATYPE_MISMATCH,
                       "cannot compare record types with different numbers of columns");
    if (!cmp)
        return give_bool(r, asks[0] == 'e' || (asks[0] != 'n' && asks[1] == 'e'));
    return give_bool(r, asks[0] == 'n' || asks[0] == (cmp < 0 ? 'l' : 'g'));
}
