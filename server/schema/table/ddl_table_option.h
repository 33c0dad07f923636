/* ddl_table_option.h: table storage parameters, CLUSTER and REPLICA IDENTITY.
 *
 * Except for `tablets`, `distribute_by`, `colocate_with` and `reference`, these settings describe
 * PostgreSQL's storage and have no effect in Cairn. They are validated and stored so that a dump
 * reproduces them.
 */
#ifndef CAIRN_SERVER_SCHEMA_TABLE_DDL_TABLE_OPTION_H
#define CAIRN_SERVER_SCHEMA_TABLE_DDL_TABLE_OPTION_H

#include "server/schema/common/ddl_int.h"

/* Validates the storage parameters of a WITH, SET or RESET clause. The values of `oids` and of
 * Cairn's own parameters are left to the caller. */
int ddl_table_option_check(struct ddl *d, const struct ast_list *options, bool reset,
                           struct err *err) MUST_CHECK;
/* Checks that the table may have the option `reference`, and gives *value its stored spelling. */
int ddl_table_option_reference(struct ddl *d, const struct cat_object *table,
                               const struct ast_def_elem *e, const char **value,
                               struct err *err) MUST_CHECK;
/* Executes ALTER TABLE ... CLUSTER ON `index`, or SET WITHOUT CLUSTER if `index` is NULL. */
int ddl_table_cluster_on(struct ddl *d, const struct cat_object *table, const char *index,
                         struct err *err) MUST_CHECK;
int ddl_table_replica_identity(struct ddl *d, const struct cat_object *table,
                               const struct ast_alter_table_cmd *cmd, struct err *err) MUST_CHECK;

#endif
