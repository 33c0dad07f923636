/* plan_guard.h: applies pins and plan memory (planner/cost/plan_memory.h) to a session's
 * statements.
 *
 * The node's learned store holds plan memory, which makes it persistent and cluster-wide. Two
 * executions that end at the same moment may overwrite each other's time, which delays a decision.
 * Point queries are never measured, and other short statements only just after they are planned. */
#ifndef CAIRN_SERVER_QUERY_PLAN_PLAN_GUARD_H
#define CAIRN_SERVER_QUERY_PLAN_PLAN_GUARD_H

#include "planner/cost/plan_memory.h"
#include "server/query/plan/cost_models.h"

struct guarded_plan {
    uint64_t query_id;
    uint64_t key;      /* Of the statement's plan memory, or 0 if the plan is not measured. */
    uint64_t baseline; /* This field and `kinds` are those of struct plan_run. */
    unsigned kinds;
    struct plan_guide guide;
    uint64_t store_version; /* The plan was the one to run at this version of the store. */
    float planning_us;      /* The CPU time of planning with the formulas. */
    bool is_timed;
    bool is_on_trial; /* Another plan is the statement's current one. */
    float limit_us;   /* An execution is abandoned after this long, or never if this is 0. */
};

/* Asks for one planning of a statement that has overrun its budget (portal/portal_budget.h). */
struct replanning {
    bool only_observes;              /* Nothing learned is applied. */
    const struct plan_guide *guide;  /* The steps that the plan should have, or NULL. */
    struct learned_store *own_store; /* As in struct plan_learning. */
};

struct guarded_planning {
    struct session_judge *judge;
    const struct ast_node *statement;
    const char *text; /* Of the statement alone, or NULL if it has none. */
    size_t len;
    const struct planner_options *options;
    struct arena *arena;
    bool is_explain; /* Trials that are still open are ignored. */
    bool ignores_pin;
    const struct replanning *again; /* It is usually NULL. */
    /* plan_guard_plan sets the remaining fields. */
    struct guarded_plan result;
    struct plan_memory *memory; /* It is NULL until it is needed. */
    uint64_t pins_version;
    bool has_budget;    /* An execution may replace the plan. */
    const char *remark; /* Tells why the plan is not the planner's own choice, or is NULL. */
};

/* Works like session_plan, but returns the pinned plan or the one that plan memory asks for. */
int plan_guard_plan(struct task *task, struct guarded_planning *g, struct plan *out,
                    struct err *err) MUST_CHECK;
/* Plans with the steps of `guide`. The plan has exactly those if the judge's `taken` has its ID. */
int plan_guard_follow(struct task *task, struct guarded_planning *g, const struct plan_guide *guide,
                      struct plan *out, struct err *err) MUST_CHECK;
void plan_guard_keep(const struct guarded_planning *g, struct cached_plan *plan);
/* Returns the predicted CPU time of a plan and its subplans. */
float plan_guard_predict_us(const struct plan *plan);
/* Counts the operators other than projections, whose number depends on estimates alone. Two plans
 * with the same guide are taken to be the same if this count is equal. */
uint32_t plan_guard_count_operators(const struct plan *plan);
/* Makes the plan of a run with an overrun the statement's current one, and lists the rescue. */
void plan_guard_note_rescue(const struct session *s, const struct guarded_plan *guarded,
                            const struct plan_run *run, const char *text, size_t len);
/* Returns false if the statement should now run another plan. */
bool plan_guard_is_current(const struct sql_node *node, const struct cached_plan *plan);

/* Returns a number that changes with the learned store's entries of this kind. */
uint64_t plan_guard_store_version(const struct sql_node *node, enum learned_kind kind);
uint32_t plan_guard_proposal_runs(const struct plan_trial *trial);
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
