/* wait_sampler.h: records what the running statements of a node are doing or waiting for.
 *
 * A sample asks other nodes only if a statement waits for a lock. It then finds the session that
 * blocks the statement, and the root of the chain, which is the blocker that does not wait itself.
 */
#ifndef CAIRN_SERVER_MONITOR_HISTORY_WAIT_SAMPLER_H
#define CAIRN_SERVER_MONITOR_HISTORY_WAIT_SAMPLER_H

#include "server/session/session.h"

/* Adds a sample that stands for `sampled_us` to the journal. It must run on core 0. */
void wait_sampler_run(struct task *task, struct sql_node *node, uint64_t sampled_us);

#endif
