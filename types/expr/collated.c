/* collated.c: recognizes ICU sort keys in expressions and programs. */
#include "types/expr/collated.h"

#include "base/config/optimization.h"
#include "types/expr/program_int.h"
#include "types/type/collator.h"

enum { COLLATED = 12700, COLLATED_EQ = 12705, COLLATED_GE = 12710, COLLATED_COMPARE = 12732 };

/* Returns the constant rules if `e` makes the key of a text, and otherwise NULL. */
static struct expr *find_rules(const struct expr *e)
{
    bool is_key = e->op == EXPR_FUNC && e->func == COLLATED && e->n_args == 2 &&
                  type_is_text(e->args[0]->type) && e->args[1]->op == EXPR_CONST;
    return is_key ? e->args[1] : NULL;
}

/* The binder gives both operands one collation, so a constant key was made by the same rules. */
static struct expr *find_text(struct arena *arena, const struct expr *key, const struct expr *rules)
{
    if (key->op != EXPR_CONST || key->value.null)
        return find_rules(key) && expr_equal(key->args[1], rules) ? key->args[0] : NULL;
    struct datum text = key->value;
    text.u.bytes = collated_text(&key->value.u.bytes);
    return expr_const(arena, TYPE_TEXT, -1, &text);
}

const struct expr *collated_simplify(struct arena *arena, const struct expr *e)
{
    static const char *const operators[] = {"=", "<>", "<", "<=", ">", ">="};
    if (e->op != EXPR_FUNC || e->func < COLLATED_EQ || e->func > COLLATED_GE || e->n_args != 2 ||
        !OPTIMIZATION(collation_without_keys))
        return e;
    struct expr *rules = find_rules(e->args[!find_rules(e->args[0])]);
    struct expr *left = rules ? find_text(arena, e->args[0], rules) : NULL;
    struct expr *right = left ? find_text(arena, e->args[1], rules) : NULL;
    if (!right)
        return e;
    struct expr *order = expr_new(arena, EXPR_FUNC, TYPE_INT4, -1, 3);
    struct datum zero = {.kind = PHYS_INT32, .dec_scale = -1};
    order->func = COLLATED_COMPARE;
    order->args[0] = left;
    order->args[1] = rules;
    order->args[2] = right;
    return expr_oper(arena, oper_exact(operators[e->func - COLLATED_EQ], TYPE_INT4, TYPE_INT4),
                     order, expr_const(arena, TYPE_INT4, -1, &zero));
}

bool collated_is_column_key(const void *program, uint32_t *column, struct bytes_view *rules)
{
    const struct program_header *h = program;
    const struct program_instr *load = program_instrs(h), *call = load + 1;
    if (h->n_instrs != 3 || h->n_consts != 1 || load->op != OP_LOAD || call->op != OP_CALL ||
        call->func != COLLATED || call->n_operands != 2)
        return false;
    const struct program_operand *text = &program_operands(h)[call->operands];
    const struct program_const *constant = (const void *)((const char *)h + h->at_consts);
    const uint8_t *at = program_data(h) + constant->data;
    struct datum value;
    if (text->reg != load->out || !type_is_text(text->type) ||
        !program_take_datum(&at, program_data(h) + h->data_size, &value) || value.null)
        return false;
    *column = load->func;
    *rules = value.u.bytes;
    return true;
}
