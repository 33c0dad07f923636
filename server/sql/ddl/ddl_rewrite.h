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

/* Returns whether a statement should run again because another schema change has failed its job
 * with `err`. If so, sends a notice and clears the error. */
bool ddl_rewrite_restarts(struct session *s, uint32_t restart_count, struct err *err);

extern const struct job_ops rewrite_job_ops;

#endif
