#include "types/expr/word.h"

#include <math.h>
#include <string.h>

#include "types/type/array.h"

enum { STEPS_MAX = 96, STACK_MAX = 16 };

/* A step combines the accumulator with an operand. The order within the first two groups is that of
 * `operators`. */
// clang-format off
enum op {
    INT_ADD, INT_SUB, INT_MUL, INT_DIV, INT_EQ, INT_NE, INT_LT, INT_LE, INT_GT, INT_GE,
    INT_MOD, INT_AND, INT_OR, INT_XOR,
    REAL_ADD, REAL_SUB, REAL_MUL, REAL_DIV, REAL_EQ, REAL_NE, REAL_LT, REAL_LE, REAL_GT, REAL_GE,
    LOAD_ELEMENT, TO_REAL, KEEP, LOAD, PUSH, JUMP, JUMP_IF, JUMP_UNLESS
};
// clang-format on
/* POPPED: the accumulator becomes the operand, and what was pushed the accumulator. */
enum operand { CONSTANT, POPPED, INPUT_BOOL, INPUT_INT16, INPUT_INT32, INPUT_WORD };
static const char *const operators[] = {"+",  "-", "*",  "/", "=", "<>", "<",
                                        "<=", ">", ">=", "%", "&", "|",  "#"};

union word {
    int64_t i;
    double f;
};

struct step {
    uint8_t op, operand;
    uint8_t spare_bits; /* of the word, that the result's type has not */
    uint32_t at;        /* an input's offset; the step to jump to */
    union word constant;
};

struct word_code {
    uint32_t n;
    struct step steps[];
};

/* ---- compiling ---- */

struct compiler {
    const uint32_t *offsets;
    uint32_t n, n_pushed;
    struct step steps[STEPS_MAX + 1]; /* the last takes what is too much */
};

static bool is_integer(uint32_t type)
{
    return type == TYPE_INT2 || type == TYPE_INT4 || type == TYPE_INT8;
}

static bool is_word(uint32_t type)
{
    return is_integer(type) || type == TYPE_BOOL || type == TYPE_FLOAT8;
}

static struct step *emit(struct compiler *c, enum op op)
{
    struct step *step = &c->steps[c->n];
    c->n += c->n < STEPS_MAX;
    *step = (struct step){.op = (uint8_t)op};
    return step;
}

static inline union word word_of(const struct datum *d)
{
    return (union word){.i = d->kind == PHYS_BOOL    ? d->u.b
                             : d->kind == PHYS_INT16 ? d->u.i16
                             : d->kind == PHYS_INT32 ? d->u.i32
                                                     : d->u.i64};
}

static uint32_t offset_of(const struct compiler *c, const struct expr *param)
{
    return c->offsets ? c->offsets[param->index] : param->index * (uint32_t)sizeof(struct datum);
}

static bool compile(struct compiler *c, const struct expr *e, uint32_t depth);

static bool is_leaf(const struct expr *e)
{
    return is_word(e->type) && (e->op == EXPR_PARAM || (e->op == EXPR_CONST && !e->value.null));
}

static struct step *emit_with(struct compiler *c, enum op op, const struct expr *leaf)
{
    struct step *step = emit(c, op);
    if (leaf->op == EXPR_CONST) {
        step->constant = word_of(&leaf->value);
        return step;
    }
    step->at = offset_of(c, leaf);
    step->operand = leaf->type == TYPE_BOOL   ? INPUT_BOOL
                    : leaf->type == TYPE_INT2 ? INPUT_INT16
                    : leaf->type == TYPE_INT4 ? INPUT_INT32
                                              : INPUT_WORD;
    return step;
}

/* These two give their last step, or NULL. */
static struct step *compile_cast(struct compiler *c, const struct expr *e, uint32_t depth)
{
    if (!is_integer(e->args[0]->type) || e->type == TYPE_BOOL ||
        strcmp(func_info(e->func)->name, type_info(e->type)->name) != 0 ||
        !compile(c, e->args[0], depth))
        return NULL;
    return emit(c, e->type == TYPE_FLOAT8 ? TO_REAL : KEEP);
}

static struct step *compile_operator(struct compiler *c, const struct expr *e, uint32_t depth)
{
    const struct expr *left = e->args[0], *right = e->args[1];
    bool real = left->type == TYPE_FLOAT8;
    uint32_t op = 0, n = real ? INT_MOD : REAL_ADD;
    while (op < n && strcmp(operators[op], oper_info(e->oper)->name) != 0)
        op++;
    if (op == n || real != (right->type == TYPE_FLOAT8) || !compile(c, left, depth))
        return NULL;
    op += real ? REAL_ADD : 0;
    if (is_leaf(right))
        return emit_with(c, op, right);
    emit(c, PUSH);
    if (++c->n_pushed > STACK_MAX || !compile(c, right, depth))
        return NULL;
    c->n_pushed--;
    struct step *step = emit(c, op);
    step->operand = POPPED;
    return step;
}

