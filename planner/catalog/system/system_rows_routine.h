/* system_rows_routine.h: generates the rows of pg_aggregate and pg_operator for user-defined
 * objects. */
#ifndef CAIRN_PLANNER_CATALOG_SYSTEM_SYSTEM_ROWS_ROUTINE_H
#define CAIRN_PLANNER_CATALOG_SYSTEM_SYSTEM_ROWS_ROUTINE_H

#include "planner/catalog/system/system_rows_int.h"

void add_stored_aggregates(struct system_rows *rows);
void add_stored_operators(struct system_rows *rows);

#endif
