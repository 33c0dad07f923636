/* choice.h: where the trained model overrules the analytic one, and what came of it.
 *
 * The planner asks a judge for the model only when the joins of a statement should take
 * CHOICE_LEAST_US or more. If the model prefers another plan, the pair of plans is a dispute, named
 * by their operators, tables and magnitude: constants do not count. Plan memory settles a dispute
 * by running the two in turns, and pins the analytic plan unless the other one was as fast.
 *
 * Invariants
 * 1. A statement has one dispute at most.
 * 2. A plan_memory has a fixed size: a dispute may take another one's place, which begins anew.
 * 3. No clock, no lock: they are the owner's.
 */
#ifndef CAIRN_PLANNER_COST_CHOICE_H
#define CAIRN_PLANNER_COST_CHOICE_H

#include "planner/cost/model.h"

enum { CHOICE_LEAST_US = 1000, TRIAL_RUNS = 3, DISPUTES_MAX = 1024 };

enum choice_reason {
    CHOICE_NONE,         /* nothing was compared */
    CHOICE_ANALYTIC,     /* there is no trained model */
    CHOICE_AGREED,       /* it prefers no other plan by the margin */
    CHOICE_OUT_OF_RANGE, /* it has not seen such pipelines */
    CHOICE_LEARNED,
    CHOICE_REMEMBERED, /* it does, but plan memory wants the analytic plan */
};

/* Of the dearest joins of a statement. */
struct cost_choice {
    uint8_t reason;   /* enum choice_reason */
    uint64_t dispute; /* 0: none */
    uint32_t n_plans;
    double rows, rows_bound;
    double chosen_us, runner_up_us; /* by the model that judged */
    const char *chosen, *runner_up; /* for EXPLAIN alone, in the planner's arena */
};

struct stat_keys;

struct cost_judge {
    /* stat/stat_keyed.h, with planner_options.ctx. NULL = not known; stays while planning. */
    const struct stat_keyed *(*keyed)(void *ctx, const struct stat_keys *keys);
    const struct cost_model *(*model)(struct cost_judge *j); /* NULL = none; stays while planning */
    bool (*wants_learned)(struct cost_judge *j, uint64_t dispute);
    const struct given_rows *given; /* opt/node/row_hints.h; NULL: all rows are estimated */
    struct cost_choice choice;      /* the planner's answer */
};

enum dispute_state { DISPUTE_OPEN, DISPUTE_KEPT, DISPUTE_PINNED };

struct dispute {
    uint64_t name;
    uint8_t state;
    uint8_t runs[2]; /* of the analytic and the learned plan */
    float us[2][TRIAL_RUNS];
};

struct plan_memory {
    uint32_t n_kept, n_pinned;
    struct dispute disputes[DISPUTES_MAX];
};

bool plan_memory_wants_learned(const struct plan_memory *m, uint64_t dispute);
/* One execution. The dispute, if that has settled it; else NULL. */
const struct dispute *plan_memory_note(struct plan_memory *m, uint64_t dispute, bool learned,
                                       double us);
double dispute_us(const struct dispute *d, bool learned); /* the median, once settled */
/* Has the model lost so often that it should go? */
bool plan_memory_condemns(const struct plan_memory *m);

#endif
