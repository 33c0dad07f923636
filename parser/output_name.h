/* output_name.h: derives the default name of a SELECT output column that has no alias. For example,
 * lower(a) is called "lower". */
#ifndef CAIRN_PARSER_OUTPUT_NAME_H
#define CAIRN_PARSER_OUTPUT_NAME_H

#include "parser/ast.h"

/* Returns the target's alias, its derived name, or "?column?" if it has neither. `target` must not
 * be a star. */
const char *ast_output_name(const struct ast_res_target *target);

#endif
