/* The compiler and interpreter for word code, the fast path for integer, boolean and float8
 * expressions. */
#include "types/expr/word.h"

#include <math.h>
#include <stdckdint.h>
#include <string.h>

#include "types/type/array_table.h"
#include "types/type/user_type.h"

enum { STEPS_MAX = 96, STACK_MAX = 16 };

/* The opcodes. Each combines the accumulator with an operand. The INT_ and REAL_ operators at the
 * start must be in the same order as the `operators` array. */
// clang-format off
#define OPS(X) \
    X(INT_ADD) X(INT_SUB) X(INT_MUL) X(INT_DIV) X(INT_EQ) X(INT_NE) X(INT_LT) X(INT_LE) X(INT_GT) \
    X(INT_GE) X(INT_MOD) X(INT_AND) X(INT_OR) X(INT_XOR) X(INT_LEFT) X(INT_RIGHT) \
    X(REAL_ADD) X(REAL_SUB) X(REAL_MUL) X(REAL_DIV) X(REAL_EQ) X(REAL_NE) X(REAL_LT) X(REAL_LE) \
    X(REAL_GT) X(REAL_GE) X(INT_LEAST) X(INT_GREATEST) X(INT_ABS) X(ELEMENT) X(ELEMENT_2D) \
    X(REAL_CALL) X(TO_REAL) X(TO_INT) X(KEEP) X(LOAD)
#define NAME(op) op,
enum op { OPS(NAME) IS_NULL, PUSH, JUMP, JUMP_IF, JUMP_UNLESS, END };
#undef NAME
// clang-format on
/* The source of an instruction's operand. With POPPED, the accumulator becomes the operand and the
 * top of the stack becomes the accumulator. */
enum operand { CONSTANT, POPPED, INPUT_NARROW, INPUT_INT32, INPUT_WORD, OPERAND_COUNT };
static const char *const operators[] = {
    "+", "-", "*", "/", "=", "<>", "<", "<=", ">", ">=", "%", "&", "|", "#", "<<", ">>"};

union word {
    int64_t i;
    double f;
};

struct step {
    uint8_t code; /* op * OPERAND_COUNT + operand, so that a single jump dispatches on both. */
    uint8_t spare_bits; /* The number of high bits of the word that the result type does not use. */
    uint8_t width;      /* The width of an array element in bytes. */
    uint32_t to;        /* The index of the jump target. */
    union {
        union word constant;
        const struct datum *input;
        double (*function)(double);
    };
};

struct word_code {
    uint32_t n;
    struct step steps[];
};

/* ---- compiling ---- */

struct compiler {
    word_place_fn *place;
    const void *ctx;
    uint32_t n, n_pushed;
    struct step steps[STEPS_MAX + 1]; /* The extra last slot absorbs steps beyond the limit. */
};

static bool is_word(uint32_t type)
{
    return type_is_integer(type) || type == TYPE_BOOL || type == TYPE_FLOAT8;
}

static struct step *emit(struct compiler *c, enum op op)
{
    struct step *step = &c->steps[c->n];
    c->n += c->n < STEPS_MAX;
    *step = (struct step){.code = (uint8_t)(op * OPERAND_COUNT)};
    return step;
}

static inline union word word_of(const struct datum *d)
{
    return (union word){.i = d->kind == PHYS_BOOL    ? d->u.b
                             : d->kind == PHYS_INT16 ? d->u.i16
                             : d->kind == PHYS_INT32 ? d->u.i32
                                                     : d->u.i64};
}

static bool compile(struct compiler *c, const struct expr *e, uint32_t depth);

static bool is_leaf(const struct compiler *c, const struct expr *e)
{
    return is_word(e->type) && (e->op == EXPR_CONST ? !e->value.null : c->place(c->ctx, e) != NULL);
}

static struct step *emit_with(struct compiler *c, enum op op, const struct expr *leaf)
{
    struct step *step = emit(c, op);
    if (leaf->op == EXPR_CONST) {
        step->constant = word_of(&leaf->value);
        return step;
    }
    step->input = c->place(c->ctx, leaf);
    step->code += leaf->type == TYPE_INT4                              ? INPUT_INT32
                  : leaf->type == TYPE_BOOL || leaf->type == TYPE_INT2 ? INPUT_NARROW
                                                                       : INPUT_WORD;
    return step;
}

