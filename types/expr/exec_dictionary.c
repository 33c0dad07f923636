/* exec_dictionary.c: calls a function once for each entry of a dictionary instead of for each row.
 *
 * A function that cannot fail runs on all entries. One that can fail runs only on the entries that
 * the rows of the scope use. If it does fail, the caller repeats the call row by row, which finds
 * the first failing row and its error.
 */
#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "base/simd/simd.h"
#include "types/expr/exec_int.h"

static bool may_call_on_entries(struct expr_exec *x, const struct program_instr *in,
                                const struct func_info *f, uint32_t arg)
{
    uint32_t row_count = exec_scope(x)->n;
    if (!(f->flags & FUNC_STRICT) || f->volatility == 'v' || x->args[arg].dict->n > row_count)
        return false;
    for (uint32_t i = 0; i < in->n_operands; i++)
        if (i != arg && x->args[i].form != VEC_CONST)
            return false;
    /* After an earlier row has failed, x->err holds an error that must not be overwritten. */
    return !(f->flags & FUNC_FALLIBLE) ||
           (f->volatility == 'i' && !(f->flags & (FUNC_HOST | FUNC_WAITS)) && !x->failed &&
            row_count >= OPTIMIZATION(dictionary_call_rows));
}

static uint32_t list_used_entries(struct exec_scope scope, struct vec coded, uint16_t *used)
{
    uint8_t is_used[BATCH_ROWS];
    uint64_t mask[BATCH_WORDS];
    memset(is_used, 0, coded.dict->n);
#pragma GCC unroll 4
    for (uint32_t i = 0; i < scope.n; i++) {
        uint32_t row = scope_row(&scope, i);
        if (!coded.valid || bit_get(coded.valid, row))
            is_used[coded.codes[row]] = 1;
    }
    simd()->mask_nonzero(is_used, coded.dict->n, mask);
    return (uint32_t)simd()->select_marked(mask, coded.dict->n, used);
}

/* Later functions may run on all entries, so each one needs a well-formed value. */
static void fill_unused_entries(struct vec *entries, const uint16_t *used, uint32_t used_count)
{
    size_t width = phys_width[entries->kind];
    char *values = entries->data;
    for (uint32_t entry = 0, next = 0; entry < entries->n; entry++) {
        if (next < used_count && used[next] == entry)
            next++;
        else
            memcpy(values + entry * width, values + used[0] * width, width);
    }
}

bool exec_call_dictionary(struct expr_exec *x, const struct program_instr *in,
                          const struct func_info *f, uint32_t arg, int *rc)
{
    if (!may_call_on_entries(x, in, f, arg))
        return false;
    struct vec coded = x->args[arg];
    uint32_t count = coded.dict->n, failed;
    uint16_t *used = NULL;
    if (f->flags & FUNC_FALLIBLE) {
        used = arena_alloc(x->out_arena, count * sizeof *used);
        count = list_used_entries(*exec_scope(x), coded, used);
        if (!count)
            return false;
    }
    struct vec *entries = arena_new(x->out_arena, struct vec), *out = &x->regs[in->out];
    vec_alloc(entries, exec_kind(in->type), coded.dict->n, x->out_arena);
    x->args[arg] = *coded.dict;
    *rc = exec_call_func(x, f, in, x->args, x->arg_types, in->n_operands, used, count, entries,
                         &failed);
    x->args[arg] = coded;
    if (*rc && used && !compute_over(0)) {
        err_clear(x->err);
        return false;
    }
    if (*rc)
        return true;
    if (entries->valid || entries->form != VEC_FLAT)
        return false; /* A dictionary is flat and has no nulls. */
    /* A kernel may return its argument, whose entries belong to someone else. */
    if (used && count < coded.dict->n && entries->data != coded.dict->data)
        fill_unused_entries(entries, used, count);
    *out = coded;
    out->kind = entries->kind;
    out->dec_scale = entries->dec_scale;
    out->dict = entries;
    /* The instructions that convert between the forms of numeric take no dictionaries. */
    if (in->type == TYPE_NUMERIC) {
        const struct exec_scope *scope = exec_scope(x);
        vec_flatten(out, scope->sel, scope->n, x->out_arena);
    }
    return true;
}
