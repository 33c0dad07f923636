/* plan_validity.h: decides whether a cached plan is still valid after the catalog has changed.
 *
 * While a statement is planned, the session's view records its catalog lookups
 * (planner/catalog/catalog_reads.h). The first session that finds the plan with another catalog
 * version repeats them. The rest of what a plan depends on is in its key (plan_cache.c).
 */
#ifndef CAIRN_SERVER_QUERY_PLAN_PLAN_VALIDITY_H
#define CAIRN_SERVER_QUERY_PLAN_PLAN_VALIDITY_H

#include "server/query/plan/planning.h"

struct plan_recording {
    struct catalog *original;
    struct catalog *recording; /* It is NULL if nothing is recorded. */
    uint64_t cluster_stamp;
};

/* Starts to record the lookups through s->view, unless the transaction has changed the catalog.
 * Copies of the view must not be used after plan_validity_end. */
struct plan_recording plan_validity_begin(struct session *s);
/* Ends the recording, and keeps its result with `plan` unless that is NULL. */
void plan_validity_end(struct session *s, const struct plan_recording *recording,
                       struct cached_plan *plan);
/* Returns whether the plan is valid for the catalog version of the session's view. */
bool plan_validity_holds(struct session *s, struct cached_plan *plan);

/* Does nothing unless the optimization plan_verification is forced. Otherwise plans the statement
 * again, without sizes and statistics, whenever its cached plan is used with another catalog
 * version. Fails with internal_error (XX000) if the result differs from the first one. */
int plan_validity_verify(struct task *task, struct session *s, const struct prepared *statement,
                         struct cached_plan *plan, struct err *err) MUST_CHECK;

#endif
