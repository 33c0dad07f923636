/* variable.h: what routines ask of the planner beside plans.
 *
 * A routine's variables are parameters of its statements. Who plans one lists the names in it that
 * may mean a variable (planner_options.variables); the binder decides between them and columns.
 * What reads no table needs no plan: it is bound to a tree, for types/expr to run.
 */
#ifndef CAIRN_PLANNER_BIND_VARIABLE_H
#define CAIRN_PLANNER_BIND_VARIABLE_H

#include "planner/bind/planner_options.h"
#include "planner/catalog/routine.h"

struct planner_variable {
    const struct ast_list *names; /* as written, perhaps with a star behind; NULL: only as $n */
    uint32_t param;               /* from 0; its type is in planner_options.param_types */
    int32_t typmod;
    uint32_t n_fields; /* of a record */
    const struct routine_column *fields;
    const struct err *problem; /* why it has no value, if it is meant; NULL: it has one */
};

struct planner_variables {
    uint32_t n;
    struct planner_variable *items;
    struct {
        const char *name; /* NULL: none */
        uint32_t param;   /* an array of its rows */
    } tables[2];          /* the transition tables of a trigger */
    /* Of a name that is both; neither: 42702. */
    bool prefer_variable, prefer_column;
};

/* The one value that a SELECT gives, and its column's name. *out NULL: it needs a plan. */
int plan_expression(const struct ast_node *select, const struct planner_options *options,
                    struct arena *arena, struct expr **out, const char **name,
                    struct err *err) MUST_CHECK;
/* Parameter 0, of type `from`, as an assignment converts it, and through its text where there is no
 * such cast. */
int plan_cast(uint32_t from, uint32_t to, int32_t typmod, const struct planner_options *options,
              struct arena *arena, struct expr **out, struct err *err) MUST_CHECK;
bool plan_is_assignable(const struct planner_options *options, uint32_t from, uint32_t to);
/* CALL: the procedure's caller with its arguments, one for each parameter. The parameter types of
 * the options become those inferred. */
int plan_call(const struct ast_func_call *call, struct planner_options *options,
              struct arena *arena, struct expr **out, struct err *err) MUST_CHECK;
/* The WHEN of a trigger of this type (enum cat_trigger_type) as bound text. Marks the tree. */
int bind_trigger_when(const struct planner_options *options, struct ast_node *when,
                      const struct cat_object *table, uint32_t type, struct arena *arena,
                      const char **bound, struct err *err) MUST_CHECK;

struct function_found {
    uint32_t oid, result;
    bool strict;
};

/* The plain function that a call with arguments of these types would mean. */
int bind_function_of_types(const struct planner_options *options, const struct ast_list *name,
                           const uint32_t *types, uint32_t n, struct arena *arena,
                           struct function_found *out, struct err *err) MUST_CHECK;

#endif
