/* stored_context.h: the binder's state while it reads or writes stored text.
 *
 * binder.casts is the list of casts (types/stored/stored_text.h) of the text being read. A text
 * with a list uses exactly those casts. A text without one ignores the casts that were created from
 * cluster version 13 on, because it would have listed them. It may rely on older casts, unless it
 * belongs to a table. binder.used_casts collects the list of the text being written.
 */
#ifndef CAIRN_PLANNER_BIND_STORED_CONTEXT_H
#define CAIRN_PLANNER_BIND_STORED_CONTEXT_H

#include "planner/bind/binder.h"
#include "planner/bind/variable.h"
#include "types/stored/stored_text.h"

/* A column that the text being written names, with the alias of its relation. A variable has
 * no relation. */
struct stored_name {
    struct ast_column_ref *ref;
    const char *table;
    const struct rel *rel;
};

/* A string of the text being written, as it was read. */
struct stored_literal {
    struct ast_a_const *node;
    uint32_t type;
    struct datum value;
    bool is_copied; /* It comes from another stored text, whose form the copy must keep. */
};

/* A relation in a FROM clause of the text being written. */
struct view_ref {
    struct ast_range_var *var;
    const struct cat_object *object;
    const struct rel *rel;
    bool needs_alias; /* See bound_alias.h. */
};

/* Starts to read a stored text, which sees neither the variables nor the casts of the statement.
 * `text` may be NULL. Returns the value to pass to bind_leave_stored. */
static inline const char *bind_enter_stored(struct binder *b, const char *text)
{
    const char *outer = b->casts;
    b->casts = text ? stored_casts_of(text) : NULL;
    b->view_depth++;
    return outer;
}

static inline void bind_leave_stored(struct binder *b, const char *outer)
{
    b->casts = outer;
    b->view_depth--;
}

/* Returns the view_depth of the statement's own text, which is 1 if that is stored text. */
static inline uint32_t bind_own_depth(const struct binder *b)
{
    return b->is_refresh || (b->opt->variables && b->opt->variables->stored_casts);
}

/* Starts to read the body of the routine that b->opt->variables belong to. */
static inline void bind_enter_body(struct binder *b)
{
    b->casts = b->opt->variables->stored_casts;
    b->view_depth = b->casts != NULL;
}

#endif
