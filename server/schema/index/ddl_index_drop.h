/* ddl_index_drop.h: drops an index while others read and write its table (transactions.md, S29).
 *
 * Each of three transactions holds SHARE UPDATE EXCLUSIVE and takes one step:
 *
 * 1. The index becomes invalid, so that new plans do not read it.
 * 2. Once the table's users have ended, the index is retired, so that new plans do not write it.
 * 3. Once the earlier writers have ended, the index is dropped.
 *
 * The index's state determines the next step, so any step may be lost and repeated.
 */
#ifndef CAIRN_SERVER_SCHEMA_INDEX_DDL_INDEX_DROP_H
#define CAIRN_SERVER_SCHEMA_INDEX_DDL_INDEX_DROP_H

#include "server/schema/common/ddl_int.h"

/* Takes the first step for the index at position `at` of the locked table, and schedules the others
 * as BUILD_DROP_INDEX. */
int ddl_index_drop_begin(struct ddl *d, const struct cat_object *table, uint32_t at,
                         struct err *err) MUST_CHECK;
/* Takes the next step for d->result->build.index. Sets BUILD_NONE if the index is gone. */
int ddl_index_drop_next(struct ddl *d, struct err *err) MUST_CHECK;
/* Drops the index at position `at` at once. The table must be locked exclusively. */
int ddl_index_drop_now(struct ddl *d, const struct cat_object *table, uint32_t at,
                       struct err *err) MUST_CHECK;

#endif
