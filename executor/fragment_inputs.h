/* fragment_inputs.h: the gateway's preparation of the broadcasts and shuffles that a gathered
 * fragment reads, directly or through other shuffles. */
#ifndef CAIRN_EXECUTOR_FRAGMENT_INPUTS_H
#define CAIRN_EXECUTOR_FRAGMENT_INPUTS_H

#include "executor/fragment.h"

struct fragment_inputs {
    struct op *gather;
    struct arena *arena; /* It is reset after each run of the gather. */
    struct fragment_input *list;
    struct broadcast_source *sources; /* The operators that compute the broadcasts. */
    /* A shuffle's producer keeps its rows for as long as its stream is open. */
    struct shuffle_producer *producers;
    bool has_shuffles;
    bool is_too_large; /* A broadcast has more rows than may be sent. */
};

/* Computes all broadcasts below `exchange`, except for values on demand. An error in the data is
 * kept for the readers, because they may never ask for the rows. */
MUST_CHECK int fragment_inputs_broadcast(struct fragment_inputs *inputs,
                                         const struct plan_exchange *exchange, struct err *err);
/* Runs the producers of all shuffles below `exchange`, whose fragment has the given layout. Fails
 * with a connection error if a node is lost or a leader is unknown. */
MUST_CHECK int fragment_inputs_shuffle(struct fragment_inputs *inputs,
                                       const struct plan_exchange *exchange,
                                       const struct fragment_layout *layout, struct err *err);
/* Makes the producers drop their rows. */
void fragment_inputs_end_shuffles(struct fragment_inputs *inputs);
/* Drops all rows, and rewinds the operators for another run. */
void fragment_inputs_rewind(struct fragment_inputs *inputs);
void fragment_inputs_done(struct fragment_inputs *inputs);

#endif
