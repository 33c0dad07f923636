/* statistics_sample.h: samples a table for a caller that also needs the sampled rows. */
#ifndef CAIRN_SERVER_QUERY_PLAN_STATISTICS_SAMPLE_H
#define CAIRN_SERVER_QUERY_PLAN_STATISTICS_SAMPLE_H

#include "planner/stat/stat.h"
#include "server/query/plan/planning.h"

struct sample_request {
    uint32_t rows_max;
    bool may_scan;  /* Read the table in the transaction if this node has no replica. */
    bool must_scan; /* Always read it that way. This requires may_scan. */
    /* If set, this is called last with the values of each column in `statistics`, unless the sample
     * is empty. */
    int (*use_rows)(void *ctx, const struct stat_sample *columns, struct stat_table *statistics,
                    struct err *err);
    void *ctx;
};

/* Builds the statistics of all columns in `arena`. */
int statistics_sample(struct task *task, struct session *s, const struct cat_object *table,
                      const struct sample_request *request, struct arena *arena,
                      struct stat_table *out, struct err *err) MUST_CHECK;

#endif
