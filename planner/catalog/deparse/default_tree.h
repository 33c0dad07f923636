/* default_tree.h: the form of pg_attrdef.adbin.
 *
 * Some tools read the name of the root node in PostgreSQL's format to tell a call such as now()
 * from a constant. A default that is computed therefore appears as "{NODE :stored text}".
 */
#ifndef CAIRN_PLANNER_CATALOG_DEPARSE_DEFAULT_TREE_H
#define CAIRN_PLANNER_CATALOG_DEPARSE_DEFAULT_TREE_H

#include "base/arena.h"

const char *default_tree_wrap(struct arena *arena, const char *stored);
/* Returns the stored text in such a tree, or `tree` itself if it has another form. */
const char *default_tree_unwrap(struct arena *arena, const char *tree);

#endif
