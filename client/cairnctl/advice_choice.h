/* advice_choice.h: chooses the set of indexes that saves a workload most time.
 *
 * The search is greedy. It takes the candidate with the largest gain after writes, and prices the
 * others again with that one assumed. It then drops each index that later choices made redundant.
 */
#ifndef CAIRN_CLIENT_CAIRNCTL_ADVICE_CHOICE_H
#define CAIRN_CLIENT_CAIRNCTL_ADVICE_CHOICE_H

#include "client/cairnctl/advice_workload.h"

struct advised_index {
    struct workload_index *index;
    bool is_recommended; /* Otherwise it would help, but its writes cost more than it saves. */
    struct pointer_list statements; /* Those that would be slower without it. */
    unsigned query_count;           /* Their number, counting a recorded statement once. */
    /* Their total times with the existing indexes ([0]) and with the advised ones ([1]). */
    double predicted_ms[2], measured_ms[2];
};

/* Returns a list of struct advised_index, with the most valuable one first. */
struct pointer_list advice_choose(struct workload *w);

#endif
