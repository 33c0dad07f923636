/* ddl_distribution.h: the table options distribute_by and colocate_with (distribution.h).
 *
 * The node's own sessions also have the option tablet_groups, which lists the Raft group of each
 * new tablet, separated by spaces. It is not stored.
 */
#ifndef CAIRN_SERVER_SCHEMA_ROWS_DDL_DISTRIBUTION_H
#define CAIRN_SERVER_SCHEMA_ROWS_DDL_DISTRIBUTION_H

#include "server/schema/common/ddl_int.h"

bool ddl_is_distribution_option(const struct ddl *d, const char *name);
/* Returns the element of a WITH, SET or RESET clause that names the table option, or NULL. */
const struct ast_def_elem *ddl_find_option(const struct ast_list *options, const char *name);
/* Applies these options of a WITH, SET or RESET clause to `table`, which has its columns and
 * its other options. No rows are moved. */
int ddl_distribution_set(struct ddl *d, struct cat_object *table, const struct ast_list *options,
                         bool reset, struct err *err) MUST_CHECK;
/* Adds the options that co-locate a new partition with `parent` to its CREATE TABLE statement.
 * Returns false if the parent declares no distribution or the statement has its own. */
bool ddl_distribution_inherit(struct ddl *d, const struct cat_object *parent,
                              struct ast_create_stmt *stmt);

#endif
