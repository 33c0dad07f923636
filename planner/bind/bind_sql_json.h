/* bind_sql_json.h: binds SQL/JSON as calls of the functions in types/func/json/json_query.h.
 *
 * bind_sql_json.c has the constructors and IS JSON. bind_json_query.c has the query functions and
 * JSON_TABLE. */
#ifndef CAIRN_PLANNER_BIND_BIND_SQL_JSON_H
#define CAIRN_PLANNER_BIND_BIND_SQL_JSON_H

#include "parser/sql_json.h"
#include "planner/bind/binder.h"

/* Binds a call for which sql_json_called finds a function. A call without the syntax of SQL/JSON
 * means an ordinary function of that name if one fits. */
int bind_sql_json_call(struct binder *b, struct scope *s, const struct ast_func_call *call,
                       struct expr **out, struct err *err) MUST_CHECK;
int bind_sql_json_test(struct binder *b, struct scope *s, const struct ast_json_test *test,
                       struct expr **out, struct err *err) MUST_CHECK;
/* Binds an expression, or the value of a json_argument. With FORMAT JSON, it becomes json. */
int bind_sql_json_value(struct binder *b, struct scope *s, const struct ast_node *node,
                        struct expr **out, struct err *err) MUST_CHECK;
/* Binds JSON_TABLE as a lateral subquery. */
int bind_json_table(struct binder *b, struct scope *s, const struct ast_func_call *call,
                    struct query **out, struct err *err) MUST_CHECK;

/* ---- shared by the two files ---- */

struct json_result {
    uint32_t declared, base; /* They differ for a domain. */
    int32_t typmod;
};

/* Resolves `type`, or takes `implied` if it is NULL. Fails if SQL/JSON cannot return the type, or
 * if the FORMAT among `clauses` does not suit it. */
int bind_sql_json_result(struct binder *b, const struct ast_type_name *type, uint32_t implied,
                         const struct ast_list *clauses, struct json_result *out,
                         struct err *err) MUST_CHECK;
/* Builds a json object or array. `flags` are enum json_construct_flags. */
struct expr *bind_sql_json_container(struct binder *b, int32_t flags, struct expr *const *items,
                                     uint32_t count);
struct expr *bind_sql_json_int(struct binder *b, int32_t value);
/* Binds JSON_EXISTS, JSON_VALUE or JSON_QUERY. */
int bind_json_query(struct binder *b, struct scope *s, const struct ast_func_call *call,
                    struct expr **out, struct err *err) MUST_CHECK;
/* Binds an argument, unless the search for a user's function of the same name has done so. Nested
 * calls would otherwise take exponential time. */
MUST_CHECK int bind_sql_json_argument(struct binder *b, struct scope *s,
                                      const struct ast_node *node, struct expr **out,
                                      struct err *err);

#endif
