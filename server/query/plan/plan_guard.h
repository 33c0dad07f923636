/* plan_guard.h: applies pins and plan memory (planner/cost/plan_memory.h) to a session's
 * statements.
 *
 * The node's learned store holds plan memory, which makes it persistent and cluster-wide. Two
 * executions that end at the same moment may overwrite each other's time, which delays a decision.
 * The plan cache holds first plans. A portal changes to the fallback (portal/portal_trial.h).
 * Point queries are never measured, and other short statements only just after they are planned. */
#ifndef CAIRN_SERVER_QUERY_PLAN_PLAN_GUARD_H
#define CAIRN_SERVER_QUERY_PLAN_PLAN_GUARD_H

#include "planner/cost/plan_memory.h"
#include "planner/cost/plan_time.h"
#include "server/query/plan/cost_models.h"

struct guarded_plan {
    uint64_t query_id;
    uint64_t key;      /* Of the statement's plan memory, or 0 if the plan is not measured. */
    uint64_t baseline; /* The ID of the guide of the statement's first plan. */
    enum candidate_kind kind;
    struct plan_guide guide;
    bool is_timed;
    bool is_rejected; /* It is not the plan that a struct replanning has asked for. */
    /* Only a first plan has the remaining fields. */
    float planning_us;
    bool is_refuted;              /* Row counts for its constants contradict its estimates. */
    bool stops_early;             /* As in struct plan_call. */
    uint64_t idle_version;        /* At this version of the store, it had no need of a fallback. */
    struct cached_plan *fallback; /* It holds a reference, or is NULL. */
};

enum replanning_goal {
    REPLAN_LEARNED,  /* The best plan according to all that has been learned. */
    REPLAN_OBSERVED, /* The first plan, with a record of its estimates. */
    REPLAN_EXACT,    /* A plan with exactly the steps of the guide. */
    REPLAN_PROPOSAL, /* A learned plan that is predicted to be clearly faster than `first`. */
    REPLAN_FORMULAS, /* The plan of the untrained formulas. */
};

/* Asks for another plan of a statement that is running. */
struct replanning {
    enum replanning_goal goal;
    const struct plan_guide *guide;  /* The steps that the plan should have, or NULL. */
    struct learned_store *own_store; /* As in struct plan_learning. */
    const struct cached_plan *first;
    float first_us; /* The measured time of `first`, or 0. */
};

struct guarded_planning {
    struct session_judge *judge;
    const struct ast_node *statement;
    const char *text; /* Of the statement alone, or NULL if it has none. */
    size_t len;
    const struct planner_options *options;
    struct arena *arena;
    bool is_explain; /* The result is the plan with which a call is expected to finish. */
    bool ignores_pin;
    const struct replanning *again; /* It is usually NULL. */
    /* plan_guard_plan sets the remaining fields. */
    struct guarded_plan result;
    uint64_t pins_version;
    bool has_budget;    /* An execution may replace the plan. */
    const char *remark; /* Tells why the plan is not the planner's own choice, or is NULL. */
};

/* Works like session_plan, but returns the pinned plan or the first plan. */
int plan_guard_plan(struct task *task, struct guarded_planning *g, struct plan *out,
                    struct err *err) MUST_CHECK;
/* Plans with the steps of `guide`. The plan has exactly those if the judge's `taken` has its ID. */
int plan_guard_follow(struct task *task, struct guarded_planning *g, const struct plan_guide *guide,
                      struct plan *out, struct err *err) MUST_CHECK;
void plan_guard_keep(const struct guarded_planning *g, struct cached_plan *plan);
/* Counts the operators other than projections, whose number depends on estimates alone. Two plans
 * with the same guide are taken to be the same if this count is equal. */
uint32_t plan_guard_count_operators(const struct plan *plan);
/* Returns a hash of what a call's work depends on, apart from the data: its text, its parameters,
 * and the session's user and custom settings, which policies read. */
uint32_t plan_guard_identify_call(const struct session *s, const char *text, size_t len,
                                  const struct datum *params, uint32_t param_count);
/* Returns false if a pin may have changed since the plan was made. */
bool plan_guard_is_current(const struct sql_node *node, const struct cached_plan *plan);

/* Returns a number that changes with the learned store's entries of this kind. */
uint64_t plan_guard_store_version(const struct sql_node *node, enum learned_kind kind);
uint64_t plan_guard_pin_key(uint32_t db_oid, uint64_t query_id);
/* Returns false, and leaves *out empty, if the store has no valid entry with this key. */
bool plan_guard_load(const struct sql_node *node, enum learned_kind kind, uint64_t key,
                     struct plan_memory *out);
/* Returns whether the query has a pin, either in the catalog or in the learned store. */
bool plan_guard_find_pin(const struct session *s, uint64_t query_id, struct plan_memory *out);
/* Sets the database and the role of `memory`, and its text without constants if it has none. */
void plan_guard_label(const struct session *s, struct plan_memory *memory, const char *text,
                      size_t len);
/* Labels `memory` and stores it. */
void plan_guard_save(const struct session *s, enum learned_kind kind, uint64_t key,
                     struct plan_memory *memory, const char *text, size_t len);

#endif
