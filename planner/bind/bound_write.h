/* bound_write.h: the stored form of the targets of INSERT, UPDATE, DELETE and MERGE. */
#ifndef CAIRN_PLANNER_BIND_BOUND_WRITE_H
#define CAIRN_PLANNER_BIND_BOUND_WRITE_H

#include "planner/bind/binder.h"

/* Returns the column list of an INSERT that fills the first `count` columns of `target`. */
struct ast_list *bound_write_columns(struct arena *arena, const struct rel *target, uint32_t count);
/* Returns the marker of a target's column, or `name` itself if the target has no such column. */
const char *bound_write_column(const struct binder *b, const struct cat_object *target,
                               const char *name);
/* Notes that the string node `name` selects a field of the row type `type`, so that a query is
 * stored with the marker of that field. */
void bound_write_field(struct binder *b, uint32_t type, const struct ast_node *name);
/* Replaces the names of all targets in a bound tree, and of the columns that they assign. */
void bound_write_targets(const struct binder *b, struct ast_node *tree);
/* If `rel` is a function in FROM, and its column `at` takes its name from a field of a composite
 * type or table, returns that type's object. Otherwise returns NULL. */
const struct cat_object *bound_write_result_type(const struct binder *b, const struct rel *rel,
                                                 uint32_t at);

#endif
