/* command.h: the public interface of server/command, which runs the utility commands that
 * neither change the catalog nor control transactions. */
#ifndef CAIRN_SERVER_COMMAND_COMMAND_H
#define CAIRN_SERVER_COMMAND_COMMAND_H

#include "server/query/portal/portal.h"
#include "server/session/option.h"

/* ---- cursors, prepared statements, EXPLAIN, and results that consist of text ---- */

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

/* Fills in the best index for a statement, whose parameters stay unknown. Nothing is executed. */
int explain_advice_answer(struct task *task, struct session *s, struct index_question *question,
                          struct err *err) MUST_CHECK;

/* ---- COPY ---- */

int copy_run(struct task *task, struct utility_run *u, const struct ast_copy_stmt *stmt,
             struct err *err) MUST_CHECK;

/* ---- cost models ---- */

/* cost_model.c: the statements TRAIN COST MODEL, PROMOTE COST MODEL, ROLLBACK COST MODEL and SHOW
 * COST MODELS. They require a superuser, and use the pipelines of the session's node. A promotion
 * or rollback applies to the whole cluster (cost-model.md). */

/* Describes the statement's result columns. Leaves *shape unchanged for a statement that returns no
 * rows. */
void cost_model_shape(const struct ast_cost_model_stmt *stmt, struct arena *arena,
                      struct result_shape *shape);
int cost_model_run(struct task *task, struct utility_run *u, const struct ast_cost_model_stmt *stmt,
                   struct err *err) MUST_CHECK;

/* ---- options without an effect ---- */

/* statement_options.c: finds the options of a utility statement that its command does not read.
 *
 * These are options that tune PostgreSQL's heap, vacuum and planner. Each is checked as PostgreSQL
 * checks it, and is then named in the statement's warning (session/option.h). Options that do take
 * effect are checked by the code that applies them.
 */

/* Fails if an option is unknown or has an invalid value. Adds the others to `unused`. */
MUST_CHECK int statement_options_check(struct session *s, const struct ast_node *statement,
                                       struct unused_options *unused, struct err *err);

/* ---- statistics ---- */

/* utility_measure.c: records utility commands in the statement statistics and progress views. */

/* Runs the command with `execute` and returns its result. */
int utility_measure(struct task *task, struct utility_run *u, utility_command *execute,
                    struct err *err) MUST_CHECK;

#endif
