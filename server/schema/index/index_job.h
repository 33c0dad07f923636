/* index_job.h: the job behind CREATE INDEX CONCURRENTLY and REINDEX CONCURRENTLY.
 *
 * To rebuild an index, the job adds a spare index with the same definition, fills it, exchanges the
 * physical indexes of the two, and drops the spare. The index keeps its OID and stays usable. No
 * step takes more than SHARE UPDATE EXCLUSIVE on the table.
 */
#ifndef CAIRN_SERVER_SCHEMA_INDEX_INDEX_JOB_H
#define CAIRN_SERVER_SCHEMA_INDEX_INDEX_JOB_H

#include "server/job/job.h"
#include "server/schema/common/ddl_int.h"

/* The job's arguments are this kind (u8) and the OIDs of the indexes (a u32 each). */
enum index_job_kind { INDEX_JOB_CREATE = 1, INDEX_JOB_REBUILD };

/* Returns whether a job can build indexes of the table. */
bool index_job_is_possible(const struct ddl *d, const struct cat_object *table);
/* Creates a job that fills a new, invalid index and makes it valid. If the job does not succeed,
 * the index stays invalid. */
int index_job_create(struct ddl *d, uint32_t table_oid, uint32_t index_oid,
                     struct err *err) MUST_CHECK;
/* Creates a job that rebuilds the secondary indexes in `index_oids` (a u32 each), unless there are
 * none. `table_oid` is 0 if they may belong to different tables. */
int index_job_create_rebuild(struct ddl *d, uint32_t table_oid, const struct buf *index_oids,
                             struct err *err) MUST_CHECK;

#endif
