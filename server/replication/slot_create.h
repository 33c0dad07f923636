/* slot_create.h: creates and copies replication slots (journal.md, J8). */
#ifndef CAIRN_SERVER_REPLICATION_SLOT_CREATE_H
#define CAIRN_SERVER_REPLICATION_SLOT_CREATE_H

#include "server/replication/slot_owner.h"

struct slot_request {
    const char *name, *plugin;
    uint64_t flags; /* SLOT_TEMPORARY and SLOT_FAILOVER. */
    /* A REPEATABLE READ transaction without a snapshot, which gets that of the slot's start, or
     * NULL. */
    struct kv_txn *snapshot;
    const struct slot *source; /* The slot to copy, or NULL. */
};

/* Creates a slot in the session's database, and returns the LSN at which it starts. Unless it is a
 * copy, this waits for the database's open and prepared writers. */
int slot_create(struct task *task, struct session *s, const struct slot_request *request,
                uint64_t *lsn, struct err *err) MUST_CHECK;

/* Returns whether one of the slots would count a gap as its lag. */
bool slot_create_has_valid_slot(struct sql_node *node, const struct slot_list *slots);
/* Returns the size of the gap that raises the end of the journal to the clock (J10). */
uint64_t slot_create_gap_to_clock(const struct kv_journal_position *end);

#endif
