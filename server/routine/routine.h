/* routine.h: runs functions, procedures, DO blocks and triggers. README.md has an overview.
 *
 * A routine runs on its session's fiber, inside the statement that called it, and its own
 * statements run as ordinary portals. Utility commands, savepoints and transaction control belong
 * to the layer above, which the routine calls through struct routine_above.
 *
 * Invariants:
 * 1. Each session caches its own parsed routines and their plans, and shares none of them.
 * 2. Every loop and every call checks for cancellation, statement_timeout and statement_mem_limit.
 *    Calls nest as deep as max_stack_depth allows, up to ROUTINE_DEPTH_MAX, and then fail with
 *    statement_too_complex (54001).
 * 3. An EXCEPTION block never catches an error for which the statement or the transaction is
 *    retried.
 */
#ifndef CAIRN_SERVER_ROUTINE_ROUTINE_H
#define CAIRN_SERVER_ROUTINE_ROUTINE_H

#include "server/query/portal/portal.h"

enum { ROUTINE_DEPTH_MAX = 2000 };

struct routine_above {
    /* Runs a utility command. Any result rows and their description are stored in u->keeps. */
    int (*command)(struct task *task, struct utility_run *u, struct err *err);
    /* `mark` sets an unnamed savepoint. `unmark` ends it, and keeps or rolls back the work done
     * since. `unmark` returns false if the transaction cannot continue. */
    void (*mark)(struct session *s);
    bool (*unmark)(struct task *task, struct session *s, bool keep, struct err *err);
    /* Commits or rolls back the transaction and begins the next one. */
    int (*end)(struct task *task, struct session *s, bool commit, bool chain, struct err *err);
};

/* Evaluates a call of a user-defined routine for each row of a batch. This is the expr_host.routine
 * callback. */
int routine_call_kernel(struct func_call *call, struct err *err) MUST_CHECK;
/* Runs a DO or CALL statement. routine_call_shape describes the row that a CALL returns. */
int routine_command(struct task *task, struct utility_run *u, struct err *err) MUST_CHECK;
void routine_call_shape(struct session *s, const struct ast_node *call, struct arena *arena,
                        struct result_shape *shape);
struct prepared;
/* Infers the parameter types of a prepared CALL statement. */
int routine_call_infer(struct session *s, struct prepared *p, struct err *err) MUST_CHECK;
/* Validates a routine's body at CREATE. The position of an error is relative to the text of
 * `statement`. */
int routine_check(struct task *task, struct session *s, const struct cat_object *function,
                  const char *statement, struct err *err) MUST_CHECK;
/* Fails with object_in_use (55006) if an enclosing statement is using the table, or if the table
 * has pending deferred triggers. `what` names the command for the message, such as "DROP TABLE". */
int routine_check_unused(struct session *s, const struct cat_object *table, const char *what,
                         struct err *err) MUST_CHECK;
/* Calls the function of an event trigger with the given values of TG_EVENT and TG_TAG. */
int routine_call_event_trigger(struct task *task, struct session *s, uint32_t function_oid,
                               const char *event, const char *tag, struct err *err) MUST_CHECK;

void routine_session_init(struct session *s);
/* These get and set the number of cursors for which the session has generated a name. */
uint64_t routine_cursor_count(const struct session *s);
void routine_set_cursor_count(struct session *s, uint64_t count);
/* Frees the rows of the transaction's deferred triggers. */
void routine_end_transaction(struct task *task, struct session *s);
/* Frees the session's cached routines. No routine may be running. */
void routine_session_done(struct session *s);

#endif
