/* command.h: the commands for cursors, prepared statements and EXPLAIN, and results that
 * consist of text. */
#ifndef CAIRN_SERVER_COMMAND_COMMAND_H
#define CAIRN_SERVER_COMMAND_COMMAND_H

#include "server/query/portal/portal.h"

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
