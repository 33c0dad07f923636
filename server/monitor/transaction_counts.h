/* transaction_counts.h: what a transaction block has done to each table and index, for the
 * pg_stat_xact views. The counts are indexed by enum relation_value. A table has index OID 0. */
#ifndef CAIRN_SERVER_MONITOR_TRANSACTION_COUNTS_H
#define CAIRN_SERVER_MONITOR_TRANSACTION_COUNTS_H

#include "server/session/session.h"

/* Finds the counts, or adds them as zeros. */
double *transaction_counts_get(struct session *s, uint32_t table_oid, uint32_t index_oid);
/* Returns the counts, or zeros if there are none. */
const double *transaction_counts_read(const struct session *s, uint32_t table_oid,
                                      uint32_t index_oid);
/* Frees all counts of the session. */
void transaction_counts_clear(struct session *s);

#endif
