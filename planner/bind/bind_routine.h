/* bind_routine.h: binds references to the variables of a routine (bind_variable.c) and calls of
 * user-defined routines (bind_routine.c).
 *
 * planner/catalog/routine.h describes how a call is represented in an expression tree.
 */
#ifndef CAIRN_PLANNER_BIND_BIND_ROUTINE_H
#define CAIRN_PLANNER_BIND_BIND_ROUTINE_H

#include "planner/bind/binder.h"
#include "planner/bind/variable.h"

/* ---- variables ---- */

/* Resolves a name like scope_find_column, but also considers the variables of the enclosing
 * routine. */
int bind_name(struct binder *b, struct scope *s, const struct ast_column_ref *ref,
              struct expr **out, struct err *err) MUST_CHECK;
/* Expands * or name.* like scope_expand_star, but also accepts a record variable of the enclosing
 * routine. */
int bind_star(struct binder *b, struct scope *s, const struct ast_column_ref *ref,
              struct target **targets, uint32_t *n, uint32_t *cap, struct err *err) MUST_CHECK;
/* Makes `rel`, the bound result of bind_transition_table, read all pages of a large table. */
void bind_transition_pages(struct binder *b, const struct rel *rel);
/* If `rv` names a trigger's transition table, returns the function call to read in its place.
 * Otherwise returns NULL. */
const struct ast_range_function *bind_transition_table(struct binder *b,
                                                       const struct ast_range_var *rv);
/* Stores in *fields the fields of a record variable or of a routine's result, and returns their
 * number. Returns 0 if `e` is neither or its fields are unknown. */
uint32_t bind_routine_fields(struct binder *b, struct expr *e, struct target **fields);

/* ---- calls ---- */

/* A user-defined routine, described like a built-in function so that overload resolution can treat
 * both alike. */
struct stored_func {
    struct func_info info; /* Its argument list contains only the parameters that a call passes. */
    const struct cat_object *object;
    const struct func_in *ins;
    struct stored_func *next;
};

/* Returns the user-defined routine that `func` describes, or NULL if `func` is built in. */
const struct stored_func *bind_stored_func(const struct func_info *func);
/* Returns the list of user-defined routines called `name`, in search path order. If `schema` is not
 * NULL, only that schema is searched. */
struct stored_func *bind_find_routines(struct binder *b, const char *schema, const char *name);
/* Builds the call of a user-defined routine. resolve_func must already have completed and coerced
 * the arguments. */
int bind_routine_call(struct binder *b, const struct stored_func *func,
                      const struct ast_func_call *written, struct expr *const *args,
                      struct expr **out, struct err *err) MUST_CHECK;
/* Replaces *call with the function's body if inlining cannot change the behavior. Otherwise leaves
 * *call unchanged (bind_inline.c). */
int bind_inline_call(struct binder *b, const struct cat_object *function, struct expr **call,
                     struct err *err) MUST_CHECK;
/* Returns the column name for a scalar function in FROM: the name of the routine's output parameter
 * if it has one, or else `otherwise`. */
const char *bind_value_name(struct binder *b, const struct expr *e, const char *otherwise);
/* Applies a column definition list, as in f() AS t(a int, ...), to the call `e` of a routine that
 * returns record. Fails if the list is empty but required, or present but not allowed. */
int bind_routine_columns(struct binder *b, struct expr *e, const struct ast_list *column_defs,
                         struct err *err) MUST_CHECK;

/* Binds a call of the function with this OID, such as the function behind an aggregate or operator.
 * The arguments must be compatible with it. */
int bind_function_by_oid(struct binder *b, uint32_t oid, struct call_args *args,
                         const struct ast_node *at, struct expr **out, struct err *err) MUST_CHECK;
/* Rewrites a call in a syntax tree that will be stored so that it refers to the routine by OID. */
void bind_pin_routine(struct binder *b, const struct stored_func *func,
                      const struct ast_func_call *written);

/* ---- operators that a construct implies (resolve_func.c) ---- */

enum user_oper_mode { USER_OPER_ALLOWED, USER_OPER_REJECTED };

/* Resolves an operator that a construct implies, such as = for IN or >= for BETWEEN. The operator
 * may be user-defined. Stored text cannot record which operator was meant, so a stored expression
 * rejects a user-defined operator and ignores any that is created later. */
int resolve_implied_oper(struct binder *b, const char *name, enum user_oper_mode users,
                         struct expr *left, struct expr *right, const struct ast_node *at,
                         struct expr **out, struct err *err) MUST_CHECK;
/* Returns true if a user-defined operator `name` fits `left` and `right` best, so that
 * resolve_implied_oper would choose it. */
bool resolve_has_user_defined_oper(struct binder *b, const char *name, struct expr *left,
                                   struct expr *right);

/* ---- aggregates (bind_user_aggregate.c) ---- */

/* Returns the built-in aggregate (array_agg) that collects the input rows of a user-defined
 * aggregate. Sets *row to its argument, a row of all `args`. */
const struct func_info *bind_collecting_aggregate(struct binder *b, struct expr *const *args,
                                                  uint32_t n, struct expr **row);
/* Builds the call that applies a user-defined aggregate's transition function to the collected
 * rows. On entry, *out is the expression for those rows. On return, it is the expression for the
 * final state. */
int bind_fold(struct binder *b, const struct stored_func *aggregate,
              const struct ast_func_call *written, struct expr *const *args, struct expr **out,
              struct err *err) MUST_CHECK;

/* ---- triggers (bind_trigger.c) ---- */

/* Binds the stored WHEN condition of a trigger on `table`. Sets rows[0] and rows[1] to the
 * relations that represent OLD and NEW. */
int bind_stored_when(struct binder *b, const struct cat_object *table, const char *bound,
                     struct rel *rows[2], struct expr **out, struct err *err) MUST_CHECK;

#endif
