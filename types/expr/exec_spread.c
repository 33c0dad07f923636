#include "types/expr/exec_int.h"

#include "types/type/array.h"
#include "types/type/numeric/numeric_vec.h"

/* f(a, VARIADIC array) where f takes any types: each row has a number of arguments of its own. */

struct spread {
    struct vec *args;
    uint32_t *types;
    uint32_t n;
};

static void add_arg(struct expr_exec *x, struct spread *s, const struct datum *d, uint32_t type)
{
    vec_const(&s->args[s->n], d, 1, x->out_arena);
    if (type == TYPE_NUMERIC)
        numeric_vec_load(&s->args[s->n], NULL, 1, x->out_arena, &s->args[s->n]);
    s->types[s->n++] = type;
}

/* The arguments of one row; a null array has none. */
static int gather(struct expr_exec *x, const struct program_instr *in, uint32_t row,
                  struct spread *s)
{
    uint32_t last = in->n_operands - 1;
    struct vec v = exec_flat_arg(x, in, last);
    struct datum all = vec_datum(&v, row), d;
    struct array a = {0};
    if (!all.null && !array_open(&all.u.bytes, &a))
        return err_set(x->err, ERR_DATA_CORRUPTED, "malformed array");
    *s = (struct spread){.args = arena_array(x->out_arena, struct vec, last + a.n + 1),
                         .types = arena_array(x->out_arena, uint32_t, last + a.n + 1)};
    for (uint32_t i = 0; i < last; i++) {
        struct vec arg = exec_flat_arg(x, in, i);
        d = vec_datum(&arg, row);
        add_arg(x, s, &d, exec_operand(x, in, i)->type);
    }
    while (!all.null && array_next(&a, &d))
        add_arg(x, s, &d, a.elem);
    return 0;
}

/* Without arguments the answer is null, but format() may need none. */
static bool is_null_call(const struct func_info *f, const struct vec *last, uint32_t row)
{
    return vec_is_null(last, row) && strcmp(f->src, "text_format") != 0;
}

int exec_spread(struct expr_exec *x, const struct program_instr *in)
{
    const struct func_info *f = x->funcs[in - program_instrs(x->program)];
    const struct exec_scope *scope = exec_scope(x);
    struct vec *out = exec_result(x, in, exec_kind(in->type));
    for (uint32_t i = 0; i < scope->n; i++) {
        uint32_t row = scope_row(scope, i), failed;
        struct spread s;
        struct vec one;
        if (is_null_call(f, exec_arg(x, in, in->n_operands - 1), row)) {
            exec_set_null(x, in, out, row);
            continue;
        }
        vec_alloc(&one, exec_kind(in->type), 1, x->out_arena);
        int rc = gather(x, in, row, &s);
        if (rc == 0)
            rc = exec_call_func(x, f, in, s.args, s.types, s.n, NULL, 1, &one, &failed);
        if (rc) {
            exec_fail(x, i, rc);
            break;
        }
        struct datum d = vec_datum(&one, 0);
        if (d.null)
            exec_set_null(x, in, out, row);
        else
            memcpy((char *)out->data + (size_t)row * phys_width[out->kind], &d.u,
                   phys_width[out->kind]);
    }
    return 0;
}
