/* ddl_key_swap.h: rewrites a table only once for an ALTER TABLE that replaces its primary key.
 *
 * Rows are stored in their primary key, so dropping it and adding another would each copy them.
 * Instead the subcommands change only the catalog (ddl_deferral.h), and one copy follows.
 */
#ifndef CAIRN_SERVER_SCHEMA_DDL_KEY_SWAP_H
#define CAIRN_SERVER_SCHEMA_DDL_KEY_SWAP_H

#include "server/schema/common/ddl_int.h"
#include "server/schema/rows/ddl_alter_pass.h"

/* Runs the subcommands of one pass of `stmt` on the locked table `oid`. */
typedef int ddl_subcommands(struct ddl *d, uint32_t oid, const struct ast_alter_table_stmt *stmt,
                            enum pass pass, struct err *err);

/* Runs all passes of any ALTER TABLE, and combines their rewrites if it replaces the key. */
int ddl_key_swap_run(struct ddl *d, uint32_t oid, const struct ast_alter_table_stmt *stmt,
                     ddl_subcommands *run, struct err *err) MUST_CHECK;

#endif
