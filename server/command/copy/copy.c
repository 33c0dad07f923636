/* copy.c: COPY: which way the data goes. */
#include "server/command/copy/copy_int.h"

#include "planner/catalog/deparse/partition.h"
#include "server/command/command.h"
#include "server/schema/common/ddl.h"
#include "server/session/option.h"
#include "server/session/session_role.h"
#include "storage/kv_key_lock.h"

/* Freezes the table of a COPY FROM if the transaction has created or truncated it. Otherwise it
 * reports the option as unused. */
static int freeze(struct task *task, struct session *s, const struct ast_copy_stmt *stmt,
                  struct unused_options *unused, struct err *err)
{
    const struct ast_range_var *name = stmt->relation;
    const struct cat_object *table =
        stmt->is_from ? catalog_view_relation(&s->view, name->schema, name->name) : NULL;
    const struct kv_schema *schema = table && table->relation ? table->relation->schema : NULL;
    if (schema && !is_partitioned(table) && !kv_may_have_other_writers(session_kv(s), schema))
        return ddl_freeze_table(task, s, table, err);

    unused_options_add(unused, "freeze", true);
    return 0;
}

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

    struct unused_options unused = {0};
    if (option_is_on(stmt->options, "freeze") && freeze(task, u->s, stmt, &unused, err))
        return err->code;

    int rc = stmt->is_from ? copy_from(task, u, stmt, err) : copy_to(task, u, stmt, err);
    if (!rc)
        unused_options_warn(&unused, u->s);
    return rc;
}
