/* plan_stamps.h: what the library stamps of indexes mean for a plan (library-stamps.md). */
#ifndef CAIRN_SERVER_QUERY_PLAN_PLAN_STAMPS_H
#define CAIRN_SERVER_QUERY_PLAN_PLAN_STAMPS_H

#include "server/query/plan/planning.h"

/* Sets plan->needs_admission if the plan writes an index that this node may not write yet, and
 * plan->uses_stamped_index if one of its tables has an index whose stamp is not stale. It
 * loads libraries, and may wait. */
void plan_stamps_classify(const struct catalog_view *view, struct cached_plan *plan);
/* Returns whether the plan uses an index that was current in `planned` and is stale by now. */
bool plan_stamps_are_outdated(struct session *s, const struct cached_plan *plan,
                              const struct catalog *planned);

#endif
