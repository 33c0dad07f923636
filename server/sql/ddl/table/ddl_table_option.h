/* ddl_table_option.h: what a table says about PostgreSQL's way of storing it: storage parameters,
 * CLUSTER ON, REPLICA IDENTITY. But for `tablets` they change nothing here; they are checked and
 * kept, so that a dump has them again. */
#ifndef CAIRN_SERVER_SQL_DDL_TABLE_DDL_TABLE_OPTION_H
#define CAIRN_SERVER_SQL_DDL_TABLE_DDL_TABLE_OPTION_H

#include "server/sql/ddl/common/ddl_int.h"

/* Of a list as it is written, but `tablets` and `oids`. */
int ddl_table_option_check(struct ddl *d, const struct ast_list *options, bool reset,
                           struct err *err) MUST_CHECK;
/* CLUSTER ON and SET WITHOUT CLUSTER. */
int ddl_table_cluster_on(struct ddl *d, const struct cat_object *table, const char *index,
                         struct err *err) MUST_CHECK;
/* Rows always lie in the order of the primary key: by that index there is nothing to do, and no
 * other is possible. */
int ddl_table_cluster(struct ddl *d, const struct ast_cluster_stmt *stmt,
                      struct err *err) MUST_CHECK;
int ddl_table_replica_identity(struct ddl *d, const struct cat_object *table,
                               const struct ast_alter_table_cmd *cmd, struct err *err) MUST_CHECK;

#endif
