/* extended_statistics.h: what CREATE STATISTICS makes: a name for some columns of a table.
 *
 * The planner does not look at these. The sample that every table's statistics keep tells for any
 * columns what PostgreSQL learns only of those that are named so
 * (planner/opt/node/estimate_sample.c). They are kept for schemas and dumps. The table is the
 * object's parent; its settings are "keys", the attnums in rising order, and "kinds", as
 * pg_statistic_ext has them.
 */
#ifndef CAIRN_PLANNER_CATALOG_DEPARSE_EXTENDED_STATISTICS_H
#define CAIRN_PLANNER_CATALOG_DEPARSE_EXTENDED_STATISTICS_H

#include "planner/catalog/catalog.h"

enum { CLASS_COLUMN_GROUP = 3381, COLUMN_GROUP_MAX = 8, COLUMN_GROUP_KINDS = 3 };

struct column_group {
    uint32_t n;
    int64_t attnums[COLUMN_GROUP_MAX];
    char kinds[COLUMN_GROUP_KINDS + 1];
};

struct column_group_kind {
    char letter;
    const char *name;
};
extern const struct column_group_kind column_group_kinds[COLUMN_GROUP_KINDS];

struct column_group column_group_of(const struct cat_object *obj);
/* In its place among the others; there is room. False: it was there before. */
bool column_group_add(struct column_group *group, int32_t attnum);
/* Into one that is being built. */
void column_group_put(struct cat_object *obj, const struct column_group *group);
/* "a, b"; whole: the statement that makes it. False: there is no such object. */
bool column_group_print(const struct catalog_view *v, uint32_t oid, bool whole, struct buf *out);

#endif
