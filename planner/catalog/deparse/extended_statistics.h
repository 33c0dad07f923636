/* extended_statistics.h: the objects that CREATE STATISTICS creates, each of which names a group of
 * columns and expressions of a table.
 *
 * The planner uses only their expressions (statistics_expression.h).
 * Every table's statistics include a row sample, which
 * provides for any combination of columns what PostgreSQL collects only for declared groups
 * (planner/opt/node/estimate_sample.c). The objects are stored so that schemas and dumps are
 * preserved.
 *
 * The table is the object's parent. The attribute "keys" lists the attribute numbers in ascending
 * order, and "kinds" lists the statistics kinds, both as in pg_statistic_ext. Since cluster
 * version 13, "expression0" and its successors hold stored expressions, which imply the kind "e".
 */
#ifndef CAIRN_PLANNER_CATALOG_DEPARSE_EXTENDED_STATISTICS_H
#define CAIRN_PLANNER_CATALOG_DEPARSE_EXTENDED_STATISTICS_H

#include "planner/catalog/catalog.h"

enum { COLUMN_GROUP_MAX = 8, COLUMN_GROUP_KINDS = 3 };

struct column_group {
    uint32_t n;
    int64_t attnums[COLUMN_GROUP_MAX];
    char kinds[COLUMN_GROUP_KINDS + 1];
    uint32_t expression_count;
    const char *expressions[COLUMN_GROUP_MAX];
};

struct column_group_kind {
    char letter;
    const char *name;
};
extern const struct column_group_kind column_group_kinds[COLUMN_GROUP_KINDS];

struct column_group column_group_of(const struct cat_object *obj);
/* Inserts `attnum` into the group in sorted order. The group must have room for it. Returns false
 * if the column was already in the group. */
bool column_group_add(struct column_group *group, int32_t attnum);
/* Returns true if the column is in the group or in one of its expressions. */
bool column_group_uses(const struct column_group *group, int32_t attnum);
/* Stores `group` in the attributes of an object that is being built. */
void column_group_put(struct cat_object *obj, const struct column_group *group);
/* Appends the column list of a statistics object, such as "a, b", or the complete CREATE STATISTICS
 * statement if `whole` is set. */
int column_group_print(const struct catalog_view *v, const struct cat_object *obj, bool whole,
                       struct buf *out, struct err *err) MUST_CHECK;

#endif