/* Emits code that applies `op` to the accumulator and the expression `right`. Returns the last step
 * emitted, or NULL if the expression cannot be compiled. */
static struct step *emit_with_right(struct compiler *c, enum op op, const struct expr *right,
                                    uint32_t depth)
{
    if (op != ELEMENT_2D && is_leaf(c, right))
        return emit_with(c, op, right);
    emit(c, PUSH);
    if (++c->n_pushed > STACK_MAX || !compile(c, right, depth))
        return NULL;
    c->n_pushed--;
    struct step *step = emit(c, op);
    step->code += POPPED;
    return step;
}

static struct step *compile_of_real(struct compiler *c, const struct expr *e, const char *name)
{
    static const struct {
        const char *name;
        double (*function)(double);
    } functions[] = {{"sqrt", sqrt}, {"abs", fabs}, {"floor", floor}, {"ceil", ceil},
                     {"sin", sin},   {"cos", cos},  {"round", rint},  {"trunc", trunc},
                     {"exp", exp},   {"ln", log}};
    struct step *step = NULL;
    if (e->type != TYPE_FLOAT8)
        return strcmp(name, type_info(e->type)->name) == 0 ? emit(c, TO_INT) : NULL;
    if (strcmp(name, "-") == 0)
        (step = emit(c, REAL_MUL))->constant.f = -1;
    for (size_t i = 0; !step && i < sizeof functions / sizeof *functions; i++)
        if (strcmp(name, functions[i].name) == 0)
            (step = emit(c, REAL_CALL))->function = functions[i].function;
    return step;
}

/* Compiles a cast, a unary minus or a one-argument math function. Returns the last step emitted, or
 * NULL if it is unsupported. */
static struct step *compile_unary(struct compiler *c, const struct expr *e, uint32_t depth)
{
    const char *name = e->oper ? oper_info(e->oper)->name : func_info(e->func)->name;
    if (e->type == TYPE_BOOL || !compile(c, e->args[0], depth))
        return NULL;
    if (e->args[0]->type == TYPE_FLOAT8)
        return compile_of_real(c, e, name);
    if (strcmp(name, type_info(e->type)->name) == 0)
        return emit(c, e->type == TYPE_FLOAT8 ? TO_REAL : KEEP);
    if (strcmp(name, "-") != 0)
        return strcmp(name, "abs") == 0 ? emit(c, INT_ABS) : NULL;
    struct step *step = emit(c, INT_MUL);
    step->constant.i = -1;
    return step;
}

static struct step *compile_binary(struct compiler *c, const struct expr *e, uint32_t depth)
{
    const struct expr *left = e->args[0], *right = e->args[1];
    const char *name = e->oper ? oper_info(e->oper)->name : func_info(e->func)->name;
    bool real = left->type == TYPE_FLOAT8;
    uint32_t op = 0, n = real ? INT_MOD : REAL_ADD;
    name = strcmp(name, "mod") == 0 ? "%" : name;
    while (op < n && strcmp(operators[op], name) != 0)
        op++;
    if (op == n || real != (right->type == TYPE_FLOAT8) || !compile(c, left, depth))
        return NULL;
    return emit_with_right(c, op + (real ? REAL_ADD : 0), right, depth);
}

static bool compile_call(struct compiler *c, const struct expr *e, uint32_t depth)
{
    struct step *last = e->sub || !func_info(e->func) || (e->oper && !oper_info(e->oper)) ? NULL
                        : e->n_args == 1 ? compile_unary(c, e, depth)
                        : e->n_args == 2 ? compile_binary(c, e, depth)
                                         : NULL;
    if (last)
        last->spare_bits = e->type == TYPE_INT2 ? 48 : e->type == TYPE_INT4 ? 32 : 0;
    return last != NULL;
}

static bool compile_extreme(struct compiler *c, const struct expr *e, uint32_t depth)
{
    bool can = type_is_integer(e->type) && compile(c, e->args[0], depth);
    for (uint32_t i = 1; can && i < e->n_args; i++)
        can = emit_with_right(c, e->op == EXPR_LEAST ? INT_LEAST : INT_GREATEST, e->args[i], depth);
    return can;
}

