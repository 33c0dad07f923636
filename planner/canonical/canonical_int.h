/* canonical_int.h: what the passes over a stored text share. */
#ifndef CAIRN_PLANNER_CANONICAL_CANONICAL_INT_H
#define CAIRN_PLANNER_CANONICAL_CANONICAL_INT_H

#include "planner/bind/bind_trace.h"

struct canonical {
    const struct catalog_view *reader;
    struct arena *arena;
    struct catalog_view view; /* The reader's view without its restrictions. */
    struct planner_options options;
    const char *casts; /* The list of the casts that the text uses, or NULL. */
    struct binder binder;
    struct bind_trace trace;
    struct query *query;      /* The bound form of a query. */
    bool needs_binding;       /* The tree has nodes that the trace does not know. */
    bool is_inexpressible;    /* A comparison needs an operator that its syntax cannot qualify. */
    struct ast_list *aliases; /* The generated table aliases, each followed by its original. */
    bool was_computing;       /* For compute_close. The analysis can yield and be canceled. */
    struct err *err;
};

/* A position in the syntax tree. */
struct tree_place {
    struct ast_node **slot;
    const struct tree_place *parent; /* NULL at the root. */
    struct tree_place *next, *previous;
};

static inline struct ast_node *tree_parent(const struct tree_place *place)
{
    return place->parent ? *place->parent->slot : NULL;
}

/* A pass may replace *place->slot. It fails by setting c->err. */
typedef int tree_pass(struct canonical *c, const struct tree_place *place);
enum tree_order { PARENTS_FIRST, CHILDREN_FIRST };
/* Calls `pass` for every node that the tree has at the start. */
int tree_walk(struct canonical *c, struct ast_node **root, enum tree_order order,
              tree_pass *pass) MUST_CHECK;

/* The passes, in the order in which they run. The tree is bound after the first three. */
int query_form_name_outputs(struct canonical *c, const struct tree_place *place);
int query_form_separate_aliases(struct canonical *c, const struct tree_place *place);
int shorthand_expand(struct canonical *c, const struct tree_place *place);
int shorthand_expand_typed(struct canonical *c, const struct tree_place *place);
int implied_operator_write_out(struct canonical *c, const struct tree_place *place);
int casts_write_out(struct canonical *c, const struct tree_place *place);
/* This pass is only for the condition of a policy, whose aliases are separated after it. */
int query_form_mark_own_row(struct canonical *c, const struct tree_place *place);
int query_form_write_clauses(struct canonical *c, const struct tree_place *place);

/* Only sets is_inexpressible, in a statement that keeps its stored form. */
int implied_operator_find(struct canonical *c, const struct tree_place *place);

#endif
