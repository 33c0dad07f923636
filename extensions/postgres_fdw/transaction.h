/* transaction.h: the remote transaction of a connection. server/query/portal/foreign_txn.h decides
 * which commands are needed, and has the rules. */
#ifndef CAIRN_EXTENSIONS_POSTGRES_FDW_TRANSACTION_H
#define CAIRN_EXTENSIONS_POSTGRES_FDW_TRANSACTION_H

#include "extensions/postgres_fdw/connection.h"

/* Must precede each remote statement but CLOSE. It starts the remote transaction if necessary. */
int fdw_transaction_use(struct task *task, struct session *s, struct fdw_connection *c, bool writes,
                        struct err *err) MUST_CHECK;

#endif
