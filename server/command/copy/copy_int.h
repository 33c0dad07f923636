/* copy_int.h: what COPY FROM and COPY TO share. */
#ifndef CAIRN_SERVER_COMMAND_COPY_COPY_INT_H
#define CAIRN_SERVER_COMMAND_COPY_COPY_INT_H

#include "server/command/copy/copy_format.h"
#include "server/query/portal/portal.h"

/* The binary format: this, flags and the length of an extension; then rows of a count and sized
 * values; then the count -1. */
#define COPY_SIGNATURE "PGCOPY\n\377\r\n"
enum { COPY_SIGNATURE_BYTES = 11 };

struct copy_columns {
    uint32_t n;
    const struct cat_column **columns;
};
/* The columns a COPY of the table names, or all but generated ones. 42703, 42701, 42P10. */
int copy_choose_columns(const struct cat_object *table, const struct ast_list *names,
                        struct arena *arena, struct copy_columns *out, struct err *err) MUST_CHECK;
/* What FORCE_NULL and its kin say, column by column, in the arena. option: for the message. */
int copy_forced(const struct cat_object *table, const struct copy_columns *columns,
                const struct ast_list *names, const char *option, struct arena *arena, bool **out,
                struct err *err) MUST_CHECK;
/* The statement's options; errors point at them. */
int copy_read_options(const struct utility_run *u, const struct ast_copy_stmt *stmt,
                      struct copy_options *out, struct err *err) MUST_CHECK;

int copy_to(struct task *task, struct utility_run *u, const struct ast_copy_stmt *stmt,
            struct err *err) MUST_CHECK;
int copy_from(struct task *task, struct utility_run *u, const struct ast_copy_stmt *stmt,
              struct err *err) MUST_CHECK;

#endif
