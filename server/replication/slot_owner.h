/* slot_owner.h: the ownership and validity of replication slots (journal.md, J9).
 *
 * A slot's row names the session that owns it. Ownership ends when the session releases the slot,
 * when its node finds it gone, or when its node is dead. A slot that is temporary or not yet ready
 * disappears with its owner, and every slot disappears with its database.
 */
#ifndef CAIRN_SERVER_REPLICATION_SLOT_OWNER_H
#define CAIRN_SERVER_REPLICATION_SLOT_OWNER_H

#include "server/replication/slot_store.h"

/* Returns whether the session's current role is a superuser or has the REPLICATION attribute. */
bool slot_is_permitted(const struct session *s);
/* Writes an audit record of an enum audit_class about a slot. `failure` may be NULL. */
void slot_audit(struct session *s, uint8_t class, const char *command, const char *name,
                const struct err *failure);
/* Returns the end of the journal for the slots of a database, or for the cluster if db_oid is 0. */
int slot_current_position(struct task *task, struct sql_node *node, uint64_t db_oid,
                          struct kv_journal_position *out, struct err *err) MUST_CHECK;
/* Acts as slot_store_list, after removing the owners and the slots that are gone. */
int slot_list_live(struct task *task, struct sql_node *node, struct slot_list *out,
                   struct err *err) MUST_CHECK;
/* Reads a slot, or fails with undefined_object (42704). */
int slot_find(struct task *task, struct sql_node *node, const char *name, struct slot *out,
              struct err *err) MUST_CHECK;
/* Returns true if the slot is marked as lost, or a disaster recovery has happened since its
 * start. */
bool slot_is_lost(const struct sql_node *node, const struct slot *slot);
/* Identifies the cluster and its generation. The slots of other generations are lost. */
uint64_t slot_history_id(const struct sql_node *node);
uint64_t slot_history_id_at(const struct sql_node *node, uint64_t generation);
/* Fails with object_not_in_prerequisite_state (55000) if the slot is lost or of another
 * database. */
int slot_check_readable(const struct session *s, const struct slot *slot,
                        struct err *err) MUST_CHECK;

/* Makes the session the owner of a readable slot. Fails with object_in_use (55006) if there is
 * another. */
int slot_acquire(struct task *task, struct session *s, const char *name, struct slot *out,
                 struct err *err) MUST_CHECK;
/* Fails if the slot is lost or has another owner. With `writes`, stores its progress and
 * SLOT_READY. */
int slot_save(struct task *task, struct session *s, const struct slot *slot, bool writes,
              struct err *err) MUST_CHECK;
/* Saves a slot, even in a canceled task, and gives it up unless it is temporary. A slot that is not
 * ready is dropped. Returns `rc`, the outcome of the owner's work, unless that is 0 and saving
 * fails. */
int slot_give_up(struct task *task, struct session *s, const struct slot *slot, int rc,
                 struct err *err) MUST_CHECK;
/* Drops a slot. With `waits`, another owner delays this instead of failing it. */
int slot_drop(struct task *task, struct session *s, const char *name, bool waits,
              struct err *err) MUST_CHECK;
/* Gives up all slots of a session. */
void slot_give_up_all(struct task *task, struct session *s);

#endif
