/* foreign_query.h: the planner's interface to a foreign data wrapper.
 *
 * The planner asks a wrapper which parts of a scan its server can do, and then for the text of the
 * query. These functions are pure. They are registered by a WRAPPER row (extensions/README.md).
 */
#ifndef CAIRN_PLANNER_BIND_FOREIGN_QUERY_H
#define CAIRN_PLANNER_BIND_FOREIGN_QUERY_H

#include "planner/bind/query.h"

struct foreign_sort_key {
    int32_t attnum;
    uint32_t type;
    bool is_descending, has_nulls_first;
};

/* An aggregate over all rows of a scan. */
struct foreign_aggregate {
    uint32_t func;
    int32_t attnum; /* It is 0 for count(*). */
};

/* One scan of a foreign table. Every column in an expression belongs to `rel`. */
struct foreign_query {
    const struct catalog_view *view;
    struct arena *arena;
    const struct rel *rel;
    /* Returns whether the executor can compute `e` before the scan starts. */
    bool (*is_value)(const void *ctx, const struct expr *e);
    const void *ctx;

    /* Only write_query reads the remaining members. */
    const int32_t *attnums; /* The result's columns. REL_KEY is the identity of a row. */
    struct expr *const *terms;
    const struct foreign_sort_key *keys;
    const struct foreign_aggregate *aggregates; /* If there are any, they replace `attnums`. */
    uint32_t attnum_count, term_count, key_count, aggregate_count;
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
    /* Returns whether the server can sort values of the type in their default order. */
    bool (*accepts_sort_key)(uint32_t type);
    /* Returns whether the server can compute the aggregate for a column of the type, which is 0
     * for count(*). */
    bool (*accepts_aggregate)(uint32_t func, uint32_t type);
    /* Writes a query whose terms, keys and aggregates were accepted. */
    void (*write_query)(const struct foreign_query *query, struct foreign_text *out);
    /* Writes a whole UPDATE with the assignments `set`, or a DELETE if that is NULL. It reads only
     * the query's terms, and returns false if a part cannot be sent. */
    bool (*write_change)(const struct foreign_query *query, struct expr *const *set,
                         struct foreign_text *out);
};

#endif
