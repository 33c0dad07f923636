/* check_int.h: what the files of this folder share. See README.md for the invariants. */
#ifndef CAIRN_SERVER_SQL_CHECK_CHECK_INT_H
#define CAIRN_SERVER_SQL_CHECK_CHECK_INT_H

#include "planner/catalog/role.h"
#include "server/sql/ddl/rows/ddl_verify.h"

/* One call of a check function. */
struct check {
    struct ddl d;                   /* its arena is reset after each table */
    const struct cat_object *table; /* the one that is being checked; NULL for the catalog */
    const char *table_name;         /* quoted and qualified; "" for the catalog */
    struct buf findings, skipped;   /* the elements of two JSON arrays */
    uint64_t table_count, row_count, index_count, constraint_count, tablet_count;
    mono_ns progress_at; /* when progress was last reported */
};

/* Whether the current user has the privileges of the object's owner. */
static inline bool check_may(const struct check *c, const struct cat_object *obj)
{
    return c->d.s->who.is_superuser || role_acts_as(c->d.view, c->d.s->role_oid, obj->owner);
}

/* ---- check_report.c ---- */

struct finding {
    const char *kind;   /* one of the words that check.md lists */
    const char *object; /* the name of the index, constraint, column or type */
    const char *text;
    const char *repair; /* SQL */
};

void check_add_finding(struct check *c, struct finding finding);
void check_add_skipped(struct check *c, const char *object, const char *why);
/* Whether the error ends the whole check, instead of the check of one object. */
bool check_is_fatal(int rc);
/* If rc is an error that only concerns the object, such as one that a user's function raised, this
 * function lists the object as skipped and returns 0. Otherwise it returns rc. */
int check_skip_on_error(struct check *c, const char *object, int rc, struct err *err) MUST_CHECK;
/* Sends a notice, unless one was sent a moment ago. */
void check_progress(struct check *c, const char *format, ...) PRINTF_LIKE(2, 3);
void check_put_result(const struct check *c, struct buf *json);

/* Moves the text of a buffer into the check's arena. */
const char *check_take_text(struct check *c, struct buf *take_text);
const char *check_quote(struct check *c, const char *name);
/* Returns schema.name, quoted. */
const char *check_qualify(struct check *c, uint32_t namespace_oid, const char *name);
/* Returns a transaction that runs `statements` as the owner of the table. */
const char *check_as_owner(struct check *c, const char *statements);

/* ---- check_constraint.c ---- */

/* Prints a stored expression over `table_oid` so that it does not depend on the search path. */
int check_put_expression(struct check *c, const char *stored, uint32_t table_oid, struct buf *out,
                         struct err *err) MUST_CHECK;
/* Counts, as the owner and without secondary indexes, the rows of the table that satisfy the
 * condition. The table's alias in the condition is c. */
int check_count_rows(struct check *c, const char *condition, uint64_t *count,
                     struct err *err) MUST_CHECK;
/* Returns a statement that deletes these rows. */
const char *check_delete_rows(struct check *c, const char *condition);

/* ---- the steps; the table is locked ---- */

int check_indexes(struct check *c, struct err *err) MUST_CHECK;
int check_constraints(struct check *c, struct err *err) MUST_CHECK;
int check_arrays(struct check *c, struct err *err) MUST_CHECK;
/* `name` names the index or table in findings. */
int check_replicas(struct check *c, const struct kv_schema *schema, const char *name,
                   struct err *err) MUST_CHECK;
/* Checks the collations, range types and casts that the current user owns. */
void check_types(struct check *c);

#endif
