/* exec_dense.c: evaluates comparisons, arithmetic and filters with the kernels of base/simd.
 *
 * These kernels take no selection and know no nulls. They compute every row up to the last one in
 * the scope, and the results of the other rows are ignored. They never raise an error: if a value
 * is so large that the result might overflow, the function's own kernel runs instead.
 */
#include "base/config/optimization.h"
#include "base/simd/simd.h"
#include "types/expr/exec_int.h"
#include "types/func/kernels.h"
#include "types/type/numeric/numeric_vec.h"
#include "types/type/numeric/powers_of_ten.h"
#include "types/type/scalar/text.h"

/* A scope is dense if it has at least one in this many rows. */
enum { SPARSENESS_MAX = 4 };

struct dense_function {
    func_kernel kernel;
    uint8_t outcomes; /* The outcomes for which a comparison is true, or 0 for arithmetic. */
    uint8_t op;       /* The enum simd_operator of arithmetic. */
};

/* clang-format off */
#define COMPARISONS(prefix)                                                                        \
    {kernel_##prefix##eq, SIMD_EQUAL}, {kernel_##prefix##ne, SIMD_LESS | SIMD_GREATER},            \
    {kernel_##prefix##lt, SIMD_LESS}, {kernel_##prefix##le, SIMD_LESS | SIMD_EQUAL},               \
    {kernel_##prefix##gt, SIMD_GREATER}, {kernel_##prefix##ge, SIMD_GREATER | SIMD_EQUAL}
#define INTEGER_OPERATORS(prefix)                                                                  \
    COMPARISONS(prefix), {kernel_##prefix##pl, 0, SIMD_ADD},                                       \
    {kernel_##prefix##mi, 0, SIMD_SUBTRACT}, {kernel_##prefix##mul, 0, SIMD_MULTIPLY}

static const struct dense_function dense_functions[] = {
    {kernel_numeric_add, 0, SIMD_ADD},
    {kernel_numeric_sub, 0, SIMD_SUBTRACT},
    {kernel_numeric_mul, 0, SIMD_MULTIPLY},
    INTEGER_OPERATORS(int4), INTEGER_OPERATORS(int24), INTEGER_OPERATORS(int84),
    INTEGER_OPERATORS(int8), INTEGER_OPERATORS(int28), INTEGER_OPERATORS(int48),
    INTEGER_OPERATORS(int2), INTEGER_OPERATORS(int42), INTEGER_OPERATORS(int82),
    COMPARISONS(numeric_), COMPARISONS(date_), COMPARISONS(timestamp_),
};
/* clang-format on */

static const struct dense_function *find_function(func_kernel kernel)
{
    for (size_t i = 0; i < sizeof dense_functions / sizeof *dense_functions; i++)
        if (dense_functions[i].kernel == kernel)
            return &dense_functions[i];
    return NULL;
}

static bool has_integers(const struct vec *v)
{
    return v->kind >= PHYS_INT16 && v->kind <= PHYS_INT64;
}

/* Converts an argument to the kind and the scale of the operation, in `room` if necessary. Returns
 * false if a value is too large to be scaled. */
static bool make_operand(const struct vec *v, size_t width, int scale, uint32_t n, void *room,
                         struct simd_operand *out)
{
    enum { SCALE_STEPS_MAX = 9 };
    struct simd_operand own = {v->data, v->form == VEC_CONST};
    size_t count = own.is_constant ? 1 : n;
    *out = (struct simd_operand){room, own.is_constant};
    if (scale > v->dec_scale)
        return scale - v->dec_scale <= SCALE_STEPS_MAX &&
               simd_integers(width)->calculate(
                   SIMD_MULTIPLY, own,
                   (struct simd_operand){&pow10_u64[scale - v->dec_scale], true}, count, room);
    if (phys_width[v->kind] < width)
        simd_integers(phys_width[v->kind])->convert(v->data, count, width, room);
    else
        *out = own;
    return true;
}

/* Returns the result vector, in which the caller must write the first `n` rows. */
static struct vec *make_result(struct expr_exec *x, const struct program_instr *in, uint8_t kind,
                               uint32_t n)
{
    if (!in->escapes && in->type != TYPE_NUMERIC)
        return exec_result(x, in, (enum phys_kind)kind);
    size_t width = phys_width[kind];
    char *data = arena_alloc(x->out_arena, x->n_rows * width);
    memset(data + n * width, 0, (x->n_rows - n) * width);
    x->regs[in->out] =
        (struct vec){.kind = kind, .form = VEC_FLAT, .dec_scale = -1, .n = x->n_rows, .data = data};
    return &x->regs[in->out];
}

/* Not inlined, so that only calls for many rows touch the stack that the buffer takes. */
static __attribute__((noinline)) bool call_on_integers(struct expr_exec *x,
                                                       const struct program_instr *in,
                                                       const struct dense_function *f, uint32_t n)
{
    const struct vec *a = &x->args[0], *b = &x->args[1];
    uint8_t kind = a->kind > b->kind ? a->kind : b->kind;
    size_t width = phys_width[kind];
    bool is_numeric = x->arg_types[0] == TYPE_NUMERIC, is_product = f->op == SIMD_MULTIPLY;
    int scale = -1;
    if (is_numeric && !is_product)
        scale = a->dec_scale > b->dec_scale ? a->dec_scale : b->dec_scale;
    int64_t room[BATCH_ROWS]; /* At most one argument is converted. */
    struct simd_operand left, right;
    if (!make_operand(a, width, scale, n, room, &left) ||
        !make_operand(b, width, scale, n, room, &right))
        return false;
    if (f->outcomes) {
        simd_integers(width)->compare(f->outcomes, left, right, n,
                                      make_result(x, in, PHYS_BOOL, n)->data);
        return true;
    }
    struct vec *out = make_result(x, in, kind, n);
    out->dec_scale = (int16_t)(is_numeric && is_product ? a->dec_scale + b->dec_scale : scale);
    return out->dec_scale <= NUMERIC_DEC128_DIGITS &&
           simd_integers(width)->calculate((enum simd_operator)f->op, left, right, n, out->data);
}

static bool compare_with_string(struct expr_exec *x, const struct program_instr *in, bool negate,
                                uint32_t n)
{
    const struct vec *column = &x->args[0];
    const struct bytes_view *constant = x->args[1].data;
    uint64_t mask[BATCH_WORDS];
    enum { CONSTANT_BYTES_MAX = 1024 };
    /* The pointers of ignored rows must not be followed, which only a long constant would do. */
    if (column->form != VEC_FLAT || x->args[1].form != VEC_CONST ||
        constant->len > (column->valid || exec_scope(x)->n < n ? VIEW_INLINE : CONSTANT_BYTES_MAX))
        return false;
    simd()->mask_equal_strings(column->data, n, constant, mask);
    uint8_t *out = make_result(x, in, PHYS_BOOL, n)->data;
    memset(out, negate, n);
    for (size_t word = 0; word * 64 < n; word++)
        for (uint64_t bits = mask[word]; bits; bits &= bits - 1)
            out[word * 64 + (size_t)__builtin_ctzll(bits)] = !negate;
    return true;
}

/* Compares char(n) values with a constant. Most of them have the same length in bytes, so the
 * constant is padded to that length instead of trimming each of them. */
static bool compare_with_padded(struct expr_exec *x, const struct program_instr *in, bool negate)
{
    enum { PADDED_BYTES_MAX = 256 };
    const struct exec_scope scope = *exec_scope(x);
    const struct vec column = x->args[0];
    const struct bytes_view *constant = x->args[1].data, *values = column.data;
    if (column.form != VEC_FLAT || x->args[1].form != VEC_CONST || constant->len > PADDED_BYTES_MAX)
        return false;
    uint8_t text[PADDED_BYTES_MAX], *out = exec_result(x, in, PHYS_BOOL)->data;
    uint32_t trimmed = text_bpchar_len(constant);
    memset(text, ' ', sizeof text);
    memcpy(text, view_data(constant), trimmed);
    struct bytes_view padded = view_of(text, trimmed);
    for (uint32_t i = 0; i < scope.n; i++) {
        uint32_t row = scope_row(&scope, i);
        const struct bytes_view *value = &values[row];
        if (column.valid && !bit_get(column.valid, row))
            continue;
        if (value->len != padded.len && value->len >= trimmed && value->len <= PADDED_BYTES_MAX)
            padded = view_of(text, value->len);
        const uint8_t *a = (const uint8_t *)value, *b = (const uint8_t *)&padded;
        uint64_t difference = load_le64(a) ^ load_le64(b); /* The length and the prefix. */
        if (value->len <= VIEW_INLINE)
            difference |= load_le64(a + 8) ^ load_le64(b + 8);
        else if (value->len > PADDED_BYTES_MAX)
            difference = text_compare_bpchar(value, constant) != 0;
        else if (!difference)
            difference = memcmp(value->ptr, text, value->len) != 0;
        out[row] = (difference == 0) != negate;
    }
    return true;
}

bool exec_call_dense(struct expr_exec *x, const struct program_instr *in, const struct func_info *f)
{
    const struct exec_scope *scope = exec_scope(x);
    if (scope->n < OPTIMIZATION(dense_kernel_rows) || in->n_operands != 2)
        return false;
    if (f->kernel == kernel_bpchareq || f->kernel == kernel_bpcharne)
        return compare_with_padded(x, in, f->kernel == kernel_bpcharne);
    uint32_t n = scope_row(scope, scope->n - 1) + 1;
    if (n > SPARSENESS_MAX * scope->n || n > BATCH_ROWS)
        return false;
    if (f->kernel == kernel_texteq || f->kernel == kernel_textne)
        return compare_with_string(x, in, f->kernel == kernel_textne, n);
    if (!has_integers(&x->args[0]) || !has_integers(&x->args[1]))
        return false;
    const struct dense_function *function = find_function(f->kernel);
    return function && call_on_integers(x, in, function, n);
}

/* ---- filters ---- */

/* Marks the true rows of a scope that has no selection. Returns false for other scopes. */
static bool mark_true(const struct exec_scope *scope, const struct vec *condition, uint64_t *mask)
{
    uint32_t n = scope->n;
    /* The code of a null may be out of range. */
    if (scope->sel || n < OPTIMIZATION(dense_kernel_rows) || n > BATCH_ROWS ||
        (condition->form != VEC_FLAT && (condition->form != VEC_DICT || condition->valid)))
        return false;
    const uint8_t *values = condition->data;
    uint8_t expanded[BATCH_ROWS];
    if (condition->form == VEC_DICT) {
        const uint8_t *entries = condition->dict->data;
        const uint16_t *codes = condition->codes;
#pragma GCC unroll 8
        for (size_t i = 0; i < n; i++)
            expanded[i] = entries[codes[i]];
        values = expanded;
    }
    simd()->mask_nonzero(values, n, mask);
    for (size_t word = 0; condition->valid && word * 64 < n; word++)
        mask[word] &= condition->valid[word];
    return true;
}

uint32_t exec_select_true(const struct exec_scope *scope, const struct vec *condition,
                          uint16_t *rows)
{
    const struct exec_scope from = *scope;
    const struct vec v = *condition;
    bool is_coded = v.form == VEC_DICT && !v.valid;
    uint64_t mask[BATCH_WORDS];
    size_t count = 0;
    if (mark_true(scope, condition, mask))
        return (uint32_t)simd()->select_marked(mask, from.n, rows);
    if (from.sel && (is_coded || (v.form == VEC_FLAT && !v.valid))) {
        const uint8_t *values = is_coded ? v.dict->data : v.data;
#pragma GCC unroll 4
        for (size_t i = 0; i < from.n; i++) {
            uint16_t row = rows[count] = from.sel[i];
            count += values[is_coded ? v.codes[row] : row];
        }
        return (uint32_t)count;
    }
    for (uint32_t i = 0; i < from.n; i++) {
        uint32_t row = scope_row(&from, i);
        rows[count] = (uint16_t)row;
        count += exec_bool(&v, row) == 1;
    }
    return (uint32_t)count;
}

uint32_t exec_split_true(const struct exec_scope *scope, const struct vec *condition,
                         uint16_t *true_rows, uint16_t *other_rows)
{
    const struct exec_scope from = *scope;
    const struct vec v = *condition;
    uint64_t mask[BATCH_WORDS];
    uint32_t count = 0;
    if (mark_true(scope, condition, mask)) {
        count = (uint32_t)simd()->select_marked(mask, from.n, true_rows);
        for (size_t word = 0; word * 64 < from.n; word++)
            mask[word] = ~mask[word];
        simd()->select_marked(mask, from.n, other_rows);
        return count;
    }
    for (uint32_t i = 0; i < from.n; i++) {
        uint32_t row = scope_row(&from, i);
        true_rows[count] = other_rows[i - count] = (uint16_t)row;
        count += exec_bool(&v, row) == 1;
    }
    return count;
}
