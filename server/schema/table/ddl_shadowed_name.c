#include "server/schema/table/ddl_shadowed_name.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "types/stored/stored_name.h"

struct search {
    struct arena *arena;
    const char *name;
    struct ast_list *found;
};

static int note_reference(struct ast_node *node, void *arg)
{
    struct search *s = arg;
    const struct ast_range_var *var = ast_is(range_var, node) ? ast_to(range_var, node) : NULL;
    if (var && !var->schema && strcmp(var->name, s->name) == 0)
        s->found = ast_list_add(s->arena, s->found, node);
    return 0;
}

struct ast_list *ddl_find_references(struct ddl *d, struct ast_node *query, const char *name)
{
    struct search s = {.arena = d->arena, .name = name};
    ast_walk(query, d->arena, note_reference, &s);
    return s.found;
}

void ddl_qualify_references(struct ddl *d, const struct ast_list *bound, struct ast_list *copies)
{
    assert(ast_count(bound) == ast_count(copies));
    for (uint32_t i = 0; i < ast_count(bound); i++) {
        /* Binding replaces a relation's name with its marker (planner/bind/bound.c). */
        const char *name = ast_to(range_var, bound->items[i])->name;
        const struct cat_object *relation =
            stored_name_is_marker(name) ? catalog_view_object(d->view, stored_name_oid(name))
                                        : NULL;
        if (relation)
            ast_to(range_var, copies->items[i])->schema = arena_strdup(
                d->arena, catalog_view_namespace_name(d->view, relation->namespace_oid));
    }
}
