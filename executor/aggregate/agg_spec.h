/* agg_spec.h: describes the keys, functions and inputs of one hash aggregation.
 *
 * An aggregation can have several inputs. Every batch starts with the key columns, and its input
 * number says what the remaining columns (the payload) contain. A specification is immutable, so
 * parallel workers share it.
 */
#ifndef CAIRN_EXECUTOR_AGGREGATE_AGG_SPEC_H
#define CAIRN_EXECUTOR_AGGREGATE_AGG_SPEC_H

#include "executor/rows/key_table.h"
#include "planner/plan/plan_op.h"
#include "types/func/aggregate/agg.h"

enum agg_input {
    AGG_INPUT_KEYS,       /* There is no payload. The rows only create their groups. */
    AGG_INPUT_SERIALIZED, /* Each function has a column of serialized states. */
    AGG_INPUT_POINTERS,   /* One column has the addresses of states in another group table. */
    AGG_INPUT_ROWS,       /* The payload has the arguments of the functions without DISTINCT. */
    AGG_INPUT_DISTINCT,   /* This and higher numbers have arguments without duplicates. */
};

#define AGG_NO_FILTER UINT32_MAX

/* One call of an aggregate function. Its column numbers refer to the payload of its input. */
struct agg_function {
    struct agg_call call; /* The arena is NULL. Each group table supplies its own. */
    uint32_t input;
    uint32_t *arguments;
    uint32_t filter; /* A Boolean column without nulls, or AGG_NO_FILTER. */
    uint32_t order_count;
    struct plan_sort_key *order;
    bool uses_sorter; /* Its state is a struct agg_sorted_state. */
    uint32_t offset;  /* The position of its state among the states of a group. */
    /* The earlier function that maintains the same state, or NULL if this one has its own. */
    const struct agg_function *state_owner;
};

/* The state of a function that uses a sorter. The rows themselves are in a struct agg_sorter. */
struct agg_sorted_state {
    uint64_t row_count;
    uint64_t size_bytes;
};

struct agg_functions {
    uint32_t count;
    struct agg_function *items;
    uint32_t state_bytes; /* The size of all states of one group. It is a multiple of 8. */
    uint64_t *initial_states;
    bool may_combine; /* The results do not depend on the order or the division of the rows. */
    bool has_order;
    bool has_collector; /* A function such as array_agg keeps its whole input in its state. */
};

/* Assigns the offsets of the states and computes the fields that follow `items`. */
void agg_functions_lay_out(struct agg_functions *functions, bool has_groups, struct arena *arena);

struct agg_spec {
    const struct agg_functions *functions;
    uint32_t key_count;
    uint32_t *key_columns; /* The numbers from 0 to key_count - 1. */
    struct key_codec codec;
    /* The key columns whose values cannot be restored from the encoded key, because equal values
     * can look different, such as 1.0 and 1.00. A group keeps their values from its first row. */
    uint32_t original_count;
    uint32_t *original_columns;
    bool is_partial;       /* The results are serialized states, and a group may recur. */
    bool returns_pointers; /* The results end with a column for AGG_INPUT_POINTERS. */
    bool keeps_order;      /* The groups in memory are returned in the order of their first rows. */
};

void agg_spec_init(struct agg_spec *spec, const struct agg_functions *functions,
                   const struct plan_col *keys, uint32_t key_count, struct arena *arena);

/* Returns true if equal values of the column always look the same. */
bool agg_column_is_uniform(const struct plan_col *column);

#endif
