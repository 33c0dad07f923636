/* item_intarray.c: the operator classes of intarray. They have the index keys of any array, and
 * also search for a query_int. */
#include "extensions/intarray/intarray.h"
#include "types/index/index_class.h"

/* Translates a query_int. A negation cannot narrow the search. */
static int search_formula(const struct item_condition *c, struct item_search **out, struct err *err)
{
    uint32_t count = query_int_count(&c->operand.u.bytes), depth = 0;
    struct item_search **stack = form_zeros(c->arena, (count + 1) * sizeof(void *), err);
    if (!stack || bug_if(!count, err))
        return err->code;
    for (uint32_t i = 0; i < count; i++) {
        struct query_int_step step = query_int_at(&c->operand.u.bytes, i);
        if (bug_if(depth < step.operand_count, err) || type_check_room(c->arena, 0, err))
            return err->code;
        depth -= step.operand_count;
        struct item_search **top = &stack[depth++];
        if (step.operand_count == 2) {
            *top = item_search_join(c->arena, step.kind == '&' ? ITEM_AND : ITEM_OR,
                                    arena_memdup(c->arena, top, 2 * sizeof(void *)), 2);
        } else if (step.operand_count) {
            *top = item_search_every(c->arena);
        } else {
            struct item_condition equality = {
                "=", TYPE_INT4, {.kind = PHYS_INT32, .u.i32 = step.number}, c->host, c->arena};
            if (item_support_scalar.search(&equality, top, err))
                return err->code;
        }
    }
    *out = stack[0];
    (*out)->exact = false;
    return 0;
}

static int add_integers(uint32_t type, const struct datum *value, struct item_list *out,
                        struct err *err)
{
    return item_support_array.items(type, value, out, err);
}

static int search_integers(const struct item_condition *c, struct item_search **out,
                           struct err *err)
{
    return c->type == TYPE_QUERY_INT ? search_formula(c, out, err)
                                     : item_support_array.search(c, out, err);
}

const struct item_support item_support_ints = {" @> <@ && = @@ ", add_integers, search_integers};
