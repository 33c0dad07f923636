/* rebind.h: bound text (catalog.h) that a command binds again as if it were its own.
 *
 * A bare name in bound text is a built-in function's or operator's; in a statement it is the best
 * match on the path. LIKE, VALIDATE and their kin would call what another role has put there since,
 * as who gives the command. So such names get pg_catalog before them while they are read, and lose
 * it when they are stored: a copy has the text of its original.
 *
 * IN, CASE and the like have no place for a schema. With a user's operator they cannot be stored
 * (0A000), and in the server's own statements they mean the built-in one.
 */
#ifndef CAIRN_PLANNER_CATALOG_DEPARSE_REBIND_H
#define CAIRN_PLANNER_CATALOG_DEPARSE_REBIND_H

#include "parser/ast.h"
#include "planner/catalog/catalog.h"

/* Both change only the names that some routine on the view's path has too. */
void bound_qualify(const struct catalog_view *view, struct arena *arena, struct ast_node *tree);
void bound_unqualify(const struct catalog_view *view, struct arena *arena, struct ast_node *tree);
/* The tree of an expression, qualified. */
int bound_read_again(const struct catalog_view *view, const char *bound, struct arena *arena,
                     struct ast_node **out, struct err *err) MUST_CHECK;

#endif
