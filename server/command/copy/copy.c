/* copy.c: COPY: which way the data goes. */
#include "server/command/copy/copy_int.h"

#include "server/command/command.h"
#include "server/session/session_role.h"

int copy_run(struct task *task, struct utility_run *u, const struct ast_copy_stmt *stmt,
             struct err *err)
{
    if (stmt->filename || stmt->is_program) {
        session_unsupported(err, stmt->is_program ? "COPY to or from a program"
                                                  : "COPY to or from a file on the server");
        return err_hint(err, "Use COPY ... FROM STDIN, COPY ... TO STDOUT, or psql's \\copy to "
                             "transfer data through the client.");
    }
    /* Its plan is made of a table, not of names that planning would look through. */
    if (stmt->is_from && session_need_schemas(u->s, &stmt->node, NULL, err))
        return err->code;
    return stmt->is_from ? copy_from(task, u, stmt, err) : copy_to(task, u, stmt, err);
}
