/* ddl_restore_index.h: builds a restored index that has expressions or a predicate.
 *
 * A backup has no index entries, and functions can read other tables and depend on settings. The
 * index is therefore stored as invalid, so that no query reads it. It is built after all rows have
 * arrived, under the settings of rows/writer_settings.h.
 *
 * The index becomes valid if a search path works, and no other likely path gives other entries.
 * Otherwise it stays invalid, and the client gets a warning. An expression can thus not prevent
 * the restore of the rows.
 */
#ifndef CAIRN_SERVER_SCHEMA_DDL_RESTORE_INDEX_H
#define CAIRN_SERVER_SCHEMA_DDL_RESTORE_INDEX_H

#include "server/schema/common/ddl_int.h"

/* Builds the index at `position` of a table in the session's database. Fails only with errors that
 * concern the whole transaction. The stored settings are those of the database `origin_oid`, which
 * is the template if the table is a copy. */
MUST_CHECK int ddl_restore_index_build(struct ddl *d, uint32_t origin_oid, uint32_t table_oid,
                                       uint32_t position, struct err *err);

#endif
