/* portal_budget.h: treats the predicted time of a plan as a budget.
 *
 * A query that overruns its budget before it has sent a row is reviewed while its execution waits.
 * If its row counts contradict the estimates, they are learned and the query is planned again.
 * It restarts if the new plan clearly beats the remaining work. Otherwise it continues, and is
 * reviewed again when its time has doubled. A restart is called a rescue once the query has ended.
 *
 * A plan that has a known alternative gets a limit instead (portal_trial.h). When it reaches that
 * limit, the query restarts with the alternative, without a review.
 *
 * Invariants:
 * 1. Only a query that may be abandoned (portal_may_abandon) is reviewed.
 * 2. A query restarts at most PLAN_RESTARTS_MAX times for its budget, and once for each limit.
 * 3. A query that stays within its budget is planned and executed as if it had none.
 * 4. A cursor keeps its snapshot, which is valid only for the tables and indexes that it was taken
 *    for. Its new plan therefore reads no others. */
#ifndef CAIRN_SERVER_QUERY_PORTAL_PORTAL_BUDGET_H
#define CAIRN_SERVER_QUERY_PORTAL_PORTAL_BUDGET_H

#include "server/query/plan/plan_guard.h"
#include "server/query/portal/portal.h"

enum { PLAN_RESTARTS_MAX = 2 };

/* How a statement without a struct prepared is planned again. */
struct portal_planner {
    /* Returns one reference to an uncached plan. */
    int (*plan)(struct task *task, struct portal_planner *planner, const struct replanning *how,
                struct cached_plan **out, struct err *err);
    const char *text;
    size_t len;
};

struct portal_budget {
    struct cached_plan *first;       /* The plan that a review gave up first, or NULL. */
    struct cached_plan *observed;    /* The running plan with its estimates, or NULL. */
    struct cached_plan *next;        /* The plan to restart with, or NULL. */
    uint64_t view_stamp;             /* The session's stamp when `next` was made. */
    struct learned_store *own_store; /* As in struct plan_learning. */
    uint32_t restart_count;
    struct explain_restart restarts[PLAN_RESTARTS_MAX];
    struct plan_attempt given_up; /* It describes `first`. */
    bool is_rescuing;             /* The running plan has come from a review. */
    /* The plan to run and the limits that are left. They are valid if `baseline` is not 0. */
    uint64_t baseline, first_plan_id;
    struct plan_choice choice;
    bool has_reached_limit;
    struct plan_run run; /* The attempts that were given up. */
};

/* Returns the portal's struct, which it creates if necessary. */
struct portal_budget *portal_budget_get(struct portal *p);
/* Returns the ID that the plan has in cairn_stat_plans. */
uint64_t portal_budget_identify(const struct catalog_view *view, struct cached_plan *plan);

/* Returns whether a portal's execution can be stopped and repeated without a visible effect,
 * as long as it has returned no row. */
bool portal_may_abandon(const struct portal *p, const struct catalog_view *view);
/* Sets the budget or the limit of a portal that was just opened, if its plan has one. */
void portal_budget_start(struct portal *p);
/* Works like portal_budget_start, but ignores the limit. */
void portal_budget_start_review(struct portal *p);
/* Returns whether the execution has failed because its budget or limit asks for a restart. */
bool portal_budget_wants_restart(const struct portal *p);
/* Returns a reference to the plan that a review has chosen. Returns NULL if there is none, or if it
 * is outdated. The portal forgets the plan in either case. */
struct cached_plan *portal_budget_take_plan(struct portal *p);
/* Returns the estimates against which the execution's row counts are learned. */
struct learned_plan *portal_budget_find_estimates(const struct portal *p);
/* Adds the running plan, which has ended or is given up after `time`, to the call's attempts. */
struct plan_attempt portal_budget_add_attempt(struct portal *p, struct run_time time);
void portal_budget_release(struct portal *p);

#endif
