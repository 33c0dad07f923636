/* scalar_int.h: the bound tree that scalar.c makes and scalar_run.c walks. */
#ifndef CAIRN_TYPES_EXPR_SCALAR_INT_H
#define CAIRN_TYPES_EXPR_SCALAR_INT_H

#include "types/expr/decimal.h"
#include "types/expr/scalar.h"

struct scalar_node;

/* Computes the node's arguments, as far as it needs them, and its value. */
typedef int scalar_step(struct expr_scalar *x, struct scalar_node *node);

struct scalar_node {
    struct datum value;
    scalar_step *run;       /* NULL: a constant, an input or a LET's value */
    const struct datum *at; /* `value`, or where such a one lies */
    struct scalar_node **args;
    uint32_t n_args;
    uint8_t kind; /* enum phys_kind of its type */
    const struct expr *e;
    struct scalar_call *call;
    struct scalar_program *program;
    struct array_table *table; /* of the array that is subscripted */
    /* What is tried first, and what runs when that gives up. */
    const struct word_code *word;
    decimal_fn *decimal;
    scalar_step *otherwise;
};

struct scalar_call {
    struct func_call call;
    struct vec *args, out;
    struct func_state *state;
    bool is_plain; /* strict, and no argument changes its form: `args` stay as they are */
    bool has_long_values;
    struct scalar_call *next;
};

/* Its columns are the node's arguments. */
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
    /* Of the run. */
    struct task *task;
    struct arena *arena;
    struct err *err;
    uint64_t no_rows; /* the validity of a null */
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
