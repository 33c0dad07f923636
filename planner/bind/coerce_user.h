/* coerce_user.h: conversions to domains and to named rows.
 *
 * A domain is its base type to all but the binder. coerce_to and coerce_assign take one as their
 * target: the conversion to the base type is followed by the domain's checks, as ordinary
 * expressions, and reading costs nothing.
 */
#ifndef CAIRN_PLANNER_BIND_COERCE_USER_H
#define CAIRN_PLANNER_BIND_COERCE_USER_H

#include "planner/bind/binder.h"
#include "planner/catalog/catalog_type.h"

/* declared: a domain or its array. */
int coerce_domain(struct binder *b, struct expr *e, uint32_t declared, enum coercion context,
                  struct expr **out, struct err *err) MUST_CHECK;
/* The domain, or array of one, that a value is known to be of; 0 = none. */
uint32_t bind_domain_of(const struct binder *b, const struct expr *e);
/* A call as it is, or what pg_typeof has to say of such a value. */
struct expr *bind_domain_typeof(struct binder *b, struct expr *call);
/* The same value, known to be so. */
struct expr *bind_as_domain(struct binder *b, struct expr *e, uint32_t declared);
/* *e, of the base type, becomes what also tests the constraints. */
int bind_domain_constraints(struct binder *b, struct expr **e, uint32_t declared,
                            struct err *err) MUST_CHECK;
/* A domain's check, as written or as stored, with `value` for VALUE. */
int bind_domain_check(struct binder *b, const struct ast_node *check, struct expr *value,
                      struct expr **out, struct err *err) MUST_CHECK;
/* coerce_assign to what the column is declared as. */
int coerce_column(struct binder *b, struct expr *e, const struct cat_column *column,
                  struct expr **out, struct err *err) MUST_CHECK;
/* What a column without a default of its own gets: that of its domain, or null. */
int bind_type_default(struct binder *b, const struct cat_column *column, struct expr **out,
                      struct err *err) MUST_CHECK;

/* The CREATE CAST that applies; NULL = none. */
const struct cat_object *coerce_users_cast(const struct binder *b, uint32_t from, uint32_t to,
                                           enum coercion context);

/* ROW(...) as a row of a named type, field by field. */
int coerce_row(struct binder *b, const struct expr *row, uint32_t type, enum coercion context,
               struct expr **out, struct err *err) MUST_CHECK;
/* A row of these fields, which have their types. */
struct expr *bind_named_row(struct binder *b, uint32_t type, const struct target *fields,
                            uint32_t n);
/* IS [NOT] NULL of the value itself: a row whose fields are all null is not. */
struct expr *bind_is_null(struct binder *b, struct expr *e, bool negated);
/* Is it made of its fields here, by ROW or as the row of a relation? (bind_record.c) */
bool bind_is_row_made(const struct expr *e);
/* The fields of a value of a named row type. Returns how many. */
uint32_t bind_named_fields(struct binder *b, struct expr *e, struct target **out);

#endif
