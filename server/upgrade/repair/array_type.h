/* array_type.h: finds the arrays that an earlier release stored with the wrong element type.
 *
 * An array records the type of its elements, which decides how it compares and what its index keys
 * are. Up to store format 8, a cast between arrays of string types kept the recorded type. Such a
 * value agrees with its index entries, but not with an equal value that is written today.
 */
#ifndef CAIRN_SERVER_UPGRADE_REPAIR_ARRAY_TYPE_H
#define CAIRN_SERVER_UPGRADE_REPAIR_ARRAY_TYPE_H

#include "planner/catalog/catalog.h"

/* Returns an SQL condition that is true for such a value of the column, which the SQL `value`
 * stands for. Returns NULL if the column can have none. */
const char *array_type_find_wrong(const struct cat_column *column, const char *value,
                                  struct arena *arena);

#endif
