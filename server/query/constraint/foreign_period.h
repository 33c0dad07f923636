/* foreign_period.h: the queries that check temporal foreign keys.
 *
 * The last column of such a key is a period. The periods of the referenced rows that match the
 * other columns must together cover it.
 *
 * Locking is the same as for other foreign keys. The writer of a referencing row locks all rows
 * that overlap its period FOR KEY SHARE. A transaction that deletes one of them, or changes its
 * key, therefore waits for that writer and then finds its row. It checks only the part of each
 * period that it has removed. Any row that covers this part now is its own, because the referenced
 * key has no overlaps, so it needs no further locks on the referenced table.
 */
#ifndef CAIRN_SERVER_QUERY_CONSTRAINT_FOREIGN_PERIOD_H
#define CAIRN_SERVER_QUERY_CONSTRAINT_FOREIGN_PERIOD_H

#include "planner/catalog/catalog.h"

/* The referencing row is called "c", and the parameters are the values of one key. */
enum period_test {
    PERIOD_ROW_UNCOVERED, /* A condition that holds if the row is not covered. */
    PERIOD_KEY_COVERED, /* A query that locks the covering rows, and is empty if there is a gap. */
    PERIOD_KEY_NEEDED,  /* A query for a row that has a gap within a removed key. */
};

void foreign_period_put_test(const struct catalog_view *view, const struct cat_object *child,
                             const struct cat_constraint *key, enum period_test test,
                             struct buf *sql);

#endif
