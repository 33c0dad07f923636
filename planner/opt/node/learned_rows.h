/* learned_rows.h: applies learned corrections (planner/learn/row_model.h) to plan nodes, and notes
 * which factors the row count of each node depends on.
 *
 * Invariants:
 * 1. A statement neither uses nor teaches row counts unless its role may read all rows of its
 *    tables, in all columns that it uses.
 * 2. The role is part of every key, because functions and views can show each role different rows.
 */
#ifndef CAIRN_PLANNER_OPT_NODE_LEARNED_ROWS_H
#define CAIRN_PLANNER_OPT_NODE_LEARNED_ROWS_H

#include "planner/learn/plan_learning.h"
#include "planner/opt/node/signature.h"

/* The variance of a factor that was never observed, by how well statistics estimate its part. */
#define VARIANCE_RELIABLE 0.02
#define VARIANCE_FAIR 0.25
#define VARIANCE_GUESSED 1.0
#define VARIANCE_UNKNOWN 9.0

struct scope_factor {
    uint64_t members; /* The factor applies to sets that contain all of these inputs. */
    uint16_t number;  /* Its index in the statement's row_model. */
};

/* The factors of a group of joins, or of a single node, which is then member 1. */
struct learned_scope {
    struct signature signature;
    bool is_restricted; /* It is anything other than a whole table. */
    uint32_t count, capacity;
    struct scope_factor *factors;
    /* Returns the logarithm of the corrected rows of a set of inputs. It is NULL for a single
     * node, which has `log_rows` instead. */
    double (*estimate)(const struct learned_scope *scope, uint64_t members);
    double log_rows;
};

/* Decides what applies to the statement. Call it when the used columns are known. */
void learned_begin(struct planner *p);
/* Returns the factor by which learning has changed the rows of `n`. */
double learned_correction(const struct planner *p, const struct pnode *n);
/* Adds the costs of planner/cost/live_cost.h to those of `n`, if trained costs apply. */
void learned_add_live_costs(const struct planner *p, const struct pnode *n,
                            const struct cost_rows *rows, struct cost_time *run,
                            struct cost_time *build);
/* Returns the statement's state if it learns row counts, and otherwise NULL. */
struct learning_result *learned_state(const struct planner *p);
/* Returns the trained scales of the cost constants, or NULL. */
const struct cost_scales *learned_scales(const struct planner *p);

/* Adds a factor to the scope, and returns the logarithm of its correction. */
double learned_add_factor(struct planner *p, struct learned_scope *scope, uint64_t members,
                          struct signature signature, double variance);
/* Adds the factors that the estimate of `input` already includes. */
void learned_inherit(struct planner *p, struct learned_scope *scope, uint64_t members,
                     const struct pnode *input);
/* Returns the node with a scope from which the rows of `n` come, or NULL. */
const struct pnode *learned_source(const struct pnode *n);

/* Returns an access path, or a copy of it with the rows that it will have once it is corrected. */
struct pnode *learned_preview_path(struct planner *p, struct pnode *n, const struct rel *rel,
                                   struct expr *const *terms, uint32_t term_count);

/* These functions correct the rows of a node that was just planned. */
void learned_correct_relation(struct planner *p, struct pnode *n, const struct rel *rel,
                              struct expr *const *terms, uint32_t term_count);
/* `is_applied` tells which of the terms the index scan `n` evaluates. */
void learned_correct_index_scan(struct planner *p, struct pnode *n, struct expr *const *terms,
                                const bool *is_applied, uint32_t term_count);
void learned_correct_outer_join(struct planner *p, struct pnode *n, const struct join_node *join,
                                struct expr *const *terms, uint32_t term_count);
void learned_correct_groups(struct planner *p, struct pnode *n, const struct pnode *input);

/* Returns the rows by which to decide whether more plans are examined. The wider search can take
 * several times as long, so a correction raises them only to a tenth of the corrected rows. */
double learned_rows_for_search(const struct planner *p, const struct pnode *n);

/* Notes that `n` was emitted as the operator `op_id`. */
void learned_note_operator(struct planner *p, const struct pnode *n, uint32_t op_id);
/* Appends the line with which EXPLAIN marks a corrected estimate. */
void learned_describe(const struct planner *p, const struct pnode *n, struct buf *details);

#endif
