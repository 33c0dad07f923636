/* bind_subscript.c: a[i], a[i][j] and a[i:j]. */
#include "planner/bind/binder.h"
#include "planner/bind/coerce_user.h"
#include "types/type/array.h"
#include "types/type/shape_assign.h"
#include "types/type/type_module.h"

/* One end of a slice; left out: beyond any array's. */
static int bind_subscript(struct binder *b, struct scope *s, const struct ast_node *node,
                          int32_t otherwise, struct expr **out, struct err *err)
{
    if (!node) {
        struct datum d = {.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = otherwise};
        *out = expr_const(b->arena, TYPE_INT4, -1, &d);
        return 0;
    }
    int rc = bind_expr(b, s, node, out, err);
    return rc ? rc : coerce_to(b, *out, TYPE_INT4, -1, COERCE_ASSIGNMENT, out, err);
}

/* Subscripts i..*end of the list, one after another: an element, or an array if one is a slice;
 * then [n] among them stands for [1:n]. */
int bind_subscripts(struct binder *b, struct scope *s, const struct ast_a_indirection *a,
                    uint32_t i, uint32_t *end, struct expr **e, struct err *err)
{
    uint32_t elem = (*e)->type == TYPE_INT2VECTOR  ? TYPE_INT2
                    : (*e)->type == TYPE_OIDVECTOR ? TYPE_OID
                                                   : array_element_type((*e)->type);
    bool slice = false;
    for (*end = i;
         *end < ast_count(a->indirection) && ast_is(a_indices, a->indirection->items[*end]);
         (*end)++)
        slice |= ast_to(a_indices, a->indirection->items[*end])->is_slice;
    if (type_key_assignment((*e)->type))
        return type_refuse_subscripts((*e)->type, err);
    if (slice && shape_assign_part_type((*e)->type))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "slices of fixed-length arrays not implemented");
    if (!elem || (*e)->type == TYPE_NAME) {
        err_set(err, ERR_DATATYPE_MISMATCH,
                "cannot subscript type %s because it does not support subscripting",
                type_name((*e)->type, b->arena));
        return bind_error(b, &a->node, err);
    }
    if (*end - i > ARRAY_DIMS_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                       "number of array dimensions (%u) exceeds the maximum allowed (%d)", *end - i,
                       ARRAY_DIMS_MAX);
    struct expr *sub = expr_new(b->arena, EXPR_SUBSCRIPT, slice ? array_type_of(elem) : elem, -1,
                                1 + (*end - i) * (slice ? 2 : 1));
    uint32_t n = 0;
    int rc = 0;
    sub->sub = slice;
    sub->args[n++] = *e;
    for (; rc == 0 && i < *end; i++) {
        const struct ast_a_indices *x = ast_to(a_indices, a->indirection->items[i]);
        if (slice)
            rc = bind_subscript(b, s, x->lower, x->is_slice ? INT32_MIN : 1, &sub->args[n++], err);
        if (rc == 0)
            rc = bind_subscript(b, s, x->upper, INT32_MAX, &sub->args[n++], err);
    }
    uint32_t domain = bind_domain_of(b, *e);
    *e = domain & USER_TYPE_ARRAY
             ? bind_as_domain(b, sub, slice ? domain : array_element_type(domain))
             : sub;
    return rc;
}
