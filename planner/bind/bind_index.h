/* bind_index.h: an index's expressions and predicate as trees over one relation of a statement. */
#ifndef CAIRN_PLANNER_BIND_BIND_INDEX_H
#define CAIRN_PLANNER_BIND_BIND_INDEX_H

#include "planner/bind/binder.h"

struct bound_index {
    struct expr **keys;     /* [n_keys]: columns and expressions */
    struct expr *predicate; /* NULL = all rows */
};

/* The trees are folded, as a query's are when they are compared with them. */
int bind_index(struct binder *b, const struct rel *rel, const struct cat_index *index,
               struct bound_index *out, struct err *err) MUST_CHECK;
/* The operator of this name between two values of a type, which it takes as they are. */
int bind_key_operator(const struct planner_options *options, const struct ast_list *name,
                      uint32_t type, struct arena *arena, const struct oper_info **out,
                      struct err *err) MUST_CHECK;
/* The indexes that ON CONFLICT means; s has the target's names. */
int bind_arbiters(struct binder *b, const struct scope *s, struct rel *target,
                  const struct ast_on_conflict *clause, struct on_conflict *out,
                  struct err *err) MUST_CHECK;

#endif
