/* bind_extension.h: records uses of extension operators in stored expressions. */
#ifndef CAIRN_PLANNER_BIND_BIND_EXTENSION_H
#define CAIRN_PLANNER_BIND_BIND_EXTENSION_H

#include "planner/bind/binder.h"
#include "types/stored/stored_name.h"
#include "types/type/extension.h"

/* If an expression that will be stored uses an extension's operator, rewrites the syntax tree to
 * qualify the operator with its OID in place of a schema. The stored expression then depends on the
 * extension, and a dump prints OPERATOR(public.->), which PostgreSQL needs to restore it. */
static inline void bind_pin_operator(struct binder *b, const struct ast_a_expr *written,
                                     const struct expr *bound)
{
    struct ast_a_expr *e = (struct ast_a_expr *)written;
    if (!bind_stores(b) || !extension_has(bound->oper))
        return;
    if ((e->kind == AST_EXPR_LIKE || e->kind == AST_EXPR_ILIKE) && ast_count(e->args) == 2)
        e->kind = AST_EXPR_OP;
    if (e->kind == AST_EXPR_OP || e->kind == AST_EXPR_OP_ANY || e->kind == AST_EXPR_OP_ALL)
        e->name = ast_name_list(b->arena, stored_name_of_object(b->arena, bound->oper),
                                oper_info(bound->oper)->name);
}

#endif
