/* scalar_int.h: the bound expression tree that scalar.c builds and scalar_run.c evaluates. */
#ifndef CAIRN_TYPES_EXPR_SCALAR_INT_H
#define CAIRN_TYPES_EXPR_SCALAR_INT_H

#include "types/expr/decimal.h"
#include "types/expr/scalar.h"

struct scalar_node;

/* Evaluates the arguments that a node needs and then computes the node's value. */
typedef int scalar_step(struct expr_scalar *x, struct scalar_node *node);

struct scalar_node {
    struct datum value;
    /* The evaluation function, or NULL for a constant, an input or a LET variable. */
    scalar_step *run;
    /* Points to the node's result, which is `value`, or the datum of an input or LET variable. */
    const struct datum *at;
    struct scalar_node **args;
    uint32_t n_args;
    uint8_t kind; /* The enum phys_kind of the node's type. */
    const struct expr *e;
    struct scalar_call *call;
    struct scalar_program *program;
    /* The element lookup table of the array being subscripted, if any. */
    struct array_table *table;
    /* `word` and `decimal` are fast paths that are tried first. `otherwise` runs when the word code
     * cannot compute the result. */
    const struct word_code *word;
    decimal_fn *decimal;
    scalar_step *otherwise;
};

struct scalar_call {
    struct func_call call;
    struct vec *args, out;
    struct func_state *state;
    /* True if the function is strict and no argument can change representation, so `args` need no
     * update between runs. */
    bool is_plain;
    bool has_long_values;
    struct scalar_call *next;
};

/* A one-row program whose input columns are the node's arguments. */
struct scalar_program {
    struct expr_exec *exec;
    struct batch row;
    struct scalar_program *next;
};

struct expr_scalar {
    struct scalar_node *root;
    struct scalar_call *calls;
    struct scalar_program *programs;
    struct expr_host *host;
    /* The context of the current run. */
    struct task *task;
    struct arena *arena;
    struct err *err;
    uint64_t no_rows; /* An all-zero validity bitmap, used to pass a NULL argument. */
};

int scalar_run_word(struct expr_scalar *x, struct scalar_node *node);
int scalar_run_call(struct expr_scalar *x, struct scalar_node *node);
int scalar_run_decimal(struct expr_scalar *x, struct scalar_node *node);
int scalar_run_program(struct expr_scalar *x, struct scalar_node *node);
int scalar_run_logic(struct expr_scalar *x, struct scalar_node *node);
int scalar_run_not(struct expr_scalar *x, struct scalar_node *node);
int scalar_run_is_null(struct expr_scalar *x, struct scalar_node *node);
int scalar_run_case(struct expr_scalar *x, struct scalar_node *node);
int scalar_run_coalesce(struct expr_scalar *x, struct scalar_node *node);
int scalar_run_let(struct expr_scalar *x, struct scalar_node *node);
int scalar_run_extreme(struct expr_scalar *x, struct scalar_node *node);
int scalar_run_subscript(struct expr_scalar *x, struct scalar_node *node);
int scalar_run_concat(struct expr_scalar *x, struct scalar_node *node);
int scalar_run_cast_io(struct expr_scalar *x, struct scalar_node *node);
int scalar_run_digits(struct expr_scalar *x, struct scalar_node *node);
int scalar_run_fit(struct expr_scalar *x, struct scalar_node *node);

#endif
