/* sequence_sweep.h: frees sequences from the tablespaces that their tables have left. It is
 * implemented in sequence_delegate.c. */
#ifndef CAIRN_SERVER_SEQUENCE_SEQUENCE_SWEEP_H
#define CAIRN_SERVER_SEQUENCE_SEQUENCE_SWEEP_H

#include "base/hashmap.h"
#include "server/session/session.h"

/* The state between sweeps. It starts zeroed, and its owner frees `checked`. */
struct delegate_sweep {
    struct intmap checked; /* A hash of each checked sequence with the tag of its delegate. */
    hlc_time version;      /* The catalog in which all sequences have been checked, or 0. */
};

/* Recalls the values that former delegates still have. The next nextval would do so too, but the
 * tablespace that a table has left may be unavailable by then. One node of a primary cluster calls
 * this regularly, and each call takes at most about two seconds. */
void sequence_delegate_sweep(struct task *task, struct sql_node *node, struct catalog *catalog,
                             struct delegate_sweep *sweep);

#endif
