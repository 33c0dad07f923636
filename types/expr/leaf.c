/* leaf.c: the compact form of single constants and parameters. */
#include "types/expr/leaf.h"

#include <assert.h>
#include <string.h>

#include "types/expr/program_int.h"
#include "types/type/numeric/numeric_vec.h"

/* Longer constants are left to the compiler and the interpreter, which yield while they copy. */
enum { CONSTANT_BYTES_MAX = 4096 };

/* The leaf of a constant is followed by its datum. */
struct leaf {
    uint32_t param;
    uint16_t datum_bytes; /* Zero for a parameter. */
    uint16_t is_numeric;
};

bool expr_leaf_write(const struct expr *e, struct buf *out)
{
    const struct datum *value = &e->value;
    bool is_param = e->op == EXPR_PARAM && e->index <= PROGRAM_REGS_MAX;
    if (!is_param && (e->op != EXPR_CONST || (!value->null && value->kind == PHYS_BYTES &&
                                              value->u.bytes.len > CONSTANT_BYTES_MAX)))
        return false;
    struct leaf leaf = {.param = is_param ? e->index : 0,
                        .is_numeric = is_param ? e->type == TYPE_NUMERIC : value->dec_scale >= 0};
    size_t start = out->len;
    buf_put(out, &leaf, sizeof leaf);
    if (!is_param) {
        program_put_datum(out, value);
        leaf.datum_bytes = (uint16_t)(out->len - start - sizeof leaf);
        memcpy(out->data + start, &leaf, sizeof leaf);
    }
    return true;
}

static bool read_constant(const struct leaf *leaf, struct datum *out)
{
    const uint8_t *at = (const uint8_t *)(leaf + 1);
    return program_take_datum(&at, at + leaf->datum_bytes, out);
}

bool expr_leaf_check(const void *leaf, size_t len)
{
    const struct leaf *head = leaf;
    struct datum value;
    return len >= sizeof *head && head->datum_bytes <= len - sizeof *head &&
           (!head->datum_bytes || read_constant(head, &value));
}

struct datum expr_leaf_value(const void *leaf, const struct datum *params, uint32_t n_params,
                             struct arena *arena)
{
    const struct leaf *head = leaf;
    struct datum value = {.null = true};
    if (head->datum_bytes) {
        bool is_whole = read_constant(head, &value);
        assert(is_whole);
    } else if (head->param < n_params) {
        value = params[head->param];
    }
    if (!head->is_numeric || value.null)
        return value;
    /* Convert a stored numeric to the form that programs compute with, as the interpreter does. */
    struct vec vector;
    vec_const(&vector, &value, 1, arena);
    numeric_vec_load(&vector, NULL, 1, arena, &vector);
    return vec_datum(&vector, 0);
}
