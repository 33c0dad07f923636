/* txn_hold.h: the holds in a group's state, and the drops that they defer (storage/kv_hold.h).
 *
 * A TXN_HOLD entry has the hold's lifetime in seconds as its epoch, and a hold
 * (base/encoding/history_hold.h) in place of items. If its session is TXN_HOLD_INHERITED, it has
 * the values of the system group's 'A' keys instead. The state store has
 * these keys:
 *
 *     'A' + id        the hold, then u64 timestamp of its expiry
 *     'D' + storage   u64 timestamp of the deferred change, u8 enum lock_op, then its schema
 */
#ifndef CAIRN_STORAGE_TXN_ENTRY_TXN_HOLD_H
#define CAIRN_STORAGE_TXN_ENTRY_TXN_HOLD_H

#include "storage/tablet/group.h"
#include "storage/txn/entry/txn_command.h"

enum { TXN_HOLD_INHERITED = 1 };

/* Applies a TXN_HOLD entry. answer->first is 1 if the group is intact, as kv_hold_set defines
 * it. */
void txn_hold_apply(struct group_apply *apply, const struct txn_command *command,
                    struct txn_answer *answer);
/* Adds the timestamps that the holds keep readable, unless they have expired at `now`. */
void txn_hold_add_needed(const struct group *group, hlc_time now, struct time_ranges *needed);
bool txn_hold_has_mark(const struct group *group, hlc_time ts);

/* The next functions implement rules 5 and 6. `holds` is what txn_hold_put_all has appended. */

/* Returns whether a data group has neither collected garbage nor been recovered. */
bool txn_hold_is_new_group(const struct group *group);
void txn_hold_put_all(const struct group *group, struct buf *out);
/* Adds the holds that the group lacks, and the marks that are not below its threshold. */
void txn_hold_inherit(struct group_apply *apply, struct buf_reader holds);
/* Removes the marks below `before` that are not in `holds`. */
void txn_hold_restrict_marks(struct group_apply *apply, struct buf_reader holds, hlc_time before);

/* Creates, alters or drops the group's tablets of a storage, but defers what a hold forbids.
 * `commit_ts` is 0 if no transaction commits the change. */
void txn_hold_change_tablets(struct group_apply *apply, const struct txn_item *item,
                             hlc_time commit_ts);
/* Returns true if moving the garbage collection threshold there would complete a deferred
 * change. */
bool txn_hold_has_due_changes(const struct group *group, hlc_time threshold);
void txn_hold_complete_changes(struct group_apply *apply, hlc_time threshold);
/* Completes the deferred change of a storage at once, if there is one. */
void txn_hold_complete_change(struct group_apply *apply, storage_id storage);

#endif
