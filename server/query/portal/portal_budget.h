/* portal_budget.h: treats the predicted time of a plan as a budget.
 *
 * A query that overruns its budget before it has sent a row is reviewed while its execution waits.
 * If its row counts contradict the estimates, they are learned and the query is planned again.
 * It restarts if the new plan clearly beats the remaining work. Otherwise it continues, and is
 * reviewed again when its time has doubled. A restart is called a rescue once the query has ended.
 *
 * Invariants:
 * 1. Only a query that may be abandoned (portal_may_abandon) is reviewed.
 * 2. A query restarts at most PLAN_RESTARTS_MAX times for its budget.
 * 3. A query that stays within its budget is planned and executed as if it had none. */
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
    struct cached_plan *first;       /* The plan that was given up first, or NULL. */
    struct cached_plan *observed;    /* The running plan with its estimates, or NULL. */
    struct cached_plan *next;        /* The plan to restart with, or NULL. */
    uint64_t view_stamp;             /* The session's stamp when `next` was made. */
    struct learned_store *own_store; /* As in struct plan_learning. */
    uint32_t restart_count;
    struct explain_restart restarts[PLAN_RESTARTS_MAX];
    struct plan_overrun overrun; /* It describes the first plan. */
    bool is_rescuing;            /* The running plan has come from a review. */
};

/* Returns whether an open portal's execution can be stopped and repeated without a visible effect,
 * as long as it has returned no row. */
bool portal_may_abandon(const struct portal *p);
/* Sets the budget of a portal that was just opened, if its plan has one. */
void portal_budget_start(struct portal *p);
/* Returns whether the execution has failed because a review has asked for a restart. */
bool portal_budget_wants_restart(const struct portal *p);
/* Returns a reference to the plan that a review has chosen. Returns NULL if there is none, or if it
 * is outdated. The portal forgets the plan in either case. */
struct cached_plan *portal_budget_take_plan(struct portal *p);
/* Returns the estimates against which the execution's row counts are learned. */
struct learned_plan *portal_budget_find_estimates(const struct portal *p);
/* Records that the query has ended with `run` after a restart. */
void portal_budget_note_rescue(struct portal *p, struct plan_run *run);
void portal_budget_release(struct portal *p);

#endif
