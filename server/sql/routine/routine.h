/* routine.h: running functions, procedures, DO and triggers (README.md has the picture).
 *
 * A routine runs on its session's fiber, inside the statement that called it, and its statements
 * are portals like any other. What only the floor above can do (commands, savepoints, the end of a
 * transaction) it asks through struct routine_above.
 *
 * Invariants
 * 1. A session keeps what it has read and planned of its routines, and shares none of it.
 * 2. Every loop and call looks at cancellation, statement_timeout and statement_mem_limit; calls
 *    nest as deep as max_stack_depth allows, and at most ROUTINE_DEPTH_MAX (54001).
 * 3. No EXCEPTION block sees a failure for which a statement or the transaction is run again.
 */
#ifndef CAIRN_SERVER_SQL_ROUTINE_H
#define CAIRN_SERVER_SQL_ROUTINE_H

#include "server/sql/run/run.h"

enum { ROUTINE_DEPTH_MAX = 2000 };

struct routine_above {
    /* A statement that is no plan. Its rows and their shape go into u->keeps. */
    int (*command)(struct task *task, struct utility_run *u, struct err *err);
    const char *(*tag)(const struct ast_node *statement); /* "CREATE TABLE" */
    /* A savepoint without a name; its end, which keeps or undoes what was done since. False: the
     * transaction is lost. */
    void (*mark)(struct session *s);
    bool (*unmark)(struct task *task, struct session *s, bool keep, struct err *err);
    /* Ends the transaction and begins the next. */
    int (*end)(struct task *task, struct session *s, bool commit, bool chain, struct err *err);
};

/* expr_host.routine */
int routine_call_kernel(struct func_call *call, struct err *err) MUST_CHECK;
/* DO and CALL. The row that a CALL gives has the shape that routine_call_shape tells. */
int routine_command(struct task *task, struct utility_run *u, struct err *err) MUST_CHECK;
void routine_call_shape(struct session *s, const struct ast_node *call, struct arena *arena,
                        struct result_shape *shape);
/* Gives a prepared CALL the types of its parameters. */
struct prepared;
int routine_call_infer(struct session *s, struct prepared *p, struct err *err) MUST_CHECK;
/* At CREATE: is the body one that can run? An error's position counts in `statement`. */
int routine_check(struct task *task, struct session *s, const struct cat_object *function,
                  const char *statement, struct err *err) MUST_CHECK;
/* 55006 if a statement around the present one uses the table, or a trigger of it waits.
 * what: "DROP TABLE". */
int routine_check_unused(struct session *s, const struct cat_object *table, const char *what,
                         struct err *err) MUST_CHECK;

void routine_session_init(struct session *s);
/* Frees what the session keeps of its routines; none runs. */
void routine_session_done(struct session *s);

#endif
