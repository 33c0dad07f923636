/* statistics_keyed.h: the rows of some keys, for the planner (planner/stat/stat_keyed.h). */
#ifndef CAIRN_SERVER_SQL_RUN_STATISTICS_KEYED_H
#define CAIRN_SERVER_SQL_RUN_STATISTICS_KEYED_H

#include "planner/stat/stat_keyed.h"
#include "server/sql/run/run.h"

/* cost_judge.keyed (statistics.c). NULL: they are read before the statement is planned again. */
const struct stat_keyed *session_keyed_rows(void *session, const struct stat_keys *keys);

/* As a sample is: from the replicas of this node, without locks. Into the arena. */
int statistics_read_keyed(struct task *task, struct session *s, const struct stat_keys *keys,
                          struct arena *arena, struct stat_keyed *out, struct err *err) MUST_CHECK;

#endif
