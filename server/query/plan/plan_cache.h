/* plan_cache.h: caches the plans that commands such as COPY make without a prepared statement.
 * The functions for prepared statements are in planning.h. */
#ifndef CAIRN_SERVER_QUERY_PLAN_PLAN_CACHE_H
#define CAIRN_SERVER_QUERY_PLAN_PLAN_CACHE_H

#include "server/query/plan/planning.h"

/* Makes and loads a plan. It must look up every object through the session's view, and the plan
 * must not depend on the sizes of tables. */
typedef int plan_cache_maker(void *ctx, struct cached_plan **out, struct err *err);

/* Sets *out to one reference to the plan called `name`, and calls `make` unless a valid one is
 * cached. The name must contain every input of `make` other than the catalog and the session's
 * roles and settings. Fails only if `make` fails. */
int plan_cache_get(struct task *task, struct session *s, const struct buf *name,
                   plan_cache_maker *make, void *ctx, struct cached_plan **out,
                   struct err *err) MUST_CHECK;

#endif
