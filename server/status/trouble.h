/* trouble.h: what keeps a node from its work, in words for whoever runs it.
 *
 * One list, asked when somebody looks: /ready, /status (and so cairnctl) and /metrics show it, and
 * the node writes a line to its log when an entry comes or goes (trouble_watch).
 *
 *     waiting     the cluster is formed by nodes that are not all here yet: one entry each
 *     starting    the catalog is being loaded
 *     majority    fewer than half of the others answer: nothing can be agreed on
 *     clock       this machine's clock is off by more than max_clock_offset_ms: it must not serve
 *     disk_full   nothing can be written here
 *     damage      a file cannot be read: the node serves, but for the rows in it
 *     joining     it is new: it serves once it has its copies
 *     draining    it is drained or leaves: it serves, but clients should go elsewhere
 *     claimed     it is a cluster of its own at the address of another cluster's node
 *     disk_stall  the log waits for its disk: the node has fallen silent, and others lead
 *     icu         an ICU library is missing: the node serves the statements that do not need it
 *     unreachable no path leads to a running node that leads a group
 *
 * Warnings tell of trouble to come. The node is ready and healthy with them.
 *
 *     disk_low    the disk is nine tenths full
 *     clock_drift the clock is off by more than half of what is allowed
 *     lag         a replica has many entries to catch up on
 *     link        the direct link to a running node is broken
 *     certificate the node's runs out within four weeks, and it cannot renew it itself
 *     backup      scheduled backups fail, are overdue or are corrupt
 *     write_stall flushes or compactions are behind, so writers are slowed down
 *     replication a subscription or a replication slot has stopped or is far behind
 *     standby     the standby has stopped or is far behind, or the cluster is demoted
 *     placement   the replicas of a tablespace are not where its policy demands
 *     stale_index the node does not read an index, because other libraries have computed its keys
 *     icu_copy    the store is mounted with noexec, so its copy of an ICU library is useless
 *     insecure    securing the cluster has begun, but the node still admits every client
 */
#ifndef CAIRN_SERVER_STATUS_TROUBLE_H
#define CAIRN_SERVER_STATUS_TROUBLE_H

#include "server/session/session.h"

enum trouble_kind {
    TROUBLE_WAITING,
    TROUBLE_STARTING,
    TROUBLE_MAJORITY,
    TROUBLE_CLOCK,
    TROUBLE_DISK_FULL,
    TROUBLE_DAMAGE,
    TROUBLE_JOINING,
    TROUBLE_DRAINING,
    TROUBLE_CLAIMED,
    TROUBLE_DISK_STALL,
    TROUBLE_ICU,
    TROUBLE_UNREACHABLE,
    TROUBLE_DISK_LOW, /* the first of the warnings */
    TROUBLE_CLOCK_DRIFT,
    TROUBLE_LAG,
    TROUBLE_LINK,
    TROUBLE_CERTIFICATE,
    TROUBLE_BACKUP,
    TROUBLE_WRITE_STALL,
    TROUBLE_REPLICATION,
    TROUBLE_STANDBY,
    TROUBLE_PLACEMENT,
    TROUBLE_STALE_INDEX,
    TROUBLE_ICU_COPY,
    TROUBLE_INSECURE,
    TROUBLE_KINDS
};

struct trouble {
    enum trouble_kind kind;
    char text[480];
};

const char *trouble_name(enum trouble_kind kind);
static inline bool trouble_is_warning(enum trouble_kind kind)
{
    return kind >= TROUBLE_DISK_LOW;
}
static inline bool trouble_hinders_clients(enum trouble_kind kind)
{
    return kind != TROUBLE_DAMAGE && !trouble_is_warning(kind);
}
/* How far this machine's clock is ahead: the median of what the others' say. */
int64_t trouble_clock_offset_us(const struct sql_node *node);
/* On core 0. The list lies in the arena; 0 = all is well. */
size_t trouble_list(struct task *task, struct sql_node *node, struct arena *arena,
                    struct trouble **out);
/* Logs what came and went since the last call. seen: kept by the caller, zero at first. It also
 * tells the other nodes whether any trouble hinders clients here. */
void trouble_watch(struct task *task, struct sql_node *node, bool seen[TROUBLE_KINDS]);

#endif
