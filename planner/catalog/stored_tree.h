/* stored_tree.h: stored SQL text (types/stored/README.md) as a syntax tree. */
#ifndef CAIRN_PLANNER_CATALOG_STORED_TREE_H
#define CAIRN_PLANNER_CATALOG_STORED_TREE_H

#include "parser/parser.h"
#include "planner/catalog/catalog.h"

/* Returns the current name of the column that a marker of stored_name_of_target_column means.
 * Returns `name` itself if it is no such marker or the column was dropped. */
const char *stored_tree_column_name(const struct catalog_view *view, const char *name);
/* Returns the text with the current names in place of those markers, and of the markers of
 * constraints. The texts of rules and routines need this step before they are bound. */
const char *stored_tree_name_targets(const struct catalog_view *view, const char *text,
                                     struct arena *arena);
/* Applies stored_tree_name_targets, and parses the statements. */
int stored_tree_parse(const struct catalog_view *view, const char *text, struct arena *arena,
                      struct parse_result *out, struct err *err) MUST_CHECK;

/* Returns the node that takes the place of `node`, which may be `node` itself. */
typedef struct ast_node *stored_tree_replacer(struct ast_node *node, void *ctx);

/* Passes each node to `replace`, parents first. Changes the tree in place and returns its root. */
struct ast_node *stored_tree_replace(struct arena *arena, struct ast_node *root,
                                     stored_tree_replacer *replace, void *ctx);

/* Encloses an expression in the call that lists its casts. */
struct ast_node *stored_tree_enclose(struct arena *arena, struct ast_node *expr, const char *casts);
/* If stored_tree_enclose built `node`, sets *casts and returns the expression. Otherwise returns
 * `node`. */
struct ast_node *stored_tree_enclosed(const struct ast_node *node, const char **casts);
/* Removes all such calls from a tree, adds their lists to *casts, and returns the root. */
struct ast_node *stored_tree_remove_casts(struct arena *arena, struct ast_node *root,
                                          const char **casts);

/* Returns the address of a statement's select list or RETURNING list, or NULL for other nodes. */
struct ast_list **stored_tree_outputs(struct ast_node *node);
/* Returns the casts of a routine whose body was bound when it was created, or NULL if the body is
 * kept as written. */
const char *stored_tree_body_casts(const struct cat_function *function);

#endif
