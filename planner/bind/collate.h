/* collate.h: collations: which one an expression has, and what that makes of it.
 *
 * The binder is the last to know them. Where one of ICU decides about order or equality, the texts
 * become values of TYPE_COLLATED (types/type/collator.h), which the planner and the executor
 * compare, sort and group like those of any type:
 *
 *     a < b             collated(a) < collated(b)
 *     max(a)            text_of(max(collated(a)))
 *     ORDER BY a        ORDER BY collated(a)
 *
 * Equality under a deterministic collation is that of bytes, and stays as it is.
 *
 * Nothing is done in a statement before it meets a COLLATE or a column that has one
 * (binder.collates). From then on expr.collation and expr.derivation are filled in as nodes are
 * bound, in place, each once.
 */
#ifndef CAIRN_PLANNER_BIND_COLLATE_H
#define CAIRN_PLANNER_BIND_COLLATE_H

#include "planner/bind/binder.h"
#include "planner/catalog/collation.h"

enum {
    FUNC_COLLATED = 12700,
    FUNC_COLLATED_KEY = 12701,
    FUNC_COLLATED_ITEMS = 12702,
    FUNC_COLLATED_TEXT = 12703,
    FUNC_COLLATED_CASE = 12704,
    FUNC_COLLATED_MIN = 12711,
    FUNC_COLLATED_MAX = 12712
};

/* expr.derivation, the weakest first. */
enum collate_derivation {
    COLLATE_UNSEEN,
    COLLATE_NONE, /* the type has none, or its default */
    COLLATE_IMPLICIT,
    COLLATE_UNDECIDED, /* a subquery's column that was in conflict */
    COLLATE_CONFLICT,  /* of two implicit ones */
    COLLATE_EXPLICIT
};

struct collate_state {
    uint32_t oid;
    enum collate_derivation derivation;
};

/* collate.c */
/* Of what the binder has just made: derives the collations of its nodes and applies them. */
int collate_expr(struct binder *b, struct expr *e, struct err *err) MUST_CHECK;
/* Gives a column of the relation its collation. */
void collate_column(struct binder *b, const struct rel *rel, struct expr *column);
/* The value as one of a domain that has this collation. */
struct expr *collate_declared(struct binder *b, struct expr *value, uint32_t collation);
/* e COLLATE name. */
int collate_explicitly(struct binder *b, const struct ast_collate_clause *clause, struct expr **e,
                       struct err *err) MUST_CHECK;
/* Adds what one more input says; 42P21 for two explicit ones that differ. */
int collate_merge(struct binder *b, struct collate_state *state, const struct expr *e,
                  struct err *err) MUST_CHECK;
/* 42P21 if `e`, by which rows are ordered or told apart, has several collations; 42P22 if none. */
int collate_check_key(struct binder *b, const struct expr *e, struct err *err) MUST_CHECK;
/* Makes *e a TYPE_COLLATED if its collation orders otherwise than bytes do; equality_only: if it
 * finds other texts equal. */
int collate_key(struct binder *b, struct expr **e, bool equality_only, struct err *err) MUST_CHECK;
/* What a TYPE_COLLATED is made of: the text without COLLATE and casts that change nothing. */
struct expr *collate_bare(struct expr *text);
/* The text of a TYPE_COLLATED, as `like` is in type and collation. */
struct expr *collate_text_of(struct binder *b, struct expr *value, const struct expr *like);

/* collate_query.c */
/* The same for the clauses of a query that is whole; may put another around it. */
int collate_query(struct binder *b, struct query **q, struct err *err) MUST_CHECK;
/* Where rows are grouped by x COLLATE c and not by x, makes the keys of x of the group's value. */
int collate_grouped(struct binder *b, struct query *q, struct err *err) MUST_CHECK;
/* The recursive term must agree with the first. */
int collate_recursion(struct binder *b, const struct cte *cte, const struct query *q,
                      struct err *err) MUST_CHECK;

/* For the planner: of collated(x), x and its collation; else the expression itself and 0. */
static inline const struct expr *collate_peel(const struct expr *e, uint32_t *collation)
{
    bool is_key = e->op == EXPR_FUNC && e->func == FUNC_COLLATED && e->n_args == 2;
    *collation = is_key ? e->index : 0;
    return is_key && e->index ? e->args[0] : e;
}

#endif
