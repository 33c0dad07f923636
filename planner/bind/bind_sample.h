/* bind_sample.h: rewrites TABLESAMPLE as a subquery that filters the table's rows.
 *
 * All rows are read, and both SYSTEM and BERNOULLI select rows individually.
 */
#ifndef CAIRN_PLANNER_BIND_SAMPLE_H
#define CAIRN_PLANNER_BIND_SAMPLE_H

#include "planner/bind/binder.h"

struct sample {
    const struct ast_range_table_sample *node;
    struct expr *percent, *seed; /* `seed` is NULL if there is no REPEATABLE clause. */
    bool is_cte;                 /* True if the sampled name refers to a WITH query. */
};

/* Builds the subquery that replaces a TABLESAMPLE clause. The subquery shares syntax nodes with the
 * clause. */
int sample_as_subquery(struct binder *b, const struct sample *bound,
                       struct ast_range_subselect **out, struct err *err) MUST_CHECK;

#endif
