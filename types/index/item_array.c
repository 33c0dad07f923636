/* item_array.c: inverted index keys for arrays and scalars. The key is the sortable key encoding of
 * each array element, or of the scalar value. */
#include <string.h>

#include "base/runtime/compute.h"
#include "types/index/index_class.h"
#include "types/type/array.h"
#include "types/type/module/intarray.h"

enum { TAG_VALUE = 'v', TAG_NOTHING = 'z' };

static int add_value(uint32_t type, const struct datum *value, struct item_list *out,
                     struct err *err)
{
    struct datum key = type_key_bytes(type, value, out->arena);
    item_add_value(out, TAG_VALUE, &key);
    return compute_check(0, err);
}

static int search_value(const struct item_condition *c, struct item_search **out, struct err *err)
{
    struct bytes_view key = type_key_bytes(c->type, &c->operand, c->arena).u.bytes, open = {0};
    if (c->oper[0] == '=')
        *out = item_search_one(c->arena, TAG_VALUE, view_data(&key), key.len);
    else if (c->oper[0] == '<')
        *out = item_search_span(c->arena, TAG_VALUE, open, key);
    else
        *out = item_search_span(c->arena, TAG_VALUE, key, open);
    return 0;
}

const struct item_support item_support_scalar = {" = < <= > >= ", add_value, search_value};

static int add_elements(const struct datum *value, struct item_list *out, bool *has_null,
                        struct err *err)
{
    struct array a;
    struct datum element;
    int rc = bug_if(!array_open(&value->u.bytes, &a), err) ? err->code : 0;
    while (!rc && array_next(&a, &element)) {
        *has_null |= element.null;
        rc = element.null ? compute_check(1, err) : add_value(a.elem, &element, out, err);
    }
    return rc;
}

/* Adds the index keys of an array. An array that is empty or has only NULLs gets a special key,
 * because a <@ search must find the empty array, which every array contains. */
static int add_array(uint32_t type, const struct datum *value, struct item_list *out,
                     struct err *err)
{
    uint32_t before = out->n;
    bool has_null = false;
    int rc = add_elements(value, out, &has_null, err);
    if (!rc && out->n == before)
        item_add(out, TAG_NOTHING, "", 0);
    return rc;
}

static int search_array(const struct item_condition *c, struct item_search **out, struct err *err)
{
    struct item_list list = {.arena = c->arena};
    bool equal = strcmp(c->oper, "=") == 0, within = strcmp(c->oper, "<@") == 0;
    bool contains = strcmp(c->oper, "@>") == 0, has_null = false;
    int rc = add_elements(&c->operand, &list, &has_null, err);
    if (rc)
        return rc;
    if (within || (equal && list.n == 0))
        item_add(&list, TAG_NOTHING, "", 0);
    *out = item_search_list(equal || contains ? ITEM_AND : ITEM_OR, &list);
    (*out)->exact &= contains ? !has_null : !equal && !within;
    return 0;
}

const struct item_support item_support_array = {" @> <@ && = ", add_array, search_array};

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
            struct datum number = {.kind = PHYS_INT32, .u.i32 = step.number};
            struct bytes_view key = type_key_bytes(TYPE_INT4, &number, c->arena).u.bytes;
            *top = item_search_one(c->arena, TAG_VALUE, view_data(&key), key.len);
        }
    }
    *out = stack[0];
    (*out)->exact = false;
    return 0;
}

static int search_integers(const struct item_condition *c, struct item_search **out,
                           struct err *err)
{
    return c->type == TYPE_QUERY_INT ? search_formula(c, out, err) : search_array(c, out, err);
}

const struct item_support item_support_ints = {" @> <@ && = @@ ", add_array, search_integers};
