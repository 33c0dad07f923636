/* field_rename.c: binds an expression to find the types whose fields it selects. */
#include "planner/bind/stored/field_rename.h"

#include <string.h>

#include "parser/ast_print.h"
#include "parser/parser.h"
#include "planner/bind/bind_trace.h"
#include "planner/bind/coerce_user.h"
#include "types/stored/stored_name.h"

/* Returns NULL unless the field is renamed. */
static const char *find_new_name(const struct field_rename *r, const struct cat_column *old)
{
    const struct cat_column *c = cat_column_at(r->new, old->attnum);
    return c && !c->dropped && strcmp(c->name, old->name) != 0 ? c->name : NULL;
}

bool field_rename_may_affect(const struct field_rename *r, const char *text, struct arena *arena)
{
    const struct cat_relation *old = r->old->relation;
    for (const struct cat_column *c = old->columns; c < old->columns + old->n_columns; c++)
        if (find_new_name(r, c) &&
            (strstr(text, c->name) || strstr(text, ast_print_name(arena, c->name))))
            return true;
    return false;
}

static int bind_in_user(struct binder *b, const struct cat_object *user, struct ast_node *tree,
                        struct err *err)
{
    const char *const aliases[] = {"old", "new", stored_name_row};
    struct scope s = {.query = arena_new(b->arena, struct query), .clause = CLAUSE_SELECT};
    struct expr *e;
    if (user->type) {
        const struct cat_column *base = &user->type->base;
        e = expr_new(b->arena, EXPR_BOUND, base->type_oid, base->typmod, 0);
        return bind_domain_check(b, tree, e, &e, err);
    }
    const struct cat_object *table =
        user->relation ? user : catalog_view_object(b->view, user->parent_oid);
    for (size_t i = 0; table && table->relation && i < sizeof aliases / sizeof *aliases; i++) {
        struct rel *rel = bind_object_rel(b, table);
        rel->alias = aliases[i];
        for (uint32_t k = 0; user->trigger && k < rel->n_visible; k++)
            rel->columns[k].name = stored_name_of_column(b->arena, rel->columns[k].attnum);
        if (scope_add_rel(b, &s, rel, false, err))
            return err->code;
        b->bound_table = table;
        b->bound_rel = rel->number;
    }
    return bind_expr(b, &s, tree, &e, err);
}

struct selections {
    struct arena *arena;
    struct ast_list *list;
};

static int add_selection(struct ast_node *node, void *selections)
{
    struct selections *s = selections;
    if (ast_is(a_indirection, node))
        s->list = ast_list_add(s->arena, s->list, node);
    return 0;
}

/* Follows fields and subscripts from a value of `type`. Returns whether it has changed a name. */
static bool rename_steps(const struct field_rename *r, uint32_t type, struct ast_list *steps)
{
    bool is_changed = false;
    for (uint32_t i = 0; i < ast_count(steps); i++) {
        if (!ast_is(string, steps->items[i]))
            continue;
        const char **name = &ast_to(string, steps->items[i])->text;
        /* An array type belongs to the same object as its elements. */
        const struct cat_object *row = catalog_view_object(r->binder->view, user_type_object(type));
        const struct cat_column *field =
            row && row->relation ? cat_column_named(row->relation, *name) : NULL;
        if (!field)
            break;
        if (row->oid == r->old->oid && find_new_name(r, field)) {
            *name = find_new_name(r, field);
            is_changed = true;
        }
        type = field->type_oid;
    }
    return is_changed;
}

int field_rename_apply(const struct field_rename *r, const char **text, struct err *err)
{
    struct binder *b = r->binder;
    struct selections own = {b->arena}, bound = {b->arena};
    struct bind_trace trace;
    struct ast_node *tree;
    bool is_changed = false;
    if (parse_expression(*text, strlen(*text), b->arena, &tree, err))
        return err->code;
    struct ast_node *twin = ast_copy(b->arena, tree); /* Binding changes a tree. */
    ast_walk(tree, b->arena, add_selection, &own);
    ast_walk(twin, b->arena, add_selection, &bound);
    intmap_init(&trace.notes);
    intmap_init(&trace.columns);
    b->trace = &trace;
    int rc = own.list ? bind_in_user(b, r->user, twin, err) : 0;
    for (uint32_t i = 0; !rc && i < ast_count(own.list); i++) {
        const struct bind_note *row =
            bind_trace_find(b, ast_to(a_indirection, bound.list->items[i])->arg);
        is_changed |= row && rename_steps(r, row->expr->type,
                                          ast_to(a_indirection, own.list->items[i])->indirection);
    }
    b->trace = NULL;
    intmap_done(&trace.notes);
    intmap_done(&trace.columns);
    if (is_changed)
        *text = ast_print(b->arena, tree);
    /* A definition that is broken already must not block a change. */
    return rc && strncmp(err_sqlstate(rc), "42", 2) == 0 ? 0 : rc;
}
