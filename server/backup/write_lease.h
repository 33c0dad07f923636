/* write_lease.h: lets a node acknowledge writes only while the archive names no other primary.
 *
 * If the schedule archives for a standby, each node runs a watcher (client/backup/marker_watch.h).
 * A look that finds no marker renews the node's lease in storage/kv_fence.h (standby.md, SB11).
 *
 * A failure of the archive must not stop the primary. A node that has run without interruption
 * therefore renews its lease itself while the watcher has no answer. A node that has started or was
 * paused first waits for the schedule's marker-timeout, unless another node has a lease. It then
 * borrows the rest of that lease. All functions run on core 0.
 *
 *     request    0  u64 generation
 *     response   0  u64 the nanoseconds for which the lease of that generation still lasts, or 0
 */
#ifndef CAIRN_SERVER_BACKUP_WRITE_LEASE_H
#define CAIRN_SERVER_BACKUP_WRITE_LEASE_H

#include "server/session/session.h"

/* The caller sets the first two fields. */
struct write_lease {
    struct sql_node *node;
    const char *address; /* It is as for backup_scheduler_create. */
    struct task *fiber;
    uint64_t generation; /* The generation for which the lease holds, or 0. */
    uint64_t until_ns;   /* This and the next field are times of env_boot_ns. */
    uint64_t polled_ns;
    uint64_t silent_ns;  /* For how long the node has run without an answer from the archive. */
    bool is_unconfirmed; /* The node renews the lease itself. */
    bool is_replaced;    /* A watcher has found the marker that ends this generation. */
};

/* Must be called before the node listens for other nodes. */
void write_lease_serve(struct write_lease *lease);
/* Must be called before the node accepts clients. If a lease is needed, commits wait for it. */
void write_lease_start(struct task *task, struct write_lease *lease);
/* Starts the fiber once the schedule archives for a standby. */
void write_lease_tick(struct task *task, struct write_lease *lease);
/* Ends the watcher. The lease stays valid until it expires. */
void write_lease_stop(struct task *task, struct write_lease *lease);

#endif
