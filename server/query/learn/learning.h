/* learning.h: a node's part in learning row counts and costs from the statements that it runs.
 *
 * Learning starts when a query with wrong estimates overruns its budget of CPU time, or after a
 * fixed number of processed rows. Costs are fitted after fixed numbers of rows. Elapsed time never
 * triggers either, so a small workload always gets the same plans.
 */
#ifndef CAIRN_SERVER_QUERY_LEARN_LEARNING_H
#define CAIRN_SERVER_QUERY_LEARN_LEARNING_H

#include "executor/exec.h"
#include "planner/learn/plan_learning.h"
#include "server/session/session.h"

/* ---- the node; core 0 calls these ---- */

/* Reads the saved state. Call it before the node accepts clients. */
void learning_open(struct task *task, struct sql_node *node);
/* Starts any fitting, sending and saving that is due. Call it once a second. It does not wait. */
void learning_tick(struct task *task, struct sql_node *node);
/* Saves and frees the state. No session or request may be running. */
void learning_close(struct task *task, struct sql_node *node);

/* ---- statements; any core calls these ---- */

/* Returns the node's store, or NULL if the node does not serve yet. */
struct learned_store *learning_store(const struct sql_node *node);
struct learned_sync *learning_sync(const struct sql_node *node);
/* Makes the store durable on this node. */
int learning_save(struct task *task, struct sql_node *node, struct err *err) MUST_CHECK;
/* Returns false if the same hash was passed recently, so that a warning is not repeated. */
bool learning_is_new_warning(const struct sql_node *node, uint64_t hash);
/* Copies what is needed to learn from the executions of `plan`, which must outlive the result.
 * Returns NULL, which the functions below accept, if the statement does not qualify. */
struct learned_plan *learning_keep(const struct plan_learning *planning, const struct plan *plan,
                                   struct arena *arena);
/* Returns whether the session that made the plan uses what the cluster learns. */
bool learning_applies(const struct learned_plan *learned);
/* Returns the estimates that the plan's executions can correct, or NULL if there are none. */
const struct row_model *learning_estimates(const struct learned_plan *learned);
/* Replaces `plan`, which was made without learned row counts, by a copy that shows them. */
void learning_revise_estimates(const struct plan_learning *planning, struct plan *plan,
                               struct arena *arena);
/* Returns false if so much has been learned that the statement should be planned again. */
bool learning_plan_is_current(const struct sql_node *node, struct learned_plan *learned);
/* Stops an execution that has returned all of its rows or has failed with `failure`, and learns
 * from its row counts. Only cancellations and a lack of resources are failures that teach. */
void learning_note_execution(struct task *task, struct sql_node *node, struct learned_plan *learned,
                             struct exec *x, const struct err *failure);

/* What the counts of an unfinished execution say. */
struct overrun_counts {
    double done_share; /* As in struct row_counts. */
    const struct plan *plan;
    const struct plan_op *op; /* The operator with the worst estimate, or NULL if all are close. */
    double estimated_rows, found_rows;
};

/* Returns whether a running execution has processed enough rows to be judged by them. */
bool learning_is_worth_review(const struct plan *plan, struct exec *x);
/* Learns from an execution that has overrun its budget, if one of its estimates is far off. This
 * ends the warm-up. The execution may continue afterwards. */
struct overrun_counts learning_note_overrun(struct sql_node *node,
                                            const struct learned_plan *learned, struct exec *x);

#endif
