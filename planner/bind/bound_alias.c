/* bound_alias.c: generates aliases for the tables of a stored query. */
#include "planner/bind/bound_alias.h"

#include <string.h>

#include "base/utf8.h"
#include "parser/ast_print.h"
#include "planner/bind/stored_context.h"

void bound_alias_request(struct binder *b, const struct rel *rel)
{
    for (uint32_t i = 0; i < b->n_refs; i++)
        b->refs[i].needs_alias |= b->refs[i].rel == rel;
}

bool bound_alias_is_requested(const struct binder *b, const struct rel *rel)
{
    for (uint32_t i = 0; i < b->n_refs; i++)
        if (b->refs[i].rel == rel)
            return b->refs[i].needs_alias;
    return false;
}

/* Returns an alias that `sql` does not contain, with a number above *number. */
static struct ast_alias *make_alias(struct arena *arena, const char *table, const char *sql,
                                    uint32_t *number)
{
    enum { KEPT_BYTES = 50 };
    struct ast_alias *alias = ast_new(arena, alias);
    /* A quote is doubled in the text, where the search would miss it. */
    int kept = (int)utf8_cut(table, strcspn(table, "\""), KEPT_BYTES);
    do
        alias->name = arena_printf(arena, "%.*s_%u", kept, table, ++*number);
    while (strstr(sql, alias->name));
    return alias;
}

void bound_alias_assign(const struct binder *b, const struct ast_node *query)
{
    const char *sql = NULL;
    uint32_t number = 0;
    for (uint32_t i = 0; i < b->n_refs; i++) {
        const struct view_ref *ref = &b->refs[i];
        if (!ref->needs_alias)
            continue;
        sql = sql ? sql : ast_print(b->arena, query);
        if (!ref->var->alias) /* A node can be bound more than once. */
            ref->var->alias = make_alias(b->arena, ref->object->name, sql, &number);
        for (uint32_t k = 0; k < b->n_names; k++)
            if (b->names[k].rel == ref->rel)
                b->names[k].table = ref->var->alias->name;
    }
}
