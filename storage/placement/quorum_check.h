/* quorum_check.h: checks that a node can be drained or decommissioned without the loss of a quorum.
 * The functions do no I/O. The checks fail with object_not_in_prerequisite_state (55000). */
#ifndef CAIRN_STORAGE_PLACEMENT_QUORUM_CHECK_H
#define CAIRN_STORAGE_PLACEMENT_QUORUM_CHECK_H

#include "storage/placement/membership_plan.h"

/* Requires that the voting nodes and every group have a majority without `node` and without the
 * nodes that are already drained. */
int quorum_check_drain(const struct store_identity *id, const struct cluster_observation *sight,
                       uint32_t node, struct err *err) MUST_CHECK;
/* Requires that each group on `node` has a majority now, and will have one on nodes that are up and
 * not drained once the replicas have moved. */
int quorum_check_decommission(const struct store_identity *id,
                              const struct cluster_observation *sight, uint32_t node,
                              struct err *err) MUST_CHECK;
/* Returns whether the data can be spread to survive the loss of a zone only with `node`. */
bool quorum_needs_zone_of(const struct store_identity *id, uint32_t node);

#endif
