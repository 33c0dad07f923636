/* plan_memory.h: decides from measured times which plan a call of a statement runs.
 *
 * A call is an execution with particular values. A statement has a record (struct plan_trial) for
 * each of its first plans, which are made from the statistics without learned row counts. A record
 * can have one fallback, which is another plan that may be faster for some values.
 *
 * Invariants:
 * 1. A time of one plan is compared with a time of the other only for the same values.
 * 2. A call with new values starts with the first plan, unless the fallback costs little more than
 *    the first plan at its best. A call that can restart gives the first plan as much time as the
 *    fallback takes, so it costs at most about twice the time of the first plan.
 * 3. Every stored time was measured. A run that did not finish gives only a lower bound.
 * 4. This module reads no clock and takes no lock.
 */
#ifndef CAIRN_PLANNER_COST_PLAN_MEMORY_H
#define CAIRN_PLANNER_COST_PLAN_MEMORY_H

#include "planner/cost/plan_guide.h"

enum { TRIAL_RUNS_MAX = 5, TRIAL_CALLS_MAX = 16, TRIALS_MAX = 6, MEMORY_TEXT_BYTES = 1024 };

/* The numbers of these enums are stored. */
enum candidate_kind { CANDIDATE_FALLBACK, CANDIDATE_FIRST, CANDIDATE_KINDS };
enum fallback_origin : uint8_t {
    FALLBACK_RESCUE,
    FALLBACK_PROPOSAL,
    FALLBACK_EARLIER,
    FALLBACK_FORMULAS, /* The plan of `cost_model = analytic`. */
    FALLBACK_ORIGINS
};
enum time_kind : uint8_t {
    TIME_UNKNOWN,
    TIME_COLD,     /* It read from disk or was disturbed, so a second run may be much faster. */
    TIME_FAILED,   /* The run raised an error that another plan might avoid. */
    TIME_AT_LEAST, /* The run was abandoned or canceled. */
    TIME_EXACT,
    TIME_KINDS
};

struct run_time {
    enum time_kind kind;
    float us;
};

struct known_call {
    uint32_t id; /* A hash of the values. */
    struct run_time times[CANDIDATE_KINDS];
};

struct trial_candidate {
    struct plan_guide guide;
    uint64_t plan_id; /* As in cairn_stat_plans. */
    uint8_t run_count;
    float us[TRIAL_RUNS_MAX]; /* Its latest times. Only the fallback's include lower bounds. */
};

struct plan_trial {
    struct trial_candidate candidates[CANDIDATE_KINDS];
    uint8_t call_count;
    struct known_call calls[TRIAL_CALLS_MAX]; /* The most recent one comes first. */
    /* The first plan's shortest time, its longest unfinished run, and its expensive calls with
     * different values. */
    float least_us, unfinished_us;
    uint8_t value_count;
    /* The remaining fields up to `pause_runs` describe the fallback. */
    enum fallback_origin origin;
    float expected_us;     /* It stands in for its time until it has run. */
    uint8_t winner;        /* The plan that is reported as the faster one. */
    bool is_judged;        /* Measurements have chosen `winner`. */
    uint8_t failure_count; /* It grows with its errors in a row. */
    uint32_t pause_runs;   /* The calls for which it is not used after its last error. */
    /* The calls and their time since the comparisons were last forgotten. */
    uint32_t age_runs;
    float age_us;
    uint8_t offered; /* A bit for each enum fallback_origin that has been considered since then. */
    uint32_t node_id;
    uint64_t data_version; /* It is comparable only with other versions from that node. */
    /* The plan that the statement ran before this first plan appeared, or 0. */
    uint64_t former_plan_id;
    float former_us;
    uint64_t changed_at_us;
    /* The sum over the fallback's calls for whose values the first plan has finished. */
    bool has_saving;
    int64_t saved_us;
};

/* The plans of one statement. A pin has the same form, with one fallback and no times. */
struct plan_memory {
    uint32_t db_oid, role_oid;
    uint64_t query_id;
    char text[MEMORY_TEXT_BYTES];
    uint8_t trial_count;
    struct plan_trial trials[TRIALS_MAX]; /* The most recently used one comes first. */
};

/* Returns the record of the first plan whose guide has the ID `baseline`, or NULL. */
struct plan_trial *plan_memory_find(struct plan_memory *memory, uint64_t baseline);

