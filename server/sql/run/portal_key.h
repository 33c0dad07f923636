/* portal_key.h: which rows of its tables a cursor stands on, for WHERE CURRENT OF.
 *
 * The plan of a cursor that locks rows has cached_plan.n_keys columns beyond its shape
 * (planner/bind/bind_current.h). Nobody is given them: the portal keeps those of its current row.
 */
#ifndef CAIRN_SERVER_SQL_RUN_PORTAL_KEY_H
#define CAIRN_SERVER_SQL_RUN_PORTAL_KEY_H

#include "server/sql/run/run.h"

/* Row `row` of a batch of its plan becomes the current one. */
void portal_key_keep(struct portal *p, struct batch *batch, uint32_t row);
/* It stands on no row. */
void portal_key_forget(struct portal *p);
/* args: the cursor's name, the table's OID and storage, the key's number and type. *out is in the
 * arena. Fails with 34000 or 24000, and with 55006 if the table was rewritten under the cursor. */
int portal_key_get(struct session *s, const struct datum *args, struct arena *arena,
                   struct datum *out, struct err *err) MUST_CHECK;

#endif
