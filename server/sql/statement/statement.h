/* statement.h: the functions that the files of this folder share, for ending transactions and for
 * running each kind of utility command. */
#ifndef CAIRN_SERVER_SQL_STATEMENT_H
#define CAIRN_SERVER_SQL_STATEMENT_H

#include "server/sql/run/run.h"
#include "server/sql/statement/sql.h"

/* ---- transactions (txn.c) ---- */

int txn_commit(struct task *task, struct session *s, struct err *err) MUST_CHECK;
void txn_abort(struct task *task, struct session *s);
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
int cursor_declare(struct task *task, struct utility_run *u,
                   const struct ast_declare_cursor_stmt *stmt, struct err *err) MUST_CHECK;
int cursor_fetch(struct task *task, struct utility_run *u, const struct ast_fetch_stmt *stmt,
                 struct err *err) MUST_CHECK;
typedef int utility_command(struct task *task, struct utility_run *u, struct err *err);
/* Runs CREATE TABLE AS EXECUTE by calling `create` with the prepared statement's query and
 * arguments substituted. */
int execute_into_table(struct task *task, struct utility_run *u, utility_command *create,
                       struct err *err) MUST_CHECK;
int prepare_execute(struct task *task, struct utility_run *u, const struct ast_execute_stmt *stmt,
                    struct err *err) MUST_CHECK;
int prepare_statement(struct task *task, struct utility_run *u, const struct ast_prepare_stmt *stmt,
                      struct err *err) MUST_CHECK;
/* Fails unless an EXECUTE has as many arguments as the prepared statement has parameters. */
int execute_check_count(const struct prepared *pr, const struct ast_list *params,
                        struct err *err) MUST_CHECK;
/* Evaluates the arguments of an EXECUTE and stores them as the portal's parameters. */
int execute_evaluate(struct task *task, struct utility_run *u, const struct ast_list *params,
                     struct prepared *pr, struct portal *p, struct err *err) MUST_CHECK;
/* Returns whether the options are valid and include ANALYZE. */
bool explain_executes(const struct ast_explain_stmt *stmt);
void explain_shape(const struct ast_explain_stmt *stmt, struct arena *arena,
                   struct result_shape *shape);
int explain_run(struct task *task, struct utility_run *u, const struct ast_explain_stmt *stmt,
                struct err *err) MUST_CHECK;

void utility_text_shape(struct arena *arena, struct result_shape *shape, uint32_t n,
                        const char *const *names);
/* Sends rows of text, as for SHOW and EXPLAIN. `cells` holds n_rows * shape->n strings in row
 * order, and a NULL string is an SQL null. */
int utility_send_text(struct task *task, struct utility_run *u, const struct result_shape *shape,
                      const char *const *cells, uint32_t n_rows, struct err *err) MUST_CHECK;

#endif
