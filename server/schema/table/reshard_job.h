/* reshard_job.h: runs an ALTER TABLE that only reshards a table as a job.
 *
 * The statement checks its options and creates the job. The job's first step applies the options
 * and copies the table. Each further step aligns one member of the table's family.
 */
#ifndef CAIRN_SERVER_SCHEMA_TABLE_RESHARD_JOB_H
#define CAIRN_SERVER_SCHEMA_TABLE_RESHARD_JOB_H

#include "server/job/job.h"

struct ast_alter_table_stmt;
struct ddl;

/* Returns whether the statement is alone in its transaction, and may leave its work to a job. */
bool reshard_job_is_possible(const struct ddl *d);
/* Estimates the rows of a table and the entries of its indexes. */
uint64_t reshard_job_count_entries(struct kv *kv, const struct cat_relation *r);
/* Returns whether `stmt` only sets placement options of `table`, outside a transaction block. */
bool reshard_job_handles(const struct ddl *d, const struct cat_object *table,
                         const struct ast_alter_table_stmt *stmt);
/* Executes such a statement. It creates a job if rows may have to move. */
MUST_CHECK int reshard_job_submit(struct ddl *d, const struct cat_object *table,
                                  const struct ast_alter_table_stmt *stmt, struct err *err);
/* Looks for an unfinished job on the table, on the root of its family or on an ancestor. */
int reshard_job_find_any(struct ddl *d, const struct cat_object *table, uint64_t *id,
                         struct err *err) MUST_CHECK;

#endif
