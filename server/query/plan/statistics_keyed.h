/* statistics_keyed.h: fetches the rows of a table that have given key values, for the planner's
 * estimates (planner/stat/stat_keyed.h). */
#ifndef CAIRN_SERVER_QUERY_PLAN_STATISTICS_KEYED_H
#define CAIRN_SERVER_QUERY_PLAN_STATISTICS_KEYED_H

#include "planner/stat/stat_keyed.h"
#include "server/query/plan/planning.h"

/* Returns the cached rows for `keys`. This is the cost_judge.keyed callback, defined in
 * statistics.c. If it returns NULL, the rows are read afterward and the statement is planned again.
 */
const struct stat_keyed *session_keyed_rows(void *session, const struct stat_keys *keys);

/* Reads the rows for `keys` into the arena. As with a statistics sample, they come from this node's
 * replicas and no locks are taken. */
int statistics_read_keyed(struct task *task, struct session *s, const struct stat_keys *keys,
                          struct arena *arena, struct stat_keyed *out, struct err *err) MUST_CHECK;

/* Returns the cached long list of a column's most common keys. This is the cost_judge.frequent
 * callback, and it works like session_keyed_rows. */
const struct stat_column *session_frequent_keys(void *session, const struct cat_object *table,
                                                int32_t attnum);

/* Counts the keys in a large sample of a column, and stores the most common ones in the arena. */
int statistics_read_frequent(struct task *task, struct session *s, const struct cat_object *table,
                             int32_t attnum, struct arena *arena, struct stat_column *out,
                             struct err *err) MUST_CHECK;

#endif
