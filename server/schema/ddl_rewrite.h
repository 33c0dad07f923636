/* ddl_rewrite.h: ALTER TABLE as an online rewrite (online-rewrites.md). */
#ifndef CAIRN_SERVER_SCHEMA_DDL_REWRITE_H
#define CAIRN_SERVER_SCHEMA_DDL_REWRITE_H

#include "server/schema/rewrite/rewrite.h"

/* Returns whether the statement is an ALTER TABLE that might rewrite a table. */
bool ddl_rewrite_handles(const struct ast_node *node);
/* Runs such a statement, online if it rewrites a large table and can do so. If it leaves the work
 * to a job that starts after the commit, it sets d->result->job_id. */
MUST_CHECK int ddl_rewrite_run(struct ddl *d, const struct ast_node *stmt, struct err *err);

/* ---- what ddl_rewrite_start.c and ddl_rewrite_job.c share ---- */

/* The copies that a statement has discarded (A9). */
struct rewrite_attempts {
    uint32_t count, changed_reads_count;
    struct err cause;    /* The error that ended the last one. */
    const char *refusal; /* If not NULL, it says why the statement must lock its table. */
    bool has_client;     /* The statement has run in its client's session all the time. */
};

/* Plans the statement of a job again, and appends the plan to `out`. If the statement no longer
 * needs a job or cannot be one, it runs the statement instead. */
MUST_CHECK int ddl_rewrite_replan(struct ddl *d, const struct ast_alter_table_stmt *stmt,
                                  const struct rewrite_plan *earlier,
                                  struct rewrite_attempts *attempts, struct buf *out,
                                  struct err *err);
/* Rolls back what the statement has done since ddl_rewrite_mark, and releases its newer locks. */
MUST_CHECK int ddl_rewrite_undo(struct ddl *d, const struct session_savepoint *before,
                                struct err *err);
/* Sets a savepoint, which the caller ends with savepoint_done. */
void ddl_rewrite_mark(struct ddl *d, struct session_savepoint *before);
/* Runs the job `spec` as part of d's transaction. If the statement must be planned again, it sets
 * *must_replan and leaves the transaction as it was. */
MUST_CHECK int ddl_rewrite_in_transaction(struct ddl *d, const struct job_spec *spec,
                                          struct rewrite_attempts *attempts, bool *must_replan,
                                          struct err *err);
/* Fails with object_in_use (55006) if an unfinished job converts the column (A12). */
MUST_CHECK int ddl_rewrite_check_pending(struct ddl *d, const struct cat_object *table,
                                         const struct cat_column *column, struct err *err);

#endif
