/* bind_sample.h: TABLESAMPLE, as a subquery that keeps some of a table's rows. All rows are read,
 * and both methods decide row by row. */
#ifndef CAIRN_PLANNER_BIND_SAMPLE_H
#define CAIRN_PLANNER_BIND_SAMPLE_H

#include "planner/bind/binder.h"

struct sample {
    const struct ast_range_table_sample *node;
    struct expr *percent, *seed; /* seed NULL: not REPEATABLE */
    bool is_cte;                 /* the name is that of a WITH query */
};

/* The subquery shares the sample's nodes. */
int sample_as_subquery(struct binder *b, const struct sample *bound,
                       struct ast_range_subselect **out, struct err *err) MUST_CHECK;

#endif
