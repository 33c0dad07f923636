/* bound_alias.h: separates the tables of one FROM clause that differ only in their schemas.
 *
 * Stored text names no schemas, so FROM s1.t, s2.t is stored with the aliases t and t_1.
 */
#ifndef CAIRN_PLANNER_BIND_BOUND_ALIAS_H
#define CAIRN_PLANNER_BIND_BOUND_ALIAS_H

#include "planner/bind/binder.h"

/* Requests an alias for a relation of the text being written. Ignores other relations. */
void bound_alias_request(struct binder *b, const struct rel *rel);
bool bound_alias_is_requested(const struct binder *b, const struct rel *rel);
/* Writes the requested aliases into `query` and b->names. Each is new to the whole query. */
void bound_alias_assign(const struct binder *b, const struct ast_node *query);

#endif
