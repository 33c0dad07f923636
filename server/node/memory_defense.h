/* memory_defense.h: the last defense, which takes memory back from sessions.
 *
 * From MEM_PRESSURE_CANCEL on, the largest sessions lose their statements, or their connections if
 * that would not free the memory. If no session is large, the memory has a holder that no session's
 * account knows. The defense then guesses, and doubles the number of guesses in each round. It
 * takes long statements first, then open transactions, and then the sessions that were active last.
 * It ends small, idle sessions only if the node stays at MEM_PRESSURE_BRINK.
 *
 * DROP is the only way to free definitions, so it is spared until the memory is all but used up.
 * So are the reads of a backup, because an archive keeps dropped tables until it has read them.
 */
#ifndef CAIRN_SERVER_NODE_MEMORY_DEFENSE_H
#define CAIRN_SERVER_NODE_MEMORY_DEFENSE_H

#include "base/runtime/task.h"

/* The state between rounds, which starts zeroed. */
struct memory_defense {
    uint32_t guess_count;
    mono_ns brink_since;
};

/* Runs one round. Below MEM_PRESSURE_CANCEL it only resets the state. */
void memory_defense_run(struct task *task, struct memory_defense *defense);
/* Returns true if the task, which must run on the calling core, has a statement that is spared. */
bool memory_defense_spares(struct task *task);

#endif
