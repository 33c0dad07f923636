/* statement.h: what the files of this folder share: the end of transactions, commands by kind. */
#ifndef CAIRN_SERVER_SQL_STATEMENT_H
#define CAIRN_SERVER_SQL_STATEMENT_H

#include "server/sql/run/run.h"
#include "server/sql/statement/sql.h"

/* ---- transactions (txn.c) ---- */

int txn_commit(struct task *task, struct session *s, struct err *err) MUST_CHECK;
void txn_abort(struct task *task, struct session *s);
/* A savepoint that no statement can name, and its end: see routine_above. */
void txn_mark(struct session *s);
bool txn_unmark(struct task *task, struct session *s, bool keep, struct err *err);
/* COMMIT and ROLLBACK in a procedure. */
int txn_renew(struct task *task, struct session *s, bool commit, bool chain,
              struct err *err) MUST_CHECK;
/* After an error. */
void txn_fail(struct task *task, struct session *s);
int txn_statement(struct task *task, struct session *s, const struct ast_transaction_stmt *stmt,
                  const char **tag, struct err *err) MUST_CHECK;

const char *statement_tag(const struct ast_node *node); /* "CREATE TABLE", for messages */
int utility_execute(struct task *task, struct utility_run *u, struct err *err) MUST_CHECK;
/* Result columns of a utility statement. */
void utility_shape(struct session *s, const struct ast_node *node, struct arena *arena,
                   struct result_shape *shape);
/* The query within EXPLAIN, DECLARE or CREATE TABLE AS, which may have parameters. NULL: none. */
const struct ast_node *utility_query(const struct ast_node *node);
int utility_set(struct task *task, struct session *s, const struct ast_variable_set_stmt *stmt,
                const char **tag, struct err *err) MUST_CHECK;
int utility_setting_text(struct session *s, const struct ast_variable_set_stmt *stmt,
                         struct buf *out, struct err *err) MUST_CHECK;
int cursor_declare(struct task *task, struct utility_run *u,
                   const struct ast_declare_cursor_stmt *stmt, struct err *err) MUST_CHECK;
int cursor_fetch(struct task *task, struct utility_run *u, const struct ast_fetch_stmt *stmt,
                 struct err *err) MUST_CHECK;
typedef int utility_command(struct task *task, struct utility_run *u, struct err *err);
/* CREATE TABLE AS EXECUTE: `create` gets it with the prepared statement's query and arguments. */
int execute_into_table(struct task *task, struct utility_run *u, utility_command *create,
                       struct err *err) MUST_CHECK;
int prepare_execute(struct task *task, struct utility_run *u, const struct ast_execute_stmt *stmt,
                    struct err *err) MUST_CHECK;
int prepare_statement(struct task *task, struct utility_run *u, const struct ast_prepare_stmt *stmt,
                      struct err *err) MUST_CHECK;
/* The arguments of an EXECUTE: their number; their values, into the portal. */
int execute_check_count(const struct prepared *pr, const struct ast_list *params,
                        struct err *err) MUST_CHECK;
int execute_evaluate(struct task *task, struct utility_run *u, const struct ast_list *params,
                     struct prepared *pr, struct portal *p, struct err *err) MUST_CHECK;
void explain_shape(const struct ast_explain_stmt *stmt, struct arena *arena,
                   struct result_shape *shape);
int explain_run(struct task *task, struct utility_run *u, const struct ast_explain_stmt *stmt,
                struct err *err) MUST_CHECK;

void utility_text_shape(struct arena *arena, struct result_shape *shape, uint32_t n,
                        const char *const *names);
/* Rows of text for SHOW, EXPLAIN: n_rows x n_columns, NULL = null. */
int utility_send_text(struct task *task, struct utility_run *u, const struct result_shape *shape,
                      const char *const *cells, uint32_t n_rows, struct err *err) MUST_CHECK;

#endif
