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

#endif
