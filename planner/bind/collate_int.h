/* collate_int.h: what the files that derive and apply collations share. */
#ifndef CAIRN_PLANNER_BIND_COLLATE_INT_H
#define CAIRN_PLANNER_BIND_COLLATE_INT_H

#include "planner/bind/collate.h"

/* ---- collate_state.c ---- */
/* Gives `e` a collation. A type that is not collatable gets none. */
void collate_set_state(struct expr *e, struct collate_state state);
/* The collation "C" of the type name wins over a database's locale, also after a cast to text. */
void collate_imply_own(struct expr *e);
/* Gives `e` the collation `oid` that a column, field or domain was declared with. "C" may stem
 * from a name, so it is weak unless the caller knows better. */
void collate_declare(struct binder *b, struct expr *e, uint32_t oid);
/* Makes the weak collation "C" of `e` an implicit one if the values of `e` come from expressions
 * with the state `source`, and that state is not weak. */
void collate_keep_strength(struct expr *e, struct collate_state source);
/* Returns whether `state` is the default collation that a name has got from a text or from its
 * declaration. It yields to every other collation, also to a weak one. */
bool collate_is_yielding(struct collate_state state);
/* Returns the state of a result of `type` that has an input with the default collation and none
 * with another collation. */
struct collate_state collate_from_default(uint32_t type);
/* Returns the name of a collation for a message. */
const char *collate_name_of(struct binder *b, uint32_t oid);
/* Fails with indeterminate_collation (42P22). */
int collate_report_undecided(struct binder *b, const struct expr *e, struct err *err) MUST_CHECK;

/* ---- collate_key.c ---- */
/* Returns whether a collation also orders the strings inside rows and other nested values. */
bool collate_orders_rows(uint32_t collation);
/* Returns the call func(arg, the collation's rules, ...). The caller sets further arguments. */
struct expr *collate_make_call(struct binder *b, uint32_t func, uint32_t type, struct expr *arg,
                               uint32_t collation, uint32_t n_args);
/* Returns whether the order of a collation, or only its equality, differs from that of bytes. */
bool collate_matters(const struct binder *b, uint32_t collation, bool equality_only);

/* Returns whether the operands are rows with a nondeterministic collation in a field. */
bool collate_fields_decide_equality(struct binder *b, struct expr *const *operands, uint32_t n);
/* Returns whether the operands are rows that their fields' collations order. */
bool collate_fields_decide_order(struct binder *b, struct expr *const *operands, uint32_t n);
/* Returns the collation that orders operands whose merged collation is `collation`. */
uint32_t collate_order_of_operands(struct binder *b, struct expr *const *operands, uint32_t n,
                                   uint32_t collation);
/* Converts all arguments of `e` to TYPE_COLLATED. */
int collate_wrap_args(struct binder *b, struct expr *e, uint32_t collation,
                      struct err *err) MUST_CHECK;
/* Converts the arguments of `e`, which are a value and an array to compare it with. */
int collate_wrap_with_items(struct binder *b, struct expr *e, uint32_t collation,
                            struct err *err) MUST_CHECK;
/* Rewrites an expression that returns one of its arguments, such as GREATEST or max, to choose
 * among TYPE_COLLATED values and convert the result back to a string. */
int collate_pick(struct binder *b, struct expr *e, uint32_t collation, struct err *err) MUST_CHECK;

/* ---- collate_call.c ---- */
/* Rewrites the node `e` if its result depends on a collation. `in` is the merged collation of its
 * arguments. */
int collate_apply(struct binder *b, struct expr *e, struct collate_state in,
                  struct err *err) MUST_CHECK;

#endif
