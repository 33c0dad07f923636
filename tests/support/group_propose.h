/* group_propose.h: proposes a command to a group and waits for its outcome. */
#ifndef CAIRN_TESTS_SUPPORT_GROUP_PROPOSE_H
#define CAIRN_TESTS_SUPPORT_GROUP_PROPOSE_H

#include <stdlib.h>

#include "base/runtime/core.h"
#include "storage/tablet/group.h"

/* The waiter frees this, unless it is canceled. The callback then does. */
struct proposal_wait {
    struct group_proposal proposal;
    struct task *task; /* It is NULL once the waiter has been canceled. */
    bool finished;
    enum group_outcome outcome;
    struct buf *answer;
};

static inline void end_proposal_wait(struct group_proposal *proposal, enum group_outcome outcome,
                                     const uint8_t *answer, size_t answer_len)
{
    struct proposal_wait *wait = container_of(proposal, struct proposal_wait, proposal);
    if (!wait->task) {
        free(wait);
        return;
    }
    wait->finished = true;
    wait->outcome = outcome;
    if (wait->answer && outcome == GROUP_APPLIED)
        buf_put(wait->answer, answer, answer_len);
    task_wake(wait->task);
}

/* Sets *result to whether the command was accepted, and if so waits for *outcome. The answer of an
 * applied command is appended to `answer`, which may be NULL. Fails if the task is canceled. */
static inline int group_propose(struct task *task, struct group *group, const void *bytes,
                                size_t size_bytes, raft_term expected_term,
                                enum group_propose_result *result, enum group_outcome *outcome,
                                struct buf *answer, struct err *err)
{
    struct proposal_wait *wait = calloc(1, sizeof *wait);
    if (!wait)
        return err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
    wait->proposal = (struct group_proposal){.bytes = bytes,
                                             .size_bytes = size_bytes,
                                             .expected_term = expected_term,
                                             .done = end_proposal_wait};
    wait->task = task;
    wait->answer = answer;
    *result = group_propose_start(group, &wait->proposal);
    if (*result != GROUP_PROPOSE_ACCEPTED) {
        free(wait);
        return 0;
    }
    *outcome = GROUP_UNKNOWN;
    while (!wait->finished) {
        if (task_park(task, TASK_FOREVER) == PARK_CANCELED && !wait->finished) {
            wait->task = NULL;
            return task_cancel_error(task, err);
        }
    }
    *outcome = wait->outcome;
    free(wait);
    return 0;
}

#endif