/* ---- before a call; `trial` may be NULL ---- */

struct plan_call {
    uint32_t id;
    float predicted_us; /* Of the first plan. */
    bool may_restart;
    bool stops_early; /* The first plan is cheap only if it finds its rows soon. */
};

struct plan_choice {
    enum candidate_kind kind; /* The plan to start with. */
    /* After this time, a call that may restart should change to the other plan. With a limit of 0,
     * the plan has its ordinary budget. A limit can be infinite. */
    float limits_us[CANDIDATE_KINDS];
};

struct plan_choice plan_trial_choose(const struct plan_trial *trial, const struct plan_call *call);
/* Returns whether a call with this ID is expected to finish with the fallback. */
bool plan_trial_expects_fallback(const struct plan_trial *trial, uint32_t call_id);
/* Returns whether even short calls should be noted. */
bool plan_trial_wants_times(const struct plan_trial *trial);

/* ---- finding a fallback ---- */

/* Returns the record whose faster plan should be offered to `trial`, or NULL. */
const struct plan_trial *plan_memory_find_earlier(const struct plan_memory *memory,
                                                  const struct plan_trial *trial);
/* Returns whether the model should be asked for a plan once the calls have taken `turn_us`. */
bool plan_trial_wants_proposal(const struct plan_trial *trial, float turn_us);
/* Returns the same for the plan of the untrained formulas, which replaces no other fallback
 * than a proposal that has lost. */
bool plan_trial_wants_formulas(const struct plan_trial *trial, float turn_us);

struct plan_offer {
    enum fallback_origin origin;
    const struct plan_guide *guide; /* It is NULL if no plan is worth trying. */
    uint64_t plan_id;
    float expected_us;
};

/* Makes the offered plan the fallback. Returns the record, which it creates if necessary. */
struct plan_trial *plan_memory_offer(struct plan_memory *memory, uint64_t baseline,
                                     const struct plan_offer *offer, uint64_t now_us);
/* Removes a fallback that can no longer be planned. */
void plan_trial_drop_fallback(struct plan_trial *trial);

/* ---- after a call ---- */

struct plan_attempt {
    struct plan_guide guide;
    uint64_t plan_id;
    struct run_time time; /* It is TIME_UNKNOWN if the call did not run this plan. */
};

struct plan_run {
    uint64_t baseline;
    uint32_t call_id;
    struct plan_attempt attempts[CANDIDATE_KINDS];
    float total_us;    /* Of all attempts. */
    bool is_rescue;    /* The call has found its fallback by itself. */
    bool is_expensive; /* Only such a call can lead to a fallback. */
    uint32_t node_id;
    uint64_t data_version, now_us;
};

/* MEMORY_DECIDED is returned once for each fallback, when `winner` is first measured. */
enum memory_change { MEMORY_UNCHANGED, MEMORY_CHANGED, MEMORY_DECIDED };

/* Records a call. Its record is the first one afterwards. */
enum memory_change plan_memory_note(struct plan_memory *memory, const struct plan_run *run);
/* Adds a rescue to a list of the latest ones. Each has the form of a record, with the plan that
 * finished as its fallback, and the plan that was given up as its former plan. */
void plan_memory_list_rescue(struct plan_memory *rescues, const struct plan_attempt *given_up,
                             const struct plan_attempt *finished, uint64_t now_us);

/* Returns the candidate's typical time, or 0 if it has none. */
float plan_trial_us(const struct plan_trial *trial, enum candidate_kind kind);
/* Returns the time to report for the candidate, or 0 if it has none. Once there is a verdict, it
 * comes from the latest values for which both plans have finished in that order. Without such
 * values it is the typical time, which the loser gets only if it supports the verdict. */
float plan_trial_reported_us(const struct plan_trial *trial, enum candidate_kind kind);
/* Returns the longest recent time of the first plan, whether or not it finished. */
float plan_trial_longest_us(const struct plan_trial *trial);
/* Returns whether the fallback was made from learned row counts. */
bool plan_trial_is_learned(const struct plan_trial *trial);
/* Returns whether a trained model has lost so many trials that it should be discarded. */
bool plan_trials_reject_model(uint32_t won_count, uint32_t lost_count);

#endif
