/* statement_int.h: the functions that the files of this folder share, for ending transactions and
 * for dispatching utility commands. */
#ifndef CAIRN_SERVER_STATEMENT_STATEMENT_INT_H
#define CAIRN_SERVER_STATEMENT_STATEMENT_INT_H

#include "server/command/command.h"
#include "server/statement/statement.h"

/* ---- transactions (txn.c) ---- */

/* txn_mark sets an unnamed savepoint. txn_unmark releases it if `keep` is true, and otherwise rolls
 * back to it. See struct routine_above. */
void txn_mark(struct session *s);
bool txn_unmark(struct task *task, struct session *s, bool keep, struct err *err);
/* Runs COMMIT or ROLLBACK inside a procedure, and begins the next transaction. */
int txn_renew(struct task *task, struct session *s, bool commit, bool chain,
              struct err *err) MUST_CHECK;
/* Rolls back after an error, and puts an open transaction block into the failed state. */
void txn_fail(struct task *task, struct session *s);
int txn_statement(struct task *task, struct utility_run *u, const struct ast_transaction_stmt *stmt,
                  struct err *err) MUST_CHECK;

int utility_execute(struct task *task, struct utility_run *u, struct err *err) MUST_CHECK;
/* Describes the result columns of a utility statement. */
void utility_shape(struct session *s, const struct ast_node *node, struct arena *arena,
                   struct result_shape *shape);
/* Returns the query inside EXPLAIN, DECLARE or CREATE TABLE AS, which may have parameters. Returns
 * NULL for any other statement. */
const struct ast_node *utility_query(const struct ast_node *node);
int utility_setting_text(struct session *s, const struct ast_variable_set_stmt *stmt,
                         struct buf *out, struct err *err) MUST_CHECK;

#endif
