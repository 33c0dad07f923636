/* reshard_candidates.h: chooses the tables that one check of automatic resharding examines.
 *
 * A large or busy table is examined every time. All other tables take turns, a fixed number in each
 * check, so that the cost of a check does not grow with the catalog. Their changes, such as a merge
 * of cold tablets, are not urgent.
 */
#ifndef CAIRN_SERVER_MAINTENANCE_RESHARD_CANDIDATES_H
#define CAIRN_SERVER_MAINTENANCE_RESHARD_CANDIDATES_H

#include "server/session/session.h"

/* Adds the OIDs of the chosen relations to the empty buffer `oids`, as an ascending array without
 * duplicates. *turn is 0 at first and keeps the position between checks. `wants_all` chooses every
 * relation. It must be called on core 0. */
void reshard_candidates_list(struct task *task, struct sql_node *node, struct catalog *catalog,
                             bool wants_all, uint64_t *turn, struct buf *oids);
/* Acts as reshard_candidates_list, but chooses only the large and the busy tables. */
void reshard_candidates_list_urgent(struct task *task, struct sql_node *node,
                                    struct catalog *catalog, struct buf *oids);

#endif
