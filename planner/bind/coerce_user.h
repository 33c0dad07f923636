/* coerce_user.h: conversions to domains and to named composite types.
 *
 * Only the binder knows about domains. Everything after it sees the base type. When coerce_to or
 * coerce_assign has a domain as its target, it converts the value to the base type and adds the
 * domain's checks as ordinary expressions. Reading a domain value therefore costs nothing extra.
 */
#ifndef CAIRN_PLANNER_BIND_COERCE_USER_H
#define CAIRN_PLANNER_BIND_COERCE_USER_H

#include "planner/bind/binder.h"
#include "planner/catalog/catalog_type.h"

/* Converts `e` to `declared`, which is a domain or an array of a domain, and adds the domain's
 * checks. */
int coerce_domain(struct binder *b, struct expr *e, uint32_t declared, enum coercion context,
                  struct expr **out, struct err *err) MUST_CHECK;
/* Returns the domain, or array of a domain, that `e` is known to belong to, or 0 if there is none.
 */
uint32_t bind_domain_of(const struct binder *b, const struct expr *e);
/* Returns the domain of a column in the result of the statement `q`, or 0 if it has none. */
uint32_t bind_domain_of_output(const struct binder *b, const struct query *q, uint32_t column);
/* If `call` is pg_typeof() of a domain value, returns the domain as a constant. Otherwise returns
 * `call` unchanged. */
struct expr *bind_domain_typeof(struct binder *b, struct expr *call);
/* Returns `e` labeled as a value of the domain `declared`, without adding checks. Returns `e`
 * itself if `declared` is 0. */
struct expr *bind_as_domain(struct binder *b, struct expr *e, uint32_t declared);
/* Returns `e` labeled as a value of its base type, or `e` itself if it has no domain. */
struct expr *bind_as_base(struct binder *b, struct expr *e);
/* Wraps *e, a value of the domain's base type, in an expression that also checks the domain's
 * constraints. */
int bind_domain_constraints(struct binder *b, struct expr **e, uint32_t declared,
                            struct err *err) MUST_CHECK;
/* Binds a domain's CHECK expression, in either its written or its stored form, with `value`
 * substituted for VALUE. */
int bind_domain_check(struct binder *b, const struct ast_node *check, struct expr *value,
                      struct expr **out, struct err *err) MUST_CHECK;
/* Calls coerce_assign with the column's declared type, which may be a domain. */
int coerce_column(struct binder *b, struct expr *e, const struct cat_column *column,
                  struct expr **out, struct err *err) MUST_CHECK;
/* Builds the default for a column that has none of its own: the default of its domain, or else
 * null. */
int bind_type_default(struct binder *b, const struct cat_column *column, struct expr **out,
                      struct err *err) MUST_CHECK;

/* Finds the user-defined cast (CREATE CAST) between two types that the text being bound may use in
 * `context`. Returns false if there is none. `out` may be NULL. */
bool coerce_find_user_cast(const struct binder *b, uint32_t from, uint32_t to,
                           enum coercion context, struct cast_info *out);

/* Converts a ROW(...) expression to the named composite type `type`, field by field. */
int coerce_row(struct binder *b, const struct expr *row, uint32_t type, enum coercion context,
               struct expr **out, struct err *err) MUST_CHECK;
/* Builds a row of the composite type `type` from `fields`, which must already have the right types.
 */
struct expr *bind_named_row(struct binder *b, uint32_t type, const struct target *fields,
                            uint32_t n);
/* Builds an IS [NOT] NULL test of the value itself. Unlike in SQL, a row whose fields are all null
 * does not count as null. */
struct expr *bind_is_null(struct binder *b, struct expr *e, bool negated);
/* Returns true if `e` is constructed from its fields, by ROW(...) or as a whole-row reference.
 * Defined in bind_record.c. */
bool bind_is_row_made(const struct expr *e);
/* Stores in *out an expression for each field of `e`, a value of a named composite type, and
 * returns the number of fields. */
uint32_t bind_named_fields(struct binder *b, struct expr *e, struct target **out);
/* Gives the untyped literals of a ROW(...) the type unknown again, which its binary form shows. */
void bind_keep_unknown_fields(struct binder *b, struct expr *row);
/* Returns the collation that VALUE has in the checks of a domain in PostgreSQL, which is that of
 * the base type, or 0 for the default one. */
uint32_t bind_domain_value_collation(const struct catalog_view *view,
                                     const struct cat_object *domain);

#endif
