/* access_term.h: conditions read as bounds on a column or an expression. The choice of an access
 * path and the row estimates both use them. */
#ifndef CAIRN_PLANNER_OPT_NODE_ACCESS_TERM_H
#define CAIRN_PLANNER_OPT_NODE_ACCESS_TERM_H

#include "planner/bind/bind_index.h"
#include "planner/opt/node/opt.h"
#include "types/expr/imply.h"

/* A term read as `subject op value`. */
struct bound {
    const struct expr *subject;      /* a column, or an expression over the relation's */
    const struct rel_column *column; /* NULL: an expression */
    enum opclass_strategy op;
    struct expr *value; /* NULL, and no values: IS NULL, op EQ */
    uint32_t n_values;  /* IN: values, op EQ */
    struct expr **values;
    uint32_t collation; /* of ICU, by which they are compared; 0: by their bytes */
    bool each;          /* = ANY: value is an array */
    bool may_fail;      /* to be computed: no row might ever have asked for it */
    bool loose;         /* the term says more than this */
    uint32_t term;
    /* (subject, b, c) < (value, y, z): the bound `b < y`, for the rows where subject = value; its
     * own `then` is that of c. NULL = none. */
    const struct bound *then;
};

/* What is looked for in a relation. */
struct search {
    struct rel *rel;
    uint32_t n_terms, n_bounds, n_order;
    struct expr **terms;
    struct bound *bounds; /* in the terms' order */
    const struct expr_order *order;
};

/* ---- access_term.c ---- */

/* Can it be computed before a scan begins? */
bool is_known_before(const struct planner *p, const struct expr *e);
/* Fills in the bounds: those by such values. */
void read_bounds(struct planner *p, struct search *s);
/* Those of equality with values that come from the relations `left`. */
void read_join_bounds(struct planner *p, struct search *s, const struct relset *left);
/* For LIKE with a fixed beginning, and starts_with: the least text that may match and, if the
 * result is 2, the first one behind them all. 0: it is no such term. */
uint32_t find_text_range(struct planner *p, const struct expr *term, struct expr *ends[2]);

/* ---- access_value.c; NULL: it cannot be done ---- */

/* equal: it is compared by =. */
struct expr *fit_exactly(struct planner *p, struct expr *value, const struct expr *subject,
                         bool equal);
struct expr *fit_loosely(struct planner *p, struct expr *value, const struct expr *subject,
                         bool is_high);

#endif
