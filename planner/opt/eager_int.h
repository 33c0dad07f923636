/* eager_int.h: declarations shared by the files that plan aggregation below joins.
 *
 *     eager_inputs.c        the inputs, conditions and columns of a query, and their dependencies
 *     eager_keys.c          the columns by which rows may be grouped
 *     eager_calls.c         the partial results of aggregate calls, and the nodes that compute them
 *     eager_aggregation.c   the search
 *
 * A set of inputs or of columns is a bitmap of their positions in struct eager_query.
 */
#ifndef CAIRN_PLANNER_OPT_EAGER_INT_H
#define CAIRN_PLANNER_OPT_EAGER_INT_H

#include "planner/opt/join_int.h"

enum { EAGER_INPUTS_MAX = 24, EAGER_COLUMNS_MAX = 64, EAGER_KEYS_MAX = 8 };

static inline uint64_t eager_bit(uint32_t position)
{
    return (uint64_t)1 << position;
}

static inline uint32_t eager_first(uint64_t set)
{
    return (uint32_t)__builtin_ctzll(set);
}

struct eager_list {
    struct expr **items;
    uint32_t count, capacity;
};

struct eager_input {
    struct join_node *tree;
    struct relset rels;
    struct eager_list terms; /* The conditions that are applied before it is joined. */
    /* An input whose type is not PLAN_JOIN_INNER is the right side of a LEFT JOIN, a semi-join or
     * an anti-join. It is joined alone, by the conditions `on`, to a set that contains `needs`. */
    uint8_t type;
    struct eager_list on;
    uint64_t needs, on_columns;
    uint64_t columns;
    uint64_t primary_key;          /* The columns that certainly identify a row, or 0. */
    uint64_t keys[EAGER_KEYS_MAX]; /* The sets of columns that are expected to identify a row. */
    uint32_t key_count;
};

/* A column that a join, a grouping key or an aggregate call reads. */
struct eager_column {
    struct expr *expr;
    uint32_t input;
    /* Its equivalence class. The members belong to different inputs of inner joins. */
    uint64_t members;
    struct expr *equality, *operand; /* An equality of its class, and the column as its argument. */
    uint64_t linked; /* The columns to which equalities of any join lead. It guides estimates. */
    double distinct; /* The number of values that the conditions of its input leave. */
    double skew;     /* The rows of its most common value, relative to those of an average one. */
};

/* A condition that is applied as soon as `inputs` are joined. */
struct eager_term {
    struct expr *expr;
    uint64_t inputs, columns;
};

/* Two columns that are equal in each result row in which the input `owner`, if any, has a row. */
struct eager_equality {
    uint64_t columns, owner;
};

struct eager_query {
    struct planner *p;
    struct eager_input inputs[EAGER_INPUTS_MAX];
    struct eager_column columns[EAGER_COLUMNS_MAX];
    uint32_t input_count, column_count;
    uint64_t all;                 /* All inputs. */
    struct eager_list conditions; /* Those of inner joins and WHERE that belong to no one input. */
    struct eager_list one_time;   /* Those that read no input. */
    struct eager_term *terms;     /* `conditions` without the equalities of classes. */
    struct eager_equality *equalities;
    uint32_t term_count, equality_count, equality_capacity;
    bool is_refused;

    const struct pnode *whole; /* The ordinary aggregation. */
    struct eager_measure *measures;
    uint32_t measure_count;
    uint64_t group_columns; /* The columns that the grouping keys read. */
    uint64_t fixed_columns; /* Columns that have one value in each group of the result. */
    /* Columns of which the query may tell equal values apart, as a cast to text does. */
    uint64_t inspected_columns;
    /* A column that is added to both sets so that DISTINCT calls can be early, or 0. A last
     * aggregation then adds up the groups that it has divided. */
    uint64_t anchor;
    bool needs_counts; /* Whether some call depends on the number of duplicates. */
    uint32_t aggregation_count;
};

/* Inputs and columns whose rows and values together identify a row. */
struct eager_identity {
    uint64_t inputs, columns;
};

