/* variable.h: the services, other than making plans, that the planner provides to routines.
 *
 * A routine's variables are parameters of its statements. The caller that plans a statement lists
 * the names in it that may refer to a variable (planner_options.variables), and the binder decides
 * whether each is a variable or a column. An expression that reads no table needs no plan. It is
 * bound to an expression tree, which types/expr evaluates.
 */
#ifndef CAIRN_PLANNER_BIND_VARIABLE_H
#define CAIRN_PLANNER_BIND_VARIABLE_H

#include "planner/bind/planner_options.h"
#include "planner/catalog/routine.h"

struct planner_variable {
    /* The name as written, possibly ending in a star. NULL if the variable is only referenced as
     * $n. */
    const struct ast_list *names;
    /* The zero-based parameter number. Its type is in planner_options.param_types. */
    uint32_t param;
    int32_t typmod;
    uint32_t domain, collation; /* Each is 0 if the variable has none. */
    uint32_t n_fields;          /* The number of fields if the variable is a record. */
    const struct routine_column *fields;
    /* The error to raise if the name resolves to this variable but it has no value, or NULL. */
    const struct err *problem;
};

/* The key of a cached plan includes these fields (server/query/plan/plan_cache.c). */
struct planner_variables {
    uint32_t n;
    struct planner_variable *items;
    struct {
        const char *name; /* The table's name, or NULL if the trigger has no such table. */
        uint32_t param;   /* The parameter that holds the table's rows as an array. */
        bool has_pages;   /* The next parameter identifies further rows. */
    } tables[2];          /* The transition tables of a trigger. */
    /* These decide the meaning of a name that is both a variable and a column. If neither is set,
     * such a name fails with ambiguous_column (42702). */
    bool prefer_variable, prefer_column;
    uint32_t routine_owner;   /* 0 for a DO block. */
    bool is_of_standard_body; /* True for a body of the form BEGIN ATOMIC or RETURN. */
    /* For the body of an inlined function, the expression that replaces each parameter, in terms of
     * the outermost scope. Otherwise NULL. */
    struct expr *const *arguments;
    /* The casts of a body that is stored text (stored_tree_body_casts), or NULL. */
    const char *stored_casts;
    bool is_of_definition; /* True while a body is bound in order to be stored or verified. */
};

/* Returns the variable that is passed as parameter `param`, or NULL. `all` may be NULL. */
static inline const struct planner_variable *variable_of_param(const struct planner_variables *all,
                                                               uint32_t param)
{
    for (uint32_t i = 0; all && i < all->n; i++)
        if (all->items[i].param == param)
            return &all->items[i];
    return NULL;
}

/* Binds a SELECT of a single value as an expression, and describes its column in *column.
 * Sets *out to NULL if the statement needs a plan. */
int plan_expression(const struct ast_node *select, const struct planner_options *options,
                    struct arena *arena, struct expr **out, struct routine_column *column,
                    struct err *err) MUST_CHECK;
/* Builds an expression that converts parameter 0 from type `from` to type `to`. It uses the
 * assignment cast, or converts through text if there is no such cast. */
int plan_cast(uint32_t from, uint32_t to, int32_t typmod, const struct planner_options *options,
              struct arena *arena, struct expr **out, struct err *err) MUST_CHECK;
/* Returns true if there is an assignment cast from type `from` to type `to` or to its base type. */
bool plan_is_assignable(const struct planner_options *options, uint32_t from, uint32_t to);
/* Binds a CALL statement as an expression that calls the procedure, with one argument for each
 * parameter. Stores the inferred parameter types in `options`. */
int plan_call(const struct ast_func_call *call, struct planner_options *options,
              struct arena *arena, struct expr **out, struct err *err) MUST_CHECK;
/* Binds the WHEN condition of a trigger of the given type (enum cat_trigger_type) and returns its
 * stored text in *bound. Modifies the syntax tree `when`. */
int bind_trigger_when(const struct planner_options *options, struct ast_node *when,
                      const struct cat_object *table, uint32_t type, struct arena *arena,
                      const char **bound, struct err *err) MUST_CHECK;

struct function_found {
    uint32_t oid, result;
    bool strict;
};

/* Finds the function that a call with arguments of these types would resolve to. Fails unless it is
 * an ordinary function that returns a single value. */
int bind_function_of_types(const struct planner_options *options, const struct ast_list *name,
                           const uint32_t *types, uint32_t n, struct arena *arena,
                           struct function_found *out, struct err *err) MUST_CHECK;

#endif
