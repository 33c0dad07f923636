/* analyze_expression.h: gathers the statistics of expressions for ANALYZE. */
#ifndef CAIRN_SERVER_SCHEMA_TABLE_ANALYZE_EXPRESSION_H
#define CAIRN_SERVER_SCHEMA_TABLE_ANALYZE_EXPRESSION_H

#include "planner/catalog/deparse/statistics_expression.h"
#include "server/schema/common/ddl_int.h"

struct expression_analysis {
    struct ddl *d;
    const struct cat_object *table;
    const struct statistics_expression *expressions;
    struct arena *arena; /* The arena of the resulting statistics. */
};

/* Evaluates the expressions on a sample as the table's owner, and adds their statistics. It is the
 * sample_request.use_rows of a struct expression_analysis. It fails if an expression does. */
int analyze_expressions(void *analysis, const struct stat_sample *columns,
                        struct stat_table *statistics, struct err *err) MUST_CHECK;

#endif
