/* foreign_query.h: the planner's interface to a foreign data wrapper.
 *
 * The planner asks a wrapper which parts of a scan its server can do, and then for the text of the
 * query. These functions are pure. They are registered by a WRAPPER row (extensions/README.md).
 */
#ifndef CAIRN_PLANNER_BIND_FOREIGN_QUERY_H
#define CAIRN_PLANNER_BIND_FOREIGN_QUERY_H

#include "planner/bind/query.h"

struct foreign_sort_key {
    int32_t column; /* An attnum of the query's table, or a position in its input. */
    uint32_t type;
    bool is_descending, has_nulls_first;
};

/* One level of a query. It reads either the table `rel`, to which the columns in its expressions
 * then belong, or one or two `inputs`. In that case, the `rel` of a column expression is the number
 * of an input, and its `index` is a position in that input's result. */
struct foreign_query {
    const struct catalog_view *view;
    struct arena *arena;
    const struct rel *rel;
    /* Returns whether the executor can compute `e` before the scan starts. */
    bool (*is_value)(const void *ctx, const struct expr *e);
    const void *ctx;

    /* The result of a table is in `attnums`. REL_KEY is the identity of a row, 0 is a null, and
     * CATALOG_ROWID is the constant 0. The result of any other level is in `columns`. */
    const int32_t *attnums;
    struct expr *const *columns;
    uint32_t column_count;
    bool is_aggregate;
    uint32_t group_count; /* So many leading columns of an aggregate are its keys. */

    const struct foreign_query *inputs[2];
    uint8_t join_type;    /* An enum plan_join_type other than PLAN_JOIN_SINGLE. */
    uint8_t tested_input; /* The input whose rows a semi-join or an anti-join returns. */
    struct expr *const *join_keys[2]; /* The values of both inputs that must be equal. */
    struct expr *const *terms;        /* The conditions of the table, or further ones of a join. */
    const struct foreign_sort_key *keys;
    uint32_t join_key_count, term_count, key_count;
    /* If `limit` is set, only the first limit + offset rows are needed. Either value may be null at
     * run time. The offset is applied locally. */
    struct expr *limit, *offset;
    bool is_locked_by_write; /* The scan takes no lock, although `rel` has a lock mode. */
};

/* A query for the server, and the values that are computed for each run of it. */
struct foreign_text {
    struct buf sql;
    struct expr **params;
    uint32_t param_count, param_capacity;
};

struct foreign_planner {
    /* Returns whether the server evaluates the condition exactly as this one would. */
    bool (*accepts_term)(const struct foreign_query *query, struct expr *term);
    /* Returns whether the server can sort, group and join values of the type. */
    bool (*accepts_key)(uint32_t type);
    /* Returns whether the server can compute a level with inputs, which were accepted before. */
    bool (*accepts_level)(const struct foreign_query *query);
    /* Writes a query whose terms, keys and levels were accepted. */
    void (*write_query)(const struct foreign_query *query, struct foreign_text *out);
    /* Writes a whole UPDATE with the assignments `set`, or a DELETE if that is NULL. It reads only
     * the query's terms, and returns false if a part cannot be sent. */
    bool (*write_change)(const struct foreign_query *query, struct expr *const *set,
                         struct foreign_text *out);
    /* Appends a text of the last two functions as EXPLAIN shows it. */
    void (*show)(const char *sql, struct buf *out);
};

#endif