static bool compile_subscript(struct compiler *c, const struct expr *e, uint32_t depth)
{
    const struct datum *array = c->place(c->ctx, e->args[0]);
    if (!array || e->sub || e->n_args < 2 || e->n_args > 3 ||
        array_element_type(e->args[0]->type) != e->type || e->args[1]->type != TYPE_INT4 ||
        e->args[e->n_args - 1]->type != TYPE_INT4 || !compile(c, e->args[1], depth))
        return false;
    struct step *step =
        e->n_args == 2 ? emit(c, ELEMENT) : emit_with_right(c, ELEMENT_2D, e->args[2], depth);
    if (step) {
        step->input = array;
        step->width = phys_width[type_info(e->type)->phys];
    }
    return step != NULL;
}

static bool compile_is_null(struct compiler *c, const struct expr *e)
{
    const struct datum *input = c->place(c->ctx, e->args[0]);
    if (!input || type_is_record(e->args[0]->type))
        return false;
    emit(c, IS_NULL)->input = input;
    return !e->sub || emit(c, INT_EQ);
}

/* Patches a list of forward jumps to target the next step. Until then, the jumps are linked through
 * their `to` fields, starting at `last`. */
static void patch_jumps(struct compiler *c, uint32_t last)
{
    while (last != UINT32_MAX && c->n < STEPS_MAX) {
        uint32_t before = c->steps[last].to;
        c->steps[last].to = c->n;
        last = before;
    }
}

static uint32_t emit_jump(struct compiler *c, enum op op, uint32_t before)
{
    struct step *step = emit(c, op);
    step->to = before;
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
    patch_jumps(c, to_end);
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
        patch_jumps(c, to_next);
    }
    if (e->n_args % 2 == 0 || !compile(c, e->args[e->n_args - 1], depth))
        return false;
    patch_jumps(c, to_end);
    return true;
}