static bool compile_call(struct compiler *c, const struct expr *e, uint32_t depth)
{
    struct step *last = e->sub || !func_info(e->func) ? NULL
                        : e->n_args == 1              ? compile_cast(c, e, depth)
                        : e->n_args == 2 && e->oper   ? compile_operator(c, e, depth)
                                                      : NULL;
    if (last)
        last->spare_bits = e->type == TYPE_INT2 ? 48 : e->type == TYPE_INT4 ? 32 : 0;
    return last != NULL;
}

/* Jumps to the end are chained by `at` until it is known. */
static void land_jumps(struct compiler *c, uint32_t last)
{
    while (last != UINT32_MAX && c->n < STEPS_MAX) {
        uint32_t before = c->steps[last].at;
        c->steps[last].at = c->n;
        last = before;
    }
}

static uint32_t emit_jump(struct compiler *c, enum op op, uint32_t before)
{
    struct step *step = emit(c, op);
    step->at = before;
    return (uint32_t)(step - c->steps);
}

static bool compile_logic(struct compiler *c, const struct expr *e, uint32_t depth)
{
    uint32_t to_end = UINT32_MAX;
    for (uint32_t i = 0; i < e->n_args; i++) {
        if (!compile(c, e->args[i], depth))
            return false;
        if (i + 1 < e->n_args)
            to_end = emit_jump(c, e->op == EXPR_OR ? JUMP_IF : JUMP_UNLESS, to_end);
    }
    land_jumps(c, to_end);
    return true;
}

static bool compile_case(struct compiler *c, const struct expr *e, uint32_t depth)
{
    uint32_t to_end = UINT32_MAX;
    for (uint32_t i = 0; i + 1 < e->n_args; i += 2) {
        if (!compile(c, e->args[i], depth))
            return false;
        uint32_t to_next = emit_jump(c, JUMP_UNLESS, UINT32_MAX);
        if (!compile(c, e->args[i + 1], depth))
            return false;
        to_end = emit_jump(c, JUMP, to_end);
        land_jumps(c, to_next);
    }
    if (e->n_args % 2 == 0 || !compile(c, e->args[e->n_args - 1], depth))
        return false;
    land_jumps(c, to_end);
    return true;
}

static bool compile(struct compiler *c, const struct expr *e, uint32_t depth)
{
    if (!is_word(e->type) || ++depth > STEPS_MAX || c->n == STEPS_MAX)
        return false;
    if (is_leaf(e))
        return emit_with(c, LOAD, e);
    switch (e->op) {
    case EXPR_SUBSCRIPT:
        if (e->sub || e->n_args != 2 || e->args[0]->op != EXPR_PARAM ||
            array_element_type(e->args[0]->type) != e->type || e->args[1]->type != TYPE_INT4 ||
            !compile(c, e->args[1], depth))
            return false;
        emit(c, LOAD_ELEMENT)->at = offset_of(c, e->args[0]);
        return true;
    case EXPR_NOT:
        return compile(c, e->args[0], depth) && emit(c, INT_EQ);
    case EXPR_AND:
    case EXPR_OR:
        return compile_logic(c, e, depth);
    case EXPR_CASE:
        return compile_case(c, e, depth);
    default:
        return e->op == EXPR_FUNC && compile_call(c, e, depth);
    }
}

const struct word_code *word_compile(const struct expr *e, const uint32_t *offsets,
                                     struct arena *arena)
{
    struct compiler c = {.offsets = offsets};
    if (!compile(&c, e, 0) || c.n == STEPS_MAX)
        return NULL;
    struct word_code *code = arena_alloc(arena, sizeof *code + c.n * sizeof *c.steps);
    code->n = c.n;
    memcpy(code->steps, c.steps, c.n * sizeof *c.steps);
    return code;
}

/* ---- running ---- */

static inline bool divide(enum op op, int64_t *r, int64_t s)
{
    if (s <= 0)
        return false;
    if (*r >= 0 && !(s & (s - 1)))
        *r = op == INT_DIV ? *r >> __builtin_ctzll((uint64_t)s) : *r & (s - 1);
    else if (((uint64_t)*r | (uint64_t)s) >> 32) /* a short division is several times as fast */
        *r = op == INT_DIV ? *r / s : *r % s;
    else
        *r = op == INT_DIV ? (uint32_t)*r / (uint32_t)s : (uint32_t)*r % (uint32_t)s;
    return true;
}

