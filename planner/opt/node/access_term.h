/* access_term.h: interprets conditions (terms) as bounds on a column or an expression. Both access
 * path selection and row estimation use these bounds. */
#ifndef CAIRN_PLANNER_OPT_NODE_ACCESS_TERM_H
#define CAIRN_PLANNER_OPT_NODE_ACCESS_TERM_H

#include "planner/bind/bind_index.h"
#include "planner/opt/node/opt.h"
#include "types/expr/imply.h"

/* A condition in the form `subject op value`. */
struct bound {
    const struct expr *subject; /* A column of the relation, or an expression over its columns. */
    const struct rel_column *column; /* NULL if the subject is an expression. */
    enum opclass_strategy op;
    /* If this and `values` are both NULL, the bound is IS NULL and `op` is STRATEGY_EQ, or its form
     * is PLAN_BOUND_NOT_NULL. */
    struct expr *value;
    /* The length of `values`, the list of an IN condition. `op` is then STRATEGY_EQ. */
    uint32_t n_values;
    struct expr **values;
    uint32_t collation; /* The ICU collation of the comparison, or 0 for a bytewise comparison. */
    bool each;          /* Whether the condition is `= ANY (value)`, where the value is an array. */
    /* Whether computing the value can raise an error, which the query might never have hit if
     * evaluated row by row. */
    bool may_fail;
    /* Whether the bound admits more rows than the condition, which must then be rechecked. */
    bool loose;
    uint8_t form; /* enum plan_bound_form */
    uint32_t term;
    struct expr *condition; /* The term, or the condition implied by it that gives this bound. */
    /* The next bound of a row comparison, or NULL. For (subject, b, c) < (value, y, z), this is the
     * bound on b, which applies to the rows where subject = value. Its own `then` is the bound on
     * c. */
    const struct bound *then;
};

/* The conditions and the sort order for which an access path to a relation is sought. */
struct search {
    struct rel *rel;
    uint32_t n_terms, n_bounds, n_order;
    struct expr **terms;
    struct bound *bounds; /* The bounds derived from `terms`, in the same order. */
    const struct expr_order *order;
    uint32_t n_hints; /* So many terms at the end may bound spans, and are not evaluated. */
};

/* ---- access_term.c ---- */

/* Returns whether `e` can be computed before a scan starts. */
bool is_known_before(const struct planner *p, const struct expr *e);
/* Works like is_known_before, but also accepts a volatile subquery that does not read the row. Such
 * a subquery runs once for the key, the filter and the recheck. */
bool is_scan_key(const struct planner *p, const struct expr *e);
/* Returns how `call` compares its two arguments, or STRATEGY_NONE if it is no such comparison. */
enum opclass_strategy comparison_strategy(const struct expr *call);
/* Returns the column if `e` is its implicit cast to a wider type with which it can also be compared
 * directly, and otherwise `e`. The binder adds such casts to lists and to the fields of rows. */
struct expr *peel_widening(struct expr *e);
/* Returns the hidden key column from which `e` is computed if `e` is a ctid, and otherwise NULL. */
struct expr *find_ctid_key(const struct planner *p, const struct expr *e);
/* Returns which argument of `term` is the ctid of `rel` if `term` is =, IN or = ANY, or else -1. */
int find_ctid_side(const struct planner *p, const struct rel *rel, const struct expr *term);
/* Fills in s->bounds from the conditions whose values can be computed before the scan starts. */
void read_bounds(struct planner *p, struct search *s);
/* Fills in s->bounds from the equalities whose values come from the relations in `left`. */
void read_join_bounds(struct planner *p, struct search *s, const struct relset *left);

/* ---- access_pattern.c ---- */

/* The strings that a constant pattern can match, in bytewise order. */
struct pattern_range {
    const struct expr *subject;
    struct expr *low;  /* The inclusive lower bound. */
    struct expr *high; /* The exclusive upper bound, or NULL. */
    bool is_whole;     /* Only strings that equal `low` can match. */
};

/* Returns whether `term` is a LIKE, an ILIKE, a regular expression or a starts_with call whose
 * pattern is a constant with a fixed prefix, and sets *out if so. */
bool find_pattern_range(struct planner *p, const struct expr *term, struct pattern_range *out);
/* Works like find_pattern_range for x in `lower(x) LIKE pattern`, which an ILIKE becomes under a
 * locale. The prefix ends before the first letter. */
bool find_caseless_range(struct planner *p, const struct expr *term, struct pattern_range *out);
/* Returns whether `term` matches its first argument with the same pattern for all rows. */
bool matches_fixed_pattern(const struct expr *term);
/* Returns the form of the second argument of `term`, or PLAN_BOUND_VALUE unless it is a pattern
 * from which a scan can compute its bounds. */
enum plan_bound_form find_pattern_form(const struct expr *term);

/* ---- access_value.c: these functions return NULL if the conversion is not possible ---- */

/* Converts `value` to the type of `subject` without changing the result of their comparison.
 * `equal` is true if the comparison is an equality. */
struct expr *fit_exactly(struct planner *p, struct expr *value, const struct expr *subject,
                         bool equal);
/* Converts `value` to an inclusive lower bound, or upper bound if `is_high`, in the type of
 * `subject`. The bound may admit more rows than the original comparison. */
struct expr *fit_loosely(struct planner *p, struct expr *value, const struct expr *subject,
                         bool is_high);
/* Converts the array of `subject = ANY (array)` to elements of the subject's type. The result has
 * all values of the subject that equal an element, and possibly more. */
struct expr *fit_array(struct planner *p, struct expr *array, const struct expr *subject);
/* Returns a >= b for NOT (a < b), a = b for (a = b) = true, and so on. Returns NULL if `term` has
 * another form, or if the comparison could not bound an index. */
struct expr *unwrap_comparison(struct planner *p, const struct expr *term);

#endif
