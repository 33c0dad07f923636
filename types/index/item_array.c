/* item_array.c: inverted index keys for arrays and scalars. The key is the sortable key encoding of
 * each array element, or of the scalar value. */
#include <string.h>

#include "base/runtime/compute.h"
#include "types/index/index_class.h"
#include "types/type/array.h"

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
