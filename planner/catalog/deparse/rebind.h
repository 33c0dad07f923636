/* rebind.h: protects stored expressions ("bound text", see catalog.h) that a command binds again as
 * part of its own statement.
 *
 * In stored text, an unqualified function or operator name always refers to a built-in one. In a
 * statement, it refers to the best match on the search path. CREATE TABLE ... LIKE, VALIDATE
 * CONSTRAINT and similar commands could therefore call a routine that another role has since put on
 * the path, with the privileges of the user who runs the command. To prevent this, such names are
 * qualified with pg_catalog when the text is read. The qualifier is removed before the text is
 * stored again, so that a copy has the same text as its original.
 *
 * IN, CASE and similar constructs have no syntax for a schema. They cannot be stored with a
 * user-defined operator (feature_not_supported, 0A000), and in copied text and the server's own
 * statements they always use the built-in operator.
 */
#ifndef CAIRN_PLANNER_CATALOG_DEPARSE_REBIND_H
#define CAIRN_PLANNER_CATALOG_DEPARSE_REBIND_H

#include "parser/ast.h"
#include "planner/catalog/catalog.h"

/* Adds pg_catalog to the unqualified function and operator names in `tree`. Changes only names that
 * a user-defined routine on the search path also has. */
void bound_qualify(const struct catalog_view *view, struct arena *arena, struct ast_node *tree);
/* Reverses bound_qualify by removing pg_catalog from the same names. */
void bound_unqualify(const struct catalog_view *view, struct arena *arena, struct ast_node *tree);
/* Encloses an expression in the list `casts` if a statement could otherwise give it other casts
 * or operators, or store its constants in another form. An expression that has a list keeps it. */
struct ast_node *bound_keep_casts(const struct catalog_view *view, struct arena *arena,
                                  struct ast_node *expr, const char *casts);
/* Parses a stored expression of a table or domain, and applies bound_qualify and
 * bound_keep_casts. */
int bound_read_again(const struct catalog_view *view, const char *bound, bool is_of_domain,
                     struct arena *arena, struct ast_node **out, struct err *err) MUST_CHECK;

#endif
