/* node_number.h: assigns numbers to joining nodes (membership.md, M9). The functions do no I/O. */
#ifndef CAIRN_STORAGE_PLACEMENT_NODE_NUMBER_H
#define CAIRN_STORAGE_PLACEMENT_NODE_NUMBER_H

#include "storage/tablet/store_dir.h"

/* Chooses an unused number, or else the one that has been free for longest. Fails with
 * program_limit_exceeded (54000) if there is none. */
int node_number_choose(const struct store_identity *id, uint32_t *number,
                       struct err *err) MUST_CHECK;
/* Enters `node` under the chosen number, as an inactive node of the record's next version. */
void node_number_assign(struct store_identity *id, uint32_t number, const struct store_node *node);
/* Returns whether the latest holder of number `a` joined before that of number `b`. */
bool node_joined_before(const struct store_identity *id, uint32_t a, uint32_t b);

#endif
