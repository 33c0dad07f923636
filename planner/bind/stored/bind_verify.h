/* bind_verify.h: checks that the stored expressions of an object can still be bound.
 *
 * Stored text refers to the fields of composite types by name, and a ROW(...) in it has as many
 * fields as the type had when the text was stored. A command that changes a composite type must
 * therefore verify every object that may use the type.
 */
#ifndef CAIRN_PLANNER_BIND_STORED_BIND_VERIFY_H
#define CAIRN_PLANNER_BIND_STORED_BIND_VERIFY_H

#include "planner/bind/planner_options.h"

/* Binds the object's query, defaults, check constraints and index expressions, and fails if any of
 * them no longer binds. Also fails if a column of a view would change its type. */
int bind_verify(const struct planner_options *options, const struct cat_object *obj,
                struct arena *arena, struct err *err) MUST_CHECK;
/* Binds the query of a view in the same way, and lists the objects that it uses at any depth. */
int bind_verify_list_uses(const struct planner_options *options, const struct cat_relation *view,
                          struct arena *arena, uint32_t **oids, uint32_t *count,
                          struct err *err) MUST_CHECK;

/* Returns an environment for reading stored text. A stored row literal has passed the constraints
 * of its fields' domains, and checking them again would run their owner's functions. */
const struct type_env *bind_verify_omit_domain_checks(const struct type_env *env,
                                                      struct arena *arena);

#endif
