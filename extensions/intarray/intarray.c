/* intarray.c: parses and prints query_int. Both use a stack of characters and do not recurse. */
#include "extensions/intarray/intarray.h"

#include <stdlib.h>

#include "base/runtime/compute.h"

struct query_int_step query_int_at(const struct bytes_view *query, uint32_t index)
{
    const uint8_t *at = view_data(query) + (size_t)index * QUERY_INT_STEP_BYTES;
    uint32_t operand_count = *at == '&' || *at == '|' ? 2 : *at == '!';
    return (struct query_int_step){*at, operand_count, (int32_t)load_le32(at + 1)};
}

struct parser {
    const char *at, *end;
    struct buf steps, pending;
    bool has_operand;
};

/* Moves the pending operators that are among `kinds` from the top of the stack to the result. */
static void flush(struct parser *p, const char *kinds)
{
    while (p->pending.len && strchr(kinds, p->pending.data[p->pending.len - 1]) &&
           !compute_byte(p->pending.len)) {
        buf_put_u8(&p->steps, p->pending.data[--p->pending.len]);
        buf_put_le32(&p->steps, 0);
    }
}

/* As in PostgreSQL, a leading zero makes the number octal. */
static bool read_number(struct parser *p)
{
    char text[16] = {0};
    for (size_t i = 0; p->at < p->end && (form_is_digit(*p->at) || (!i && *p->at == '-')); i++) {
        if (i == sizeof text - 1)
            return false;
        text[i] = *p->at++;
    }
    long long number = strtoll(text, NULL, 0);
    buf_put_u8(&p->steps, QUERY_INT_NUMBER);
    buf_put_le32(&p->steps, (uint32_t)number);
    p->has_operand = true;
    return text[0] && number >= INT32_MIN && number <= INT32_MAX;
}

/* Returns false on a syntax error. */
static bool read_token(struct parser *p)
{
    char sign = *p->at;
    if (!p->has_operand && sign != '!' && sign != '(' && sign != ' ')
        return read_number(p);
    p->at++;
    if (sign == ' ')
        return true;
    if (p->has_operand) {
        flush(p, sign == '&' ? "!&" : "!&|");
        if (sign == ')' && p->pending.len) {
            p->pending.len--;
            return true;
        }
        if (sign != '&' && sign != '|')
            return false;
    }
    buf_put_u8(&p->pending, (uint8_t)sign);
    p->has_operand = false;
    return true;
}

static int query_int_in(const struct type_module_input *in, struct datum *out, struct err *err)
{
    struct parser p = {in->text, in->text + in->len, compute_buf(), compute_buf()};
    bool is_valid = true;
    int rc = type_check_room(in->arena, in->len * (QUERY_INT_STEP_BYTES + 1), err);
    while (!rc && is_valid && p.at < p.end) {
        is_valid = read_token(&p);
        rc = compute_check(1, err);
    }
    flush(&p, "!&|");
    if (!rc && (!is_valid || !p.has_operand || p.pending.len))
        rc = err_set(err, ERR_SYNTAX_ERROR, "syntax error");
    buf_done(&p.pending);
    return form_finish(rc, &p.steps, in->arena, out, err);
}

/* Pushes the text of a step. "O" stands for an operand, and "W" for one that is a whole formula and
 * needs no parentheses. */
static void expand(const struct bytes_view *query, uint32_t index, bool is_whole, struct buf *stack)
{
    struct query_int_step step = query_int_at(query, index);
    if (step.kind == '!')
        buf_put_text(stack,
                     index && query_int_at(query, index - 1).operand_count ? "!( W )" : "!O");
    else if (step.kind == '|')
        buf_put_text(stack, is_whole ? "O | O" : "( O | O )");
    else if (step.kind == '&')
        buf_put_text(stack, "O & O");
    else
        buf_printf(stack, "%d", step.number);
}

/* The last step is the root, so the text is produced from right to left and then reversed. */
static int query_int_out(const struct type_env *env, uint32_t type, const struct datum *value,
                         struct buf *out, struct err *err)
{
    struct buf stack = compute_buf(), reversed = compute_buf();
    uint32_t left = query_int_count(&value->u.bytes);
    buf_put_u8(&stack, 'W');
    while (stack.len && !compute_over(1)) {
        uint8_t sign = stack.data[--stack.len];
        if (sign != 'O' && sign != 'W')
            buf_put_u8(&reversed, sign);
        else if (left)
            expand(&value->u.bytes, --left, sign == 'W', &stack);
    }
    while (reversed.len && !compute_byte(reversed.len))
        buf_put_u8(out, reversed.data[--reversed.len]);
    buf_done(&stack);
    buf_done(&reversed);
    return 0;
}

const struct type_module query_int_form = {.in = query_int_in, .out = query_int_out};