/* Not inlined: the accumulator is to stay in a register. */
static __attribute__((noinline)) struct datum element_of(const struct datum *array, int32_t at)
{
    struct datum element;
    bool there = !array->null && array_element(&array->u.bytes, &at, 1, &element);
    return there ? element : datum_null(PHYS_BOOL);
}

static inline bool load_element(const struct datum *array, union word *r)
{
    struct datum element = element_of(array, (int32_t)r->i);
    *r = word_of(&element);
    return !element.null;
}

/* NaN and the infinities have rules of their own, and so has a product that vanishes. */
static inline bool take_real(union word *r, double result, bool may_be_zero)
{
    r->f = result;
    return isfinite(result) && (result != 0 || may_be_zero);
}

static inline bool take_truth(union word *r, bool truth, double a, double b)
{
    r->i = truth;
    return !isunordered(a, b);
}

// clang-format off
static inline __attribute__((always_inline)) bool
take_step(const struct step *step, const struct datum *input, union word *r, union word s)
{
    switch ((enum op)step->op) {
    case INT_ADD: return !__builtin_add_overflow(r->i, s.i, &r->i);
    case INT_SUB: return !__builtin_sub_overflow(r->i, s.i, &r->i);
    case INT_MUL: return !__builtin_mul_overflow(r->i, s.i, &r->i);
    case INT_DIV: return divide(INT_DIV, &r->i, s.i);
    case INT_MOD: return divide(INT_MOD, &r->i, s.i);
    case INT_EQ: r->i = r->i == s.i; return true;
    case INT_NE: r->i = r->i != s.i; return true;
    case INT_LT: r->i = r->i < s.i; return true;
    case INT_LE: r->i = r->i <= s.i; return true;
    case INT_GT: r->i = r->i > s.i; return true;
    case INT_GE: r->i = r->i >= s.i; return true;
    case INT_AND: r->i &= s.i; return true;
    case INT_OR: r->i |= s.i; return true;
    case INT_XOR: r->i ^= s.i; return true;
    case REAL_ADD: return take_real(r, r->f + s.f, true);
    case REAL_SUB: return take_real(r, r->f - s.f, true);
    case REAL_MUL: return take_real(r, r->f * s.f, r->f == 0 || s.f == 0);
    case REAL_DIV: return s.f != 0 && take_real(r, r->f / s.f, r->f == 0);
    case REAL_EQ: return take_truth(r, r->f == s.f, r->f, s.f);
    case REAL_NE: return take_truth(r, r->f != s.f, r->f, s.f);
    case REAL_LT: return take_truth(r, r->f < s.f, r->f, s.f);
    case REAL_LE: return take_truth(r, r->f <= s.f, r->f, s.f);
    case REAL_GT: return take_truth(r, r->f > s.f, r->f, s.f);
    case REAL_GE: return take_truth(r, r->f >= s.f, r->f, s.f);
    case LOAD_ELEMENT: return load_element(input, r);
    case TO_REAL: r->f = (double)r->i; return true;
    default: return true;
    }
}
// clang-format on

bool word_run(const struct word_code *code, const void *base, int64_t *out)
{
    union word r = {0}, stack[STACK_MAX], *top = stack;
    for (const struct step *step = code->steps, *end = step + code->n; step < end; step++) {
        const struct datum *input = (const struct datum *)((const char *)base + step->at);
        union word s = step->constant;
        if (step->operand >= INPUT_BOOL) {
            if (input->null)
                return false;
            s.i = step->operand == INPUT_WORD    ? input->u.i64
                  : step->operand == INPUT_INT32 ? input->u.i32
                  : step->operand == INPUT_BOOL  ? input->u.b
                                                 : input->u.i16;
        } else if (step->operand == POPPED && top > stack) {
            s = r;
            r = *--top;
        }
        if (step->op == LOAD) {
            r = s;
        } else if (step->op < LOAD) {
            if (!take_step(step, input, &r, s) ||
                r.i != (int64_t)((uint64_t)r.i << step->spare_bits) >> step->spare_bits)
                return false;
        } else if (step->op == PUSH) {
            *top++ = r;
        } else if (step->op == JUMP || (r.i != 0) == (step->op == JUMP_IF)) {
            step = &code->steps[step->at - 1];
        }
    }
    *out = r.i;
    return true;
}