static bool compile(struct compiler *c, const struct expr *e, uint32_t depth)
{
    if (!is_word(e->type) || ++depth > STEPS_MAX || c->n == STEPS_MAX)
        return false;
    if (is_leaf(c, e))
        return emit_with(c, LOAD, e);
    switch (e->op) {
    case EXPR_SUBSCRIPT:
        return compile_subscript(c, e, depth);
    case EXPR_IS_NULL:
        return compile_is_null(c, e);
    /* If the first argument is NULL, the run falls back to the general evaluator. */
    case EXPR_COALESCE:
        return compile(c, e->args[0], depth);
    case EXPR_GREATEST:
    case EXPR_LEAST:
        return compile_extreme(c, e, depth);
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

const struct word_code *word_compile(const struct expr *e, word_place_fn *place, const void *ctx,
                                     struct arena *arena)
{
    struct compiler c = {place, ctx};
    if (!compile(&c, e, 0) || !emit(&c, END) || c.n == STEPS_MAX)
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
    else if (((uint64_t)*r | (uint64_t)s) >> 32) /* 32-bit division is several times faster. */
        *r = op == INT_DIV ? *r / s : *r % s;
    else
        *r = op == INT_DIV ? (uint32_t)*r / (uint32_t)s : (uint32_t)*r % (uint32_t)s;
    return true;
}

/* Loads an array element into *r. Returns false unless the element exists and the array is dense
 * (see array_table.h). */
static inline __attribute__((always_inline)) bool
load_element(const struct step *step, const int32_t *at, uint32_t n, union word *r)
{
    const struct bytes_view *array = &step->input->u.bytes;
    struct array_place place;
    size_t offset = step->input->null || !array_place(array, at, n, &place)
                        ? 0
                        : array_dense_offset(array, &place, step->width);
    if (!offset)
        return false;
    const uint8_t *bytes = array->ptr + offset;
    r->i = step->width == 4   ? (int32_t)load_le32(bytes)
           : step->width == 8 ? (int64_t)load_le64(bytes)
           : step->width == 2 ? (int16_t)load_le16(bytes)
                              : *bytes;
    return true;
}

/* Shifts *r by s bits. Returns false if s is outside the type's width, where the result depends on
 * the processor. */
static inline bool shift(enum op op, const struct step *step, int64_t *r, int64_t s)
{
    if ((uint64_t)s >= 64u - step->spare_bits)
        return false;
    *r = op == INT_LEFT ? (int64_t)((uint64_t)*r << s) : *r >> s;
    return true;
}

/* Stores a float8 result. Returns false for NaN, infinity and underflow to zero, which the general
 * evaluator must handle. */
static inline bool take_real(union word *r, double result, bool may_be_zero)
{
    r->f = result;
    return isfinite(result) && (result != 0 || may_be_zero);
}

static inline bool take_integer(union word *r, double whole)
{
    bool fits = fabs(whole) < 0x1p62;
    r->i = fits ? (int64_t)whole : 0;
    return fits;
}

static inline bool take_truth(union word *r, bool truth, double a, double b)
{
    r->i = truth;
    return !isunordered(a, b);
}

// clang-format off
static inline __attribute__((always_inline)) bool
combine(enum op op, const struct step *step, union word *r, union word s)
{
    switch (op) {
    case INT_ADD: return !ckd_add(&r->i, r->i, s.i);
    case INT_SUB: return !ckd_sub(&r->i, r->i, s.i);
    case INT_MUL: return !ckd_mul(&r->i, r->i, s.i);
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
    case INT_LEFT: case INT_RIGHT: return shift(op, step, &r->i, s.i);
    case INT_LEAST: r->i = s.i < r->i ? s.i : r->i; return true;
    case INT_GREATEST: r->i = s.i > r->i ? s.i : r->i; return true;
    case INT_ABS: return r->i >= 0 || !ckd_sub(&r->i, 0, r->i);
    case ELEMENT: return load_element(step, (int32_t[]){(int32_t)r->i}, 1, r);
    case ELEMENT_2D: return load_element(step, (int32_t[]){(int32_t)r->i, (int32_t)s.i}, 2, r);
    case LOAD: *r = s; return true;
    case REAL_CALL: return take_real(r, step->function(r->f), step->function != exp);
    case TO_INT: return take_integer(r, rint(r->f));
    case TO_REAL: r->f = (double)r->i; return true;
    default: return true;
    }
}
// clang-format on

struct stack {
    union word *words;
    uint32_t n;
};

/* Executes one step and returns false if the run must give up. Callers pass constants for `op` and
 * `operand`, so inlining removes most of the code. */
static inline __attribute__((always_inline)) bool take_step(enum op op, enum operand operand,
                                                            const struct step *step, union word *r,
                                                            struct stack *stack)
{
    union word s = step->constant;
    if (operand == POPPED) {
        if (!stack->n)
            return false;
        s = *r;
        *r = stack->words[--stack->n];
    } else if (operand != CONSTANT) {
        if (step->input->null)
            return false;
        s.i = operand == INPUT_WORD    ? step->input->u.i64
              : operand == INPUT_INT32 ? step->input->u.i32
                                       : word_of(step->input).i;
    }
    bool may_outgrow =
        op <= INT_MUL || op == INT_LEFT || op == INT_ABS || op == TO_INT || op == KEEP;
    return combine(op, step, r, s) &&
           (!may_outgrow ||
            r->i == (int64_t)((uint64_t)r->i << step->spare_bits) >> step->spare_bits);
}

#define TAKE(op, operand)                                                                          \
    case (op) * OPERAND_COUNT + (operand):                                                         \
        ok = take_step(op, operand, step, &r, &stack);                                             \
        break;
#define TAKE_EACH(op)                                                                              \
    TAKE(op, CONSTANT)                                                                             \
    TAKE(op, POPPED) TAKE(op, INPUT_NARROW) TAKE(op, INPUT_INT32) TAKE(op, INPUT_WORD)

/* NOLINTNEXTLINE(readability-function-size,readability-function-cognitive-complexity): a table */
bool word_run(const struct word_code *code, int64_t *out)
{
    union word r = {0}, pushed[STACK_MAX];
    struct stack stack = {pushed, 0};
    bool ok = true;
    for (const struct step *step = code->steps; ok; step++) {
        switch (step->code) {
            OPS(TAKE_EACH)
        case IS_NULL *OPERAND_COUNT:
            r.i = step->input->null;
            break;
        case PUSH *OPERAND_COUNT:
            pushed[stack.n++] = r;
            break;
        case JUMP *OPERAND_COUNT:
            step = &code->steps[step->to - 1];
            break;
        case JUMP_IF *OPERAND_COUNT:
            step = r.i ? &code->steps[step->to - 1] : step;
            break;
        case JUMP_UNLESS *OPERAND_COUNT:
            step = r.i ? step : &code->steps[step->to - 1];
            break;
        default:
            *out = r.i;
            return true;
        }
    }
    return false;
}
