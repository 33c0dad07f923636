/* auto_reshard.h: tables that have outgrown their tablets get more, one table at a time, by the
 * statement that a client would give (resharding.md).
 *
 * Every node runs this fiber, on core 0; it acts where group 1 is led. It stores nothing: what is
 * due follows from the catalog and the tablets' sizes, and what is interrupted begins again.
 */
#ifndef CAIRN_SERVER_SQL_STATEMENT_AUTO_RESHARD_H
#define CAIRN_SERVER_SQL_STATEMENT_AUTO_RESHARD_H

struct task;

/* arg: struct sql_node. Until it is cancelled. */
void grow_tables_run(struct task *task, void *arg);

#endif
