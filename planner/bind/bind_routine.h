/* bind_routine.h: the binder's part in routines: their variables (bind_variable.c), and calls of
 * them (bind_routine.c). planner/catalog/routine.h says what a call is in a tree. */
#ifndef CAIRN_PLANNER_BIND_BIND_ROUTINE_H
#define CAIRN_PLANNER_BIND_BIND_ROUTINE_H

#include "planner/bind/binder.h"
#include "planner/bind/variable.h"

/* ---- variables ---- */

/* scope_find_column where the name may be a variable's, too. */
int bind_name(struct binder *b, struct scope *s, const struct ast_column_ref *ref,
              struct expr **out, struct err *err) MUST_CHECK;
/* scope_expand_star likewise. */
int bind_star(struct binder *b, struct scope *s, const struct ast_column_ref *ref,
              struct target **targets, uint32_t *n, uint32_t *cap, struct err *err) MUST_CHECK;
/* What to read in place of a table's name that means a transition table; NULL: it means none. */
const struct ast_range_function *bind_transition_table(struct binder *b,
                                                       const struct ast_range_var *rv);
/* The fields of a variable or of a routine's result; 0: it is neither, or they are not known. */
uint32_t bind_routine_fields(struct binder *b, struct expr *e, struct target **fields);

/* ---- calls ---- */

/* A stored routine in the form in which compiled-in functions are chosen among. */
struct stored_func {
    struct func_info info; /* its arguments: those that a call passes */
    const struct cat_object *object;
    const struct func_in *ins;
    struct stored_func *next;
};

/* NULL: it is compiled in. */
const struct stored_func *bind_stored_func(const struct func_info *func);
/* Those that a name may mean, in the order of the search path. */
struct stored_func *bind_find_routines(struct binder *b, const char *schema, const char *name);
/* A call whose arguments are complete and coerced (resolve_func). */
int bind_routine_call(struct binder *b, const struct stored_func *func,
                      const struct ast_func_call *written, struct expr *const *args,
                      struct expr **out, struct err *err) MUST_CHECK;
/* Puts the body in place of the call, if that changes nothing but the speed (bind_inline.c). */
int bind_inline_call(struct binder *b, const struct cat_object *function, struct expr **call,
                     struct err *err) MUST_CHECK;
/* The column of a function in FROM that gives one value: a routine's is called as its output. */
const char *bind_value_name(struct binder *b, const struct expr *e, const char *otherwise);
/* f() AS t(a int, ...): the record that a routine returns gets these columns. Without a list it
 * must not need one. */
int bind_routine_columns(struct binder *b, struct expr *e, const struct ast_list *column_defs,
                         struct err *err) MUST_CHECK;

/* A call of the function that an aggregate or operator names, with arguments that fit it. */
int bind_function_by_oid(struct binder *b, uint32_t oid, struct call_args *args,
                         const struct ast_node *at, struct expr **out, struct err *err) MUST_CHECK;
/* In a tree that is stored, the call names the routine by its OID from now on. */
void bind_pin_routine(struct binder *b, const struct stored_func *func,
                      const struct ast_func_call *written);

/* ---- operators that a construct implies (resolve_func.c) ---- */

enum users_oper { USERS_OPER_CALLED, USERS_OPER_REFUSED };

/* The = of IN, the >= of BETWEEN and their kin, which may be a user's. A stored text has no place
 * to say which it meant: there a user's is refused, and one that is made later is not seen. */
int resolve_implied_oper(struct binder *b, const char *name, enum users_oper users,
                         struct expr *left, struct expr *right, const struct ast_node *at,
                         struct expr **out, struct err *err) MUST_CHECK;
/* Would that be a user's, for taking exactly these types? */
bool resolve_has_users_oper(struct binder *b, const char *name, struct expr *left,
                            struct expr *right);

/* ---- aggregates (bind_user_aggregate.c) ---- */

/* The aggregate that gathers the arguments for one that a user has defined; *row: what it takes. */
const struct func_info *bind_gathering(struct binder *b, struct expr *const *args, uint32_t n,
                                       struct expr **row);
/* *out: what was gathered; then the aggregate's last state. */
int bind_fold(struct binder *b, const struct stored_func *aggregate,
              const struct ast_func_call *written, struct expr *const *args, struct expr **out,
              struct err *err) MUST_CHECK;

/* ---- triggers (bind_trigger.c) ---- */

/* A stored WHEN; rows: the relations that it reads as OLD and NEW. */
int bind_stored_when(struct binder *b, const struct cat_object *table, const char *bound,
                     struct rel *rows[2], struct expr **out, struct err *err) MUST_CHECK;

#endif
