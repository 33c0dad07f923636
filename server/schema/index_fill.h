/* index_fill.h: gives an index the entries of the existing rows while other transactions write its
 * table (index-builds.md). */
#ifndef CAIRN_SERVER_SCHEMA_INDEX_FILL_H
#define CAIRN_SERVER_SCHEMA_INDEX_FILL_H

#include "server/job/job.h"
#include "server/schema/common/ddl_int.h"

enum { INDEX_FILL_SLOT = 1 }; /* The job's checkpoint slot, which is empty for each new index. */

struct index_fill_result {
    storage_id storage; /* The physical index that is now complete. */
    uint64_t row_count;
};

/* Waits for the writers that do not know the invalid index, and fills it from the job's checkpoint.
 * Fails with serialization_failure (40001) if the call is to be repeated, and with undefined_object
 * (42704) if the index is gone. */
int index_fill(struct task *task, struct job *job, uint32_t index_oid,
               struct index_fill_result *result, struct err *err) MUST_CHECK;

typedef int index_step_fn(struct ddl *d, void *arg, struct err *err);
/* Acts as job_transact for a step that needs a struct ddl. */
int index_fill_transact(struct task *task, struct job *job, index_step_fn *step, void *arg,
                        struct err *err) MUST_CHECK;
/* Locks the table of an index and returns it, with the index's position in *at. Returns NULL on an
 * error, which is undefined_object (42704) if the index is gone. */
const struct cat_object *index_fill_lock_table(struct ddl *d, uint32_t index_oid,
                                               enum kv_table_lock mode, uint32_t *at,
                                               struct err *err);

#endif
