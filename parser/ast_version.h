/* ast_version.h: the cluster version from which the catalog may store a piece of syntax. */
#ifndef CAIRN_PARSER_AST_VERSION_H
#define CAIRN_PARSER_AST_VERSION_H

#include "parser/ast.h"

/* Returns the highest SINCE in ast.def among the node's type and the fields and values that it
 * uses, or UINT32_MAX if its type has none. The node's children are not examined. */
uint32_t ast_version(const struct ast_node *node);

#endif
