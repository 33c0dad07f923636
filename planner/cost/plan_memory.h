/* plan_memory.h: decides from measured times which plan a statement runs.
 *
 * A statement has a record (struct plan_trial) for each of its baselines, which are the plans of
 * the cost formulas. Learning does not change them, and constants that call for different plans are
 * not compared with each other. A record waits until there is a competitor, which is what the
 * learned model proposes or an earlier plan that was faster. The trial then runs them in turn.
 *
 * Invariants:
 * 1. A statement has at most one open trial, which ends within TRIAL_AGE_MAX of the statement's
 *    successful executions.
 * 2. A trial starts again when its winner's time or the data changes, and at long intervals.
 * 3. A plan that fails is given up as soon as another one succeeds.
 * 4. This module reads no clock and takes no lock.
 */
#ifndef CAIRN_PLANNER_COST_PLAN_MEMORY_H
#define CAIRN_PLANNER_COST_PLAN_MEMORY_H

#include <stdbool.h>

#include "planner/cost/plan_guide.h"

enum { TRIAL_RUNS_MAX = 5, TRIAL_DRIFT_RUNS = 3, TRIALS_MAX = 6, MEMORY_TEXT_BYTES = 1024 };
enum { TRIAL_AGE_MAX = 16 };

/* The numbers of both enums are stored. */
enum candidate_kind { CANDIDATE_PROPOSED, CANDIDATE_FORMULAS, CANDIDATE_EARLIER, CANDIDATE_KINDS };
enum trial_state { TRIAL_WAITING, TRIAL_OPEN, TRIAL_DECIDED, TRIAL_STATES };

struct trial_candidate {
    struct plan_guide guide;
    uint64_t plan_id; /* As in cairn_stat_plans. */
    bool is_excluded;
    uint8_t failure_count; /* The executions that have failed since the last successful one. */
    uint8_t run_count;
    float us[TRIAL_RUNS_MAX];
};

struct plan_trial {
    uint8_t state, winner;
    struct trial_candidate candidates[CANDIDATE_KINDS];
    /* The winner's latest times, as long as they all differ from its times in the trial. In an
     * open trial, this is the time of a plan that was just abandoned. */
    uint8_t drift_count;
    float drift_us[TRIAL_DRIFT_RUNS];
    union {
        uint32_t runs_left; /* The executions until a decided trial is repeated. */
        uint32_t age;       /* The executions since it began to wait, or was opened. */
    };
    uint32_t node_id;
    uint64_t data_version; /* It is comparable only with other versions from that node. */
    /* The plan that the statement ran before this baseline first appeared, or 0. */
    uint64_t former_plan_id;
    float former_us;
    uint64_t changed_at_us;
    int64_t saved_us; /* Compared with the formulas' plan. It includes the losses of trials. */
};

/* The plans of one statement. A pin has the same form, with one proposal and no times. */
struct plan_memory {
    uint32_t db_oid, role_oid;
    uint64_t query_id;
    char text[MEMORY_TEXT_BYTES];
    uint8_t trial_count;
    struct plan_trial trials[TRIALS_MAX]; /* The most recently used one comes first. */
};

/* A plan that was given up during an execution, because it overran its predicted time. */
struct plan_overrun {
    unsigned kinds;
    struct plan_guide guide;
    uint64_t plan_id;
    float total_us;   /* Its extrapolated time. */
    float lost_us;    /* The time before the last restart. */
    bool needs_guide; /* Learned row counts alone would not lead to the new plan again. */
};

struct plan_run {
    const struct plan_overrun *overrun; /* The plan that this one has replaced, or NULL. */
    uint64_t baseline;                  /* The ID of the guide of the formulas' plan. */
    unsigned kinds; /* A bit for each candidate that the executed plan stands for. */
    const struct plan_guide *guide;
    uint64_t plan_id, data_version, now_us;
    uint32_t node_id;
    uint32_t weight; /* The executions that this one stands for in totals, which may be 0. */
    float us;
    bool is_expensive; /* Only such an execution starts a trial. */
    bool is_warm;      /* It found all of its blocks in the cache. */
    bool is_failed;    /* It ended with an error that another plan might have avoided. */
    bool is_canceled;  /* It failed by a timeout or a cancel request. Its time is a lower bound. */
    bool is_abandoned; /* It reached its limit, which is `us`, and will run again. */
    bool is_before_learning; /* The cluster has not learned any row count yet. */
};

enum memory_change { MEMORY_UNCHANGED, MEMORY_CHANGED, MEMORY_DECIDED };

/* Returns NULL if the baseline has no record yet. */
struct plan_trial *plan_memory_find(struct plan_memory *memory, uint64_t baseline);
/* Records an execution. Unless nothing has changed, its trial is the first one afterwards. */
enum memory_change plan_memory_note(struct plan_memory *memory, const struct plan_run *run);
/* Adds a run that has an overrun to a list of the latest ones. Each has the form of a trial, with
 * the new plan as its proposal and the other one as its former plan. */
void plan_memory_list_rescue(struct plan_memory *rescues, const struct plan_run *run);

/* Returns the candidate to execute next. `trial` is a result of plan_memory_find. A record that
 * awaits its turn asks the model once, when its executions have taken `turn_us` in total. */
enum candidate_kind plan_memory_next(const struct plan_memory *memory,
                                     const struct plan_trial *trial, float turn_us);
/* Returns whether the formulas' plan is timed and has no competitor yet. `trial` may be NULL. */
bool plan_trial_awaits_turn(const struct plan_trial *trial);
/* Returns the time after which the candidate should be abandoned for a known plan, or 0. */
float plan_trial_limit_us(const struct plan_trial *trial, enum candidate_kind kind);
/* Returns whether even short executions should be noted. `trial` may be NULL. */
bool plan_trial_wants_times(const struct plan_trial *trial);
/* Gives up the earlier plan, because it can no longer be planned or has become too risky. */
void plan_trial_exclude_earlier(struct plan_trial *trial);
/* Returns the candidate's typical time, or 0 if it has not run. */
float plan_trial_us(const struct plan_trial *trial, enum candidate_kind kind);
/* Returns whether a trained model has lost so many trials that it should be discarded. */
bool plan_trials_reject_model(uint32_t won_count, uint32_t lost_count);

#endif
