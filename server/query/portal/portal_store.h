/* portal_store.h: the operations on a portal's stored rows that portal.c shares with cursors. */
#ifndef CAIRN_SERVER_QUERY_PORTAL_PORTAL_STORE_H
#define CAIRN_SERVER_QUERY_PORTAL_PORTAL_STORE_H

#include "server/query/portal/portal.h"

/* Runs the portal until it has stored `rows` rows or has ended. */
int portal_store_until(struct task *task, struct portal *p, uint64_t rows,
                       struct err *err) MUST_CHECK;
/* Delivers `n` stored rows, starting at row `from`, which counts from 0. */
int portal_deliver_stored(struct task *task, struct session *s, struct portal *p,
                          const struct row_target *target, uint64_t from, uint64_t n,
                          struct err *err) MUST_CHECK;
/* Computes and delivers a batch of at most rows_max rows, and adds their number to target->rows.
 * The portal must be on its last stored row. It also stores the batch, or else stops storing. */
int portal_stream_batch(struct task *task, struct session *s, struct portal *p, uint64_t rows_max,
                        struct row_target *target, struct err *err) MUST_CHECK;
void portal_drop_stored(struct task *task, struct portal *p);
/* Closes the portal's execution, if it has one, and releases its catalog. */
void portal_release_run(struct task *task, struct portal *p);

#endif
