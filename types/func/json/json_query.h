/* json_query.h: what the binder passes to the kernels of SQL/JSON.
 *
 * The functions FN_CAIRN_JSON_QUERY and FN_CAIRN_JSON_TABLE take a document, a path, an object of
 * variables, an object with the type names of some variables (json_path.h), and a bytea.
 * The bytea has one struct json_query, or one for each path and column of a table, each followed by
 * its path. It is never stored, and only nodes of the same build exchange it. */
#ifndef CAIRN_TYPES_FUNC_JSON_JSON_QUERY_H
#define CAIRN_TYPES_FUNC_JSON_JSON_QUERY_H

#include <stdint.h>

/* cairn_json_construct takes enum json_construct_flags, and the keys and values. cairn_is_json
 * takes a text, a mask of enum json_event, and whether keys must differ. */

enum json_construct_flags {
    JSON_MAKES_OBJECT = 1,
    JSON_OMITS_NULLS = 2,
    JSON_NEEDS_UNIQUE = 4,
    JSON_BECOMES_BINARY = 8,
    JSON_MAKES_SCALAR = 16 /* The result is the only argument, which is null if that is null. */
};
enum json_query_kind {
    JSON_QUERY_EXISTS,
    JSON_QUERY_SCALAR,
    JSON_QUERY_ITEMS,
    JSON_QUERY_ORDINALITY,
    JSON_QUERY_ROWS
};
enum json_wrapper { JSON_WRAPS_NEVER, JSON_WRAPS_SEVERAL, JSON_WRAPS_ALWAYS };
enum json_behavior {
    JSON_GIVES_NULL,
    JSON_GIVES_ERROR,
    JSON_GIVES_DEFAULT,
    JSON_GIVES_TRUE,
    JSON_GIVES_FALSE,
    JSON_GIVES_ARRAY,
    JSON_GIVES_OBJECT
};

/* A DEFAULT expression is evaluated only if it is needed. A query that has one returns a record of
 * its outcome and its value. A row of a table has these two fields for each struct json_query. */
enum json_outcome { JSON_OUTCOME_VALUE, JSON_OUTCOME_EMPTY, JSON_OUTCOME_ERROR };

struct json_query {
    uint32_t type, domain; /* The base type of the result, and its domain or 0. */
    int32_t typmod;
    /* For JSON_QUERY_ROWS, the index after its columns and nested paths, which follow in that
     * order. */
    uint32_t end;
    uint32_t path_bytes;
    uint8_t kind, wrapper, on_empty, on_error;
    bool omits_quotes;
    char column[67]; /* The name of a table's column, or "". The size leaves no padding. */
};

static inline bool json_query_has_default(const struct json_query *query)
{
    return query->on_empty == JSON_GIVES_DEFAULT || query->on_error == JSON_GIVES_DEFAULT;
}

#endif
