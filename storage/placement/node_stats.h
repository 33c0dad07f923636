/* node_stats.h: the request with which the placement controller collects statistics about a node's
 * Raft groups and disk (STORE_METHOD_SURVEY). The same request can ask a leader to transfer its
 * leadership.
 *
 *     request   u8 version | u32 group to transfer, or 0 | u32 target node | u16 pause in ms |
 *               u8 force | optional u8 1, which asks for the requests that the node has sent
 *     response  u64 number of WAL syncs | u64 their total nanoseconds (both since startup) |
 *               u64 free disk space
 *               for each group that the node leads: u32 group | u64 bytes in files
 *               if asked, for each group to which the node has sent requests since it was last
 *               asked, and always for group 0: u32 group + NODE_STATS_SENT | u64 requests
 *     payload   version 3 only: the report of storage/kv_workload.h (sized)
 *               from version 2 on, for each tablet that the node leads and that had requests:
 *               u64 table | u64 requests from other nodes since the last such request
 *
  * The entry for group 0, which does not exist, shows that a node has understood the optional byte.
 *
 * A transfer request changes no stored state, so it may safely be lost, delayed or duplicated.
 * Malformed messages fail with protocol_violation (08P01).
 */
#ifndef CAIRN_STORAGE_PLACEMENT_NODE_STATS_H
#define CAIRN_STORAGE_PLACEMENT_NODE_STATS_H

#include "base/buf.h"
#include "base/cluster_version.h"
#include "storage/tablet/store.h"

/* Marks an entry of the response that holds a request count instead of a size. */
enum { NODE_STATS_SENT = 1 << 30 };

enum node_stats_version {
    NODE_STATS_BASIC = 1,
    NODE_STATS_REQUESTS,
    NODE_STATS_WORKLOAD,
};

struct kv;
struct rpc_out;

/* A request to transfer the leadership of `group` to another node. */
struct leadership_transfer {
    uint32_t group, target;
    uint16_t lull_ms; /* How long new transactions may be paused before the transfer. */
    bool anyway;      /* Whether to transfer even if running transactions lose their locks. */
};

struct node_stats_answer {
    uint64_t syncs, sync_ns;
    uint64_t free_bytes; /* The free space on the node's disk, or 0 if it is unknown. */
    /* The per-group part of the response, read by node_stats_next_group. It points into the
     * message. */
    struct buf_reader groups;
};

void node_stats_request_put(struct buf *out, const struct leadership_transfer *advice,
                            enum node_stats_version version, bool with_sent);
/* Serves a request. It first attempts the leadership transfer, if one is requested, and then writes
 * the statistics to `answer`. `path` is the store's directory. May be called on any core. */
int node_stats_serve(struct task *task, struct store *store, struct kv *kv, const char *path,
                     const void *msg, size_t len, struct rpc_out *answer,
                     struct err *err) MUST_CHECK;
int node_stats_answer_take(const void *msg, size_t len, struct node_stats_answer *answer,
                           struct err *err) MUST_CHECK;
bool node_stats_next_group(struct node_stats_answer *answer, uint32_t *group, uint64_t *bytes);
bool node_stats_next_table(struct buf_reader *payload, uint64_t *table, uint64_t *requests);

#endif
