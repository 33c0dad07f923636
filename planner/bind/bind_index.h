/* bind_index.h: binds the key expressions and the predicate of an index against one relation of a
 * statement. */
#ifndef CAIRN_PLANNER_BIND_BIND_INDEX_H
#define CAIRN_PLANNER_BIND_BIND_INDEX_H

#include "planner/bind/binder.h"

struct bound_index {
    /* One column reference or expression for each of the index's n_keys keys. */
    struct expr **keys;
    /* The predicate of a partial index, or NULL if the index covers all rows. */
    struct expr *predicate;
};

/* Binds the keys and predicate of `index` over `rel`. The expressions are constant-folded, like the
 * query expressions that they will be compared with. */
int bind_index(struct binder *b, const struct rel *rel, const struct cat_index *index,
               struct bound_index *out, struct err *err) MUST_CHECK;
/* Finds the operator `name` that takes two values of `type`. Fails if the operator would need a
 * run-time conversion of its arguments. */
int bind_key_operator(const struct planner_options *options, const struct ast_list *name,
                      uint32_t type, struct arena *arena, const struct oper_info **out,
                      struct err *err) MUST_CHECK;
/* Finds the arbiter indexes of an ON CONFLICT clause and stores them in `out`. The scope `s` must
 * contain the target's columns. */
int bind_arbiters(struct binder *b, const struct scope *s, struct rel *target,
                  const struct ast_on_conflict *clause, struct on_conflict *out,
                  struct err *err) MUST_CHECK;

#endif
