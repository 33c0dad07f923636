/* ddl_rewrite.h: ALTER TABLE as an online rewrite (online-rewrites.md). */
#ifndef CAIRN_SERVER_SQL_DDL_DDL_REWRITE_H
#define CAIRN_SERVER_SQL_DDL_DDL_REWRITE_H

#include "server/sql/ddl/common/ddl_int.h"
#include "server/sql/job/job.h"

/* Returns whether the statement is an ALTER TABLE that might rewrite a table. */
bool ddl_rewrite_handles(const struct ast_node *node);
/* Creates a job and sets d->result->job_id if such a statement rewrites a large table and can do so
 * online. Otherwise runs the statement. */
MUST_CHECK int ddl_rewrite_run(struct ddl *d, const struct ast_node *stmt, struct err *err);
/* Plans the statement of a job again, and appends the plan to `plan`. If the statement no longer
 * needs a job or cannot be one, or if `refusal` gives a reason, it runs the statement instead. */
MUST_CHECK int ddl_rewrite_replan(struct ddl *d, const struct ast_alter_table_stmt *stmt,
                                  const char *refusal, struct buf *plan, struct err *err);

extern const struct job_ops rewrite_job_ops;

#endif
