/* results.h: examines the indexes and rows that may hold the results of an earlier release
 * (older_results.h). Each function is one transaction of maintenance_ddl_run, and changes no row.
 */
#ifndef CAIRN_SERVER_UPGRADE_RESULTS_H
#define CAIRN_SERVER_UPGRADE_RESULTS_H

#include "server/schema/common/ddl_access.h"

/* Marks each unexamined index of the table as current, affected or uncompared. It reads no row. */
MUST_CHECK int results_examine_indexes(struct ddl *d, uint32_t table_oid, struct err *err);
/* Returns whether the index enforces a constraint, and may have outdated keys. */
bool results_need_comparison(const struct cat_index *index);
/* Computes the keys of the table's indexes that need it, and marks those that differ as
 * outdated, and the others as affected. */
MUST_CHECK int results_compare_indexes(struct ddl *d, uint32_t table_oid, struct err *err);
/* Makes the checks of the table and its domains NOT VALID that some row violates. It marks the
 * table as affected if a row contradicts a generated column or the partition bounds, and otherwise
 * as current. */
MUST_CHECK int results_verify_rows(struct ddl *d, uint32_t table_oid, struct err *err);

#endif
