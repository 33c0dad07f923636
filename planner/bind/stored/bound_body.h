/* bound_body.h: the RETURN or BEGIN ATOMIC body of a routine as stored text.
 *
 * Such a body is bound when the routine is created, like the query of a
 * view. Its parameters are qualified with stored_name_routine, so that neither a new column nor a
 * new name of the routine changes what they mean.
 */
#ifndef CAIRN_PLANNER_BIND_STORED_BOUND_BODY_H
#define CAIRN_PLANNER_BIND_STORED_BOUND_BODY_H

#include "planner/bind/planner_options.h"

struct bound_body {
    const char *text;
    uint32_t n_depends;
    uint32_t *depends; /* The objects that the statements use, also through views. */
};

/* Binds the body of `routine`, which is still as it was written, and returns its stored form. */
int bound_body_make(const struct planner_options *options, const struct cat_object *routine,
                    struct arena *arena, struct bound_body *out, struct err *err) MUST_CHECK;
/* Fails if the routine has a stored body that can no longer be bound. */
int bound_body_verify(const struct planner_options *options, const struct cat_object *routine,
                      struct arena *arena, struct err *err) MUST_CHECK;
/* Sets the parameters and variables in `options` for binding one statement of the body. */
void bound_body_declare(struct planner_options *options, const struct cat_object *routine,
                        const struct ast_node *stmt, struct arena *arena);

#endif
