/* coerce_parent.c: converts the row of a table to the row type of its parent. */
#include "planner/bind/coerce_parent.h"

#include <string.h>

#include "base/cluster_version.h"
#include "planner/bind/bind_version.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/deparse/inherit.h"

bool coerce_parent_applies(const struct binder *b, uint32_t from, uint32_t to)
{
    if (!type_is_named_row(from) || !type_is_named_row(to))
        return false;
    const struct cat_object *child = catalog_type_object(b->view, from);
    const struct cat_object *parent = catalog_type_object(b->view, to), **family;
    if (!child || !parent)
        return false;
    for (uint32_t i = inherit_family(b->view, parent, b->arena, &family); i-- > 1;)
        if (family[i]->oid == child->oid)
            return true;
    return child->relation->of_type == parent->oid;
}

struct expr *coerce_parent_row(struct binder *b, struct expr *row, uint32_t type)
{
    struct target *own, *fields;
    struct expr *value = expr_new(b->arena, EXPR_BOUND, row->type, -1, 0);
    struct expr *let = expr_new(b->arena, EXPR_LET, type, -1, 2);
    struct expr *unless_null = expr_new(b->arena, EXPR_CASE, type, -1, 2);
    uint32_t own_count = bind_named_fields(b, value, &own);
    uint32_t count = bind_named_fields(b, expr_const_null(b->arena, type, -1), &fields);
    for (uint32_t i = 0; i < count; i++)
        for (uint32_t k = 0; k < own_count; k++)
            if (strcmp(own[k].name, fields[i].name) == 0)
                fields[i] = own[k];
    unless_null->args[0] = bind_is_null(b, value, true);
    unless_null->args[1] = bind_named_row(b, type, fields, count);
    let->index = value->index = EXPR_LET_DOMAIN;
    let->args[0] = row;
    let->args[1] = unless_null;
    return let;
}
