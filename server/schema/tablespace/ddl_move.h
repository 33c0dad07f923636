/* ddl_move.h: moves tables and databases to another tablespace.
 *
 * A move is the online copy of resharding (resharding.md), with groups of the other tablespace as
 * its target. Outside a transaction block it is a job, which moves one table in each transaction.
 * A database gets its new tablespace after its tables, so a canceled statement can be repeated.
 */
#ifndef CAIRN_SERVER_SCHEMA_TABLESPACE_DDL_MOVE_H
#define CAIRN_SERVER_SCHEMA_TABLESPACE_DDL_MOVE_H

#include "server/schema/common/ddl_int.h"

/* Moves a locked relation and the tables that are co-located with it to the tablespace `name`.
 * `is_alone` says that the statement has no other subcommand. */
MUST_CHECK int ddl_move_table(struct ddl *d, const struct cat_object *table, const char *name,
                              bool is_alone, struct err *err);
/* Moves a database with the tables that are in its tablespace. */
MUST_CHECK int ddl_move_database(struct ddl *d, const struct cat_object *database, const char *name,
                                 struct err *err);
/* Fails with object_not_in_prerequisite_state (55000) if an unfinished job, which may be paused,
 * moves tables into the tablespace. */
MUST_CHECK int ddl_move_check_no_job(struct ddl *d, const struct cat_object *tablespace,
                                     struct err *err);
/* Fails if an ALTER TABLE has more than one SET TABLESPACE. */
int ddl_move_check_commands(const struct ast_alter_table_stmt *stmt, struct err *err) MUST_CHECK;

#endif
