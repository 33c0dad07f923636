/* key_history.h: the primary keys that a transaction has changed or deleted under its cursors.
 *
 * A cursor knows the key that a row had in its snapshot. The history leads from there to the row's
 * present key. Its size is bounded: it keeps the last KEY_HISTORY_RECENT changes, and the older
 * ones that have been followed since it last became full.
 */
#ifndef CAIRN_SERVER_QUERY_PORTAL_KEY_HISTORY_H
#define CAIRN_SERVER_QUERY_PORTAL_KEY_HISTORY_H

#include "executor/key_watch.h"

enum { KEY_HISTORY_RECENT = 4096 };

struct key_history;

struct key_history *key_history_create(void);
struct key_history *key_history_ref(struct key_history *history);
void key_history_unref(struct key_history *history); /* Accepts NULL. */

/* Copies a change that has the sequence number `seq`, unless its keys are identical. */
MUST_CHECK int key_history_add(struct key_history *history, const struct key_change *change,
                               uint32_t seq, struct err *err);
/* Forgets the changes from the savepoint `seq` on. */
void key_history_roll_back(struct key_history *history, uint32_t seq);
/* Returns the last change of a row, or NULL. It is valid until the history changes. */
const struct key_change *key_history_follow(struct key_history *history,
                                            const struct key_origin *origin);

/* If the history is full, the caller follows the rows that it still needs, and then trims it. */
bool key_history_is_full(const struct key_history *history);
void key_history_trim(struct key_history *history);

#endif
