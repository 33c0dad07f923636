/* build_json_int.h: the constructors of SQL/JSON nodes. */
#ifndef CAIRN_PARSER_BUILD_JSON_INT_H
#define CAIRN_PARSER_BUILD_JSON_INT_H

#include "parser/build_int.h"

struct ast_json_clause *build_json_clause(struct parse_state *ps, struct parse_token first,
                                          enum ast_json_clause_kind kind, int32_t choice);
/* Builds FORMAT JSON ENCODING name, and reports any encoding but UTF8. */
struct ast_json_clause *build_json_encoding(struct parse_state *ps, struct parse_token first,
                                            struct parse_token encoding);
/* These two functions report a syntax error at the first part that is not allowed. */
struct ast_func_call *build_json_call(struct parse_state *ps, struct ast_list *name,
                                      struct ast_list *args, struct ast_list *order_by,
                                      struct ast_list *clauses);
struct ast_json_column *build_json_column(struct parse_state *ps, struct parse_token name,
                                          struct ast_type_name *type, struct ast_list *clauses);

#endif
