/* likely_schemas.h: finds the schemas in which the functions of a stored expression may look for
 * unqualified names.
 *
 * A function body is text, and can build statements at run time. The search thus goes by words.
 * It collects every object whose name occurs in a body, and continues with that object.
 *
 * The expression runs as the table's owner, so another role must not be able to supply its code. A
 * role is trusted if it has the privileges of the table's owner, or owns an object that the
 * expression uses directly. A schema is left out if another role owns a collected object in it. It
 * is also left out if another role could create such an object before the expression runs.
 */
#ifndef CAIRN_SERVER_SCHEMA_ROWS_LIKELY_SCHEMAS_H
#define CAIRN_SERVER_SCHEMA_ROWS_LIKELY_SCHEMAS_H

#include "server/schema/common/ddl_int.h"

struct likely_schemas {
    const char **names;
    uint32_t count;
    /* The first `own_count` schemas hold the table, or an object that it uses directly. The schema
     * public is never among these. */
    uint32_t own_count;
};

/* In these functions, `part` is the OID of a constraint or of an index without a constraint. A
 * `part` of 0 stands for all expressions of the table and of the tables that it is a partition of.
 *
 * Returns whether the part uses a stored object that can run user-defined code. */
bool likely_schemas_are_needed(struct ddl *d, const struct cat_object *table, uint32_t part);
/* Returns whether that code mentions a table, view or sequence, or runs dynamic SQL. */
bool likely_schemas_may_read_database(struct ddl *d, const struct cat_object *table, uint32_t part);
/* Returns the schemas, in the arena of `d`. */
struct likely_schemas likely_schemas_find(struct ddl *d, const struct cat_object *table,
                                          uint32_t part);

static inline uint32_t likely_schemas_part_of(const struct cat_index *x)
{
    return x->constraint_oid ? x->constraint_oid : x->oid;
}

#endif
