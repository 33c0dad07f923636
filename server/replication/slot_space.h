/* slot_space.h: decides whether a slot must be given up for disk space (journal.md, J12).
 *
 * A node asks the others about their disks only while its own is short of space. The functions run
 * on core 0, apart from slot_space_measure.
 */
#ifndef CAIRN_SERVER_REPLICATION_SLOT_SPACE_H
#define CAIRN_SERVER_REPLICATION_SLOT_SPACE_H

#include "server/session/session.h"
#include "storage/tablet/node_set.h"

struct slot_disk {
    uint64_t free_bytes;    /* It is 0 while the node refuses writes. */
    uint64_t allowed_bytes; /* What one slot may keep here without max_slot_wal_keep_size. */
    uint64_t journal_bytes; /* The size of the node's segments. */
};

enum slot_shortage {
    SLOT_FITS,
    SLOT_EXCEEDS_SHARE, /* The slot keeps more than allowed_bytes. */
    SLOT_FILLS_DISK,    /* It keeps a useful amount, and more than would be free beside it. */
};

/* What one check of the slots knows about the disks. It starts zeroed, apart from `node`. */
struct slot_space {
    struct sql_node *node;
    struct node_set asked;
    struct slot_disk disks[NODE_SET_MAX + 1]; /* That of a node that did not answer is zeroed. */
};

/* Registers the RPC handler. Call it before rpc_listen. */
void slot_space_serve(struct sql_node *node);
/* Measures this node's disk, on any core. Without `weighs_journal`, journal_bytes is UINT64_MAX. */
int slot_space_measure(struct task *task, const struct sql_node *node, bool weighs_journal,
                       struct slot_disk *out, struct err *err) MUST_CHECK;
/* Judges a slot that is `lag_bytes` behind by the disks of one group's replicas. A replica that is
 * down has NULL. */
enum slot_shortage slot_space_judge(const struct slot_disk *const *replicas, uint32_t count,
                                    uint64_t lag_bytes, bool limits_share);
/* Judges such a slot by the groups of this node, if its own disk is short of space. */
int slot_space_check(struct task *task, struct slot_space *space, uint64_t lag_bytes,
                     enum slot_shortage *out, struct err *err) MUST_CHECK;

#endif
