/* portal_key.h: tracks the keys of the table rows on which a cursor is positioned, for WHERE
 * CURRENT OF.
 *
 * The plan of an updatable cursor has cached_plan.n_keys hidden columns after its result
 * columns (planner/bind/bind_current.h). They are never sent to the client. The portal saves their
 * values for its current row, and follows later changes of the key through key_history.h.
 */
#ifndef CAIRN_SERVER_QUERY_PORTAL_PORTAL_KEY_H
#define CAIRN_SERVER_QUERY_PORTAL_PORTAL_KEY_H

#include "server/query/portal/portal.h"

/* Makes row `row` of a result batch the cursor's current row, by saving its key columns. */
void portal_key_keep(struct portal *p, struct batch *batch, uint32_t row);
/* Records that the cursor is not positioned on any row. */
void portal_key_forget(struct portal *p);
/* Releases all that the portal holds for this module. */
void portal_key_release(struct portal *p);
/* Makes a portal that has just been opened report its changes of keys to the open cursors. */
void portal_key_watch(struct session *s, struct portal *p);
/* Forgets the changes of keys from the savepoint `seq` on. */
void portal_key_roll_back(struct session *s, uint32_t seq);
/* Returns whether the portal is a cursor whose rows WHERE CURRENT OF follows from its snapshot,
 * because other transactions can change their keys. */
bool portal_key_needs_snapshot(const struct session *s, const struct portal *p);
/* Returns whether the portal is or may use such a cursor. It must not defer its snapshot then. */
bool portal_key_compares_snapshots(const struct session *s, const struct portal *p);
/* Returns one key column of a cursor's current row in *out, allocated in the arena. `args` holds
 * the cursor's name, the table's OID and physical table ID, and the key column's number and type.
 * Fails with invalid_cursor_name (34000) or invalid_cursor_state (24000), or with object_in_use
 * (55006) if the table has been rewritten since the cursor read it. */
int portal_key_get(struct session_host *host, const struct datum *args, struct arena *arena,
                   struct datum *out, struct err *err) MUST_CHECK;

#endif
