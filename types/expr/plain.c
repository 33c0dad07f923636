/* Recognizes and runs programs that only pass an input through. */
#include "types/expr/plain.h"

#include "types/expr/program_int.h"
#include "types/type/numeric/numeric_vec.h"

struct expr_plain expr_program_plain(const void *program, size_t len)
{
    const struct program_header *h = program;
    struct expr_program_info info;
    struct expr_plain none = {0};
    if (!expr_program_info(program, len, &info) || h->n_outputs != 1 || h->n_consts ||
        h->n_instrs + h->n_params != 2 || !h->n_instrs)
        return none;
    const struct program_instr *first = program_instrs(h), *last = first + h->n_instrs - 1;
    const struct program_param *param = (const void *)((const char *)h + h->at_params);
    if (last->op != OP_OUTPUT)
        return none;
    if (h->n_params)
        return (struct expr_plain){param->outer ? EXPR_OUTER : EXPR_PARAM, param->number,
                                   param->type};
    return first->op == OP_LOAD ? (struct expr_plain){EXPR_COLUMN, first->func, first->type} : none;
}

struct vec expr_plain_column(struct expr_plain plain, struct batch *in)
{
    struct vec *v = &in->cols[plain.index];
    bool is_numeric = plain.type == TYPE_NUMERIC;
    if (v->form == VEC_ENCODED || (v->form == VEC_DICT && is_numeric))
        vec_flatten(v, in->sel, in->n_sel, in->arena);
    struct vec out = *v;
    if (is_numeric)
        numeric_vec_load(&out, in->sel, batch_count(in), in->arena, &out);
    out.n = in->n_rows;
    return out;
}
