/* collate.h: derives the collation of each expression and rewrites the operations that depend on
 * it.
 *
 * Collations do not exist after binding. Wherever an ICU collation determines order or equality,
 * the binder converts the strings to values of TYPE_COLLATED (types/type/collator.h), which the
 * planner and the executor compare, sort and group like any other type:
 *
 *     a < b             collated(a) < collated(b)
 *     max(a)            text_of(max(collated(a)))
 *     ORDER BY a        ORDER BY collated(a)
 *
 * Equality under a deterministic collation is bytewise equality, so it is not rewritten.
 *
 * The binder does none of this work until the statement uses COLLATE or a column with a collation
 * (binder.collates). From then on, it sets expr.collation and expr.derivation in place, once for
 * each node that it binds. In a database that has a locale, it does so from the start.
 */
#ifndef CAIRN_PLANNER_BIND_COLLATE_H
#define CAIRN_PLANNER_BIND_COLLATE_H

#include "planner/bind/binder.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/routine.h"

/* How an expression got its collation (expr.derivation), in order of increasing precedence. */
enum collate_derivation {
    COLLATE_UNSEEN,
    /* The type is not collatable, or the expression has the type's default collation. */
    COLLATE_NONE,
    /* The collation "C" that a name brings along. It yields to any other collation. */
    COLLATE_WEAK,
    COLLATE_IMPLICIT,
    COLLATE_UNDECIDED, /* A column of a subquery whose expression had conflicting collations. */
    COLLATE_CONFLICT,  /* Two different implicit collations were combined. */
    COLLATE_EXPLICIT
};

struct collate_state {
    uint32_t oid;
    enum collate_derivation derivation;
};

/* ---- expressions (collate.c, collate_state.c, collate_key.c and collate_call.c) ---- */
/* Derives the collations of all nodes of the newly bound expression `e`, and rewrites the
 * operations that depend on them. */
int collate_expr(struct binder *b, struct expr *e, struct err *err) MUST_CHECK;
/* Sets the collation of `column`, which is a reference to a column of `rel`. */
void collate_column(struct binder *b, const struct rel *rel, struct expr *column);
/* Returns whether all texts of `rel` have the collation "C", as those of a system catalog do. */
bool collate_is_c_relation(const struct rel *rel);
/* Returns a copy of `value` that has the declared collation of a domain. Returns `value` itself if
 * `collation` does not differ in effect from the default. */
struct expr *collate_declared(struct binder *b, struct expr *value, uint32_t collation);
/* Applies a COLLATE clause to *e. Fails if the collation does not exist or the type is not
 * collatable. */
int collate_explicitly(struct binder *b, const struct ast_collate_clause *clause, struct expr **e,
                       struct err *err) MUST_CHECK;
/* Merges the collation of one more input, `e`, into `state`. Fails with collation_mismatch (42P21)
 * if two explicit collations differ. */
int collate_merge(struct binder *b, struct collate_state *state, const struct expr *e,
                  struct err *err) MUST_CHECK;
/* Checks an expression that is used to sort, group or deduplicate rows. Fails with
 * collation_mismatch (42P21) if its collations conflict, and with indeterminate_collation (42P22)
 * if it has none. */
int collate_check_key(struct binder *b, const struct expr *e, struct err *err) MUST_CHECK;
/* Returns the default collation of a type, or 0 if the type is not collatable. */
uint32_t collate_of_type(uint32_t type);
/* Returns the collation that orders `e`, which may be COLLATION_DATABASE. */
uint32_t collate_order_of(struct binder *b, struct expr *e);
/* Returns the nondeterministic collation that decides the equality of `e`, or 0. */
uint32_t collate_equality_of(const struct binder *b, const struct expr *e);
/* Returns `e` with an explicit collation. */
struct expr *collate_add_clause(struct binder *b, struct expr *e, uint32_t oid);
/* Returns `e` with an explicit COLLATE "C" in a database that has a locale, and otherwise `e`. */
struct expr *collate_bytewise(struct binder *b, struct expr *e);
/* Replaces *e with collated(*e). The call's `index` field records the collation, so that the
 * planner can find an index that is sorted by it. */
int collate_wrap(struct binder *b, struct expr **e, uint32_t collation, struct err *err) MUST_CHECK;
/* Converts *e to TYPE_COLLATED if its collation does not sort bytewise. With `equality_only`,
 * converts it only if the collation is nondeterministic. */
int collate_key(struct binder *b, struct expr **e, bool equality_only, struct err *err) MUST_CHECK;
/* Returns `text` without COLLATE clauses and no-op casts. This is the expression from which a
 * TYPE_COLLATED value is built. */