/* A plan for a set of inputs. It is an input, a join of `sides`, or an aggregation. */
struct eager_plan {
    struct unit unit;
    const struct eager_plan *sides[2];     /* Those sides whose columns the join returns. */
    const struct eager_grouping *grouping; /* The partial results of an aggregation. */
    struct eager_identity identity;
    bool is_reduced; /* Whether it lacks some of the rows of the ordinary join. */
    double doubt;    /* The factor by which many-to-many joins may exceed the estimated rows. */
};

/* ---- eager_inputs.c ---- */

/* Adds `e` unless the list has an equal expression, and returns the expression in the list. */
struct expr *eager_list_add(struct planner *p, struct eager_list *list, struct expr *e);
/* Collects the inputs and conditions of `query`. Returns false if they rule out the rewrite. */
bool eager_read_inputs(struct eager_query *q, const struct query *query);
/* Returns the columns that `e`, which may be NULL, reads. Sets q->is_refused if it cannot. */
uint64_t eager_add_columns(struct eager_query *q, const struct expr *e);
/* Finds the keys of the inputs. Call it when all columns have been added. */
void eager_find_keys(struct eager_query *q);
/* Planning changes a subquery, so this returns the plan that the ordinary search has made for it.
 * out->node stays NULL if that plan has applied a condition that the input lacks. */
void eager_reuse_subquery(struct planner *p, const struct eager_input *input, struct unit *out);
/* Estimates the values of the columns of an input that has `rows` rows. */
void eager_estimate_columns(struct eager_query *q, const struct eager_input *input, double rows);
uint64_t eager_columns_of(const struct eager_query *q, uint64_t inputs);
uint64_t eager_inputs_of(const struct eager_query *q, uint64_t columns);
/* Returns the columns of the join of `set` that later joins read. */
uint64_t eager_join_columns(const struct eager_query *q, uint64_t set);
/* Returns the conditions of inner joins and WHERE that the join of two sets must apply. */
struct eager_list eager_terms_between(const struct eager_query *q, uint64_t left, uint64_t right);
/* Returns what `known` is expected to determine in the join of `set`. It guides estimates. */
struct eager_identity eager_likely_closure(const struct eager_query *q, uint64_t set,
                                           struct eager_identity known);
/* Returns the columns that certainly agree in two rows of the whole join that agree in `columns`,
 * and in which the inputs `present` are not null-extended. */
uint64_t eager_certain_closure(const struct eager_query *q, uint64_t columns, uint64_t present);

/* ---- eager_keys.c ---- */

/* Notes that the query computes `e`, which may be NULL. */
void eager_note_computed(struct eager_query *q, const struct expr *e);
/* Notes that the query computes `e`, and treats its equal values alike. */
void eager_note_compared(struct eager_query *q, const struct expr *e);
/* Notes that the query computes the conditions of its joins. */
void eager_note_conditions(struct eager_query *q);
/* Returns whether rows may be grouped by `keys`. All expressions must have been noted. */
bool eager_may_group_by(const struct eager_query *q, uint64_t keys);

/* ---- eager_calls.c ---- */

/* Analyzes the keys and calls of q->whole. Returns false if they rule out the rewrite. */
bool eager_read_calls(struct eager_query *q);
/* Returns whether the query reads nothing of the inputs `part` once `set` has been joined, not even
 * the number of their rows. */
bool eager_is_only_tested(const struct eager_query *q, uint64_t part, uint64_t set);
/* Returns the columns by which `plan` must be grouped, or 0 if it cannot be grouped. */
uint64_t eager_grouping_keys(const struct eager_query *q, const struct eager_plan *plan);
/* Returns the aggregation of `plan` by its eager_grouping_keys, which form `groups` groups. */
struct eager_plan *eager_group(struct eager_query *q, const struct eager_plan *plan, uint64_t keys,
                               double groups);
/* Returns a node with the output of q->whole above `plan`, which joins all inputs. */
struct pnode *eager_finish(struct eager_query *q, const struct eager_plan *plan);

#endif
