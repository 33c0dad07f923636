/* leaf.c: the programs of single constants and parameters. */
#include "types/expr/leaf.h"

#include <stddef.h>
#include <string.h>

#include "types/expr/program_int.h"
#include "types/type/numeric/numeric_vec.h"

/* Longer constants are left to the compiler and the interpreter, which yield while they copy. */
enum { CONSTANT_BYTES_MAX = 4096 };

/* The start of a leaf program. It is followed either by a struct program_const and its datum, or by
 * a struct program_param. */
struct leaf {
    struct program_header header;
    struct program_instr output;
    struct program_operand operand;
};

bool expr_leaf_write(const struct expr *e, struct buf *out)
{
    const struct datum *value = &e->value;
    bool is_param = e->op == EXPR_PARAM && e->index <= PROGRAM_REGS_MAX;
    if (!is_param && (e->op != EXPR_CONST || (!value->null && value->kind == PHYS_BYTES &&
                                              value->u.bytes.len > CONSTANT_BYTES_MAX)))
        return false;
    struct leaf leaf = {.header = {.magic = PROGRAM_MAGIC,
                                   .version = PROGRAM_VERSION,
                                   .traits = is_param ? EXPR_HAS_PARAM : 0,
                                   .n_outputs = 1,
                                   .n_instrs = 1,
                                   .n_regs = 1,
                                   .n_operands = 1,
                                   .n_consts = !is_param,
                                   .n_params = is_param,
                                   .params_used = is_param ? e->index + 1 : 0,
                                   .depth_max = 1,
                                   .at_instrs = offsetof(struct leaf, output),
                                   .at_operands = offsetof(struct leaf, operand),
                                   .at_columns = sizeof leaf,
                                   .at_consts = sizeof leaf},
                        .output = {.op = OP_OUTPUT,
                                   .sub = e->sub,
                                   .n_operands = 1,
                                   .type = e->type,
                                   .typmod = e->typmod,
                                   .site = UINT32_MAX},
                        .operand = {.type = e->type}};
    struct program_header *h = &leaf.header;
    h->at_params = h->at_consts + h->n_consts * (uint32_t)sizeof(struct program_const);
    h->at_data = h->at_params + h->n_params * (uint32_t)sizeof(struct program_param);
    size_t start = out->len;
    buf_put(out, &leaf, sizeof leaf);
    if (is_param) {
        const struct program_param param = {.number = e->index, .type = e->type};
        buf_put(out, &param, sizeof param);
    } else {
        const struct program_const constant = {0};
        buf_put(out, &constant, sizeof constant);
        program_put_datum(out, value);
    }
    h->size = (uint32_t)(out->len - start);
    h->data_size = h->size - h->at_data;
    memcpy(out->data + start, h, sizeof *h);
    return true;
}

static const struct program_param *find_param(const struct program_header *h)
{
    return (const void *)((const char *)h + h->at_params);
}

static bool read_constant(const struct program_header *h, struct datum *out)
{
    const uint8_t *at = program_data(h);
    return program_take_datum(&at, at + h->data_size, out);
}

bool expr_leaf_check(const void *program, size_t len, uint32_t n_params)
{
    const struct program_header *h = program;
    struct expr_program_info info;
    if (!expr_program_info(program, len, &info) || h->n_instrs != 1 || h->n_regs != 1 ||
        h->n_outputs != 1 || program_instrs(h)->op != OP_OUTPUT || h->n_consts + h->n_params != 1 ||
        h->data_size > 2 * CONSTANT_BYTES_MAX)
        return false;
    struct datum value;
    if (h->n_params)
        return !find_param(h)->outer && find_param(h)->number < n_params;
    return read_constant(h, &value);
}

struct datum expr_leaf_value(const void *program, const struct datum *params, struct arena *arena)
{
    const struct program_header *h = program;
    struct datum value = {.null = true};
    bool is_numeric;
    if (h->n_params) {
        value = params[find_param(h)->number];
        is_numeric = find_param(h)->type == TYPE_NUMERIC;
    } else {
        is_numeric = read_constant(h, &value) && value.dec_scale >= 0;
    }
    if (!is_numeric || value.null)
        return value;
    /* Convert a stored numeric to the form that programs compute with, as the interpreter does. */
    struct vec vector;
    vec_const(&vector, &value, 1, arena);
    numeric_vec_load(&vector, NULL, 1, arena, &vector);
    return vec_datum(&vector, 0);
}