struct expr *collate_bare(struct expr *text);
/* Converts the TYPE_COLLATED expression `value` back to a string with the type and collation of
 * `like`. */
struct expr *collate_text_of(struct binder *b, struct expr *value, const struct expr *like);
/* Does what collate_text_of does, but without a call if the original value is at hand. Returns NULL
 * if `value` may be the key of an array or jsonb from an index, which lacks the original. */
struct expr *collate_original(struct binder *b, struct expr *value, const struct expr *like);
/* Returns the comparison `left name right` under the database's locale, or NULL if the operands'
 * types do not compare alike. */
struct expr *collate_compare(struct binder *b, const char *name, struct expr *left,
                             struct expr *right);
/* Returns the rules by which a collation that is not ICU's maps case in a database that has a
 * locale. Returns NULL if the plain functions do that. */
const char *collate_letter_rules(const struct binder *b, uint32_t collation);

/* ---- rows (collate_row.c) ---- */
/* Returns the collation that field `index` of a composite type was declared with, or 0. */
uint32_t collate_of_field(const struct binder *b, uint32_t type, uint32_t index);
/* Returns whether argument `index` of a row of a composite type may have another collation than the
 * field that it fills, so that it cannot stand for that field. */
bool collate_field_differs(const struct binder *b, const struct expr *row, uint32_t index);
/* Gives a field of an anonymous row the collation of the value that fills it. */
void collate_field_like(struct binder *b, struct expr *field, const struct expr *value);
/* Adds the collations of the fields to the rules of calls that make the keys of rows. The keys are
 * compared with each other, so all get those of the first row that has any. */
void collate_row_describe(struct binder *b, struct expr *const *keys, uint32_t n,
                          uint32_t collation);
/* Returns true if `e` is a row or an array of rows whose equality needs COLLATION_FIELDS. */
bool collate_row_is_nondeterministic(const struct binder *b, const struct expr *e);
/* Returns true if `e` is a row or an array of rows that an ICU collation of a field orders. */
bool collate_row_has_order(const struct binder *b, const struct expr *e);
/* Returns true for an expression of a table, and for text that must agree with one. A collation
 * with REACH_QUERIES does not reach them. */
bool collate_is_table_text(const struct binder *b);
/* Under version 18, fails with feature_not_supported (0A000) if a new expression of a table
 * searches an array under such a collation. */
MUST_CHECK int collate_check_searches(const struct binder *b, const struct expr *e,
                                      struct err *err);

/* ---- untyped values (collate_untyped.c) ---- */
/* Converts an untyped literal or parameter that has a COLLATE clause, as coerce_to does. */
MUST_CHECK int collate_coerce_untyped(struct binder *b, const struct expr *e, uint32_t type,
                                      int32_t typmod, enum coercion context, struct expr **out,
                                      struct err *err);

/* ---- tags (collate_tag.c) ---- */
/* Returns the rules for the tag of a regular expression, or NULL if it needs no tag. */
const char *collate_regex_rules(const struct binder *b, uint32_t collation);
/* Tags the regular expression, the JSON path or the range bounds that `e` passes to `f`. */
void collate_tag_arguments(struct binder *b, struct expr *e, const struct func_info *f,
                           uint32_t collation);

/* ---- queries (collate_query.c) ---- */
/* Applies collations to the sorting, grouping, DISTINCT, window and set operation clauses of a
 * fully bound query. May replace *q with a new query that wraps it. */
int collate_query(struct binder *b, struct query **q, struct err *err) MUST_CHECK;
/* If the query groups by x COLLATE c but not by x itself, rewrites collated(x) to use the grouping
 * expression. */
int collate_grouped(struct binder *b, struct query *q, struct err *err) MUST_CHECK;
/* Checks that each column of a recursive WITH query has the same collation in the recursive term as
 * in the non-recursive term. */
int collate_recursion(struct binder *b, const struct cte *cte, const struct query *q,
                      struct err *err) MUST_CHECK;

/* If `e` is collated(x), returns x and sets *collation to its collation. Otherwise returns `e` and
 * sets *collation to 0. The planner uses this function. */
const struct expr *collate_peel(const struct expr *e, uint32_t *collation);

/* Returns x if `e` is collated(x) under the database's locale, and otherwise `e`. */
static inline const struct expr *collate_peel_locale(const struct expr *e)
{
    uint32_t collation;
    const struct expr *text = collate_peel(e, &collation);
    return collation == COLLATION_DATABASE ? text : e;
}

#endif
