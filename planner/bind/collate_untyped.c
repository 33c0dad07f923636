/* collate_untyped.c: gives a type to a literal or parameter that has a COLLATE clause. */
#include "planner/bind/collate.h"
#include "planner/catalog/deparse/bound_sql.h"
#include "types/stored/stored_name.h"
#include "types/type/array.h"
#include "types/type/extension.h"

/* Such a literal is a text in a stored definition, so another type is stored as a cast. */
static void store_type(struct binder *b, struct ast_a_const *literal, uint32_t type)
{
    uint32_t base = array_element_type(type) ? array_element_type(type) : type;
    struct ast_type_cast *cast = ast_new(b->arena, type_cast);
    cast->arg = arena_memdup(b->arena, literal, sizeof *literal);
    cast->type = bound_type_name(b->arena, type);
    if (extension_has(base))
        cast->type->names = ast_name_list(b->arena, NULL, stored_name_of_object(b->arena, base));
    b->replaced = ast_list_add(b->arena, b->replaced, literal);
    b->replaced = ast_list_add(b->arena, b->replaced, cast);
}

int collate_coerce_untyped(struct binder *b, const struct expr *e, uint32_t type, int32_t typmod,
                           enum coercion context, struct expr **out, struct err *err)
{
    struct expr *value = expr_clone(b->arena, e);
    bool is_collatable = type_info(type) && type_info(type)->collation;
    value->derivation = COLLATE_NONE;
    if (!is_collatable && (bind_stores(b) || context == COERCE_EXPLICIT) &&
        coerce_unknown_text(b, value, &value, err))
        return err->code;
    if (coerce_to(b, value, type, typmod, context, &value, err) || collate_expr(b, value, err))
        return err->code;
    if (is_collatable && type != TYPE_TEXT && e->op == EXPR_CONST && e->extra)
        store_type(b, e->extra, type);
    *out = is_collatable ? collate_add_clause(b, value, e->collation) : value;
    return 0;
}
