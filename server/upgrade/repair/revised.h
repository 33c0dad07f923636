/* revised.h: tells whether a stored expression may have had other results before cluster version
 * 16.
 *
 * Earlier releases ignored many collations in stored expressions and in routines, and chose some
 * operators differently there. These built-in results have changed too: small powers of a numeric,
 * also in to_number, the quarter of a negative interval, unaccent of a fraction, hstore of a NULL
 * row, and text search in Turkish and Nepali.
 *
 * The answer errs toward true, which costs the rebuild of an index or the scan of a table.
 */
#ifndef CAIRN_SERVER_UPGRADE_REPAIR_REVISED_H
#define CAIRN_SERVER_UPGRADE_REPAIR_REVISED_H

#include "base/runtime/task.h"
#include "planner/bind/planner_options.h"

/* `text` is an expression of `table`, or NULL. */
bool revised_in_expression(struct task *task, const struct planner_options *options,
                           const struct cat_object *table, const char *text);
bool revised_in_index(struct task *task, const struct planner_options *options,
                      const struct cat_object *table, const struct cat_index *index);
/* Suspects a routine only if its text, or that of one that it names, mentions a change. */
bool revised_visibly_in_index(const struct planner_options *options, const struct cat_object *table,
                              const struct cat_index *index);

#endif
